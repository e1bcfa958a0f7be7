//go:build !race || long

package synth

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/e2e/testkit"
)

// With Config.Follow, the camera's bitrate follows the REMB.
func TestFollow(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	const usual, limit = 800_000, 200_000
	for follow, want := range map[bool]int{false: usual, true: limit} {
		a, b := NewClient(Config{Bitrate: usual, Follow: follow}), NewClient(Config{})
		p, err := a.Peer()
		if err != nil {
			t.Fatal(err)
		}
		q, err := b.Peer()
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Publish(true, true); err != nil {
			t.Fatal(err)
		}
		connect(ctx, t, p, q)
		if err := q.WaitVideo(ctx, "", 1); err != nil {
			t.Fatal(err)
		}
		remb := &rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: limit + float32(audioRate)}
		for _, s := range p.pc.GetSenders() {
			remb.SSRCs = append(remb.SSRCs, uint32(s.GetParameters().Encodings[0].SSRC))
		}
		if err := errors.Join(q.pc.WriteRTCP([]rtcp.Packet{remb}), p.wait(ctx, "REMB", func() bool { return p.remb > 0 && int(p.remb) <= limit+audioRate }), q.WaitVideo(ctx, "", 5)); err != nil {
			t.Fatal(err)
		}
		picture := func() Stats {
			for _, s := range q.Stats() {
				if s.Kind == "video" {
					return s
				}
			}
			return Stats{}
		}
		before := picture()
		if err := q.WaitVideo(ctx, "", 45); err != nil {
			t.Fatal(err)
		}
		after := picture()
		// By the camera's clock, which a stall does not change.
		rate := float64(after.Bytes-before.Bytes) * 8 * float64(Config{}.WithDefaults().FPS) / float64(after.Last.Number-before.Last.Number)
		if rate < 0.8*float64(want) || rate > 1.2*float64(want) {
			t.Errorf("a client that follows (%v) sends %.0f bit/s, want about %d", follow, rate, want)
		}
		a.Close()
		b.Close()
	}
}

// Two clients exchange media directly, without an engine.
func TestClientsTalk(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	a, b := NewClient(Config{}), NewClient(Config{Level: 20})
	defer a.Close()
	defer b.Close()
	p, err := a.Peer()
	if err != nil {
		t.Fatal(err)
	}
	q, err := b.Peer()
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []*Peer{p, q} {
		if err := x.Publish(true, true); err != nil {
			t.Fatal(err)
		}
	}
	connect(ctx, t, p, q)
	for _, x := range []*Peer{p, q} {
		if err := errors.Join(x.WaitConnected(ctx), x.WaitVideo(ctx, "", 10), x.WaitAudio(ctx, "")); err != nil {
			t.Fatal(err)
		}
	}
	a.Silence(true)
	if err := q.WaitSilence(ctx, "", 300*time.Millisecond); err != nil {
		t.Error(err)
	}
	short, stop := context.WithTimeout(ctx, 50*time.Millisecond)
	defer stop()
	if err := q.WaitVideo(short, "no such stream", 1); err == nil {
		t.Error("frames of a stream that does not exist")
	}
}
