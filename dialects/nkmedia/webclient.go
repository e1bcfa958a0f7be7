package nkmedia

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
)

// NetComposer's browser client has a handler only for the session event "stop" (PROTOCOL.md 14). It never learns of a
// new publisher, so the server switches its listeners when participants change rooms.

const (
	webClientFirstTID = 1001
	codeUnhandled     = 333              // the browser client's error for an event without a handler
	returnTime        = 30 * time.Second // for all publishers to return when the breakout rooms have closed
)

// isUnhandled reports whether a response says that the client has no handler for the event.
func (f frame) isUnhandled() bool {
	var data struct{ Code int }
	return !f.ok && json.Unmarshal(f.data, &data) == nil && data.Code == codeUnhandled
}

// stopIfUnhandled returns a handler that repeats a session's "destroyed" event as "stop", once, if the client needs that.
func (h *connHandler) stopIfUnhandled(session string, code int) responseFunc {
	sent := false
	return func(_ context.Context, response frame) error {
		if sent || !response.isUnhandled() || h.media[session] != nil {
			return nil
		}
		sent = true
		body, err := rawOf(reason(code))
		if err != nil {
			return err
		}
		return h.sendRequest("event", delivery{mediaClass, sessionClass, "stop", session, body}, nil)
	}
}

// followState is a membership's view of the moves in its meeting.
type followState struct {
	room      bridge.RoomID // according to the handled events; Session.Room changes before them
	open      bool          // breakout rooms are open
	until     time.Time     // the end of returnTime
	scheduled bool          // a timer will call reassignListeners
}

// expectsMoves reports whether a stream that is missing may be in another room of the meeting.
func (ms *membership) expectsMoves() bool {
	f := ms.following
	return f.open || time.Now().Before(f.until) || f.room != ms.session.Room()
}

// followMoves schedules reassignListeners after the events that can change its result.
func (ms *membership) followMoves(e bridge.Event) {
	f := &ms.following
	switch e := e.(type) {
	case bridge.Entered:
		f.open = e.At.Room.Breakouts.IsOpen()
	case bridge.RoomChanged:
		if f.open {
			f.until = time.Now().Add(returnTime)
		}
		f.open = e.Room.Breakouts.IsOpen()
	case bridge.SessionMoved:
		f.room, f.until = ms.session.Room(), time.Now().Add(returnTime)
	case bridge.Published, bridge.PublicationChanged, bridge.Unpublished:
	default:
		return
	}
	ms.scheduleReassign(partTime)
}

func (ms *membership) scheduleReassign(wait time.Duration) {
	if !ms.following.scheduled && slices.ContainsFunc(ms.sessions, (*mediaSession).isDisplaced) {
		ms.following.scheduled = true
		ms.handler.conn.After(wait, func(ctx context.Context) error {
			ms.following.scheduled = false
			return ms.handler.ignoreRefusal(ms.reassignListeners(ctx))
		})
	}
}

// outlastsMove reports whether a listener continues although its stream has left the room.
func (m *mediaSession) outlastsMove() bool {
	ms := m.membership
	return m.handler.ignoresEvents && m.handler.watches[ms.room] == nil && m.answer != nil && ms.expectsMoves()
}

func (m *mediaSession) isDisplaced() bool { return !m.requested.IsZero() }

// displace replaces a listener's stream with black video.
func (m *mediaSession) displace(ctx context.Context) error {
	m.requested = cmp.Or(m.requested, m.pub)
	if m.switchStream(bridge.PublicationID{}, m.tracks) != nil {
		return m.end(ctx, publisherStopped)
	}
	return nil
}

// reassignListeners gives each displaced listener the stream that it has requested, or else one of the room that the
// client does not receive yet. When no more moves are expected, a listener without a stream ends.
func (ms *membership) reassignListeners(ctx context.Context) error {
	if !slices.ContainsFunc(ms.sessions, (*mediaSession).isDisplaced) {
		return nil
	}
	streams, err := ms.listPublishers(ctx)
	if err != nil || !ms.following.open {
		defer ms.scheduleReassign(settleTime)
	}
	if err != nil {
		return err
	}
	for _, m := range ms.sessions {
		if i := slices.IndexFunc(streams, func(s member) bool { return s.pub == m.requested }); i >= 0 && m.showMember(ctx, streams[i]) {
			m.requested = bridge.PublicationID{}
		}
	}
	return ms.forEachSession((*mediaSession).isDisplaced, func(m *mediaSession) error { return m.showSubstitute(ctx, streams) })
}

// listPublishers returns the publishers of the membership's current room.
func (ms *membership) listPublishers(ctx context.Context) (all []member, err error) {
	err = ms.handler.withHiddenJoin(ctx, ms.room, func(x *bridge.Session) error {
		for _, e := range sortByJoinTime(listEntries(x.At)) {
			all = append(all, slices.DeleteFunc(e.members(), func(m member) bool { return m.role != publisher })...)
		}
		return nil
	})
	return all, err
}

// showSubstitute selects the stream of a displaced listener. It skips the user's own, which another tab may publish.
func (m *mediaSession) showSubstitute(ctx context.Context, streams []member) error {
	received := func(pub bridge.PublicationID) bool {
		return slices.ContainsFunc(m.membership.sessions, func(o *mediaSession) bool { return o != m && o.pub == pub })
	}
	if !m.pub.IsZero() && received(m.pub) {
		if err := m.displace(ctx); m.ended {
			return err
		}
	}
	for _, s := range streams {
		if m.pub.IsZero() && s.user != m.handler.user && !received(s.pub) {
			m.showMember(ctx, s)
		}
	}
	if m.membership.expectsMoves() {
		return nil
	}
	if m.requested = (bridge.PublicationID{}); m.pub.IsZero() {
		return m.end(ctx, publisherStopped)
	}
	return nil
}

// showMember switches a listener to a publisher, and reports whether the room has allowed that.
func (m *mediaSession) showMember(ctx context.Context, s member) bool {
	if m.switchStream(s.pub, m.tracks) != nil {
		return false
	}
	m.publisherID = s.id
	m.logCleanupError(m.membership.setSessionAttr(ctx, m, "l"+s.id))
	return true
}
