package k3k

import (
	"context"
	"crypto/rand"
	"crypto/sha1" //nolint:gosec // RFC 9562 makes version 5 of it
	"math"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// A room with a name, and its invite, have ids derived from that name: UUIDs of version 5 in the
// URL namespace (RFC 9562, 5.5 and 6.6).
const (
	roomURL   = "dragoman:room/"
	inviteURL = "dragoman:invite/"
)

// RoomUUID is the k3k id of a room that is known by a name. A name that is a UUID
// is its own.
func RoomUUID(room bridge.RoomID) string {
	var id persist.MeetingID
	if id.UnmarshalText([]byte(room)) == nil {
		return id.String()
	}
	return named(roomURL + string(room)).String()
}

// InviteUUID is the invite code of a room that is known by a name.
func InviteUUID(room bridge.RoomID) string { return named(inviteURL + string(room)).String() }

// named makes a UUID of version 5.
func named(url string) (id persist.MeetingID) {
	space := [16]byte{0x6b, 0xa7, 0xb8, 0x11, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8}
	sum := sha1.Sum(append(space[:], url...)) //nolint:gosec // as above
	sum[6] = sum[6]&0x0f | 0x50
	sum[8] = sum[8]&0x3f | 0x80
	p, _ := bridge.ParticipantIDFrom(sum[:16])
	_ = id.UnmarshalText([]byte(p.String())) // the form is right
	return id
}

// place is a room that a request is about.
type place struct {
	id     bridge.RoomID
	stored *persist.StoredRoom // nil: it is only running
}

// errNoRoom is the error for an unknown room.
func errNoRoom() error { return bridge.Errorf(bridge.NotFound, "there is no such room") }

// find returns the room of a UUID.
func (d *server) find(ctx context.Context, uuid string) (place, error) {
	var id persist.MeetingID
	if id.UnmarshalText([]byte(uuid)) != nil {
		return place{}, errNoRoom()
	}
	p := place{id: bridge.RoomID(id.String())}
	stored, err := d.env.Store.Rooms().Get(ctx, p.id)
	if err == nil {
		p.stored = &stored
		return p, nil
	}
	if bridge.CodeOf(err) != bridge.NotFound {
		return p, err
	}
	if _, err = d.env.Host.Lookup(ctx, p.id); err == nil {
		return p, nil
	}
	return d.search(ctx, func(r bridge.RoomID) bool { return RoomUUID(r) == string(p.id) })
}

// search looks for a running room that is known by a name.
func (d *server) search(ctx context.Context, match func(bridge.RoomID) bool) (place, error) {
	found, err := d.names.Find(ctx, func(r bridge.Info) bool { return match(r.ID) })
	if err == nil && len(found) == 0 {
		err = errNoRoom()
	}
	if err != nil {
		return place{}, err
	}
	return place{id: found[0].ID}, nil
}

// invited returns the valid invite of a code. The original controller accepts expired codes except
// in invite/verify; see Config.ExpiredInvites (PROTOCOL.md 4.5).
func (d *server) invited(ctx context.Context, code persist.InviteCode) (persist.Invite, error) {
	i, err := d.env.Store.Invites().Get(ctx, code)
	switch {
	case err == nil && (i.Good(time.Now()) || i.Active && d.cfg.ExpiredInvites):
		return i, nil
	case err == nil:
		return i, bridge.Errorf(bridge.NotFound, "there is no such invite")
	case bridge.CodeOf(err) != bridge.NotFound:
		return i, err
	}
	p, err := d.search(ctx, func(r bridge.RoomID) bool { return InviteUUID(r) == code.String() })
	return persist.Invite{Code: code, Room: p.id, Active: true}, err
}

// spec is what a room is made from.
func (d *server) spec(r persist.StoredRoom) bridge.Spec {
	r.Spec.Invited = r.Spec.Invited && !d.cfg.Room.Open
	return r.Spec
}

// randomRoom makes the id of a new room, and a secret for those who own it.
func randomRoom() (bridge.RoomID, bridge.Secret) {
	return bridge.RoomID(persist.NewMeetingID().String()), bridge.Secret(rand.Text())
}

// newRoom is a room that somebody makes.
func (d *server) newRoom(who persist.AccountID, title, password string, waiting bool) persist.StoredRoom {
	id, owner := randomRoom()
	c, now := d.cfg.Room, time.Now()
	r := persist.StoredRoom{Creator: who, Created: now, Updated: now, Spec: bridge.Spec{
		ID: id, Title: title, Default: bridge.Speaker, WaitingRoom: waiting, Unlisted: true, Invited: !c.Open,
		Max: c.MaxMember, Limit: c.TimeLimit, MaxBitrate: c.MaxVideoBitrate * 1000, KeepChat: c.KeepChat, EmptyTimeout: c.EmptyTimeout,
		Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: owner},
	}}
	setPassword(&r, password)
	return r
}

// setPassword sets the password of a room; empty: none. Owners have a secret of their
// own, which nobody is told.
func setPassword(r *persist.StoredRoom, password string) {
	secrets := passwordSecrets(password)
	secrets[bridge.Moderator] = r.Spec.Secrets[bridge.Moderator]
	r.Spec.Secrets = secrets
}

// passwordSecrets is a password as secrets of a room; empty: none. Without it nobody comes
// in.
func passwordSecrets(password string) map[bridge.Role]bridge.Secret {
	if password == "" {
		return map[bridge.Role]bridge.Secret{}
	}
	p := bridge.Secret(password)
	return map[bridge.Role]bridge.Secret{bridge.Speaker: p, bridge.Listener: p}
}

// password returns the password of a room; nil: none.
func password(r persist.StoredRoom) *string {
	if s := string(r.Spec.Secrets[bridge.Speaker]); s != "" {
		return &s
	}
	return nil
}

// meetingOf returns the stored event that a room belongs to, or nil.
func (d *server) meetingOf(ctx context.Context, room bridge.RoomID) (*eventInfo, error) {
	m, err := d.env.Store.Meetings().OfRoom(ctx, room, persist.AccountID{})
	switch bridge.CodeOf(err) {
	case 0:
		return &eventInfo{m.ID, m.Title, m.Adhoc}, nil
	case bridge.NotFound:
		return nil, nil
	}
	return nil, err
}

// tariff is what the installation allows in a room.
func (d *server) tariff(room bridge.Info) tariffDoc {
	t := tariffDoc{
		Name: "dragoman", Quotas: map[string]int64{}, Enabled: enabled(),
		Disabled: []string{}, Modules: map[string]moduleFeature{},
	}
	if room.Max > 0 {
		t.Quotas["room_participant_limit"] = int64(room.Max)
	}
	if limit := d.cfg.Room.TimeLimit; limit > 0 {
		t.Quotas["room_time_limit_secs"] = int64(math.Ceil(limit.Seconds()))
	}
	for _, name := range t.Enabled {
		t.Modules[name] = moduleFeature{[]string{}}
	}
	return t
}

// enabled are the names of the modules.
func enabled() []string { return append(sortedKeys(modules), nsEcho) }

// breakout is the field of a start that says which sub-room is meant. There are
// none.
type breakout struct {
	Room       *persist.MeetingID `json:"breakout_room"`
	Resumption string             `json:"resumption"`
}

func (b breakout) check() error {
	if b.Room != nil {
		return &restError{http.StatusBadRequest, "no_breakout_rooms", "there are no breakout rooms"}
	}
	return nil
}

// start handles POST rooms/{id}/start (PROTOCOL.md 4.5).
func (d *server) start(r *request) (reply, error) {
	q, err := body[breakout](r)
	if err != nil {
		return reply{}, err
	}
	at, err := d.find(r.ctx(), r.PathValue("room"))
	if err != nil {
		return reply{}, err
	}
	p := pass{Room: at.id, User: r.me.User, Issued: r.at, Avatar: d.avatar(r.me.Mail), Groups: r.me.Groups, ByName: at.stored == nil}
	if at.stored != nil {
		may, err := d.mayStart(r.ctx(), r.me, *at.stored)
		if err != nil {
			return reply{}, err
		}
		if !may {
			return reply{}, denied
		}
		p.Owner = at.stored.Creator == r.me.ID
		role := bridge.Speaker
		if p.Owner {
			role = bridge.Moderator
		}
		p.Secret = string(at.stored.Spec.Secrets[role])
	}
	return d.begin(r, at, p, q)
}

// mayStart reports whether somebody may come into a room: who made it, and those
// who are invited by name.
func (d *server) mayStart(ctx context.Context, who persist.Account, room persist.StoredRoom) (bool, error) {
	if room.Creator == who.ID {
		return true, nil
	}
	m, err := d.env.Store.Meetings().OfRoom(ctx, room.Spec.ID, who.ID)
	if bridge.CodeOf(err) == bridge.NotFound {
		return false, nil
	}
	return m.Involved || invitedByMail(m.Meeting, who), err
}

// begin makes a ticket, for those whom the room does not keep out.
func (d *server) begin(r *request, at place, p pass, q breakout) (reply, error) {
	if err := q.check(); err != nil {
		return reply{}, err
	}
	if err := d.probeJoin(r, p); err != nil {
		return reply{}, err
	}
	if err := d.tickets.Take(bridge.Maker{User: p.User, Remote: dialects.Remote(r.Request)}); err != nil {
		return reply{}, err
	}
	t, err := d.issue(r.ctx(), p, q.Resumption)
	return reply{body: t}, err
}

// startInvited handles POST rooms/{id}/start_invited, whose checks come in this
// order (PROTOCOL.md 4.5).
func (d *server) startInvited(r *request) (reply, error) {
	q, err := body[struct {
		breakout
		Code     *string `json:"invite_code"`
		Password *string `json:"password"`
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
	i, err := d.admitted(r, code, q.Resumption)
	if err != nil {
		return reply{}, err
	}
	at, err := d.find(r.ctx(), r.PathValue("room"))
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && at.id != i.Room {
		return reply{}, bridge.Errorf(bridge.BadRequest, "the invite is for another room")
	}
	if err != nil {
		return reply{}, err
	}
	p := pass{Room: at.id, ByName: i.Created.IsZero()} // the code is made of the name then
	if q.Password != nil {
		p.Secret = *q.Password
	}
	if p.Secret, err = d.prove(r, at, p.Secret); err != nil {
		return reply{}, err
	}
	return d.begin(r, at, p, q.breakout)
}

// admitted returns the invite of a code. A guest who resumes may use one that has expired since.
func (d *server) admitted(r *request, code persist.InviteCode, resumption string) (persist.Invite, error) {
	who := d.credentials(r)
	if _, err := d.env.Gate.Admit(r.ctx(), who); err != nil {
		return persist.Invite{}, err
	}
	i, err := d.invited(r.ctx(), code)
	if bridge.CodeOf(err) == bridge.NotFound && d.left(r, resumption) {
		i, err = d.env.Store.Invites().Get(r.ctx(), code)
	}
	if bridge.CodeOf(err) == bridge.NotFound {
		d.env.Gate.Failed(who)
	}
	return i, err
}

// prove checks a guest's password for a stored room, and returns the secret to join with. A room
// that is not stored checks it at the join.
func (d *server) prove(r *request, at place, given string) (string, error) {
	if at.stored == nil {
		return given, nil
	}
	if password(*at.stored) != nil {
		who := d.credentials(r)
		who.Room, who.Secret = at.id, bridge.Secret(given)
		if err := bridge.VerifySecret(r.ctx(), d.env.Gate, who, opens(*at.stored, given)); err != nil {
			return "", passwordError(err)
		}
	}
	return string(at.stored.Spec.Secrets[bridge.Speaker]), nil // one that is not asked for would be wrong
}

// passwordError answers a wrong password and a rate-limited guess alike, so that clients prompt
// again.
func passwordError(err error) error {
	switch bridge.CodeOf(err) {
	case bridge.WrongSecret, bridge.Unauthenticated, bridge.TooMany:
		return &restError{http.StatusUnauthorized, "wrong_room_password", bridge.MessageOf(err)}
	}
	return err
}
