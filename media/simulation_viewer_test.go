package media

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

const (
	simAudioSSRC = iota + 1
	simVideoSSRC
	simRTXSSRC
)

// simViewer is a client behind one queue for all its connections.
type simViewer struct {
	*simLink
	connections []*simConnection
	inFlight    []simPacket
	detour      time.Duration // added to the line's latency in both directions
	uplink      *simLink      // carries the feedback; nil: it is not congested
	reports     []simReport

	// Counters of the last run.
	period               time.Duration
	bytes                int
	audioLost, redundant int
	audioDelays          []time.Duration
}

// simReport is RTCP on its way to the node.
type simReport struct {
	to      *flow
	arrives int64
	data    []byte
}

// simPacket is a video packet.
type simPacket struct {
	to          *simConnection
	arrives     int64
	seq, number uint16
	ts          uint32
	key, marker bool
	isProbe     bool // padding on the RTX stream
	slide       byte // see simSlides
	size        int
	left, stamp int64 // see readStamp
}

func (v *simViewer) resetCounters(period time.Duration) {
	v.period, v.bytes, v.audioLost, v.redundant, v.audioDelays = period, 0, 0, 0, nil
	for _, c := range v.connections {
		c.frames = 0
	}
}

// transmit returns when a packet arrives, or false if it is lost.
func (v *simViewer) transmit(payload int, now int64) (arrives int64, ok bool) {
	size := payload + simHeaders
	left, ok := v.enqueue(size, now)
	if !ok {
		return 0, false
	}
	v.bytes += size
	return v.propagate(left) + int64(v.detour), !v.loses(now)
}

// sendReport sends RTCP to the node.
func (v *simViewer) sendReport(to *flow, data []byte, now int64) {
	left, ok := now, len(data) > 0 && now >= v.dropoutEnd
	if ok && v.uplink != nil {
		left, ok = v.uplink.enqueue(len(data)+simHeaders, now)
	}
	if ok {
		v.reports = append(v.reports, simReport{to, left + int64(v.roundTrip/2+v.detour), data})
	}
	v.deliverReports(now)
}

func (v *simViewer) isNodePaused(now int64) bool {
	return now < v.sim.resumeAt && v.connections[0].engine == v.sim.engine
}

func (v *simViewer) deliverReports(now int64) {
	for ; len(v.reports) > 0 && v.reports[0].arrives <= now && !v.isNodePaused(now); v.reports = v.reports[1:] {
		v.reports[0].to.readRTCP(v.reports[0].data, nil)
	}
}

func (v *simViewer) step(now int64) {
	for ; len(v.inFlight) > 0 && v.inFlight[0].arrives <= now; v.inFlight = v.inFlight[1:] {
		v.inFlight[0].to.receive(v.inFlight[0])
	}
	v.deliverReports(now)
	if !isEvery(tick, now) {
		return
	}
	for i, c := range v.connections {
		if isEvery(everyFifth*tick, now+int64(2*i)*int64(tick)) {
			c.sendFeedback(now)
		}
		if c.base == 0 && !v.isNodePaused(now) {
			c.flow.tick(v.sim.tickAt)
		}
	}
	if !v.isNodePaused(now) {
		v.connections[0].flow.viewer.tick(v.sim.tickAt)
	}
}

// frameRates returns the decoded frames per second of each camera.
func (v *simViewer) frameRates() (all []float64) {
	for _, c := range v.connections {
		all = append(all, float64(c.frames)/v.period.Seconds())
	}
	return all
}

// audioQuality returns the fraction of audio that was lost, and the 97th percentile of its delay.
func (v *simViewer) audioQuality() (lost float64, delay time.Duration) {
	slices.Sort(v.audioDelays)
	n := len(v.audioDelays)
	return float64(v.audioLost) / float64(n+v.audioLost), v.audioDelays[n*97/100]
}

// simConnection is both ends of a viewer's peer connection. It is the forward.Writer of its tracks.
type simConnection struct {
	*peer
	client   *simViewer
	numbers  map[uint16]uint16 // the transport-wide numbers, by sequence number
	feedback *twcc.Recorder
	offset   int64  // of the client's clock
	base     uint32 // added to the SSRCs; 0 for the first tracks of a connection
	remb     simREMB

	onFrame    func(f simFrame)      // may be nil
	onAudio    func(at, stamp int64) // likewise
	frameBytes int
	reportedAt int64  // the time of the last sender report for the video; 0: none
	reportedTS uint32 // its timestamp

	buffer        map[uint16]simPacket
	nackDue       map[uint16]int64
	begun         bool
	next, highest uint16 // sequence numbers
	decodedAt     int64  // or when a key frame was requested
	shownAt       int64
	standstill    time.Duration // the sum of the gaps of more than a second between frames
	frames        int
	lostAudio     bool // since the last feedback
	slide         byte // of the last complete frame
}

func newSimConnection(v *simViewer, p *peer) *simConnection {
	return &simConnection{
		peer: p, client: v, numbers: map[uint16]uint16{}, buffer: map[uint16]simPacket{}, nackDue: map[uint16]int64{},
		feedback: twcc.NewRecorder(1), offset: v.sim.random.Int64N(int64(time.Hour)), decodedAt: p.engine.now(), shownAt: p.engine.now(),
	}
}

func (v *simViewer) addToBundle(claim *sendClaim) {
	first := v.connections[0]
	c := newSimConnection(v, first.peer)
	c.feedback, c.offset, c.base = first.feedback, first.offset, uint32(len(v.connections))*simRTXSSRC
	c.subscribe(claim)
	v.connections = append(v.connections, c)
}

// simFrame is a decoded frame.
type simFrame struct {
	at, stamp int64 // when it was complete, and when its publisher sent it
	claimed   int64 // the time that its timestamp stands for; stamp before the first sender report
	bytes     int
}

func (c *simConnection) sendRTCP(packets []rtcp.Packet) {
	report, ok := packets[0].(*rtcp.SenderReport)
	for _, to := range c.client.connections {
		if ok && to.peer == c.peer && report.SSRC == to.base+simVideoSSRC {
			to.readReport(report)
		}
	}
}

func (c *simConnection) readReport(r *rtcp.SenderReport) {
	c.reportedAt, c.reportedTS = c.engine.now(), r.RTPTime
}

func (c *simConnection) describeFrame(last simPacket, now int64) simFrame {
	f := simFrame{at: now, stamp: last.stamp, claimed: last.stamp, bytes: c.frameBytes}
	if c.reportedAt != 0 {
		f.claimed = c.reportedAt + int64(int32(last.ts-c.reportedTS))*1e6/90
	}
	return f
}

func (c *simConnection) subscribe(claim *sendClaim) {
	for _, kind := range []webrtc.RTPCodecType{audio, video} {
		cfg := forward.DownConfig{SSRC: c.base + simAudioSSRC, Sound: kind == audio, Writer: c, Due: &c.flow.due, Changed: &c.flow.viewer.changed}
		if kind == video {
			cfg.SSRC = c.base + simVideoSSRC
		}
		if kind == video && !c.client.noRTX {
			cfg.Repair = c.base + simRTXSSRC
		}
		l := &line{kind: kind, outgoing: true, out: newSender(&c.flow, kind, "")}
		l.out.down = forward.NewDown(cfg)
		l.out.down.SetFormats(codec.DefaultTypes())
		l.out.down.SetRepairs(codec.DefaultTypes(), kind == video && !c.client.noTWCC)
		l.out.down.SetRedundant(63, codec.Opus)
		c.lines = append(c.lines, l)
		c.attach(l, claim)
		l.out.setLive(true, c.engine.now())
	}
	c.flow.setTracks(tracksOf(c.lines))
}

func (c *simConnection) Write(p *forward.Packet) error {
	v, now := c.client, c.engine.now()
	arrives, ok := v.transmit(p.Size(), now)
	switch {
	case p.SSRC != c.base+simAudioSSRC:
		if packet := c.describeVideo(p); ok {
			packet.left, packet.arrives = now, arrives
			v.inFlight = append(v.inFlight, packet)
		}
	case ok:
		v.audioDelays = append(v.audioDelays, time.Duration(arrives-now))
		v.redundant += min(len(p.Head), 1)
		c.hear(p, arrives)
	default:
		v.audioLost++
		c.lostAudio = true
	}
	return nil
}

// hear reports an audio packet, and those that it carries if it is a RED packet.
func (c *simConnection) hear(p *forward.Packet, at int64) {
	if c.onAudio == nil {
		return
	}
	const blockHeader = 4
	for back := range int64(1 + len(p.Head)/blockHeader) {
		c.onAudio(at, readStamp(p.Body)-back*int64(tick))
	}
}

// describeVideo numbers a packet as secure.Writer does.
func (c *simConnection) describeVideo(p *forward.Packet) simPacket {
	out := simPacket{to: c, seq: p.Seq, ts: p.TS, marker: p.Marker, size: p.Size(), stamp: readStamp(p.Body)}
	payload := append(append(make([]byte, 0, 32), p.Head...), p.Body[:min(len(p.Body), 7)]...)
	history := c.flow.history(true)
	if number, again := c.numbers[p.Seq]; again && p.SSRC == c.base+simVideoSSRC {
		out.number = number
		history.Repeat(number, time.Duration(p.At))
	} else {
		out.number = history.Next(time.Duration(p.At), forward.HeaderSize+p.Size())
	}
	switch {
	case p.SSRC == c.base+simVideoSSRC:
		if c.client.noRTX {
			c.numbers[p.Seq] = out.number
		}
	case len(payload) == 0:
		out.isProbe = true
	default:
		out.seq, payload = binary.BigEndian.Uint16(payload), payload[2:]
	}
	out.key = isKeyStart(payload)
	if len(payload) > 2 {
		out.slide = payload[2]
	}
	return out
}

func (c *simConnection) receive(p simPacket) {
	if !c.client.noTWCC {
		c.feedback.Record(simVideoSSRC, p.number, (p.arrives+c.offset)/1000)
	}
	c.remb.addPacket(p)
	c.decode(p)
}

// decode decodes the frames that follow a key frame without a gap.
func (c *simConnection) decode(p simPacket) {
	if p.isProbe || c.begun && int16(p.seq-c.next) < 0 {
		return
	}
	if !c.begun || int16(p.seq-c.highest) > 0 {
		c.highest = p.seq
	}
	if p.key {
		c.begun, c.next = true, p.seq
	}
	if !c.begun || p.seq != c.next {
		c.buffer[p.seq] = p
		return
	}
	for q := p; q.to != nil; q = c.buffer[c.next] {
		c.frameBytes += q.size
		if q.marker {
			c.showFrame(q, p.arrives)
		}
		delete(c.buffer, c.next)
		c.next++
	}
}

// showFrame counts a frame, unless it has waited for a second.
func (c *simConnection) showFrame(last simPacket, now int64) {
	if now-last.arrives < int64(time.Second) {
		c.frames++
		c.standstill += c.standstillAt(now)
		c.shownAt = now
		c.decodedAt = now
	}
	if c.onFrame != nil {
		c.onFrame(c.describeFrame(last, now))
	}
	c.slide, c.frameBytes = last.slide, 0
}

// standstillAt returns the time since the last frame if that is a standstill, and otherwise 0.
func (c *simConnection) standstillAt(now int64) time.Duration {
	if gap := time.Duration(now - c.shownAt); gap > time.Second {
		return gap
	}
	return 0
}

func (c *simConnection) sendFeedback(now int64) {
	var packets []rtcp.Packet
	if c.client.sendsREMB {
		packets = c.remb.report(now)
	} else if c.base == 0 {
		packets = c.feedback.BuildFeedbackPacket()
	}
	var missing []uint16
	for seq := c.next; c.begun && int16(c.highest-seq) > 0; seq++ {
		if c.buffer[seq].to == nil && now >= c.nackDue[seq] {
			c.nackDue[seq] = now + int64(c.client.roundTrip+2*c.client.detour)
			missing = append(missing, seq)
		}
	}
	if len(missing) > 0 {
		packets = append(packets, &rtcp.TransportLayerNack{MediaSSRC: c.base + simVideoSSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(missing)})
	}
	if now-c.decodedAt > int64(3*time.Second) {
		c.decodedAt = now
		packets = append(packets, &rtcp.PictureLossIndication{MediaSSRC: c.base + simVideoSSRC})
	}
	if c.lostAudio {
		c.lostAudio = false
		packets = append(packets, &rtcp.ReceiverReport{Reports: []rtcp.ReceptionReport{{SSRC: c.base + simAudioSSRC, FractionLost: 1}}})
	}
	b, err := rtcp.Marshal(packets)
	if err != nil {
		c.client.sim.Fatal(err)
	}
	c.client.sendReport(&c.flow, b, now)
}
