package dialects

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
)

// A connection that waits for its turn reads this far ahead, because the client's close follows its keepalives.
const (
	maxEarlyFrames = 32
	maxEarlyBytes  = 64 << 10
)

// connReturn is a connection's part of Returns. It wraps the handler, so that a turn lasts until the response is sent.
type connReturn struct {
	ConnHandler
	frames <-chan Frame // the channels of Conn.read
	idle   chan<- struct{}

	mayWait bool    // a frame is being handled, and has had no turn
	turn    *Turn   // may be nil
	early   []Frame // read during the wait
	bytes   int     // of early
}

// Frame implements ConnHandler.
func (r *connReturn) Frame(ctx context.Context, c *Conn, f Frame) error {
	for {
		r.mayWait = true
		err := r.ConnHandler.Frame(ctx, c, f)
		r.turn.End()
		r.mayWait, r.turn = false, nil
		if err != nil || ctx.Err() != nil || len(r.early) == 0 {
			r.early, r.bytes = nil, 0
			return err
		}
		f, r.early = r.early[0], r.early[1:]
	}
}

// AwaitReturn waits until it is the turn of a reconnecting client, which is immediately unless many reconnect. It returns
// ErrGone if the client disconnects meanwhile, and Unavailable if ctx ends otherwise. Join calls it for a request with
// Reconnects; a handler calls it earlier to include its own work. Only the first call for a frame waits.
func (c *Conn) AwaitReturn(ctx context.Context, room bridge.RoomID) error {
	r := &c.returning
	if !r.mayWait {
		return nil
	}
	r.mayWait, r.turn = false, c.Env.Returns.add(room, false)
	if r.turn.hasStarted() {
		return nil
	}
	ping := time.NewTicker(c.limits.Ping)
	defer ping.Stop()
	for c.broken == nil {
		frames := r.frames
		if len(r.early) >= maxEarlyFrames || r.bytes >= maxEarlyBytes {
			frames = nil
		}
		select {
		case <-r.turn.started:
			return nil
		case f := <-frames:
			r.early = append(r.early, f)
			r.bytes += len(f.Data)
		case r.idle <- struct{}{}: // the reader then reports a close immediately
		case <-ping.C:
			if err := c.sendPing(); err != nil {
				return err
			}
		case <-ctx.Done():
			if cause := context.Cause(ctx); errors.Is(cause, ErrGone) {
				return cause
			}
			return errNoTurn()
		}
	}
	return c.broken
}

// ContinueReturn replaces AwaitReturn for a client that has waited in Returns.Await. Its frame precedes the waiting returns.
func (c *Conn) ContinueReturn(room bridge.RoomID) {
	if r := &c.returning; r.mayWait {
		r.mayWait, r.turn = false, c.Env.Returns.add(room, true)
	}
}

// countLoss gives the end of a lost connection a turn. Many losses thus precede their returns, which would otherwise find
// no session to resume.
func (c *Conn) countLoss(cause error) *Turn {
	for _, s := range c.sessions {
		if errors.Is(cause, ErrGone) && !s.At.Self.Kind.Hidden() {
			return c.Env.Returns.add(s.At.Room.ID, true)
		}
	}
	return nil
}
