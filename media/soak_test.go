//go:build !race || long

package media_test

import (
	"regexp"
	"runtime"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// footprint is the memory and the goroutines in use.
type footprint struct{ memory, goroutines int }

// settled returns the footprint once it does not shrink any more.
func settled(e *media.Engine) footprint {
	least := footprint{memory: 1 << 62}
	for range 10 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		now := footprint{int(m.HeapAlloc + m.StackInuse), runtime.NumGoroutine()}
		if now.memory >= least.memory {
			break
		}
		least = now
	}
	least.memory -= keptForRepairs(e)
	return least
}

// keptForRepairs returns the memory of the video rings. A ring grows until it holds 512 packets, so it grows more
// in a slower round.
func keptForRepairs(e *media.Engine) (bytes int) {
	for _, p := range e.PeerStats() {
		for _, in := range p.Receives {
			if in.Track == bridge.Video && len(in.Layers) > 0 {
				bytes += int(min(in.Layers[0].Packets, 512)) * 1500
			}
		}
	}
	return bytes
}

// Memory and goroutines do not grow with the number of past joins. The test is not parallel, because it measures
// the whole process. The bench has a longer version.
func TestJoinsAndLeavesLeaveNothing(t *testing.T) {
	const (
		before = 60 // until pools and maps have grown
		joins  = 200
		rounds = 3
		beside = 20   // concurrent joins, because ICE is slow
		each   = 1500 // bytes per join: less than any leaked connection state
	)
	e, watcher := newEngine(t), newClient(t, synth.Config{FPS: 1, Bitrate: 8000})
	ctx := t.Context()
	camera, id := newClient(t, synth.Config{FPS: 1, Bitrate: 8000}), bridge.NewPublicationID() // a low rate keeps the ring small
	up, p := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, camera)
	must(t, up.Receive(id, bridge.Camera))
	must(t, p.Publish(true, true))
	offer, err := p.Offer(ctx)
	must(t, err)
	answer, err := up.Answer(ctx, bridge.SDP(offer))
	must(t, err)
	// Disable NACK, for which the client would buffer a thousand packets per track.
	repairs := regexp.MustCompile(`a=rtcp-fb:\d+ nack\r\n`)
	must(t, p.Accept(ctx, repairs.ReplaceAllString(string(answer), "")))
	visit := func() error {
		s, err := e.NewPeer(ctx, bridge.PeerConfig{ID: bridge.NewPeerID(), Owner: bridge.NewParticipantID(), Notify: func(bridge.Event) {}})
		if err != nil {
			return err
		}
		defer s.Close()
		c, err := watcher.Peer()
		if err != nil {
			return err
		}
		defer c.Close()
		if err := s.Send(id, bridge.SendOptions{}); err != nil {
			return err
		}
		offer, err := s.Offer(ctx)
		if err != nil {
			return err
		}
		answer, err := c.Answer(ctx, string(offer))
		if err != nil {
			return err
		}
		if err := s.Accept(ctx, bridge.SDP(answer)); err != nil {
			return err
		}
		return c.WaitPackets(ctx, id.String(), "audio", 1)
	}
	visits := func(n int) {
		var all sync.WaitGroup
		for range beside {
			all.Go(func() {
				for range n / beside {
					if err := visit(); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
	}
	visits(before)
	// A leak grows in every round. Pools, stacks and the runtime's own records grow only until they
	// fit the busiest moment, which on a busy machine need not be in the first visits.
	first := settled(e)
	for round, was := 1, first; ; round++ {
		visits(joins)
		is := settled(e)
		t.Logf("%d joins and leaves: %+v, then %+v", joins, was, is)
		if is.memory <= was.memory+joins*each && is.goroutines <= first.goroutines+10 {
			break
		}
		if was = is; round == rounds {
			t.Fatalf("grown in each of %d rounds, from %+v to %+v", rounds, first, is)
		}
	}
	if n := len(e.PeerStats()); n != 1 {
		t.Errorf("%d peers are left", n)
	}
}
