package dialects_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// At shutdown, clients get a close frame and their sessions leave.
func TestShutdown(t *testing.T) {
	var n *node
	s := &testHandler{open: func(ctx context.Context, c *dialects.Conn) error {
		_, err := n.join(ctx, c)
		return err
	}}
	inBubble(t, s, func(t *testing.T, node *node) {
		n = node
		w := n.member()
		p := n.dial()
		synctest.Wait()
		n.stop()
		if code := p.closed(); code != websocket.CloseGoingAway {
			t.Errorf("closed with %d", code)
		}
		if got := w.left(); !slices.Equal(got, []bridge.Reason{bridge.ByShutdown}) {
			t.Errorf("leave reasons: %v", got)
		}
		if !errors.Is(s.closed()[0], dialects.ErrShutdown) {
			t.Errorf("closed with %v", s.closed())
		}
	})
}

// The error that ends a connection determines the close code and the leave reason.
func TestCloseCodesAndLeaveReasons(t *testing.T) {
	for name, c := range map[string]struct {
		err    error
		silent bool
		code   int
		why    bridge.Reason
	}{
		"a good bye":            {&dialects.Hangup{Code: 1000, Reason: "bye"}, false, 1000, bridge.ByWish},
		"a refusal":             {&dialects.Hangup{Code: 1008, Reason: "no"}, false, 1008, bridge.ByLoss},
		"wrapped":               {fmt.Errorf("x: %w", &dialects.Hangup{Code: 4001}), false, 4001, bridge.ByLoss},
		"without a close frame": {&dialects.Hangup{}, false, 0, bridge.ByLoss},
		"cut":                   {&dialects.Hangup{Code: 1008}, true, 0, bridge.ByLoss},
		"a plain error":         {errors.New("x"), false, 1011, bridge.ByLoss},
		"too slow":              {bridge.Errorf(bridge.Lagged, "x"), false, 1008, bridge.ByLoss},
		"too late":              {dialects.ErrTimeout, false, 1008, bridge.ByLoss},
		"shutdown":              {dialects.ErrShutdown, false, 1001, bridge.ByShutdown},
		"gone":                  {dialects.ErrGone, false, 0, bridge.ByLoss},
	} {
		t.Run(name, func(t *testing.T) {
			var n *node
			s := &testHandler{frame: func(ctx context.Context, conn *dialects.Conn, _ dialects.Frame) error {
				if _, err := n.join(ctx, conn); err != nil {
					return err
				}
				if err := conn.Write([]byte("last words")); err != nil {
					return err
				}
				return c.err
			}}
			inBubble(t, s, func(t *testing.T, node *node) {
				n = node
				n.o.Silent = c.silent
				w := n.member()
				p := n.dial()
				p.send("x")
				if code := p.closed(); code != c.code {
					t.Errorf("closed with %d, want %d", code, c.code)
				}
				if !slices.Equal(p.got, []string{"last words"}) {
					t.Errorf("the client received %q", p.got)
				}
				if got := w.left(); !slices.Equal(got, []bridge.Reason{c.why}) {
					t.Errorf("leave reasons: %v, want %v", got, c.why)
				}
				if got := s.closed(); len(got) != 1 || !errors.Is(got[0], c.err) {
					t.Errorf("Close was called with %v", got)
				}
			})
		})
	}
}

// A normal close frame is a voluntary leave; a dropped connection is a loss.
func TestClientDisconnects(t *testing.T) {
	for name, c := range map[string]struct {
		code int
		why  bridge.Reason
	}{"normal": {1000, bridge.ByWish}, "the page goes": {1001, bridge.ByWish}, "an error": {1002, bridge.ByLoss}, "gone": {0, bridge.ByLoss}} {
		t.Run(name, func(t *testing.T) {
			var n *node
			s := &testHandler{open: func(ctx context.Context, conn *dialects.Conn) error {
				_, err := n.join(ctx, conn)
				return err
			}}
			inBubble(t, s, func(t *testing.T, node *node) {
				n = node
				w := n.member()
				p := n.dial()
				synctest.Wait()
				if c.code != 0 {
					if err := p.ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(c.code, "")); err != nil {
						t.Error(err)
					}
				} else {
					p.ws.Close()
				}
				if got := w.left(); !slices.Equal(got, []bridge.Reason{c.why}) {
					t.Errorf("leave reasons: %v, want %v", got, c.why)
				}
			})
		})
	}
}

// A panic in a handler ends only its own connection.
func TestPanic(t *testing.T) {
	var n *node
	s := &testHandler{frame: func(ctx context.Context, conn *dialects.Conn, _ dialects.Frame) error {
		if _, err := n.join(ctx, conn); err != nil {
			return err
		}
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http does not log this panic
	}}
	inBubble(t, s, func(t *testing.T, node *node) {
		n = node
		w := n.member()
		p := n.dial()
		p.send("x")
		if code := p.closed(); code != 1011 {
			t.Errorf("closed with %d", code)
		}
		if got := w.left(); !slices.Equal(got, []bridge.Reason{bridge.ByLoss}) {
			t.Errorf("leave reasons: %v", got)
		}
		if len(s.closed()) != 1 {
			t.Errorf("Close was called with %v", s.closed())
		}
	})
}

// The last frames reach the client even if it keeps sending.
func TestLinger(t *testing.T) {
	s := &testHandler{frame: func(_ context.Context, c *dialects.Conn, _ dialects.Frame) error {
		if err := c.Write([]byte("go")); err != nil {
			return err
		}
		return &dialects.Hangup{Code: 1000}
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		start := time.Now()
		p := n.dialWithoutReading()
		for range 50 {
			p.send("more")
		}
		go p.read()
		if code := p.closed(); code != 1000 || !slices.Equal(p.got, []string{"go"}) {
			t.Errorf("closed with %d after %q", code, p.got)
		}
		p.ws.Close()
		synctest.Wait()
		if n.env.Counts.Open.Load() != 0 || time.Since(start) > 2*time.Second {
			t.Errorf("%d connections are still open after %s", n.env.Counts.Open.Load(), time.Since(start))
		}
		n.dialWithoutReading().send("x") // never closes its side
		wait(3 * time.Second)
		if n.env.Counts.Open.Load() != 0 {
			t.Error("the server still waits for a client that does not close")
		}
	})
}

// latePong is a connection on which a pong arrives just as its reader is interrupted.
type latePong struct {
	net.Conn
	sent bool
}

func (c *latePong) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.sent {
		c.sent = true
		return copy(b, "\x8a\x80mask"), nil
	}
	return n, err
}

type withLatePong struct{ http.ResponseWriter }

func (w withLatePong) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(w.ResponseWriter).Hijack()
	return &latePong{Conn: c}, buffers, err
}

// A pong renews the read deadline, except when the reader is being stopped.
func TestPongDoesNotDelayTheEnd(t *testing.T) {
	s := &testHandler{frame: func(context.Context, *dialects.Conn, dialects.Frame) error {
		wait(time.Second) // the reader waits for the next frame
		return &dialects.Hangup{Code: websocket.CloseNormalClosure}
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.wrap = func(w http.ResponseWriter) http.ResponseWriter { return withLatePong{w} }
		n.dial().send("bye")
		wait(2 * time.Second)
		if len(s.closed()) != 1 {
			t.Error("the connection is open after the server has hung up")
		}
	})
}

// A browser's close() without arguments sends a close frame without a code.
func TestCloseWithoutCodeEndsTheCallByWish(t *testing.T) {
	s := &testHandler{open: func(ctx context.Context, c *dialects.Conn) error {
		_, err := c.Join(ctx, bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}})
		return err
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		if err := n.rooms.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		ended := make(chan bridge.Reason, 1)
		n.rooms = bridge.NewLocal(bridge.LocalConfig{ReportCall: func(r bridge.CallReport) {
			if r.Ended {
				ended <- r.Reason
			}
		}})
		n.env.Host = n.rooms
		p := n.dial()
		synctest.Wait()
		if err := p.ws.WriteMessage(websocket.CloseMessage, nil); err != nil {
			t.Fatal(err)
		}
		if got := <-ended; got != bridge.ByWish {
			t.Errorf("the call ended %v, want %v", got, bridge.ByWish)
		}
	})
}

// A leave counts although the responses to it and to earlier frames cannot be written.
func TestLeaveCountsAfterFailedWrite(t *testing.T) {
	for name, c := range map[string]struct {
		kind int
		data []byte
		why  bridge.Reason
	}{
		"request":     {websocket.TextMessage, []byte("leave"), bridge.ByWish},
		"close frame": {websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseGoingAway, ""), bridge.ByWish},
		"no leave":    {websocket.TextMessage, []byte("other"), bridge.ByLoss},
	} {
		t.Run(name, func(t *testing.T) {
			s := &testHandler{
				open: func(ctx context.Context, conn *dialects.Conn) error {
					_, err := conn.Join(ctx, bridge.JoinRequest{Room: "r"})
					<-time.After(time.Second) // the client closes its socket meanwhile
					return errors.Join(err, conn.Write([]byte("welcome")))
				},
				frame: func(_ context.Context, conn *dialects.Conn, f dialects.Frame) error {
					if err := conn.Write(f.Data); err != nil || string(f.Data) != "leave" {
						return err
					}
					return &dialects.Hangup{Code: websocket.CloseNormalClosure}
				},
			}
			inBubble(t, s, func(t *testing.T, n *node) {
				w, p := n.member(), n.dialWithoutReading()
				p.send("ping")
				if err := errors.Join(p.ws.WriteMessage(websocket.PingMessage, nil), p.ws.WriteMessage(c.kind, c.data), p.ws.Close()); err != nil {
					t.Fatal(err)
				}
				w.left() // an unread join and a leave would cancel each other
				wait(time.Second)
				if got := w.left(); !slices.Equal(got, []bridge.Reason{c.why}) {
					t.Errorf("leave reasons: %v, want %v", got, c.why)
				}
			})
		})
	}
}
