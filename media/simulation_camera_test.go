package media

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// simSender is the behaviour of a publisher's encoder.
type simSender struct {
	top        float64 // bit/s without a limit
	rise, fall float64 // how fast the bitrate follows REMB, as factors per frame
	noise      float64 // relative variation of a frame's size
	keySize    int     // in frames
	simulcast  bool    // it adds layers with a third and a tenth of the bitrate
	lowScale   float64 // replaces those by one layer with this fraction of the bitrate
	temporal   bool    // each layer has three temporal layers
}

// browserSender resembles Chromium: it needs a second to halve its bitrate, and gains 8 % a second.
func browserSender(top float64, simulcast bool) simSender {
	return simSender{top: top, rise: math.Pow(1.08, 1.0/simFPS), fall: math.Pow(0.5, 1.0/simFPS), noise: 0.4, keySize: 5, simulcast: simulcast}
}

// simCamera is a publisher of audio and video.
type simCamera struct {
	flow
	simSender
	*simEncoder // the first of encoders
	sim         *simulation
	pub         *publication
	audio       *forward.Layer
	encoders    []*simEncoder

	screen, talks, ignoresREMB, muted, poorUplink bool

	bitrate, limit float64
	audioSeq       uint16
	content        *simContent // nil for a camera
	keyCount       int
	scratch        []byte // of addStamp
	described      []byte // of addTemporalLayer

	trialStart, trialEnd int64 // see retryTopLayer
}

// simEncoder produces one layer.
type simEncoder struct {
	video     *forward.Layer
	scale     float64 // its fraction of the camera's bitrate
	seq       uint16
	ts        uint32
	nextFrame int64
	keyWanted bool
	stopped   bool
	frames    int      // since the key frame
	pid       uint16   // picture ID
	tl0       uint8    // counts the frames of the temporal base layer
	debt      int      // bytes by which a key frame has exceeded the bitrate
	queue     [][]byte // the packets of the current frame
}

// addCameras adds publishers with one encoding, which follow REMB immediately downwards and quickly upwards.
func (s *simulation) addCameras(n int) {
	for range n {
		s.addCamera(simSender{top: simBitrate, rise: 1.02, noise: 0.2, keySize: 4})
	}
}

func (s *simulation) addCamera(sender simSender) *simCamera {
	now := s.engine.now()
	c := &simCamera{simSender: sender, sim: s, pub: newPublication(bridge.NewPublicationID()), bitrate: sender.top, limit: sender.top}
	c.init(flowConfig{timebase: s.engine.timebase, owner: c, events: newMailbox(func(bridge.Event) {}), client: true})
	c.overload = &s.engine.overload
	c.maxBitrate.Store(int64(s.engine.cfg.MaxBitrate))
	ins := []*receiver{newReceiver(&c.flow, audio), newReceiver(&c.flow, video)}
	for _, in := range ins {
		in.route.Store(&route{remb: true})
		in.attach(c.pub, now)
	}
	c.audio = ins[0].layer(&route{}, "", 1, codec.Opus, now).Layer
	rids, scales := []string{""}, []float64{1}
	if sender.simulcast {
		rids, scales = []string{"q", "h", "f"}, []float64{0.1, 1.0 / 3, 1}
	}
	if sender.lowScale > 0 {
		rids, scales = []string{"q", "h"}, []float64{sender.lowScale, 1}
	}
	first := now + s.random.Int64N(int64(time.Second/simFPS))
	for i, rid := range rids {
		l := ins[1].layer(&route{}, rid, uint32(2+i), codec.VP8, now).Layer
		c.encoders = append(c.encoders, &simEncoder{video: l, scale: scales[i], nextFrame: first, keyWanted: true})
	}
	c.simEncoder = c.encoders[0]
	c.setTracks(ins, nil)
	c.connected.Store(true)
	s.cameras = append(s.cameras, c)
	return c
}

func (*simCamera) checkTimeout(int64) {}
func (*simCamera) tickTracks(int64)   {}

// requestKeyFrame affects all layers, as in Chromium.
func (c *simCamera) requestKeyFrame(*receiver, *forward.Layer) {
	for _, e := range c.encoders {
		e.keyWanted = true
	}
}

func (c *simCamera) sendRTCP(packets []rtcp.Packet) {
	for _, p := range packets {
		if remb, ok := p.(*rtcp.ReceiverEstimatedMaximumBitrate); ok && !c.ignoresREMB {
			c.limit = min(float64(remb.Bitrate-audioBitrate), c.top)
		}
	}
}

func (c *simCamera) step(now int64) {
	c.retryTopLayer(now)
	for _, e := range c.encoders {
		if now >= e.nextFrame && len(e.queue) == 0 {
			e.nextFrame += int64(time.Second / simFPS)
			c.encodeFrame(e, now)
		}
		c.sendPackets(e, now)
	}
	if !isEvery(tick, now) {
		return
	}
	if !c.muted {
		c.audioSeq++
		c.push(c.audio, forward.Header{Seq: c.audioSeq, TS: 960 * uint32(c.audioSeq), Payload: c.addStamp(simZeros[:80], now)}, now)
	}
	if now < c.sim.resumeAt {
		return
	}
	if c.talks {
		c.pub.talkedAt.Store(now)
	}
	c.tick(c.sim.tickAt)
	if isEvery(everyTenth*tick, now) {
		c.pub.tick(c.sim.tickAt)
	}
	if isEvery(time.Second, now) {
		c.sendReports(now)
	}
}

func (c *simCamera) sendReports(now int64) {
	for _, e := range c.encoders {
		e.video.SenderReport(forward.NTPTime(c.begin.Add(time.Duration(now))), videoTimestamp(now), now)
	}
}

func videoTimestamp(now int64) uint32 { return uint32(now / 1e6 * 90) }

// retryTopLayer imitates Chromium on a poor uplink. It stops the top layer, and tries it again for a second or two every
// 5 to 10 s. Each trial starts with key frames.
func (c *simCamera) retryTopLayer(now int64) {
	if c.poorUplink && now >= c.trialEnd {
		c.trialStart = now + 5e9 + c.sim.random.Int64N(5e9)
		c.trialEnd = c.trialStart + 700e6 + c.sim.random.Int64N(1300e6)
	}
	top, stopped := c.encoders[len(c.encoders)-1], c.poorUplink && now < c.trialStart
	if top.stopped && !stopped {
		c.requestKeyFrame(nil, nil)
	}
	top.stopped = stopped
}

// Payloads of VP8: the first packets of frames, and all others.
var (
	simKeyStart   = [1150]byte{0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01}
	simDeltaStart = [1150]byte{0x10, 1}
	simZeros      [1150]byte
)

func (c *simCamera) encodeFrame(e *simEncoder, now int64) {
	if e.scale == 1 {
		c.bitrate = min(max(c.limit, c.fall*c.bitrate), c.rise*c.bitrate)
	}
	size, payload := c.drawFrameSize(e), &simDeltaStart
	if size == 0 || e.stopped {
		return
	}
	e.frames++
	if e.keyWanted {
		payload, e.frames = &simKeyStart, 0
	}
	if e.keyWanted && e == c.encoders[0] {
		c.keyCount++
	}
	e.keyWanted = false
	e.pid++
	if e.temporalLayer() == 0 {
		e.tl0++
	}
	packets := size/len(payload) + 1
	for range packets {
		e.queue = append(e.queue, payload[:size/packets])
		payload = &simZeros
	}
	e.ts = videoTimestamp(now)
}

// temporalLayer returns the current frame's layer in a stream that has three.
func (e *simEncoder) temporalLayer() byte { return [...]byte{0, 2, 1, 2}[e.frames%4] }

// addTemporalLayer returns a temporary copy of a payload, with the extended descriptor (RFC 7741, 4.2).
func (c *simCamera) addTemporalLayer(e *simEncoder, payload []byte) []byte {
	layer := e.temporalLayer() << 6
	if e.frames%8 == 1 || e.frames%8 == 2 {
		layer |= 0x20 // it refers only to the base layer
	}
	c.described = append(c.described[:0], 0x80|payload[0], 0xe0, 0x80|byte(e.pid>>8), byte(e.pid), e.tl0, layer)
	c.described = append(c.described, payload[1:]...)
	return c.described
}

// isKeyStart reports whether a payload, or at least its first seven bytes, starts a key frame.
func isKeyStart(payload []byte) bool {
	header := 1
	if len(payload) > 0 && payload[0]&0x80 != 0 {
		header = 6
	}
	return len(payload) > header && payload[0]&0x10 != 0 && payload[header]&1 == 0
}

// drawFrameSize returns the bytes of the next frame, or 0 if the encoder skips it.
func (c *simCamera) drawFrameSize(e *simEncoder) int {
	if c.content != nil {
		return c.content.nextSize(c.bitrate, e.keyWanted)
	}
	size := int(e.scale * c.bitrate / 8 / simFPS * (1 - c.noise + 2*c.noise*c.sim.random.Float64()))
	if e.keyWanted {
		e.debt = (c.keySize - 1) * size
		return size + e.debt
	}
	if c.temporal { // the base layer has a quarter of the frames, and 40 % of the bitrate
		size = size * [...]int{8, 4, 4, 4}[(e.frames+1)%4] / 5
	}
	repaid := min(e.debt, size/3)
	e.debt -= repaid
	return size - repaid
}

func (c *simCamera) sendPackets(e *simEncoder, now int64) {
	for range min(len(e.queue), 2) {
		e.seq++
		h := forward.Header{Marker: len(e.queue) == 1, Seq: e.seq, TS: e.ts, Payload: e.queue[0]}
		if c.temporal {
			h.Payload = c.addTemporalLayer(e, h.Payload)
		}
		if h.Marker {
			h.Payload = c.addStamp(h.Payload, now)
			c.content.finishFrame(now)
		}
		c.push(e.video, h, now)
		e.queue = e.queue[1:]
	}
}

// push passes a packet to the node, or to its socket during a pause.
func (c *simCamera) push(l *forward.Layer, h forward.Header, now int64) {
	s := c.sim
	if now >= s.resumeAt {
		l.Push(&h, forward.Arrival{At: now})
		return
	}
	held := h
	held.Payload = slices.Clone(h.Payload)
	s.held = append(s.held, func() { l.Push(&held, forward.Arrival{At: s.engine.now()}) })
}

// addStamp returns a temporary copy of a payload that ends with its arrival at the node.
func (c *simCamera) addStamp(payload []byte, now int64) []byte {
	c.scratch = binary.BigEndian.AppendUint32(append(c.scratch[:0], payload[:len(payload)-4]...), uint32(now/1e6))
	return c.scratch
}

// readStamp returns the time of addStamp, or 0.
func readStamp(payload []byte) int64 {
	if len(payload) < 4 {
		return 0
	}
	return int64(binary.BigEndian.Uint32(payload[len(payload)-4:])) * 1e6
}
