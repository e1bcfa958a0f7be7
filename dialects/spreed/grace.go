package spreed

import (
	"context"
	"errors"

	"dragoman/bridge"
	"dragoman/dialects"
)

// linger keeps a disconnected client in its room and on the bus until it reconnects, its calls end, or the grace
// period expires (PROTOCOL.md 14.6). It runs in the goroutine that served the connection.
func (s *connHandler) linger(ctx context.Context) {
	if s.meeting == nil {
		return
	}
	for s.meeting != nil && s.meeting.calls.anyConnected() && ctx.Err() == nil {
		select {
		case <-s.c.Wake():
			if err := s.drainEvents(ctx); err != nil {
				s.endSession(err)
				return
			}
		case <-s.c.Revoked():
			s.endSession(s.c.EndRevoked(ctx))
			return
		case <-ctx.Done():
		}
	}
	s.endSession(ctx.Err())
}

// drainEvents handles the pending bus and room events while the handler lingers.
func (s *connHandler) drainEvents(ctx context.Context) error {
	for _, x := range []*bridge.Session{s.mailbox, s.meeting.session} {
		events, lost := x.Drain(ctx)
		for _, e := range events {
			if err := s.Event(ctx, s.c, x, e); err != nil {
				return err
			}
			if s.meeting == nil {
				return errHandedOver
			}
		}
		if lost != nil {
			return lost
		}
	}
	return nil
}

var errHandedOver = errors.New("the session was handed over to a new connection")

// endSession leaves the room and the bus.
func (s *connHandler) endSession(why error) {
	ctx, cancel := context.WithTimeout(context.Background(), negotiationTime)
	defer cancel()
	reason := bridge.ByLoss
	if errors.Is(why, context.Canceled) || errors.Is(why, dialects.ErrShutdown) {
		reason = bridge.ByShutdown
	}
	if s.meeting != nil {
		_ = s.meeting.session.Leave(ctx, reason) // there is no client to report an error to
		s.meeting = nil
	}
	if !s.leaving {
		s.notifyWatchers(ctx)
	}
	_ = s.mailbox.Leave(ctx, reason)
}
