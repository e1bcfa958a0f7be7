package k3k

import (
	"context"
	"errors"
	"mime"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// The web client changes between the rooms of a meeting with a new ticket and a new connection (PROTOCOL.md 11.5).

// switchTime is how long the main room keeps a participant whose connection has closed and may be replaced by one to
// another breakout room.
const switchTime = 10 * time.Second

// sendsTextJSON reports whether a request has the content type that only Mustang uses (PROTOCOL.md 4).
func sendsTextJSON(r *request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return kind == "text/json"
}

// breakoutsOf returns the breakout state of a room. It is nil if the room is not running or has never had groups.
func (srv *server) breakoutsOf(ctx context.Context, room bridge.RoomID) (*bridge.Breakouts, error) {
	info, err := srv.env.Host.Lookup(ctx, room)
	if bridge.CodeOf(err) == bridge.NotFound {
		err = nil
	}
	return info.Breakouts, err
}

// checkBreakoutRoom refuses a ticket for a breakout room that is not open.
func (srv *server) checkBreakoutRoom(ctx context.Context, c ticketClaims) error {
	if c.Group.IsZero() {
		return nil
	}
	b, err := srv.breakoutsOf(ctx, c.Room)
	switch _, open := b.Find(c.Group); {
	case err != nil || open:
		return err
	case !b.IsOpen():
		return &restError{http.StatusBadRequest, "no_breakout_rooms", "no breakout rooms are open"}
	}
	return &restError{http.StatusBadRequest, "invalid_breakout_room_id", "there is no such breakout room"}
}

// changesRoomsItself reports whether the client knows the breakout namespace. The server moves any other client as
// soon as it is assigned.
func (h *connHandler) changesRoomsItself(q join) bool {
	if !h.claims.Group.IsZero() {
		return true
	}
	return (q.Breakout == nil || *q.Breakout) && (h.modern || !h.claims.Mustang)
}

// holdForSwitch keeps the participant of a closed connection in the meeting for switchTime, if the client may be
// changing rooms. It thereby keeps its role, and passes neither the lock nor the waiting room again. cause is the
// error that ended the connection.
func (ms *membership) holdForSwitch(ctx context.Context, cause error) {
	maySwitch := ms.breakout.shown && (ms.room.Breakouts.IsOpen() || !ms.handler.claims.Group.IsZero())
	if c, ok := errors.AsType[*websocket.CloseError](cause); ok && c.Code == websocket.CloseNormalClosure {
		ms.session.EndAdmission(ctx, bridge.EndAdmission{MayReload: maySwitch}) // the protocol has no request to leave
		if !maySwitch {
			ms.handler.claims.Admitted, ms.handler.claims.Consent = false, bridge.ConsentUnknown
		}
	}
	if !maySwitch || !errors.Is(cause, dialects.ErrGone) {
		return
	}
	if c, ok := errors.AsType[*websocket.CloseError](cause); ok && c.Code == websocket.CloseGoingAway && ms.handler.claims.Key != "" {
		return // the page was closed or reloaded; it returns by its key, with another ID
	}
	for _, p := range ms.session.Published() {
		_ = ms.session.Do(ctx, bridge.Unpublish{ID: p.ID}) // otherwise the stream ends with the membership
	}
	ms.handler.conn.Release(ms.session)
	ms.session.Detach(ctx, switchTime) // the next join replaces the member by its ID, so the token is not needed
}
