package spreed

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// waitingJoin is the state of a client in the waiting room. A newcomer's Welcome is delayed until it is admitted. A client
// that a moderator has sent back sees an empty room.
type waitingJoin struct {
	handler  *connHandler
	session  *bridge.Session
	meeting  *meeting
	iid      string
	welcomed bool // the client was sent back
	refusal  wire.Error
}

// onKnocked empties the view of a client that a moderator has sent to the waiting room.
func (m *meeting) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != m.self.ID {
		return nil
	}
	h := m.handler
	next := newMeeting(h, joinAttempt{key: m.key, name: m.name}, m.session)
	next.moderatorSecret = m.moderatorSecret
	next.calls.interrupted = len(m.calls.conns) > 0
	h.meeting = nil
	h.waiting = &waitingJoin{handler: h, session: m.session, meeting: next, welcomed: true}
	if err := m.removeAllMembers(ctx); err != nil || !h.cfg.Notes {
		return err
	}
	return m.sendNotice(bridge.NewNotice("notice.spreed.sentToWaiting"))
}

func (w *waitingJoin) onEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		return w.requestEntry(ctx)
	case bridge.Entered:
		w.handler.waiting, w.handler.meeting = nil, w.meeting
		if w.welcomed {
			return w.meeting.reenter(ctx, e.At)
		}
		return w.meeting.enter(ctx, w.iid, e.At)
	case bridge.Kicked:
		w.refusal = newError(codeUnknown, "a moderator denied your request to join")
		return w.showEnd(ctx, e)
	case bridge.Ended, bridge.Relocated:
		return w.showEnd(ctx, e)
	}
	return nil
}

func (w *waitingJoin) requestEntry(ctx context.Context) error {
	err := w.session.Enter(ctx)
	switch bridge.CodeOf(err) {
	case 0:
		return nil
	case bridge.Unavailable:
		return &dialects.Hangup{} // the client reconnects with its resume token
	}
	w.handler.leaveWaitingRoom(ctx)
	if w.welcomed {
		return w.meeting.showNotice(ctx, notice.Notice{Value: notice.Refused(bridge.ReasonOf(err))})
	}
	return w.handler.reply(w.iid, toWireError(err))
}

// showEnd renders the last event of a session for a client that has no open Hello.
func (w *waitingJoin) showEnd(ctx context.Context, e bridge.Event) error {
	if !w.welcomed {
		return nil
	}
	w.meeting.resetMembers()
	return w.meeting.onEvent(ctx, e)
}

// onLost notifies the client that it will not be admitted.
func (w *waitingJoin) onLost(err error) error {
	switch {
	case w.meeting.moved:
		return &dialects.Hangup{} // the client reconnects with its resume token
	case w.welcomed:
		return nil
	case w.refusal.Code != "":
		return w.handler.reply(w.iid, w.refusal)
	}
	return w.handler.reply(w.iid, toWireError(err))
}

// reenter shows the room to a client that was sent back and is admitted. A page ignores a Welcome that it has not requested.
func (m *meeting) reenter(ctx context.Context, at bridge.Snapshot) error {
	m.loadSnapshot(at)
	m.publishCamera(ctx)
	for _, x := range m.listVisible() {
		if err := m.sendPresence(x, wire.TypeJoined); err != nil {
			return err
		}
	}
	if err := m.calls.sendConference(ctx); err != nil {
		return err
	}
	return m.syncRelay(ctx)
}

func (h *connHandler) leaveWaitingRoom(ctx context.Context) {
	if w := h.waiting; w != nil {
		h.waiting = nil
		_ = h.conn.Leave(ctx, w.session, bridge.ByWish) // this notifies the moderators
	}
}
