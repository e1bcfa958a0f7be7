package k3k

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// longestName is the maximum length of a display name, in bytes (PROTOCOL.md 7.2).
const longestName = 100

// The actions of the control namespace (PROTOCOL.md 7.2). memberActions need a membership; controlActions do not.
var (
	controlActions = map[string]func(*connHandler, context.Context, json.RawMessage) error{
		"join":       (*connHandler).join,
		"enter_room": (*connHandler).enter,
	}
	memberActions = map[string]handler{
		"raise_hand":            decoded((*membership).raiseHand),
		"lower_hand":            decoded((*membership).lowerHand),
		"grant_moderator_role":  decoded((*membership).grantModerator),
		"revoke_moderator_role": decoded((*membership).revokeModerator),
	}
)

// handleControl handles a payload of the control namespace, in any connection state.
func (h *connHandler) handleControl(ctx context.Context, payload json.RawMessage) error {
	action := actionOf(payload)
	err := errBadPayload
	if do := controlActions[action]; do != nil {
		err = do(h, ctx, payload)
	} else if do := memberActions[action]; do != nil {
		err = refuse("not_yet_joined")
		if h.membership != nil {
			err = do(h.membership, ctx, payload)
		}
	} else {
		h.conn.ReportUnsupported(nsControl + "/" + action)
	}
	if errors.Is(err, errBadPayload) {
		err = refuse(invalidJSON)
	}
	return h.reportError(nsControl, err)
}

// join handles the join action (PROTOCOL.md 7.2, 7.4).
func (h *connHandler) join(ctx context.Context, payload json.RawMessage) error {
	q, err := decodeCommand[join](payload)
	if err != nil {
		return err
	}
	if h.membership != nil || h.wait != nil {
		return refuse("already_joined")
	}
	if h.claims.Dismissal != nil {
		return h.sendDismissal()
	}
	if h.claims.Resumed {
		h.conn.ContinueReturn(bridge.RoomID(RoomUUID(h.claims.Room)))
	}
	h.wantsRoomInfo = q.RoomInfo
	h.frontend.applyJoin(q)
	name := strings.Clone(strings.Join(strings.Fields(q.DisplayName), " ")) // without the clone, a one-word name would retain the whole input
	if given := strings.Contains(string(payload), `"display_name"`); given && name == "" || len(name) > longestName {
		// The original server reports the error and continues with the join.
		if err := h.reportError(nsControl, refuse("invalid_username")); err != nil {
			return err
		}
	}
	session, err := h.joinRoom(ctx, bridge.Truncate(name, bridge.MaxName), h.changesRoomsItself(q))
	if err != nil {
		return h.refuseJoin(err)
	}
	if session.At.Waiting {
		h.wait = &waitingJoin{session: session}
		wasInside := session.MainRoom() == h.claims.Room && h.claims.provesAdmission(session.At.Room, session.Grant().ID)
		h.claims.Admitted = wasInside && !h.server.mayBeDebriefed(ctx, h.claims.Room)
		if h.claims.Admitted {
			return h.readmit(ctx)
		}
		return h.send(nsModeration, "in_waiting_room", nil)
	}
	return h.startMembership(ctx, session, session.At)
}

// joinRoom joins the room that the ticket was issued for.
func (h *connHandler) joinRoom(ctx context.Context, name string, showsBreakouts bool) (*bridge.Session, error) {
	var create *bridge.Spec
	if r, err := h.server.env.Schedule().Rooms().Get(ctx, h.claims.Room); err == nil {
		create = new(h.server.spec(r))
		if err := h.server.recheckModerator(ctx, &h.claims, r); err != nil {
			return nil, err
		}
	}
	c := h.claims
	req := bridge.JoinRequest{
		Room: c.Room, Create: create, ID: c.ID, User: c.User, Name: cmp.Or(c.FixedName, name), Kind: bridge.Guest, Dialect: Name,
		Shows: bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPrivateChat | bridge.ShowsWaiting | bridge.ShowsRecording,
		Attrs: map[string]string{}, Secret: bridge.Secret(c.Secret), Reconnects: h.reconnects,
		Grant: h.server.grantOf(ctx, c), Key: bridge.Secret(c.Key), TemporaryKey: c.hasIssuedKey(),
	}
	for k, v := range map[string]string{
		attrAvatar: c.Avatar, bridge.AttrGroups: strings.Join(c.Groups, "\n"),
	} {
		if v != "" {
			req.Attrs[k] = v
		}
	}
	if c.User != "" {
		req.Kind = bridge.Person
	}
	req.Shows |= h.clientFeatures()
	if h.frontend.mayHave(sinceForceMute) {
		req.Shows |= bridge.ControlsMicrophones
	}
	if showsBreakouts {
		req.Shows, req.Group = req.Shows|bridge.ShowsBreakouts, h.chooseGroup(ctx)
	}
	if c.Caller != bridge.NoRole {
		h.asCaller(&req)
	} else {
		req.Shows |= bridge.ConfirmsChat
	}
	if c.Owner {
		req.Attrs[attrOwner], req.Grant.Owner = "true", true
	}
	ctx = bridge.WithMaxWait(ctx, maxJoinWait)
	if h.server.cfg.GrantPresenter && !c.Owner {
		return h.joinWithoutScreen(ctx, req)
	}
	return h.conn.Join(ctx, req)
}

// clientFeatures returns the features in which Mustang, OpenTalk's page and the other clients differ.
func (h *connHandler) clientFeatures() bridge.Features {
	const controls = bridge.ShowsPolls | bridge.ControlsWaitingRoom | bridge.ControlsChat
	switch {
	case h.claims.Mustang && !h.modern:
		return bridge.NoObjection
	case h.wantsRoomInfo || h.claims.Caller != bridge.NoRole:
		return controls
	}
	return controls | bridge.ObjectsInChat // the page does not ask again after a yes
}

// maxJoinWait is below the 10 s for which the lobby's client waits for a join, and OpenTalk's page for an echo.
const maxJoinWait = 8 * time.Second

// joinWithoutScreen joins under Config.GrantPresenter. The room restores the permission of a returning presenter. A
// moderator gets it afterwards, because only the room knows the role.
func (h *connHandler) joinWithoutScreen(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	req.Grant.Without |= bridge.PublishScreen
	session, err := h.conn.Join(ctx, req)
	if err != nil || session.At.Self.Role != bridge.Moderator || session.At.Self.Can.Has(bridge.PublishScreen) {
		return session, err
	}
	session.At.Self.Can |= bridge.PublishScreen // the snapshot predates the Permit command below
	return session, h.server.runAsModerator(ctx, session.MainRoom(), bridge.Permit{Target: session.At.Self.ID, Add: bridge.PublishScreen})
}

// recheckModerator updates the ticket of an owner or a co-host, who may have lost that role since it was issued.
func (srv *server) recheckModerator(ctx context.Context, c *ticketClaims, room persist.StoredRoom) error {
	moderates := c.Owner || c.Secret != "" && bridge.Secret(c.Secret) == room.Spec.Secrets[bridge.Moderator]
	if c.User == "" || !moderates || room.Creator == persist.AccountOf(c.User) {
		return nil
	}
	who, err := srv.env.Store.Accounts().Get(ctx, persist.AccountOf(c.User))
	if err != nil {
		return err
	}
	access, err := srv.findAccess(ctx, who, room.Spec.ID)
	if err != nil {
		return err
	}
	if access.Role == bridge.NoRole {
		return bridge.Errorf(bridge.Forbidden, "cannot join: you are no longer the owner or an invitee")
	}
	if c.Owner {
		c.Owner, c.Grant = access.Owner, access.Grant
	}
	c.Secret = string(room.Spec.Secrets[access.Role])
	return nil
}

// runAsModerator runs a command in a room as a hidden moderator.
func (srv *server) runAsModerator(ctx context.Context, room bridge.RoomID, c bridge.Command) error {
	return bridge.RunCommands(ctx, srv.env.Host, room, Name, c)
}

// refuseJoin reports a failed join. If the room is full, the client may retry (PROTOCOL.md 7.3). Any other failure
// closes the connection.
func (h *connHandler) refuseJoin(err error) error {
	h.conn.Env.LogRefusedJoin(h.conn.Remote, h.claims.Room, bridge.MessageOf(err))
	if bridge.HasMissedEnd(err) {
		return h.onEnded(bridge.ByEnd)
	}
	if bridge.IsKicked(err) {
		return h.onKicked(bridge.Kicked{})
	}
	switch bridge.CodeOf(err) {
	case bridge.RoomFull:
		return h.send(nsControl, "join_blocked", blockedDoc{"participant_limit_reached"})
	case bridge.NotFound:
		if !h.claims.Group.IsZero() { // the breakout room has just closed, so the client should try again
			return &dialects.Hangup{Code: websocket.CloseServiceRestart}
		}
	case bridge.Banned:
		if err := h.send(nsModeration, "banned", nil); err != nil {
			return err
		}
	}
	return &dialects.Hangup{Code: wireErrorOf(err).close}
}

// startMembership creates the membership and sends join_success.
func (h *connHandler) startMembership(ctx context.Context, session *bridge.Session, at bridge.Snapshot) error {
	h.conn.Log = h.baseLog.With("room", at.Room.ID, "participant", at.Self.ID)
	h.conn.Log.Info("joined")
	h.wait, h.claims.Admitted = nil, true
	h.claims.Last = lastJoin{Created: at.Room.Created, Grant: session.Grant().ID, Realm: at.Room.Realm}
	if at.Self.Shows.Has(bridge.ShowsBreakouts) {
		h.joinedGroup = cmp.Or(at.Group.ID, h.joinedGroup)
	}
	h.claims.Last.Moved = session.MainRoom() != h.claims.Room
	if h.claims.Last.Moved && h.claims.Owner {
		dropOwnerMark(ctx, session)
		at.Self.Attrs = maps.Clone(at.Self.Attrs)
		delete(at.Self.Attrs, attrOwner)
	}
	ms, err := newMembership(ctx, h, session, at)
	if err != nil {
		return err
	}
	h.membership = ms
	if h.claims.Resumed && ms.usesLiveKit() {
		ms.repeatCredentials()
	}
	err = ms.sendJoinSuccess(ctx, at)
	if h.claims.ByName && !h.isRedeemed(ctx) {
		h.storeResumption(ctx) // reopenNamedRoom needs the room's realm after a crash
	}
	return err
}

// dropOwnerMark is for an owner who was moved to another meeting, and has no privileges there.
func dropOwnerMark(ctx context.Context, session *bridge.Session) {
	_ = session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrOwner: ""}}) // the membership may have ended
}

// waitingJoin is the state of a client in the waiting room.
type waitingJoin struct {
	session     *bridge.Session
	admitted    bool
	cancelEntry func() // cancels the automatic entry; may be nil
}

// enter handles enter_room (PROTOCOL.md 7.2).
func (h *connHandler) enter(ctx context.Context, _ json.RawMessage) error {
	if h.wait == nil || !h.wait.admitted {
		return refuse("not_accepted_or_not_in_waiting_room")
	}
	return h.enterRoom(ctx)
}

// enterRoom moves the client from the waiting room into the room. On success, the room sends an Entered event.
func (h *connHandler) enterRoom(ctx context.Context) error {
	h.wait.stopEntryTimer()
	err := h.wait.session.Do(ctx, bridge.Enter{}) // unlike Session.Enter, the protocol reports a withdrawn admission
	switch bridge.CodeOf(err) {
	case 0:
		return nil
	case bridge.Forbidden: // a moderator has withdrawn the admission
		h.wait.admitted = false
		return refuse("not_accepted_or_not_in_waiting_room")
	}
	return h.refuseJoin(err)
}

// readmit admits a resuming client that was admitted before (PROTOCOL.md 10).
func (h *connHandler) readmit(ctx context.Context) error {
	return h.server.runAsModerator(ctx, h.claims.Room, bridge.Admit{Target: h.wait.session.At.Self.ID, OK: true})
}

// onWaitingEvent handles a room event while the client is in the waiting room.
func (h *connHandler) onWaitingEvent(ctx context.Context, e bridge.Event) error {
	w := h.wait
	switch e := e.(type) {
	case bridge.Admitted:
		w.admitted = true
		if h.claims.Admitted {
			return h.reportError(nsControl, h.enterRoom(ctx))
		}
		if after := h.server.cfg.EnterAfter; after > 0 && !h.entersItself && w.cancelEntry == nil {
			w.cancelEntry = h.conn.After(after, func(ctx context.Context) error {
				w.cancelEntry = nil
				return h.reportError(nsControl, h.enterRoom(ctx))
			})
		}
		return h.send(nsModeration, "accepted", nil)
	case bridge.Entered:
		return h.startMembership(ctx, w.session, e.At)
	case bridge.Knocked: // about this client: its admission was withdrawn
		w.admitted = false
		w.stopEntryTimer()
	case bridge.Kicked:
		return h.onKicked(e)
	case bridge.Ended:
		return h.onEnded(e.Reason)
	case bridge.Relocated:
		return h.onRelocated(e)
	}
	return nil
}

// stopEntryTimer cancels the automatic entry after Config.EnterAfter.
func (w *waitingJoin) stopEntryTimer() {
	if w.cancelEntry != nil {
		w.cancelEntry()
		w.cancelEntry = nil
	}
}
