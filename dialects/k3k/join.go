package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"dragoman/bridge"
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
func (s *connHandler) handleControl(ctx context.Context, payload json.RawMessage) error {
	action := actionOf(payload)
	err := errBadPayload
	if do := controlActions[action]; do != nil {
		err = do(s, ctx, payload)
	} else if do := memberActions[action]; do != nil {
		err = refuse("not_yet_joined")
		if s.membership != nil {
			err = do(s.membership, ctx, payload)
		}
	}
	if errors.Is(err, errBadPayload) {
		err = refuse(invalidJSON)
	}
	return s.reportError(nsControl, err)
}

// join handles the join action (PROTOCOL.md 7.2, 7.4).
func (s *connHandler) join(ctx context.Context, payload json.RawMessage) error {
	q, err := decodeCommand[join](payload)
	if err != nil {
		return err
	}
	if s.membership != nil || s.wait != nil {
		return refuse("already_joined")
	}
	s.wantsRoomInfo = q.RoomInfo
	name := strings.Clone(strings.Join(strings.Fields(q.DisplayName), " ")) // without the clone, a one-word name would retain the whole input
	if given := strings.Contains(string(payload), `"display_name"`); given && name == "" || len(name) > longestName {
		// The original server reports the error and continues with the join.
		if err := s.reportError(nsControl, refuse("invalid_username")); err != nil {
			return err
		}
	}
	session, err := s.joinRoom(ctx, truncate(name, bridge.MaxName), s.changesRoomsItself(q))
	if err != nil {
		return s.refuseJoin(err)
	}
	if session.At.Waiting {
		s.wait = &waitingJoin{session: session}
		if s.claims.Admitted {
			return s.readmit(ctx)
		}
		return s.send(nsModeration, "in_waiting_room", nil)
	}
	return s.startMembership(ctx, session, session.At)
}

// truncate shortens s to at most limit bytes, at a character boundary. A shortened result is a copy, so that it
// does not keep s alive.
func truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return strings.Clone(s[:limit])
}

// joinRoom joins the room that the ticket was issued for.
func (s *connHandler) joinRoom(ctx context.Context, name string, showsBreakouts bool) (*bridge.Session, error) {
	p := s.claims
	req := bridge.JoinRequest{
		Room: p.Room, ID: p.ID, User: p.User, Name: name, Kind: bridge.Guest, Dialect: Name,
		Shows: bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPrivateChat | bridge.ShowsWaiting | bridge.ShowsRecording,
		Attrs: map[string]string{}, Secret: bridge.Secret(p.Secret), Invited: !p.ByName,
	}
	for k, v := range map[string]string{
		attrAvatar: p.Avatar, bridge.AttrGroups: strings.Join(p.Groups, "\n"),
	} {
		if v != "" {
			req.Attrs[k] = v
		}
	}
	if p.User != "" {
		req.Kind = bridge.Person
	}
	if showsBreakouts {
		req.Shows, req.Group = req.Shows|bridge.ShowsBreakouts, p.Group
	}
	if p.Caller != bridge.NoRole {
		s.asCaller(&req)
	}
	if p.Owner {
		req.Attrs[attrOwner] = "true"
	}
	if r, err := s.d.env.Store.Rooms().Get(ctx, p.Room); err == nil {
		spec := s.d.spec(r)
		req.Create = &spec
	}
	session, err := s.c.Join(ctx, req)
	if err != nil {
		return nil, err
	}
	if s.d.cfg.GrantPresenter && session.At.Self.Role != bridge.Moderator && session.At.Self.Can.Has(bridge.PublishScreen) {
		session.At.Self.Can &^= bridge.PublishScreen // the snapshot predates the Permit command below
		return session, s.d.runAsModerator(ctx, p.Room, bridge.Permit{Target: session.At.Self.ID, Remove: bridge.PublishScreen})
	}
	return session, nil
}

// runAsModerator runs a command in a room as a hidden moderator.
func (d *server) runAsModerator(ctx context.Context, room bridge.RoomID, c bridge.Command) error {
	return bridge.RunCommands(ctx, d.env.Host, room, Name, c)
}

// refuseJoin reports a failed join. If the room is full, the client may retry (PROTOCOL.md 7.3). Any other failure
// closes the connection.
func (s *connHandler) refuseJoin(err error) error {
	s.c.Log.Info("join refused", "room", s.claims.Room, "code", bridge.CodeOf(err), "err", err)
	switch bridge.CodeOf(err) {
	case bridge.RoomFull:
		return s.send(nsControl, "join_blocked", blockedDoc{"participant_limit_reached"})
	case bridge.Banned:
		if err := s.send(nsModeration, "banned", nil); err != nil {
			return err
		}
	}
	return &dialects.Hangup{Code: wireErrorOf(err).close}
}

// startMembership creates the membership and sends join_success.
func (s *connHandler) startMembership(ctx context.Context, session *bridge.Session, at bridge.Snapshot) error {
	s.c.Log = s.log.With("room", at.Room.ID, "participant", at.Self.ID)
	s.c.Log.Info("joined")
	s.wait, s.claims.Admitted = nil, true
	t, err := newMembership(ctx, s, session, at)
	if err != nil {
		return err
	}
	s.membership = t
	return t.sendJoinSuccess(ctx, at)
}

// waitingJoin is the state of a client in the waiting room.
type waitingJoin struct {
	session     *bridge.Session
	admitted    bool
	cancelEntry func() // cancels the automatic entry; may be nil
}

// enter handles enter_room (PROTOCOL.md 7.2).
func (s *connHandler) enter(ctx context.Context, _ json.RawMessage) error {
	if s.wait == nil || !s.wait.admitted {
		return refuse("not_accepted_or_not_in_waiting_room")
	}
	return s.enterRoom(ctx)
}

// enterRoom moves the client from the waiting room into the room. On success, the room sends an Entered event.
func (s *connHandler) enterRoom(ctx context.Context) error {
	s.wait.stopEntryTimer()
	err := s.wait.session.Do(ctx, bridge.Enter{})
	switch bridge.CodeOf(err) {
	case 0:
		return nil
	case bridge.Forbidden: // a moderator has withdrawn the admission
		s.wait.admitted = false
		return refuse("not_accepted_or_not_in_waiting_room")
	}
	return s.refuseJoin(err)
}

// readmit admits a resuming client that was admitted before (PROTOCOL.md 10).
func (s *connHandler) readmit(ctx context.Context) error {
	return s.d.runAsModerator(ctx, s.claims.Room, bridge.Admit{Target: s.wait.session.At.Self.ID, OK: true})
}

// onWaitingEvent handles a room event while the client is in the waiting room.
func (s *connHandler) onWaitingEvent(ctx context.Context, e bridge.Event) error {
	w := s.wait
	switch e := e.(type) {
	case bridge.Admitted:
		w.admitted = true
		if s.claims.Admitted {
			return s.reportError(nsControl, s.enterRoom(ctx))
		}
		if after := s.d.cfg.EnterAfter; after > 0 && w.cancelEntry == nil {
			w.cancelEntry = s.c.After(after, func(ctx context.Context) error {
				w.cancelEntry = nil
				return s.reportError(nsControl, s.enterRoom(ctx))
			})
		}
		return s.send(nsModeration, "accepted", nil)
	case bridge.Entered:
		return s.startMembership(ctx, w.session, e.At)
	case bridge.Knocked: // about this client: its admission was withdrawn
		w.admitted = false
		w.stopEntryTimer()
	case bridge.Kicked:
		return s.onKicked(e)
	case bridge.Ended:
		return s.onEnded(e.Reason)
	case bridge.Relocated:
		return s.onRelocated(e)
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
