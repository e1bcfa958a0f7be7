package media

import (
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

// simCPU is a node that handles a limited number of packets a second, and queues the others.
type simCPU struct {
	*simulation
	capacity float64 // packets a second
	stolen   float64 // the fraction that other programs take

	counted      uint64
	queued, used float64
	backlog      time.Duration
}

// newSimCPU starts a meeting of three cameras and three viewers. It has 2 900 packets a second, of which 600 are audio.
func newSimCPU(s *simulation) *simCPU {
	s.addCameras(3)
	for range 3 {
		s.addViewer(simLine{noTWCC: true})
	}
	c := &simCPU{simulation: s, capacity: 10_000}
	c.forward(2 * time.Second)
	return c
}

func (c *simCPU) countPackets() (n uint64) {
	for _, camera := range c.cameras {
		n += uint64(camera.seq) + uint64(camera.audioSeq)
	}
	for _, v := range c.viewers {
		for _, connection := range v.connections {
			for _, l := range connection.lines {
				n += l.out.down.Stats().Packets
			}
		}
	}
	return n
}

// forward advances the time, and returns the fraction of it in which packets waited for more than 300 ms.
func (c *simCPU) forward(d time.Duration) (late float64) {
	for range d / tick {
		c.run(tick)
		now, count, rate := c.engine.now(), c.countPackets(), c.capacity*(1-c.stolen)
		c.queued += float64(count - c.counted)
		c.counted = count
		handled := min(c.queued, rate*tick.Seconds())
		c.queued -= handled
		c.used += handled
		if c.backlog += tick; c.queued == 0 {
			c.backlog = 0
		}
		if c.queued > 0.3*rate {
			late += float64(tick) / float64(d)
		}
		var flows []*flow
		for _, camera := range c.cameras {
			flows = append(flows, &camera.flow)
		}
		c.engine.checkOverload(c.backlog, flows, now)
		if isEvery(time.Second, now) {
			c.engine.overload.adjustLimit(true, c.used/c.capacity, time.Duration(now))
			c.used = 0
		}
	}
	return late
}

func TestOverloadReducesVideoAndEnds(t *testing.T) {
	for name, test := range map[string]struct {
		capacity, stolen float64
		ignoresREMB      bool
	}{
		"too little CPU":              {capacity: 1800},
		"publishers that ignore REMB": {capacity: 2100, ignoresREMB: true},
		"another program":             {capacity: 10_000, stolen: 0.8},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(s *simulation) {
				c := newSimCPU(s)
				c.capacity, c.stolen = test.capacity, test.stolen
				for _, camera := range s.cameras {
					camera.ignoresREMB = test.ignoresREMB
				}
				late := c.forward(40 * time.Second)
				if late > 0.02 {
					s.Errorf("audio is late for %.1f %% of the time", 100*late)
				}
				if s.run(2 * time.Second); !test.ignoresREMB {
					s.viewers[0].expectCall(0, 1, 2)
				}
				c.capacity, c.stolen = 10_000, 0
				for seconds := 0; s.engine.overload.limit.Load() > 0; seconds++ {
					if c.forward(time.Second); seconds > 60 {
						s.Fatal("the limit does not end")
					}
				}
				s.run(6 * time.Second)
				s.run(2 * time.Second)
				s.expectFullBitrate(0, 1, 2)
				s.viewers[0].expectCall(0, 1, 2)
			})
		})
	}
}

func TestBusyNodeThatKeepsUpReducesNoVideo(t *testing.T) {
	var o overload
	now := time.Minute
	o.adjustLimit(true, 1, now)
	for _, backlog := range []time.Duration{0, 200 * time.Millisecond, 0, 2 * time.Second, 2*time.Second + tick, 0} { // with a pause
		now += tick
		o.checkBacklog(backlog, now)
		if o.adjustLimit(true, 1, now); o.limit.Load() != 0 {
			t.Fatalf("a backlog of %s limits video", backlog)
		}
	}
}

func TestDisabledOverloadControlHasNoLimit(t *testing.T) {
	var o overload
	now := time.Minute
	for _, enabled := range []bool{true, false} {
		o.adjustLimit(enabled, 1, now)
		for range 50 {
			now += tick
			o.checkBacklog(time.Second, now)
		}
		if limited := o.limit.Load() > 0; limited != enabled || o.saturated.Load() != enabled {
			t.Errorf("enabled: %v, limited: %v", enabled, limited)
		}
	}
}

// nackCounter counts the requested packets by SSRC.
type nackCounter struct {
	flowOwner
	requested map[uint32]int
}

func (c nackCounter) sendRTCP(packets []rtcp.Packet) {
	if nack, ok := packets[0].(*rtcp.TransportLayerNack); ok {
		c.requested[nack.MediaSSRC] += len(expandNACK(nack.Nacks))
	}
}

func TestSaturatedNodeRequestsOnlyAudioAndOnlyOnce(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(1)
		c := s.cameras[0]
		nacks := nackCounter{c, map[uint32]int{}}
		c.owner, c.audio.Repair, c.video.Repair = nacks, true, true
		s.run(time.Second)
		for _, saturated := range []bool{true, false} {
			s.engine.overload.saturated.Store(saturated)
			c.seq += 5
			c.audioSeq += 5
			s.run(time.Second)
			for l, once := range map[*forward.Layer]int{c.audio: 5, c.video: 0} {
				if got := nacks.requested[l.SSRC]; (got == once) != saturated {
					s.Errorf("saturated: %v; %d packets of SSRC %d were requested", saturated, got, l.SSRC)
				}
			}
		}
	})
}

func TestSaturatedNodeRequestsFewKeyFrames(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(1)
		c := s.cameras[0]
		c.video.Repair = true
		s.addViewer(simLine{})
		s.run(time.Second)
		before := c.video.Stats().KeyRequests
		s.engine.overload.saturated.Store(true)
		for range 40 {
			c.seq++
			s.run(100 * time.Millisecond)
		}
		if n := c.video.Stats().KeyRequests - before; n != 1 {
			s.Errorf("%d key frames were requested", n)
		}
	})
}

func TestOneStallEndsAtAnyLoad(t *testing.T) {
	for _, cpu := range []float64{0.05, 0.6, 0.85, 1.2} {
		o, now := overload{enabled: true}, time.Minute
		for range 100 {
			now += tick
			o.checkBacklog(time.Second, now)
		}
		for second := 1; o.limit.Load() > 0; second++ {
			now += time.Second
			if held := o.adjustLimit(true, cpu, now); held && second > 2 || second > 100 {
				t.Fatalf("at a load of %v, the limit exists after %d s; held: %v", cpu, second, held)
			}
		}
	}
}
