package spreed

import (
	"context"
	"errors"

	"dragoman/bridge"
	"dragoman/dialects"
)

// linger keeps a disconnected client in its room and on the bus until it reconnects, its calls end, or the grace
// period expires (PROTOCOL.md 14.6). It runs in the goroutine that served the connection.
func (h *connHandler) linger(ctx context.Context) {
	if h.meeting == nil {
		return
	}
	h.meeting.calls.endClosedCalls(ctx)
	for h.meeting != nil && h.meeting.calls.anyConnected() && ctx.Err() == nil {
		select {
		case <-h.conn.Wake():
			if err := h.drainEvents(ctx); err != nil {
				h.endSession(err)
				return
			}
		case <-h.conn.Revoked():
			h.endSession(h.conn.EndRevoked(ctx))
			return
		case <-ctx.Done():
		}
	}
	h.endSession(ctx.Err())
}

// drainEvents handles the pending bus and room events while the handler lingers.
func (h *connHandler) drainEvents(ctx context.Context) error {
	for _, x := range []*bridge.Session{h.mailbox, h.meeting.session} {
		events, lost := x.Drain(ctx)
		for _, e := range events {
			if err := h.Event(ctx, h.conn, x, e); err != nil {
				return err
			}
			if h.meeting == nil {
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
func (h *connHandler) endSession(why error) {
	ctx, cancel := context.WithTimeout(context.Background(), negotiationTime)
	defer cancel()
	reason := bridge.ByLoss
	if errors.Is(why, context.Canceled) || errors.Is(why, dialects.ErrShutdown) {
		reason = bridge.ByShutdown
	}
	if h.meeting != nil {
		_ = h.meeting.session.Leave(ctx, reason) // there is no client to report an error to
		h.meeting = nil
	}
	if h.waiting != nil {
		_ = h.waiting.session.Leave(ctx, reason)
	}
	if !h.leaving {
		h.notifyWatchers(ctx)
	}
	_ = h.mailbox.Leave(ctx, reason)
}
