package k3k

import (
	"cmp"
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
// another breakout room. A client that has an assignment to follow also gets the bridge.CrowdDelay.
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

// checkBreakoutRoom refuses a ticket for a breakout room that is not open, unless the client would repeat its request
// without end. was may be nil.
func (srv *server) checkBreakoutRoom(ctx context.Context, c ticketClaims, was *resumptionRecord) error {
	if c.Group.IsZero() {
		return nil
	}
	b, err := srv.breakoutsOf(ctx, c.Room)
	switch _, open := b.Find(c.Group); {
	case err != nil || open:
		return err
	case srv.isStranded(c, was, b):
		return nil
	case !b.IsOpen():
		return &restError{http.StatusBadRequest, "no_breakout_rooms", "no breakout rooms are open"}
	}
	return &restError{http.StatusBadRequest, "invalid_breakout_room_id", "there is no such breakout room"}
}

// isStranded reports whether a client resumes in a breakout room that has closed, and knows no other room to request.
func (srv *server) isStranded(c ticketClaims, was *resumptionRecord, b *bridge.Breakouts) bool {
	switch {
	case was == nil || !c.hasIssuedKey(): // the lobby falls back to the main room
		return false
	case !b.IsOpen():
		return srv.cfg.frontend().mayLack(sinceGroupFallback)
	}
	return b.Round > 1 || was.Group == c.Group
}

// chooseGroup returns the breakout room to join: that of the ticket if it is open, or else the assigned one. It also notes
// an assignment that a reconnecting client has missed, because the join replaces it.
func (h *connHandler) chooseGroup(ctx context.Context) bridge.GroupID {
	c := h.claims
	if c.Group.IsZero() && !c.SameGroup {
		return c.Group
	}
	b, err := h.server.breakoutsOf(ctx, c.Room)
	if err != nil {
		return c.Group // the join reports the failure
	}
	if _, open := b.Find(c.Group); !open && !c.Group.IsZero() {
		return b.GroupOf(c.ID)
	}
	if c.SameGroup {
		h.missedGroup = b.GroupOf(c.ID)
	}
	return c.Group
}

// shownGroup returns the room whose participants the web client displays. A join_success can change it, but not to the
// main room.
func (h *connHandler) shownGroup() bridge.GroupID { return cmp.Or(h.joinedGroup, h.claims.Group) }

// isInAssignedRoom reports whether the client has requested and displays the room that it belongs in.
func (ms *membership) isInAssignedRoom() bool {
	assigned := ms.room.Breakouts.GroupOf(ms.me.info().ID)
	return assigned == ms.handler.claims.Group && assigned == ms.handler.shownGroup()
}

// hasArrived reports whether no reconnection is due. The web client reconnects after started, also without an assignment.
func (ms *membership) hasArrived() bool {
	crowd := bridge.CrowdDelay(ms.members.Len() + ms.breakout.listed.Len())
	return ms.isInAssignedRoom() && time.Since(ms.handler.switchBy) > crowd
}

// followsTicket reports whether the client files each control/joined under the room of its ticket, as the web client does.
func (ms *membership) followsTicket() bool { return ms.breakout.shown && !ms.handler.wantsRoomInfo }

// sendRedirect makes a client that has just joined change rooms, unless it has requested the one that it belongs in.
func (ms *membership) sendRedirect() error {
	h, b := ms.handler, ms.room.Breakouts
	missed, _ := b.Find(h.missedGroup)
	h.missedGroup = bridge.GroupID{}
	target := cmp.Or(missed.ID, b.GroupOf(ms.me.info().ID))
	switch {
	case !ms.followsTicket(), target == h.claims.Group && target == h.shownGroup():
		return nil
	case b.IsOpen():
		return h.sendStarted(b, target)
	}
	return h.send(nsBreakout, "stopped", nil)
}

// sendJoined announces a participant of the client's room. If the ticket is for another room, breakout/joined corrects the
// client's entry, and update restores the hand that this lowers.
func (ms *membership) sendJoined(m *member) error {
	h := ms.handler
	err := ms.sendPerson("joined", m, ms.joinedPerson)
	if err != nil || !ms.followsTicket() || h.shownGroup() == h.claims.Group {
		return err
	}
	if err := h.send(nsBreakout, "joined", m.elsewhereDoc(h.shownGroup())); err != nil {
		return err
	}
	return ms.sendUpdate(m)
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
	maySwitch := ms.breakout.shown && (ms.room.Breakouts.IsOpen() || !ms.handler.shownGroup().IsZero())
	if c, ok := errors.AsType[*websocket.CloseError](cause); ok && c.Code == websocket.CloseNormalClosure {
		ms.session.EndAdmission(ctx, bridge.EndAdmission{MayReload: maySwitch, InAssignedRoom: ms.hasArrived()}) // the protocol has no request to leave
		if !maySwitch {
			ms.handler.claims.Admitted, ms.handler.claims.Consent = false, bridge.ConsentUnknown
			ms.handler.claims.Connected = time.Time{} // its next join is no reconnection
			ms.handler.claims.Last.Moved = false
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
	grace := switchTime
	if !ms.isInAssignedRoom() {
		grace += bridge.CrowdDelay(ms.members.Len() + ms.breakout.listed.Len())
	}
	ms.session.Detach(ctx, grace) // the next join replaces the member by its ID, so the token is not needed
}
