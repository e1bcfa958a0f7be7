package inbound

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	step      = 5 * time.Millisecond
	oneWay    = 50 * time.Millisecond
	frameTime = 65 * time.Millisecond
)

// server simulates a LiveKit server behind a drop-tail queue of 100 ms, and the engine's NACKs.
type server struct {
	*testing.T
	link       Link
	random     *rand.Rand
	rate, loss float64       // bit/s, and the fraction lost at random
	lag        time.Duration // the receiver's scheduling delay
	free, last time.Duration // when the queue is empty, and when the latest packet arrives
	tracks     []*track
	events     map[time.Duration][]func()

	sent, dropped int // packets in the last run
}

// track is both ends of a stream.
type track struct {
	*Stream
	Track
	server      *server
	uplinkLoss  float64
	applied     Choice
	needsKey    bool
	seq, rtxSeq uint16
	cache       map[uint16]Packet
	missing     []uint16

	sent, received, repeated, frames, changes int // in the last run
}

func simulate(t *testing.T, run func(*server)) {
	synctest.Test(t, func(t *testing.T) {
		run(&server{T: t, rate: 100e6, random: rand.New(rand.NewPCG(1, 2)), events: map[time.Duration][]func(){}})
	})
}

func (s *server) after(d time.Duration, f func()) {
	at := (s.link.clock.now()+d)/step + 1
	s.events[at] = append(s.events[at], f)
}

// addTrack adds video with the given layers, or audio.
func (s *server) addTrack(priority layer.Priority, layers ...forward.Offer) *track {
	t := &track{server: s, Track: Track{Layers: layers, Priority: priority, RoundTrip: 2 * oneWay}, seq: 65000, cache: map[uint16]Packet{}}
	t.Stream = s.link.Add(Config{
		Audio: layers == nil, Budgeted: true,
		SendNACK: func(seqs []uint16) {
			for _, seq := range seqs {
				s.after(oneWay-step, func() { t.retransmit(seq) })
			}
		},
		Changed: func() {
			t.changes++
			c := t.choice
			s.after(oneWay+100*time.Millisecond, func() { t.applied, t.needsKey = c, true })
		},
	})
	s.Cleanup(t.Close)
	s.tracks = append(s.tracks, t)
	return t
}

func (s *server) run(d time.Duration) {
	s.sent, s.dropped = 0, 0
	for _, t := range s.tracks {
		t.SetTrack(t.Track)
		t.sent, t.received, t.repeated, t.frames, t.changes = 0, 0, 0, 0, 0
	}
	for range d / step {
		s.link.mu.Lock() // orders this goroutine's writes before the link's callbacks
		now := s.link.clock.now()
		for _, f := range s.events[now/step] {
			f()
		}
		delete(s.events, now/step)
		for i, t := range s.tracks {
			t.step(now + time.Duration(3*i)*step)
		}
		s.link.mu.Unlock()
		<-time.After(step)
		synctest.Wait()
	}
}

func (s *server) transmit(p Packet, receive func(Packet)) {
	now := s.link.clock.now()
	s.sent++
	if s.free-now > 100*time.Millisecond {
		s.dropped++
		return
	}
	s.free = max(s.free, now) + time.Duration(float64(p.Size+headers)*8e9/s.rate)
	s.last = max(s.last, s.free+oneWay+s.lag)
	at := forward.SendTime(int64(now + 17*time.Second))
	p.SendTime = []byte{byte(at >> 16), byte(at >> 8), byte(at)}
	if s.random.Float64() >= s.loss {
		s.after(s.last-now, func() { receive(p) })
	}
}

func (t *track) step(now time.Duration) {
	if now%(8*step) == 0 {
		t.RequestRepairs(t.missing)
	}
	switch {
	case t.cfg.Audio && now%(4*step) == 0:
		t.send(Packet{Size: 100})
	case !t.cfg.Audio && now%frameTime == 0 && !t.applied.Paused:
		t.sendFrame()
	}
}

func (t *track) sendFrame() {
	rid := cmp.Or(t.applied.RID, t.Layers[len(t.Layers)-1].RID)
	bitrate := t.Layers[slices.IndexFunc(t.Layers, func(o forward.Offer) bool { return o.RID == rid })].Bitrate
	size := float64(bitrate) / 8 * frameTime.Seconds() * (0.7 + 0.6*t.server.random.Float64())
	if t.applied.BaseOnly {
		size *= t.BasePart
	}
	if t.needsKey {
		t.needsKey = false
		size *= 3
	}
	n := int(size)/1150 + 1
	for i := range n {
		t.server.after(time.Duration(i)*step, func() { t.send(Packet{Size: int(size) / n, Marker: i == n-1}) })
	}
}

func (t *track) send(p Packet) {
	t.seq++
	p.Seq = t.seq
	if t.server.random.Float64() >= t.uplinkLoss {
		t.sent++
		t.cache[p.Seq] = p
		t.server.transmit(p, t.receive)
	}
}

func (t *track) receive(p Packet) {
	for n := t.Receive(p); n > 0; n-- {
		seq := p.Seq - uint16(n)
		t.missing = append(t.missing, seq)
		t.server.after(2*time.Second, func() { t.stopRequesting(seq) })
	}
	t.count(p)
}

func (t *track) stopRequesting(seq uint16) {
	t.missing = slices.DeleteFunc(t.missing, func(o uint16) bool { return o == seq })
}

func (t *track) count(p Packet) {
	t.stopRequesting(p.Seq)
	t.received++
	if p.Marker {
		t.frames++
	}
}

func (t *track) retransmit(seq uint16) {
	original, ok := t.cache[seq]
	if !ok {
		return
	}
	t.repeated++
	if t.cfg.Audio {
		t.server.transmit(original, t.receive)
		return
	}
	t.rtxSeq++
	t.server.transmit(Packet{Seq: t.rtxSeq, Size: original.Size}, func(p Packet) {
		if t.ReceiveRepair(p, seq) {
			t.count(original)
		}
	})
}
