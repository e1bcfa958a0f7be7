package dialects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
)

// A series accepts no further frame beyond these limits, so that its client gets responses and events.
const (
	maxSeriesFrames = 500
	maxSeriesBytes  = 256 << 10 // of held frames
	maxSeriesTime   = 2 * time.Second
)

// series holds the frames for a client whose decisions are applied, but not stored yet. "Admit all" is one request for each
// guest, and would otherwise wait for one write after another.
type series struct {
	bridge.Series
	held  []Frame
	bytes int
}

// hold queues a frame if the client must not receive it yet. s may be nil.
func (s *series) hold(f Frame) bool {
	if s == nil || s.Stored() == nil {
		return false
	}
	s.held = append(s.held, Frame{Binary: f.Binary, Data: slices.Clone(f.Data)})
	s.bytes += len(f.Data)
	return true
}

// handleSeries handles a frame and, while the room stores its decision, the frames that follow it.
func (c *Conn) handleSeries(ctx context.Context, h ConnHandler, f Frame, frames <-chan Frame) (err error) {
	s, start := new(series), time.Now()
	c.series = s
	defer func() {
		s.Close()
		err = cmp.Or(c.releaseHeld(), err)
		c.series = nil
	}()
	ctx = s.Bind(ctx)
	for count := 1; ; count++ {
		c.confirmChat(ctx) // the frame may end a session
		err = h.Frame(ctx, c, f)
		isFull := count >= maxSeriesFrames || s.bytes >= maxSeriesBytes || time.Since(start) >= maxSeriesTime
		if err != nil || isFull || s.Stored() == nil {
			return err
		}
		select {
		case f = <-frames:
		case <-s.Stored():
			return nil
		}
	}
}

// releaseHeld waits for the decisions of the current series, and sends the held frames. If a decision may be lost, the
// frames would report a false success. The connection then counts as lost, and the client gets the true state on its return.
func (c *Conn) releaseHeld() error {
	s := c.series
	if s == nil {
		return nil
	}
	if err := s.Wait(); err != nil {
		return fmt.Errorf("%w: cannot confirm its requests: %s", ErrGone, bridge.MessageOf(err))
	}
	held := s.held
	s.held, s.bytes = nil, 0
	for _, f := range held {
		if err := c.sendFrame(f); err != nil {
			return err
		}
	}
	return nil
}

// creditArrival calls creditDecisions for a participant whom the client may admit or mute.
func (c *Conn) creditArrival(s *bridge.Session, e bridge.Event) {
	knock, knocks := e.(bridge.Knocked)
	_, joins := e.(bridge.Joined)
	if knocks && !knock.Gone || joins && s.At.Self.Role >= bridge.Moderator {
		c.creditDecisions(1)
	}
}

// creditDecisions exempts a moderator's requests from the rate limit, so that an action for all is not throttled.
func (c *Conn) creditDecisions(count int) {
	if c.owed.Load() < bridge.DefaultMax {
		c.owed.Add(int64(count))
	}
}
