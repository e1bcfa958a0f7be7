//go:build !race

package media

import (
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
)

var traceSeconds = flag.Bool("scorecard.trace", false, "log each second of a scored meeting")

// scoredMeeting plays a meetingPlan.
type scoredMeeting struct {
	*simulation
	plan     meetingPlan
	link     *simLink
	pauseEnd *int64 // of the node whose budget is being judged
	start    int64
	tiles    []*scoredTile // the cameras, then the screen
	rivals   []*simViewer
}

// playMeeting returns the score from a second of the meeting to another.
func playMeeting(t *testing.T, plan meetingPlan, from, to int) (score meetingScore) {
	simulate(t, func(s *simulation) {
		s.random = rand.New(rand.NewPCG(plan.seed, 2))
		s.lateness, s.maxLate = rand.New(rand.NewPCG(plan.seed, 5)), max(s.maxLate, plan.maxLate)
		m := &scoredMeeting{simulation: s, plan: plan, pauseEnd: &s.resumeAt}
		m.addPublishers()
		s.run(3 * time.Second)
		m.start = s.engine.now()
		m.connect()
		for second := range to + 1 { // the last packets need time to arrive
			m.disturb(second)
			s.run(time.Second)
			for _, tile := range m.tiles {
				tile.samplePublisher(second)
			}
			if *traceSeconds {
				m.logSecond(second)
			}
		}
		score = m.score(from, to)
	})
	return score
}

func (m *scoredMeeting) addPublishers() {
	for i := range m.plan.cameras {
		sender := browserSender(m.plan.cameraRate, m.plan.simulcast)
		sender.temporal = m.plan.temporal
		c := m.addCamera(sender)
		c.talks, c.muted = i == 0, i > 1
	}
	if m.plan.screen != "none" {
		c := m.addCamera(browserSender(planScreenRate, false))
		c.screen, c.muted = true, true
		c.content = &simContent{name: m.plan.screen, frame: m.random.IntN(1000)}
		c.pub.tracks[bridge.Video].SetScreen(true)
	}
	for _, c := range m.cameras {
		m.tiles = append(m.tiles, &scoredTile{meeting: m, camera: c})
		bystander := forward.NewDown(forward.DownConfig{}) // would receive exactly what the publisher sends
		bystander.SetShare(forward.Share{Fair: forward.Unlimited, Granted: forward.Unlimited})
		c.pub.tracks[bridge.Video].Add(bystander, m.engine.now())
	}
}

func (m *scoredMeeting) connect() {
	m.link = m.addLink(m.plan.line)
	m.link.namesTiles = true
	switch m.plan.path {
	case "viewer":
		m.watch(m.addViewerOn(m.link, m.cameras...))
	case "remb":
		m.link.noTWCC, m.link.noRTX, m.link.sendsREMB, m.link.bundles = true, true, true, false
		m.watch(m.addViewerOn(m.link, m.cameras...))
	default:
		m.connectSites()
	}
}

func (m *scoredMeeting) watch(v *simViewer) {
	for i, c := range v.connections {
		m.tiles[i].attach(c, 0)
	}
}

// disturb applies the changes of the line at the start of a second.
func (m *scoredMeeting) disturb(second int) {
	p, l := m.plan, m.link
	isOn := second >= planDisturbedAt && second < planCalmAt
	l.rate, l.constant, l.longerRoute = p.line.rate, 0, 0
	if isOn && p.flaw == "narrows" {
		l.rate = max(p.line.rate/3, 300e3)
	}
	if isOn && p.flaw == "detour" {
		l.longerRoute = planDetour
	}
	if p.route != "" {
		line := routePlan{line: p.line, onset: p.route, speakers: min(p.cameras, 2)}.lineAt(float64(second))
		l.rate, l.roundTrip, l.loss = line.rate, line.roundTrip, line.loss
	}
	m.cameras[0].poorUplink = isOn && p.disturbance == "uplink"
	if second == planCalmAt {
		m.stopOtherTraffic()
	}
	if !isOn {
		return
	}
	isFirst, isTurn := second == planDisturbedAt, (second-planDisturbedAt)%12 == 0
	count := 1 + int(2.99*p.strength)
	gapEnd := m.engine.now() + int64((0.3+1.7*p.strength)*float64(time.Second))
	switch kind := p.disturbance; {
	case kind == "downloads" && isFirst:
		l.startDownloads(count, math.MaxInt)
	case kind == "pages" && isTurn: // RFC 8868, 5.1
		l.startDownloads(30, 30_000+int(20_000*p.strength))
	case kind == "udp":
		l.constant = min((0.5+0.4*p.strength)*l.rate, l.rate-200e3)
	case kind == "calls" && isFirst:
		m.addRivals(count)
	case kind == "dropout" && isTurn:
		l.dropoutEnd = gapEnd
	case kind == "pause" && isTurn:
		*m.pauseEnd = gapEnd
	}
}

// addRivals adds other meetings' viewers to the line.
func (m *scoredMeeting) addRivals(n int) {
	m.link.kind, m.link.remoteNode = 0, ""
	for range n {
		m.rivals = append(m.rivals, m.addViewerOn(m.link, m.addCamera(browserSender(m.plan.cameraRate, false))))
	}
}

func (m *scoredMeeting) stopOtherTraffic() {
	if m.plan.disturbance == "downloads" {
		m.link.stopDownloads()
	}
	for _, v := range m.rivals {
		m.removeViewer(v)
	}
	m.cameras = m.cameras[:len(m.tiles)]
}

func (m *scoredMeeting) logSecond(second int) {
	var sent, shown []int
	for _, tile := range m.tiles {
		sent = append(sent, int(tile.camera.bitrate/1000))
		shown = append(shown, slices.Max(tile.bytes[second][:])/125)
	}
	queue := max(m.link.free-m.engine.now(), 0) / 1e6
	m.Logf("%2d s: queue %4d ms, encoders %4d, decoded %4d kbit/s, speaker's lag %d ms", second, queue, sent, shown, m.tiles[0].lastLag()/1e6)
}
