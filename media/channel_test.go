//go:build !race || long

package media_test

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

func (s *side) awaitChannel(ctx context.Context, label string, open bool) {
	s.t.Helper()
	s.await(ctx, "data channel", func(e bridge.Event) bool {
		c, ok := e.(bridge.PeerChannel)
		return ok && c.Label == label && c.Open == open
	})
}

func TestDataChannels(t *testing.T) { forBothEngines(t, testDataChannels) }

func testDataChannels(t *testing.T, engine func(*media.Config)) {
	tests := []struct {
		name string
		o    bridge.PeerOptions
		open bool // the client opens it
	}{
		{"the client opens", bridge.PeerOptions{}, true},
		{"the server opens", bridge.PeerOptions{Channels: []string{"default"}}, false},
		{"the server opens a lossy one", bridge.PeerOptions{Lossy: []string{"default"}}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			ctx, e := testContext(t), newEngine(t, engine)
			s, c := newSide(t, e, bridge.NewParticipantID(), tt.o), newPeer(t, newClient(t, synth.Config{}))
			got := make(chan synthMessage, 1024)
			c.OnMessage(func(label string, text bool, data []byte) {
				got <- synthMessage{label, text, string(data)}
			})
			must(t, s.Send(bridge.PublicationID{}, bridge.SendOptions{}))
			if code := bridge.CodeOf(s.Message("default", true, []byte("too early"))); code != bridge.Unavailable {
				t.Errorf("message on a channel that is not open: %v", code)
			}
			if tt.open {
				must(t, c.OpenChannel("default"))
				must(t, c.Subscribe(1, 1))
				clientOffers(ctx, t, s, c)
			} else {
				serverOffers(ctx, t, s, c)
			}
			s.awaitChannel(ctx, "default", true)
			must(t, c.WaitChannel(ctx, "default"))
			for _, m := range []synthMessage{{"default", true, "text"}, {"default", false, "\x00binary"}} {
				lossy := len(tt.o.Lossy) > 0
				deliver(t, lossy, func() error { return s.Message(m.label, m.text, []byte(m.data)) }, func() {
					r := <-got
					for lossy && r != m { // a duplicate of the previous message
						r = <-got
					}
					if r != m {
						t.Errorf("client got %+v, want %+v", r, m)
					}
				})
				deliver(t, lossy, func() error { return c.Send(m.label, m.text, []byte(m.data)) }, func() {
					s.await(ctx, "message", func(e bridge.Event) bool {
						r, ok := e.(bridge.PeerMessage)
						return ok && r.Label == m.label && r.Text == m.text && string(r.Data) == m.data
					})
				})
			}
		})
	}
}

// deliver sends a message and waits for it. On a lossy channel it resends until then, because SCTP abandons a
// packet there once a later one has overtaken it.
func deliver(t *testing.T, lossy bool, send func() error, wait func()) {
	t.Helper()
	must(t, send())
	ctx, stop := context.WithCancel(t.Context())
	var repeats sync.WaitGroup
	defer repeats.Wait()
	defer stop()
	repeats.Go(func() {
		for tick := time.Tick(time.Second); lossy; {
			select {
			case <-tick:
				_ = send() // wait fails the test if nothing arrives
			case <-ctx.Done():
				return
			}
		}
	})
	wait()
}

type synthMessage struct {
	label string
	text  bool
	data  string
}

// Large messages are received, and the send buffer for a client that does not read is bounded.
func TestDataChannelBounds(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	s, c := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{}), newPeer(t, newClient(t, synth.Config{}))
	must(t, c.OpenChannel("big"))
	must(t, c.OpenChannel("slow"))
	must(t, c.Subscribe(1, 0))
	unblock := make(chan struct{})
	c.OnMessage(func(string, bool, []byte) { <-unblock })
	defer close(unblock)
	clientOffers(ctx, t, s, c)
	must(t, c.WaitChannel(ctx, "big"))
	must(t, c.WaitChannel(ctx, "slow"))
	s.awaitChannel(ctx, "slow", true)
	must(t, c.Send("big", false, bytes.Repeat([]byte{1}, 60_000)))
	s.await(ctx, "large message", func(e bridge.Event) bool { m, ok := e.(bridge.PeerMessage); return ok && len(m.Data) == 60_000 })

	must(t, s.Message("slow", false, []byte("first")))
	until(ctx, t, "acknowledgement", func() bool { n, err := s.Unacknowledged("slow"); return n == 0 && err == nil })
	if _, err := s.Unacknowledged("none"); err == nil {
		t.Error("a channel that is not open reports acknowledgements")
	}

	chunk := bytes.Repeat([]byte{2}, 50_000)
	for n := 0; ; n++ {
		if err := s.Message("slow", false, chunk); err != nil {
			if code := bridge.CodeOf(err); code != bridge.Unavailable {
				t.Errorf("a full channel: %v", err)
			}
			break
		}
		if n > 200 {
			t.Fatal("10 MB are buffered for a client that does not read")
		}
	}
	until(ctx, t, "unacknowledged bytes", func() bool {
		_ = s.Message("slow", false, chunk) // until the client's window is full
		n, _ := s.Unacknowledged("slow")
		return n > 0
	})
}

// BenchmarkDataChannel sends one message at a time to a client. The figures include the client's work.
func BenchmarkDataChannel(b *testing.B) {
	ctx := b.Context()
	s := newSide(b, newEngine(b), bridge.NewParticipantID(), bridge.PeerOptions{Channels: []string{"default"}})
	c, got := newPeer(b, newClient(b, synth.Config{})), make(chan struct{}, 1)
	c.OnMessage(func(string, bool, []byte) { got <- struct{}{} })
	must(b, s.Send(bridge.PublicationID{}, bridge.SendOptions{}))
	serverOffers(ctx, b, s, c)
	s.awaitChannel(ctx, "default", true)
	must(b, c.WaitChannel(ctx, "default"))
	for _, size := range []int{100, 1160, 14000, 60000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			b.ReportAllocs()
			for data := make([]byte, size); b.Loop(); <-got {
				must(b, s.Message("default", false, data))
			}
		})
	}
}
