package synth

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/pion/webrtc/v4"
)

// Stats returns the receive counters, keyed by "STREAM/audio" and "STREAM/video".
func (p *Peer) Stats() map[string]Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.stats)
}

// maxDelays is how many delays of a kind are kept.
const maxDelays = 1 << 16

// Delays returns and clears the measured latencies of "video" frames or "audio" packets. See Config.Departures.
func (p *Peer) Delays(kind string) []time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.delays[kind]
	delete(p.delays, kind)
	return all
}

// MaxBitrate returns the last REMB received, in bit/s.
func (p *Peer) MaxBitrate() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int(p.remb)
}

// find reports whether met holds for a track of the stream, or of any stream if stream is empty. The lock is held.
func (p *Peer) find(stream, kind string, met func(Stats) bool) bool {
	for _, s := range p.stats {
		if s.Kind == kind && (stream == "" || s.Stream == stream) && met(s) {
			return true
		}
	}
	return false
}

// WaitConnected waits until the transport is up.
func (p *Peer) WaitConnected(ctx context.Context) error {
	return p.wait(ctx, "connection", func() bool { return p.state == webrtc.PeerConnectionStateConnected })
}

// WaitVideo waits until n more frames than now have come that can be decoded, of
// a stream or of any ("").
func (p *Peer) WaitVideo(ctx context.Context, stream string, n int) error {
	before := p.Stats()
	return p.wait(ctx, fmt.Sprintf("%d frames of %q", n, stream), func() bool {
		return p.find(stream, "video", func(s Stats) bool { return s.Frames-before[s.Stream+"/video"].Frames >= n })
	})
}

// WaitPackets waits until n more packets than now have come, of whatever codec.
func (p *Peer) WaitPackets(ctx context.Context, stream, kind string, n int) error {
	before := p.Stats()
	return p.wait(ctx, fmt.Sprintf("%d packets of %q", n, stream), func() bool {
		return p.find(stream, kind, func(s Stats) bool { return s.Packets-before[s.Stream+"/"+kind].Packets >= n })
	})
}

// WaitAudio waits for audio that is not silence.
func (p *Peer) WaitAudio(ctx context.Context, stream string) error {
	before := p.Stats()
	return p.wait(ctx, "audio", func() bool {
		return p.find(stream, "audio", func(s Stats) bool { return s.Loud >= before[s.Stream+"/audio"].Loud+5 })
	})
}

// WaitSilence waits until no packets, or only silent ones, have arrived for d.
func (p *Peer) WaitSilence(ctx context.Context, stream string, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	heard := func() (n int) {
		for _, s := range p.Stats() {
			if s.Kind == "audio" && (stream == "" || s.Stream == stream) {
				n += s.Loud
			}
		}
		return n
	}
	last := heard()
	for {
		p.mu.Lock()
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
			if n := heard(); n != last {
				last = n
				timer.Reset(d)
			}
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("wait for silence: %w", ctx.Err())
		}
	}
}

// WaitState waits until the connection is in one of the states.
func (p *Peer) WaitState(ctx context.Context, states ...webrtc.PeerConnectionState) error {
	return p.wait(ctx, fmt.Sprint(states), func() bool {
		return slices.Contains(states, p.state)
	})
}

// WaitSettled waits until the connection is up or has ended. With camera, one that is up also needs a
// receiver report on every camera layer. Like a browser, the client then stops sending the mid and rid extensions.
func (p *Peer) WaitSettled(ctx context.Context, camera bool) error {
	ended := []webrtc.PeerConnectionState{webrtc.PeerConnectionStateFailed, webrtc.PeerConnectionStateClosed}
	return p.wait(ctx, "a settled connection", func() bool {
		up := p.state == webrtc.PeerConnectionStateConnected
		needed := 1
		if !p.c.mic.hasReports(1) { // the first report can precede the first audio packet
			needed = 2
		}
		for _, l := range p.c.camera {
			up = up && (!camera || l.hasReports(needed))
		}
		return up || slices.Contains(ended, p.state)
	})
}
