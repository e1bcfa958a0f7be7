//go:build !race

package media

import (
	"slices"
	"time"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

const simNumberID = 3

// simServer is a federated server at the end of an Uplink. It requests retransmissions and key frames as a node does.
type simServer struct {
	*simLink
	uplink     *Uplink
	batches    bool // its feedback is that of a LiveKit server
	puppets    []*simPuppet
	down, back simArrivals

	simServerCounts
}

// simServerCounts covers the last measure.
type simServerCounts struct {
	seconds                                float64
	packets, dropped, bytes                int
	audioSent, audioReceived, audioRepairs int
}

type simArrival struct {
	at     int64
	handle func()
}

// simPuppet is the server's end of one camera's connection.
type simPuppet struct {
	server     *simServer
	conn       *UplinkConn
	feedback   *twcc.Recorder
	reportedAt int64
	streams    []*simExport // audio, then the layers
}

// simExport is the server's end of an outlet.
type simExport struct {
	puppet  *simPuppet
	outlet  *Outlet
	layer   *forward.Layer
	decoder *simConnection
	heard   map[uint16]bool // by sequence number of the sent audio
	lastSeq uint16          // of the latest packet that was sent on the media SSRC
}

// addServer exports all cameras over a link with a round trip and a queue of 100 ms.
func (s *simulation) addServer(line simLine, batches bool) *simServer {
	line.roundTrip, line.queue = 100*time.Millisecond, 100*time.Millisecond
	return s.addServerOn(s.addLink(line), batches)
}

func (s *simulation) addServerOn(link *simLink, batches bool) *simServer {
	v := &simServer{simLink: link, uplink: newUplink(s.engine), batches: batches}
	s.engine.pubs.pubs = map[bridge.PublicationID]*publication{}
	for _, c := range s.cameras {
		s.engine.pubs.pubs[c.pub.id] = c.pub
		p := &simPuppet{server: v, feedback: twcc.NewRecorder(1)}
		p.conn = v.uplink.Connect(p.answerReport)
		p.export(c, bridge.Audio, c.audio)
		for _, e := range c.encoders {
			p.export(c, bridge.Video, e.video)
		}
		v.puppets = append(v.puppets, p)
	}
	s.onStep = v.step
	return v
}

func (p *simPuppet) export(c *simCamera, track bridge.Track, from *forward.Layer) {
	s, spec := p.server.sim, from.Spec
	x := &simExport{puppet: p, heard: map[uint16]bool{}}
	x.decoder = newSimConnection(&simViewer{simLink: p.server.simLink}, &peer{engine: s.engine})
	x.layer = newServerLayer(x, spec)
	stream := &UplinkStream{Conn: p.conn, Codec: codec.Formats[from.Format].Name, Screen: c.screen, SSRC: from.SSRC, NumberID: simNumberID}
	if track == bridge.Video && !p.server.noRTX {
		stream.RepairSSRC = from.SSRC + 100
	}
	var err error
	x.outlet, err = newOutlet(s.engine, OutletConfig{Publication: c.pub.id, Track: track, RID: from.RID, Stream: stream, Write: x.write}, func(*Outlet) {})
	if err != nil {
		s.Fatal(err)
	}
	p.streams = append(p.streams, x)
}

// newServerLayer returns the receiving end of a stream between servers. It requests key frames only for a subscriber, so it gets one.
func newServerLayer(up forward.Upstream, spec forward.Spec) *forward.Layer {
	spec.Repair, spec.Due = true, new(forward.Due)
	source, track := forward.NewSource(up, new(forward.Clock)), forward.NewTrack()
	if spec.Codec != forward.Sound {
		down := forward.NewDown(forward.DownConfig{Writer: discardWriter{}})
		down.SetFormats(codec.DefaultTypes())
		down.SetLive(true)
		track.Add(down, 0)
		track.Feed(source, 0)
	}
	return source.Add(spec)
}

type discardWriter struct{}

func (discardWriter) Write(*forward.Packet) error { return nil }

func (x *simExport) RequestKey(*forward.Layer)           { x.outlet.RequestKeyFrame() }
func (*simExport) Began(*forward.Source, *forward.Layer) {}

func (x *simExport) write(h *rtp.Header, payload []byte, _ uint8, _ bool) error {
	v := x.puppet.server
	now, size := v.sim.engine.now(), len(payload)+int(h.PaddingSize)+simHeaders
	if _, again := x.heard[h.SequenceNumber]; again {
		v.audioRepairs++
	} else if x.layer.Codec == forward.Sound {
		x.heard[h.SequenceNumber] = false
		v.audioSent++
	}
	if h.SSRC == x.layer.SSRC {
		x.lastSeq = h.SequenceNumber
	}
	v.packets++
	v.bytes += size
	left, ok := v.enqueue(size, now)
	if !ok {
		v.dropped++
	} else if !v.loses(now) {
		packet := forward.Header{Marker: h.Marker, Seq: h.SequenceNumber, TS: h.Timestamp, SSRC: h.SSRC, Payload: slices.Clone(payload)}
		at, number := v.propagate(left), slices.Clone(h.GetExtension(simNumberID))
		v.down = append(v.down, simArrival{at, func() { x.receive(&packet, number, at) }})
	}
	return nil
}

func (x *simExport) receive(h *forward.Header, number []byte, at int64) {
	p := x.puppet
	if number != nil {
		p.feedback.Record(h.SSRC, uint16(number[0])<<8|uint16(number[1]), at/1000)
		if p.server.batches && p.feedback.PacketsHeld() >= estimate.Batch {
			p.sendFeedback(at)
		}
	}
	if h.SSRC != x.layer.SSRC && !h.UnwrapRTX(0, x.layer.SSRC) {
		return
	}
	x.layer.Push(h, forward.Arrival{At: at})
	x.decoder.play(h, x.layer.Codec, at)
	if x.layer.Codec == forward.Sound && !x.heard[h.Seq] {
		x.heard[h.Seq] = true
		p.server.audioReceived++
	}
}

// play passes a server's packet to the decoder of one of its viewers.
func (c *simConnection) play(h *forward.Header, kind forward.Codec, at int64) {
	if kind == forward.Sound {
		c.hear(&forward.Packet{Body: h.Payload}, at)
		return
	}
	c.decode(simPacket{
		to: c, arrives: at, seq: h.Seq, ts: h.TS, marker: h.Marker, key: isKeyStart(h.Payload), size: len(h.Payload), stamp: readStamp(h.Payload),
	})
}

// simArrivals is a queue in the order of arrival.
type simArrivals []simArrival

func (q *simArrivals) deliver(now int64) {
	for ; len(*q) > 0 && (*q)[0].at <= now; *q = (*q)[1:] {
		(*q)[0].handle()
	}
}

func (p *simPuppet) sendFeedback(now int64) {
	if now-p.reportedAt < int64(everyFifth*tick) {
		return
	}
	p.reportedAt = now
	for _, packet := range p.feedback.BuildFeedbackPacket() {
		p.sendRTCP(packet)
	}
}

func (p *simPuppet) sendRTCP(packet rtcp.Packet) {
	v := p.server
	b, err := packet.Marshal()
	if err != nil {
		v.sim.Fatal(err)
	}
	if now := v.sim.engine.now(); !v.loses(now) {
		v.back = append(v.back, simArrival{now + int64(v.roundTrip/2), func() { p.conn.HandleRTCP(b) }})
	}
}

// answerReport lets the node measure the round trip.
func (p *simPuppet) answerReport(packets []rtcp.Packet) {
	v := p.server
	sent := packets[0].(*rtcp.SenderReport)
	for _, x := range p.streams {
		if x.layer.SSRC == sent.SSRC {
			x.decoder.readReport(sent)
		}
	}
	report := rtcp.ReceptionReport{LastSenderReport: uint32(sent.NTPTime >> 16)}
	v.down = append(v.down, simArrival{v.propagate(v.sim.engine.now()), func() {
		p.sendRTCP(&rtcp.ReceiverReport{Reports: []rtcp.ReceptionReport{report}})
	}})
}

func (v *simServer) step(now int64) {
	v.down.deliver(now)
	if now >= v.sim.resumeAt {
		v.back.deliver(now)
	}
	if !isEvery(tick, now) {
		return
	}
	for _, p := range v.puppets {
		if !v.batches {
			p.sendFeedback(now)
		}
		for _, x := range p.streams {
			if missing := x.layer.Tick(now, nil); len(missing) > 0 {
				p.sendRTCP(&rtcp.TransportLayerNack{MediaSSRC: x.layer.SSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(missing)})
			}
			if now >= v.sim.resumeAt {
				x.outlet.tick(v.sim.tickAt)
			}
		}
	}
}

// measure resets the counters and advances the time.
func (v *simServer) measure(d time.Duration) {
	v.simServerCounts = simServerCounts{seconds: d.Seconds()}
	for _, p := range v.puppets {
		for _, x := range p.streams {
			x.decoder.frames = 0
		}
	}
	v.sim.run(d)
}

// frameRates returns the frames per second of a camera's layers, lowest first.
func (v *simServer) frameRates(camera int) (all []float64) {
	for _, x := range v.puppets[camera].streams[1:] {
		all = append(all, float64(x.decoder.frames)/v.seconds)
	}
	return all
}

func (v *simServer) bitrate() float64     { return 8 * float64(v.bytes) / v.seconds }
func (v *simServer) audioPart() float64   { return float64(v.audioReceived) / float64(v.audioSent) }
func (v *simServer) droppedPart() float64 { return float64(v.dropped) / float64(v.packets) }

// hasFullQuality reports whether all layers arrive, from publishers that are not slowed down.
func (v *simServer) hasFullQuality() bool {
	for i, c := range v.sim.cameras {
		if c.bitrate < 0.9*c.top || slices.Min(v.frameRates(i)) < 0.85*simFPS {
			return false
		}
	}
	return true
}
