package media

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/layer"
)

// simulation is a meeting in virtual time. It has the engine's flows, viewers and tracks, but no sockets and no SRTP.
type simulation struct {
	*testing.T
	engine  *shared
	random  *rand.Rand
	cameras []*simCamera
	viewers []*simViewer
	onStep  func(now int64) // may be nil
}

const (
	simStep = 5 * time.Millisecond
	simFPS  = 15
	// simBitrate is the bitrate of a camera without a limit, in bit/s.
	simBitrate = 1_700_000
)

func simulate(t *testing.T, run func(s *simulation)) {
	synctest.Test(t, func(t *testing.T) {
		e := &shared{timebase: timebase{time.Now().Add(-time.Minute)}, cfg: Default(), allocator: layer.New(layer.Config{})}
		run(&simulation{T: t, engine: e, random: rand.New(rand.NewPCG(1, 2))})
	})
}

// run resets the viewers' counters and advances the time.
func (s *simulation) run(d time.Duration) {
	for _, v := range s.viewers {
		v.resetCounters(d)
	}
	for range d / simStep {
		<-time.After(simStep)
		now := s.engine.now()
		if s.onStep != nil {
			s.onStep(now)
		}
		for _, c := range s.cameras {
			c.step(now)
		}
		for _, v := range s.viewers {
			v.step(now)
		}
	}
}

func isEvery(d time.Duration, now int64) bool { return now%int64(d) == 0 }

// simCamera is a publisher with one encoding, which follows REMB immediately downwards and gradually upwards.
type simCamera struct {
	flow
	sim          *simulation
	pub          *publication
	audio, video *forward.Layer

	screen, talks, ignoresREMB, muted bool

	bitrate, limit float64
	seq, audioSeq  uint16
	ts             uint32
	nextFrame      int64
	keyWanted      bool
	debt           int      // bytes by which a key frame has exceeded the bitrate
	queue          [][]byte // the packets of the current frame
}

func (s *simulation) addCameras(n int) {
	for range n {
		now := s.engine.now()
		c := &simCamera{sim: s, pub: newPublication(bridge.NewPublicationID()), bitrate: simBitrate, limit: simBitrate, keyWanted: true}
		c.init(flowConfig{timebase: s.engine.timebase, owner: c, events: newMailbox(func(bridge.Event) {}), client: true})
		c.overload = &s.engine.overload
		c.maxBitrate.Store(int64(s.engine.cfg.MaxBitrate))
		ins := []*receiver{newReceiver(&c.flow, audio), newReceiver(&c.flow, video)}
		for _, in := range ins {
			in.route.Store(&route{remb: true})
			in.attach(c.pub, now)
		}
		c.audio, c.video = ins[0].layer(&route{}, "", 1, codec.Opus, now).Layer, ins[1].layer(&route{}, "", 2, codec.VP8, now).Layer
		c.setTracks(ins, nil)
		c.connected.Store(true)
		c.nextFrame = now + s.random.Int64N(int64(time.Second/simFPS))
		s.cameras = append(s.cameras, c)
	}
}

func (*simCamera) checkTimeout(int64)                          {}
func (*simCamera) tickTracks(int64)                            {}
func (c *simCamera) requestKeyFrame(*receiver, *forward.Layer) { c.keyWanted = true }

func (c *simCamera) sendRTCP(packets []rtcp.Packet) {
	for _, p := range packets {
		if remb, ok := p.(*rtcp.ReceiverEstimatedMaximumBitrate); ok && !c.ignoresREMB {
			c.limit = min(float64(remb.Bitrate-audioBitrate), simBitrate)
		}
	}
}

func (c *simCamera) step(now int64) {
	if now >= c.nextFrame && len(c.queue) == 0 {
		c.nextFrame += int64(time.Second / simFPS)
		c.encodeFrame(now)
	}
	for range min(len(c.queue), 2) {
		c.seq++
		c.video.Push(&forward.Header{Marker: len(c.queue) == 1, Seq: c.seq, TS: c.ts, Payload: c.queue[0]}, forward.Arrival{At: now})
		c.queue = c.queue[1:]
	}
	if !isEvery(tick, now) {
		return
	}
	if !c.muted {
		c.audioSeq++
		c.audio.Push(&forward.Header{Seq: c.audioSeq, TS: 960 * uint32(c.audioSeq), Payload: make([]byte, 80)}, forward.Arrival{At: now})
	}
	if c.talks {
		c.pub.talkedAt.Store(now)
	}
	c.tick(now)
	if isEvery(everyTenth*tick, now) {
		c.pub.tick(now)
	}
}

func (c *simCamera) encodeFrame(now int64) {
	c.bitrate = min(c.limit, 1.02*c.bitrate)
	size := int(c.bitrate / 8 / simFPS * (0.8 + 0.4*c.sim.random.Float64()))
	head := []byte{0x10, 1, 0, 0}
	if c.keyWanted {
		c.keyWanted, c.debt, size = false, 3*size, 4*size
		head = []byte{0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01}
	} else {
		repaid := min(c.debt, size/3)
		c.debt, size = c.debt-repaid, size-repaid
	}
	packets := size/1150 + 1
	for range packets {
		c.queue = append(c.queue, make([]byte, size/packets))
	}
	copy(c.queue[0], head)
	c.ts = uint32(now / 1e6 * 90)
}

// simLine is a viewer's network and client.
type simLine struct {
	rate          float64       // bit/s; 0: unlimited
	queue         time.Duration // default 300 ms
	loss          float64       // fraction lost at random
	noRTX, noTWCC bool
	kind          bridge.Kind
	namesTiles    bool
}

// addViewer adds a participant with one connection for each camera.
func (s *simulation) addViewer(network simLine) *simViewer {
	v, owner := &simViewer{sim: s, simLine: network}, bridge.NewParticipantID()
	for _, camera := range s.cameras {
		camera.pub.tracks[bridge.Video].SetScreen(camera.screen)
		p := &peer{engine: s.engine, log: slog.New(slog.DiscardHandler), events: newMailbox(func(bridge.Event) {})}
		p.cfg.Owner, p.cfg.Kind, p.cfg.ReduceVideo = owner, network.kind, !network.namesTiles
		c := newSimConnection(v, p)
		p.flow.init(flowConfig{timebase: s.engine.timebase, owner: c, events: p.events, demand: &s.engine.demand, client: true})
		p.flow.connected.Store(true)
		s.engine.viewers.add(p)
		p.flow.viewer.ticks = 0
		c.subscribe(&sendClaim{pub: camera.pub, o: bridge.SendOptions{Screen: camera.screen}})
		v.connections = append(v.connections, c)
	}
	s.viewers = append(s.viewers, v)
	return v
}

func (s *simulation) removeViewer(v *simViewer) {
	s.viewers = slices.DeleteFunc(s.viewers, func(o *simViewer) bool { return o == v })
	for _, c := range v.connections {
		for _, l := range c.lines {
			l.out.detach()
		}
		s.engine.viewers.remove(c.peer)
	}
}
