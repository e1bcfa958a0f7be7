//go:build !race || long

package media

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/pion/ice/v4"

	"dragoman/bridge"
	"dragoman/media/internal/secure"
	"dragoman/media/srtp"
)

// simWire carries the SRTP of one direction of a relay.
type simWire struct {
	net.PacketConn
	*simLink
	to       *secure.Link
	inFlight []simReport

	packets, dropped, bytes int // in the last run
}

var simAddr = &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}

func (*simWire) LocalAddr() net.Addr { return simAddr }

// ReadFrom returns the start of a DTLS record, from which a link learns its destination.
func (*simWire) ReadFrom(b []byte) (int, net.Addr, error) { return copy(b, []byte{22}), simAddr, nil }

func (w *simWire) WriteTo(b []byte, _ net.Addr) (int, error) {
	const headers, mtu = 28, 1500
	if w.simLink == nil { // a benchmark
		w.to.Packet(b, 1, nil)
		return len(b), nil
	}
	if len(b)+headers > mtu {
		w.sim.Fatalf("a packet has %d bytes", len(b))
	}
	now := w.sim.engine.now()
	w.packets++
	left, ok := w.enqueue(len(b)+headers, now)
	if !ok {
		w.dropped++
	} else if !w.loses(now) {
		w.bytes += len(b) + headers
		w.inFlight = append(w.inFlight, simReport{arrives: w.propagate(left), data: slices.Clone(b)})
	}
	return len(b), nil
}

func (w *simWire) deliver(now int64) {
	for ; len(w.inFlight) > 0 && w.inFlight[0].arrives <= now; w.inFlight = w.inFlight[1:] {
		w.to.Packet(w.inFlight[0].data, w.inFlight[0].arrives, nil)
	}
}

func failOnError(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// connect replaces ICE and DTLS.
func (w *simWire) connect(t testing.TB, from, to *Relay) {
	const gcm = srtp.Profile(7)
	keys := srtp.Keys{Key: make([]byte, 16), Salt: make([]byte, 12)}
	send, err := srtp.NewSender(gcm, keys)
	failOnError(t, err)
	receive, err := srtp.NewReceiver(gcm, keys)
	failOnError(t, err)
	receive.Allow(maxRelayed)
	candidate, err := ice.UnmarshalCandidate("1 1 tcp 1 192.0.2.1 1 typ host tcptype passive")
	failOnError(t, err)
	link := from.flow.link
	link.AddTCPPath(w).ReadFrom(make([]byte, 1))
	link.SelectPair(candidate, candidate)
	link.Start(send, receive)
	from.meter.Store(newRelayMeter(link, len(to.shards)))
	from.setConnected(true)
	w.to, w.inFlight = to.flow.link, nil
}

// simSites is a simulation whose cameras are relayed to a second node.
type simSites struct {
	*simulation
	far        *simulation // has the second node's engine
	from, to   *Relay
	link, back *simWire
	measured   bool // in the last run
	limited    bool // likewise
}

func simulateSites(t *testing.T, line simLine, run func(s *simSites)) {
	simulate(t, func(near *simulation) { run(near.addSite(near.addLink(line))) })
}

// addSite adds a second node at the end of a link.
func (s *simulation) addSite(link *simLink) *simSites {
	far := *s
	far.viewers = nil
	far.engine = &shared{timebase: s.engine.timebase, cfg: Default()}
	sites := &simSites{simulation: s, far: &far, link: &simWire{simLink: link}}
	sites.back = &simWire{simLink: s.addLink(simLine{roundTrip: link.roundTrip, loss: link.loss})}
	s.engine.pubs.pubs = map[bridge.PublicationID]*publication{}
	s.stepRelay = sites.step
	sites.connect()
	return sites
}

func (s *simSites) connect() {
	s.from, s.to = newRelayFlows(s.engine, 1), newRelayFlows(s.far.engine, 2)
	s.link.connect(s, s.from, s.to)
	s.back.connect(s, s.to, s.from)
}

// pull relays the audio and the given layers of the cameras.
func (s *simSites) pull(cameras []*simCamera, rids ...string) {
	for _, c := range cameras {
		s.engine.pubs.pubs[c.pub.id] = c.pub
		failOnError(s, s.to.Watch(c.pub.id))
		s.pullLayer(c, bridge.Audio, "")
		for _, rid := range rids {
			s.pullLayer(c, bridge.Video, rid)
		}
	}
}

func (s *simSites) pullLayer(c *simCamera, track bridge.Track, rid string) uint32 {
	ssrc, err := s.to.Receive(c.pub.id, track, rid)
	failOnError(s, err)
	failOnError(s, s.from.Send(c.pub.id, track, rid, ssrc))
	return ssrc
}

// addFarViewer adds a participant on the second node.
func (s *simSites) addFarViewer(line simLine, cameras ...*simCamera) *simViewer {
	var relayed []*simCamera
	for _, c := range cameras {
		pub, err := s.far.engine.pubs.acquire(c.pub.id, bridge.ParticipantID{})
		failOnError(s, err)
		relayed = append(relayed, &simCamera{pub: pub, screen: c.screen})
	}
	line.namesTiles = true
	v := s.far.addViewerOn(s.addLink(line), relayed...)
	s.viewers = append(s.viewers, v)
	return v
}

func (s *simSites) step(now int64) {
	s.link.deliver(now)
	s.back.dropoutEnd = s.link.dropoutEnd
	if now >= s.resumeAt {
		s.back.deliver(now)
	}
	if !isEvery(tick, now) {
		return
	}
	if now >= s.resumeAt {
		s.from.flow.tick(s.tickAt)
	}
	for _, f := range s.to.shards {
		f.tick(s.tickAt)
	}
	s.measured = s.measured || s.from.budget.measuring
	s.limited = s.limited || s.from.budget.limited
	if !isEvery(everyTenth*tick, now) {
		return
	}
	for _, c := range s.cameras {
		if fd := s.to.feeds[c.pub.id]; fd != nil {
			a := Availability{Open: [2]bool{true, true}}
			a.add(bridge.Video, c.pub.tracks[bridge.Video].Source(), now)
			s.to.SetAvailability(c.pub.id, a)
			fd.pub.tick(s.tickAt)
		}
	}
}

func (s *simSites) run(d time.Duration) {
	s.link.packets, s.link.dropped, s.link.bytes = 0, 0, 0
	s.measured, s.limited = false, false
	s.simulation.run(d)
}

// expectMeeting checks the last run: the viewer's audio, the drops on the link, and that the given cameras move.
func (s *simSites) expectMeeting(v *simViewer, moving ...int) {
	s.Helper()
	heard := float64(len(v.audioDelays)) / float64(len(v.connections)) / float64(v.period/tick)
	dropped := float64(s.link.dropped) / float64(s.link.packets)
	s.Logf("%.1f %% of the audio, %.1f fps; the link carries %.0f of %.0f kbit/s and drops %.1f %%",
		100*heard, v.frameRates(), float64(s.link.bytes)/125/v.period.Seconds(), s.link.rate/1000, 100*dropped)
	if heard < 0.98 || dropped >= 0.05 {
		s.Error("the link is overloaded")
	}
	v.expectCall(moving...)
}

// expectFullQuality checks that no publisher is slowed down, and that the requested layers are relayed.
func (s *simSites) expectFullQuality() {
	s.Helper()
	for i, c := range s.cameras {
		if c.limit < c.top {
			s.Errorf("camera %d is limited to %.0f bit/s", i, c.limit)
		}
	}
	for _, l := range s.from.budget.layers {
		if rid, ok := l.down.Current(); l.kind == video && (!ok || rid != l.rid) {
			s.Errorf("layer %q carries %q; moving: %t", l.rid, rid, ok)
		}
	}
}

// narrow sets the link's rate to a part of the traffic of the next seconds.
func (s *simSites) narrow(part float64) {
	s.run(3 * time.Second)
	s.link.rate = part * float64(s.link.bytes) * 8 / 3
}
