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

	screen, talks, ignoresREMB, muted bool

	bitrate, limit float64
	audioSeq       uint16
	content        *simContent // nil for a camera
	keyCount       int
	scratch        []byte
}

// simEncoder produces one layer.
type simEncoder struct {
	video     *forward.Layer
	scale     float64 // its fraction of the camera's bitrate
	seq       uint16
	ts        uint32
	nextFrame int64
	keyWanted bool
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
	c.tick(now)
	if isEvery(everyTenth*tick, now) {
		c.pub.tick(now)
	}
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
	if size == 0 {
		return
	}
	if e.keyWanted {
		payload = &simKeyStart
		c.keyCount += int(e.scale)
	}
	e.keyWanted = false
	packets := size/len(payload) + 1
	for range packets {
		e.queue = append(e.queue, payload[:size/packets])
		payload = &simZeros
	}
	e.ts = uint32(now / 1e6 * 90)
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
	repaid := min(e.debt, size/3)
	e.debt -= repaid
	return size - repaid
}

func (c *simCamera) sendPackets(e *simEncoder, now int64) {
	for range min(len(e.queue), 2) {
		e.seq++
		h := forward.Header{Marker: len(e.queue) == 1, Seq: e.seq, TS: e.ts, Payload: e.queue[0]}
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
