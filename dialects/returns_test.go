package dialects_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// withReturns runs a node with one turn. The frame "ROOM NAME" is a return that takes 50 ms. served lists the handled frames.
func withReturns(t *testing.T, test func(n *node, send func(...string) *peer, served func() string)) {
	var log []string
	h := new(testHandler)
	h.frame = func(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
		if room, name, returns := strings.Cut(string(f.Data), " "); returns {
			_, err := c.Join(ctx, bridge.JoinRequest{Room: bridge.RoomID(room), Create: &bridge.Spec{}, Name: name, Reconnects: time.Now()})
			if err != nil {
				return err
			}
			defer bridge.Sleep(ctx, 50*time.Millisecond)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		log = append(log, string(f.Data))
		return nil
	}
	inBubble(t, h, func(_ *testing.T, n *node) {
		n.env.Returns = dialects.NewReturns(1)
		test(n, func(frames ...string) *peer {
			p := n.dial()
			for _, f := range frames {
				p.send(f)
			}
			synctest.Wait()
			return p
		}, func() string {
			wait(time.Second)
			h.mu.Lock()
			defer h.mu.Unlock()
			return strings.Join(log, ", ")
		})
	})
}

func TestReturnsFinishInOrder(t *testing.T) {
	withReturns(t, func(_ *node, send func(...string) *peer, served func() string) {
		send("r a")
		send("r b")
		send("r c", "first", "second")
		send("other d")
		if got, want := served(), "r a, other d, r b, r c, first, second"; got != want {
			t.Errorf("served %s, want %s", got, want)
		}
	})
}

func TestReturnOfADepartedClientIsDropped(t *testing.T) {
	withReturns(t, func(n *node, send func(...string) *peer, served func() string) {
		send("r a")
		send("r b", "ping", "ping").ws.Close()
		send("r c")
		got, r := served(), n.env.Returns
		if got != "r a, r c" || r.Dropped.Load() != 1 || r.Waiting.Load() != 0 {
			t.Errorf("served %s; %d dropped, %d waiting", got, r.Dropped.Load(), r.Waiting.Load())
		}
	})
}

// These returns never end, as if their room did not respond. The wait outlasts the timeout for pongs.
func TestStalledReturnsLoseTheirTurns(t *testing.T) {
	withReturns(t, func(n *node, send func(...string) *peer, served func() string) {
		r := n.env.Returns
		for range 600 {
			go r.Await(n.base, "r")
		}
		synctest.Wait()
		if burst, lone := r.ExtendGrace("r", 20*time.Second), r.ExtendGrace("other", 20*time.Second); burst != time.Minute || lone != 20*time.Second {
			t.Errorf("the grace is %v in the burst, and %v beside it", burst, lone)
		}
		impatient, cancel := context.WithTimeout(n.base, time.Second)
		defer cancel()
		if _, err := r.Await(impatient, "r"); bridge.CodeOf(err) != bridge.Unavailable {
			t.Errorf("after the deadline: %v", err)
		}
		send("r a")
		wait(time.Minute)
		if got := served(); got != "r a" {
			t.Errorf("served %q", got)
		}
	})
}
