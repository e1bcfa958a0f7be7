package k3k

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/dialects"
)

// The ID and the invite code of a named room are derived from its name, as version 5 UUIDs in the URL namespace
// (RFC 9562, 5.5 and 6.6).
const (
	roomURL   = "dragoman:room/"
	inviteURL = "dragoman:invite/"
)

// RoomUUID returns the k3k ID of a named room. A name that is already a UUID is returned in canonical form.
func RoomUUID(room bridge.RoomID) string {
	var id persist.MeetingID
	if id.UnmarshalText([]byte(room)) == nil {
		return id.String()
	}
	return persist.MeetingIDOfURL(roomURL + string(room)).String()
}

// InviteUUID returns the invite code of a named room.
func InviteUUID(room bridge.RoomID) string {
	return persist.MeetingIDOfURL(inviteURL + string(room)).String()
}

// roomRef is the room that a request refers to.
type roomRef struct {
	id     bridge.RoomID
	stored *persist.StoredRoom // nil if the room is running but not stored
}

// errNoRoom is the error for an unknown room.
func errNoRoom() error { return bridge.Errorf(bridge.NotFound, "there is no such room") }

// findRoom returns the stored or running room with the given UUID.
func (srv *server) findRoom(ctx context.Context, uuid string) (roomRef, error) {
	var id persist.MeetingID
	if id.UnmarshalText([]byte(uuid)) != nil {
		return roomRef{}, errNoRoom()
	}
	p := roomRef{id: bridge.RoomID(id.String())}
	stored, err := srv.env.Schedule().Rooms().Get(ctx, p.id)
	if err == nil {
		p.stored = &stored
		return p, nil
	}
	if bridge.CodeOf(err) != bridge.NotFound {
		// A stored room never has a derived ID, so a named room is found without the store.
		if named, failed := srv.findNamedRoom(ctx, func(r bridge.RoomID) bool { return r != p.id && RoomUUID(r) == string(p.id) }); failed == nil {
			return named, nil
		}
		return p, err
	}
	if _, err = srv.env.Host.Lookup(ctx, p.id); err == nil {
		return p, nil
	}
	return srv.findNamedRoom(ctx, func(r bridge.RoomID) bool { return RoomUUID(r) == string(p.id) })
}

// findInvitedRoom is findRoom after findInvite, which has already found the named room of a derived invite.
func (srv *server) findInvitedRoom(ctx context.Context, i persist.Invite, uuid string) (roomRef, error) {
	isNamed := new(persist.MeetingID).UnmarshalText([]byte(i.Room)) != nil
	if i.Created.IsZero() && isNamed && uuid == RoomUUID(i.Room) {
		return roomRef{id: i.Room}, nil
	}
	return srv.findRoom(ctx, uuid)
}

// findNamedRoom returns the first running, listed room whose name matches.
func (srv *server) findNamedRoom(ctx context.Context, match func(bridge.RoomID) bool) (roomRef, error) {
	found, err := srv.names.Find(ctx, func(r bridge.Info) bool { return match(r.ID) })
	if err == nil && len(found) == 0 {
		err = errNoRoom()
	}
	if err != nil {
		return roomRef{}, err
	}
	return roomRef{id: found[0].ID}, nil
}

func errNoInvite() error { return bridge.Errorf(bridge.NotFound, "there is no such invite") }

// findInvite returns the invite with the given code, unless it is revoked. It may have expired.
func (srv *server) findInvite(ctx context.Context, code persist.InviteCode) (persist.Invite, error) {
	i, err := srv.env.Schedule().Invites().Get(ctx, code)
	if err == nil {
		if err = srv.env.Revocations.CheckGrant(ctx, i.Grant()); !i.Active || bridge.CodeOf(err) == bridge.Forbidden {
			err = errNoInvite()
		}
		return i, err
	}
	p, failed := srv.findNamedRoom(ctx, func(r bridge.RoomID) bool { return InviteUUID(r) == code.String() })
	if failed != nil && bridge.CodeOf(err) != bridge.NotFound {
		return i, err
	}
	return persist.Invite{Code: code, Room: p.id, Active: true}, failed
}

// spec returns the bridge.Spec with which a stored room is started.
func (srv *server) spec(r persist.StoredRoom) bridge.Spec {
	r.Spec.Invited = r.Spec.Invited && !srv.cfg.Room.Open
	return r.Spec
}

// newRoom returns a new room that the account owns. It does not store the room.
func (srv *server) newRoom(who persist.AccountID, title, password string, waiting bool) persist.StoredRoom {
	r := schedule.NewRoom(who, srv.cfg.Room.namedSpec().Settings)
	r.Spec.Invited, r.Spec.EmptyTimeout = !srv.cfg.Room.Open, srv.cfg.Room.EmptyTimeout
	r.Spec.Title, r.Spec.WaitingRoom = title, waiting
	setPassword(&r, password)
	return r
}

// setPassword sets the password of a room; an empty password removes it. The owner's secret, which is never sent
// to a client, is kept.
func setPassword(r *persist.StoredRoom, password string) {
	secrets := passwordSecrets(password)
	secrets[bridge.Moderator] = r.Spec.Secrets[bridge.Moderator]
	r.Spec.Secrets = secrets
}

// passwordSecrets returns the room secrets that require a password from speakers and listeners. An empty password
// yields no secrets.
func passwordSecrets(password string) map[bridge.Role]bridge.Secret {
	if password == "" {
		return map[bridge.Role]bridge.Secret{}
	}
	p := bridge.Secret(password)
	return map[bridge.Role]bridge.Secret{bridge.Speaker: p, bridge.Listener: p}
}

// password returns the password of a room, or nil.
func password(r persist.StoredRoom) *string {
	if s := string(r.Spec.Secrets[bridge.Speaker]); s != "" {
		return &s
	}
	return nil
}

// meetingOf returns the stored event that a room belongs to, or nil.
func (srv *server) meetingOf(ctx context.Context, room bridge.RoomID) (*eventInfo, error) {
	m, err := srv.env.Schedule().Meetings().OfRoom(ctx, room, persist.AccountID{})
	switch bridge.CodeOf(err) {
	case 0:
		return &eventInfo{ID: m.ID, Title: m.Title, IsAdhoc: m.Adhoc, showsDetails: m.Attrs[attrDetails] != ""}, nil
	case bridge.NotFound:
		return nil, nil
	}
	return nil, err
}

// startFields are the body fields that start and start_invited share.
type startFields struct {
	Group bridge.GroupID `json:"breakout_room"` // zero: the main room
	returnFields
	DeviceSecret bridge.Secret `json:"device_secret"` // sent only by frontends from 2.9
}

// start handles POST rooms/{id}/start (PROTOCOL.md 4.5).
func (srv *server) start(r *request) (reply, error) {
	q, err := decodeBody[struct {
		startFields
		Password string `json:"password"` // ignored unless a guest resumes
	}](r)
	if err != nil {
		return reply{}, err
	}
	turn, err := srv.awaitReturn(r, r.PathValue("room"), q.Resumption)
	if err != nil {
		return reply{}, err
	}
	defer turn.End()
	// A signed-in page that has joined as a guest changes rooms with this request, without its invite code.
	guest := &request{Request: r.Request, at: r.at}
	was, outage := srv.findReturningGuest(r, q.Resumption)
	if was != nil && was.ByName {
		return srv.resumeByName(guest, was, q.Password, q.startFields)
	}
	if changesGroup := was != nil && !cmp.Or(q.Group, was.Group).IsZero(); changesGroup { // an invitee stays the same participant too
		if a, err := srv.resumeGuest(guest, was, q.Password, q.startFields); err == nil {
			return a, nil
		}
	}
	a, err := srv.startUser(r, q.startFields)
	switch {
	case !errors.Is(err, errDenied):
		return a, err
	case was == nil:
		return a, cmp.Or(outage, err) // the page gives up after a refusal
	}
	return srv.resumeGuest(guest, was, q.Password, q.startFields)
}

// resumeGuest issues a ticket with the invite of a guest's resumption token.
func (srv *server) resumeGuest(r *request, was *resumptionRecord, password string, q startFields) (a reply, err error) {
	code, err := srv.findInviteCode(r.ctx(), was.Room, was.Grant.ID)
	if err == nil {
		a, err = srv.startGuest(r, code, password, q, was)
	}
	if bridge.CodeOf(err) == bridge.NotFound {
		err = errDenied
	}
	return a, err
}

// startUser issues a user's ticket.
func (srv *server) startUser(r *request, q startFields) (reply, error) {
	at, err := srv.findRoom(r.ctx(), r.PathValue("room"))
	if err != nil {
		return reply{}, err
	}
	c := ticketClaims{Room: at.id, User: r.me.User, Issued: r.at, Avatar: srv.cfg.avatar(r.me.Mail), Groups: r.me.Groups, ByName: at.stored == nil}
	if at.stored != nil {
		access, err := srv.findAccess(r.ctx(), r.me, at.id)
		if err != nil {
			return reply{}, err
		}
		if access.Role == bridge.NoRole {
			return reply{}, errDenied
		}
		c.Owner, c.Grant = access.Owner, access.Grant
		c.Secret = string(at.stored.Spec.Secrets[access.Role])
	}
	c.FixedName = srv.findFixedName(r)
	t, err := srv.admitTicket(r, c, q)
	return reply{body: t}, err
}

// admitTicket issues a ticket, unless the room would refuse the client or the ticket quota is used up.
func (srv *server) admitTicket(r *request, c ticketClaims, q startFields) (startResponse, error) {
	if q.DeviceSecret != "" {
		return startResponse{}, bridge.Errorf(bridge.NotSupported, roomserverRefusal)
	}
	c.Group, c.Mustang = q.Group, sendsTextJSON(r) || r.me.Attrs[attrClient] == mustang
	was, err := srv.recognize(r.ctx(), &c, q.returnFields)
	if err == nil {
		err = srv.probeJoin(r, c)
	}
	if err != nil {
		return startResponse{}, err
	}
	if err := srv.checkBreakoutRoom(r.ctx(), c, was); err != nil {
		return startResponse{}, err
	}
	if err := srv.tickets.Take(bridge.Creator{User: c.User, Remote: dialects.Remote(r.Request)}); err != nil {
		return startResponse{}, err
	}
	return srv.issueTicket(r.ctx(), c, was)
}

// startInvited handles POST rooms/{id}/start_invited. The protocol fixes the order of the checks (PROTOCOL.md
// 4.5).
func (srv *server) startInvited(r *request) (reply, error) {
	q, err := decodeBody[struct {
		startFields
		Code     *string `json:"invite_code"`
		Password string  `json:"password"`
	}](r)
	if err == nil {
		err = required(q.Code != nil)
	}
	if err != nil {
		return reply{}, err
	}
	var code persist.InviteCode
	if code.UnmarshalText([]byte(*q.Code)) != nil {
		return reply{}, &invalidField{"invite_code", "invalid_value", "the invite code is not valid"}
	}
	turn, err := srv.awaitReturn(r, r.PathValue("room"), q.Resumption)
	if err != nil {
		return reply{}, err
	}
	defer turn.End()
	was, outage := srv.findReturningGuest(r, q.Resumption)
	q.loaded = was
	if was != nil && was.ByName && code.String() == InviteUUID(was.Room) {
		return srv.resumeByName(r, was, q.Password, q.startFields)
	}
	a, err := srv.startGuest(r, code, q.Password, q.startFields, was)
	if err != nil && outage != nil {
		err = outage // the token might have admitted the client, which gives up after a refusal
	}
	return a, err
}

// startGuest issues a guest's ticket. The resumption token's record, which may be nil, stands for a missing password.
func (srv *server) startGuest(r *request, code persist.InviteCode, password string, q startFields, was *resumptionRecord) (reply, error) {
	i, err := srv.checkInvite(r, code, q.returnFields, srv.cfg.ExpiredInvites)
	if err != nil {
		return reply{}, err
	}
	at, err := srv.findInvitedRoom(r.ctx(), i, r.PathValue("room"))
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && at.id != i.Room {
		return reply{}, bridge.Errorf(bridge.BadRequest, "the invite is for another room")
	}
	if err != nil {
		return reply{}, err
	}
	c := ticketClaims{Room: at.id, ByName: i.Created.IsZero()} // an invite that is not stored was derived from the room's name
	if !c.ByName {
		c.Grant = i.Grant()
	}
	if password == "" && was.hasPasswordOf(at) {
		c.Secret = was.Secret
	} else if c.Secret, err = srv.verifyPassword(r, at, c.Grant.Invitee, password); err != nil {
		return reply{}, err
	}
	t, err := srv.admitTicket(r, c, q)
	return reply{body: t}, err
}

// checkInvite returns the invite with the given code. An expired invite is valid only
// for a returning guest, unless ignoreExpiry is set.
func (srv *server) checkInvite(r *request, code persist.InviteCode, q returnFields, ignoreExpiry bool) (persist.Invite, error) {
	who := srv.credentials(r)
	who.Unguessable = true
	i, err := srv.findInvite(r.ctx(), code)
	if ignoreExpiry && !code.IsAddress() { // an address is expired while knocking is off
		i.Expires = time.Time{}
	}
	if err == nil && !i.Good(time.Now()) {
		err = srv.checkReturn(r, i, q)
	}
	if bridge.CodeOf(err) == bridge.NotFound {
		srv.env.Gate.Failed(who)
		return i, errNoInvite()
	}
	return i, err
}

// verifyPassword checks a guest's password for a stored room, and returns the secret to join with. A room that is
// not stored checks the password at the join.
func (srv *server) verifyPassword(r *request, at roomRef, invitee bridge.UserID, given string) (string, error) {
	if at.stored == nil {
		return given, nil
	}
	if password(*at.stored) != nil {
		who := srv.credentials(r)
		who.Room, who.Secret, who.Person = at.id, bridge.Secret(given), string(invitee)
		matches := bridge.EqualSecrets(at.stored.Spec.Secrets[bridge.Speaker], who.Secret)
		if err := bridge.VerifySecret(r.ctx(), srv.env.Gate, who, matches); err != nil {
			return "", passwordError(err)
		}
	}
	return string(at.stored.Spec.Secrets[bridge.Speaker]), nil // empty if the room has no password; it would refuse an unneeded one
}

// passwordError returns the same error for a wrong password and for a rate-limited attempt, so that clients prompt
// again.
func passwordError(err error) error {
	switch bridge.CodeOf(err) {
	case bridge.WrongSecret, bridge.Unauthenticated, bridge.TooMany:
		return &restError{http.StatusUnauthorized, "wrong_room_password", bridge.MessageOf(err)}
	}
	return err
}
