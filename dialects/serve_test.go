package dialects_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

func TestEchoAndEnd(t *testing.T) {
	s := &testHandler{frame: func(_ context.Context, c *dialects.Conn, f dialects.Frame) error {
		return c.Write(fmt.Appendf(nil, "%v %s", f.Binary, f.Data))
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Subprotocols = []string{"two", "three"}
		tap := &tap{}
		n.env.Tap = tap
		p := n.dial()
		if got := p.ws.Subprotocol(); got != "two" {
			t.Errorf("the subprotocol is %q", got)
		}
		p.send("a")
		synctest.Wait()
		if err := p.ws.WriteMessage(websocket.BinaryMessage, []byte("b")); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if want := []string{"false a", "true b"}; !slices.Equal(p.got, want) {
			t.Errorf("got %q, want %q", p.got, want)
		}
		if want := []string{"in a", "out false a", "in b", "out true b"}; !slices.Equal(tap.seen, want) {
			t.Errorf("the tap has seen %q, want %q", tap.seen, want)
		}
		k := n.env.Counts
		if k.Open.Load() != 1 || k.Accepted.Load() != 1 || k.FramesIn.Load() != 2 || k.FramesOut.Load() != 2 || k.BytesIn.Load() != 2 || k.BytesOut.Load() != 13 {
			t.Errorf("the counts are wrong: %d open, %d bytes out", k.Open.Load(), k.BytesOut.Load())
		}
		p.ws.Close()
		wait(2 * time.Second)
		if len(s.closed()) != 1 || !errors.Is(s.closed()[0], dialects.ErrGone) || k.Open.Load() != 0 {
			t.Errorf("closed with %v, %d are open", s.closed(), k.Open.Load())
		}
		for _, want := range []string{"connected", "disconnected", "remote=127.0.0.1", "conn="} {
			if !strings.Contains(n.log.String(), want) {
				t.Errorf("the log has no %q: %s", want, n.log.String())
			}
		}
	})
}

func TestHeartbeatWhileTheHandlerWaits(t *testing.T) {
	s := &testHandler{frame: func(_ context.Context, c *dialects.Conn, f dialects.Frame) error {
		<-time.After(5 * time.Second)
		return c.Write(f.Data)
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Heartbeat = 2 * time.Second
		p := n.dial()
		p.send("a")
		wait(5 * time.Second)
		if !slices.Equal(p.got, []string{"", "", "", "a"}) {
			t.Errorf("got %q, want three empty frames before the response", p.got)
		}
	})
}

// tap records the frames that it receives.
type tap struct{ seen []string }

func (p *tap) Frame(_ dialects.ConnID, d dialects.Direction, data []byte) {
	p.seen = append(p.seen, map[dialects.Direction]string{dialects.In: "in ", dialects.Out: "out "}[d]+string(data))
}

func TestReadLimit(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits.Read = 1000
		p := n.dial()
		p.send(strings.Repeat("x", 1000))
		synctest.Wait()
		if s.frameCount() != 1 {
			t.Errorf("%d frames were handled", s.frameCount())
		}
		p.send(strings.Repeat("x", 1001))
		if code := p.closed(); code != websocket.CloseMessageTooBig {
			t.Errorf("closed with %d", code)
		}
		if s.frameCount() != 1 {
			t.Errorf("%d frames were handled", s.frameCount())
		}
	})
}

// Frames above the rate limit are delayed and never lost, however long that takes.
func TestThrottling(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{Rate: 10, Burst: 20, Join: -1}
		p := n.dial()
		const frames = 1020
		go func() {
			for range frames {
				p.send("x")
			}
		}()
		wait(50 * time.Millisecond)
		if got := s.frameCount(); got != 20 {
			t.Errorf("%d frames at once, want a burst of 20", got)
		}
		wait(10 * time.Second)
		if got := s.frameCount(); got < 119 || got > 121 {
			t.Errorf("%d frames after ten seconds, want 120", got)
		}
		wait(95 * time.Second) // much longer than the pong timeout
		if got := s.frameCount(); got != frames {
			t.Errorf("%d frames, want %d", got, frames)
		}
		if k := n.env.Counts.Throttled.Load(); k != frames-20 {
			t.Errorf("%d frames were counted as throttled, want %d", k, frames-20)
		}
	})
}

// Shutdown does not wait for a throttled client.
func TestShutdownWhileThrottled(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{Rate: 0.01, Burst: 1}
		p := n.dial()
		p.send("x")
		p.send("x")
		synctest.Wait()
		n.stop()
		start := time.Now()
		if code := p.closed(); code != websocket.CloseGoingAway || time.Since(start) > time.Second {
			t.Errorf("closed with %d after %s", code, time.Since(start))
		}
	})
}

// A client that responds to pings stays connected. One that does not is disconnected after Limits.Pong.
func TestPong(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{First: -1, Join: -1}
		p := n.dial()
		wait(time.Hour)
		if len(s.closed()) != 0 {
			t.Fatalf("closed with %v", s.closed())
		}
		p.ws.Close()
		wait(2 * time.Second)
		n.dialWithoutReading()
		wait(44 * time.Second)
		if len(s.closed()) != 1 {
			t.Errorf("a client without pongs was closed too early: %v", s.closed())
		}
		wait(3 * time.Second)
		if len(s.closed()) != 2 || !errors.Is(s.closed()[1], dialects.ErrGone) {
			t.Errorf("a client without pongs: %v", s.closed())
		}
	})
}

// A client that sends frames but no pongs is disconnected, unless Limits.Talks is set.
func TestFramesWithoutPongs(t *testing.T) {
	for name, l := range map[string]struct {
		limits dialects.Limits
		gone   int
	}{
		"does not read": {dialects.Limits{First: -1, Join: -1}, 1},
		"any frame":     {dialects.Limits{First: -1, Join: -1, Talks: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := &testHandler{}
			inBubble(t, s, func(t *testing.T, n *node) {
				n.o.Limits = l.limits
				p := n.dialWithoutReading()
				for range 6 {
					p.send("here")
					wait(8 * time.Second)
				}
				if len(s.closed()) != l.gone {
					t.Errorf("closed: %v", s.closed())
				}
			})
		})
	}
}

// A ping gets its pong after the preceding frames are handled, and that wait does not count against the client.
func TestPongFollowsEarlierFrames(t *testing.T) {
	const slow = time.Minute // longer than the pong timeout
	s := &testHandler{frame: func(context.Context, *dialects.Conn, dialects.Frame) error {
		<-time.After(slow)
		return nil
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{First: -1, Join: -1}
		p, ponged := n.dialWithoutReading(), make(chan string, 1)
		p.ws.SetPongHandler(func(data string) error {
			ponged <- data
			return nil
		})
		go p.read()
		begin := time.Now()
		p.send("takes long")
		if err := p.ws.WriteControl(websocket.PingMessage, []byte("done?"), time.Time{}); err != nil {
			t.Fatal(err)
		}
		if data, took := <-ponged, time.Since(begin); data != "done?" || took != slow {
			t.Errorf("pong %q after %s", data, took)
		}
		if wait(time.Hour); len(s.closed()) != 0 {
			t.Errorf("closed with %v", s.closed())
		}
	})
}

// A frame sent just before the client disconnects is handled, unless that takes too long.
func TestLastFrame(t *testing.T) {
	for takes, broken := range map[time.Duration]bool{100 * time.Millisecond: false, time.Minute: true} {
		var ended error
		s := &testHandler{frame: func(ctx context.Context, _ *dialects.Conn, _ dialects.Frame) error {
			select {
			case <-time.After(takes):
			case <-ctx.Done():
			}
			ended = ctx.Err()
			return nil
		}}
		inBubble(t, s, func(t *testing.T, n *node) {
			p := n.dial()
			p.send("bye")
			p.ws.Close()
			if wait(2 * time.Second); len(s.closed()) != 1 || (ended != nil) != broken {
				t.Errorf("a frame that takes %s has ended with %v; closed with %v", takes, ended, s.closed())
			}
		})
	}
}

func TestDeadlines(t *testing.T) {
	for name, c := range map[string]struct {
		limits dialects.Limits
		speak  time.Duration // when the client sends a frame; 0 for never
		joins  bool
		want   time.Duration // when the server closes; 0 for never
	}{
		"silent":              {dialects.Limits{}, 0, false, 5 * time.Second},
		"does not join":       {dialects.Limits{}, time.Second, false, 30 * time.Second},
		"joins":               {dialects.Limits{}, time.Second, true, 0},
		"other limits":        {dialects.Limits{First: time.Minute, Join: time.Minute}, 50 * time.Second, false, time.Minute},
		"no first deadline":   {dialects.Limits{First: -1}, 0, false, 30 * time.Second},
		"no deadlines":        {dialects.Limits{First: -1, Join: -1}, 0, false, 0},
		"speaks just in time": {dialects.Limits{Join: -1}, 4999 * time.Millisecond, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var n *node
			s := &testHandler{frame: func(ctx context.Context, conn *dialects.Conn, _ dialects.Frame) error {
				if !c.joins {
					return nil
				}
				_, err := n.join(ctx, conn)
				return err
			}}
			inBubble(t, s, func(t *testing.T, node *node) {
				n = node
				n.o.Limits = c.limits
				start := time.Now()
				p := n.dial()
				if c.speak > 0 {
					wait(c.speak)
					p.send("x")
				}
				if c.want == 0 {
					wait(time.Hour)
					if len(s.closed()) != 0 {
						t.Errorf("closed with %v", s.closed())
					}
					return
				}
				code := p.closed()
				if took := time.Since(start); code != websocket.ClosePolicyViolation || took < c.want || took > c.want+time.Second {
					t.Errorf("closed with %d after %s, want %s", code, took, c.want)
				}
				synctest.Wait()
				if n.env.Counts.Timeouts.Load() != 1 || !errors.Is(s.closed()[0], dialects.ErrTimeout) {
					t.Errorf("%d timeouts are counted, closed with %v", n.env.Counts.Timeouts.Load(), s.closed())
				}
			})
		})
	}
}

// The operator's limits override the dialect's.
func TestOperatorLimits(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{First: time.Minute}
		n.env.Limits = dialects.Limits{First: time.Second}
		start := time.Now()
		n.dial().closed()
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("closed after %s", took)
		}
	})
}

// A client that stops reading is disconnected at the write deadline, and its session leaves once.
func TestWriteDeadline(t *testing.T) {
	var n *node
	s := &testHandler{frame: func(ctx context.Context, c *dialects.Conn, _ dialects.Frame) error {
		if _, err := n.join(ctx, c); err != nil {
			return err
		}
		for {
			if err := c.Write(bytes.Repeat([]byte("x"), 10_000)); err != nil {
				return err
			}
		}
	}}
	inBubble(t, s, func(t *testing.T, node *node) {
		n = node
		w := n.member()
		p := n.dialWithoutReading()
		p.send("x")
		wait(9 * time.Second)
		if len(w.left()) != 0 {
			t.Error("the client was disconnected too early")
		}
		wait(3 * time.Second)
		if got := w.left(); !slices.Equal(got, []bridge.Reason{bridge.ByLoss}) {
			t.Errorf("leave reasons: %v", got)
		}
		if len(s.closed()) != 1 || !errors.Is(s.closed()[0], dialects.ErrGone) {
			t.Errorf("closed with %v", s.closed())
		}
	})
}
