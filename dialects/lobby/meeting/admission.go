package meeting

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

const (
	shows = bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPrivateChat | bridge.ShowsRecording | bridge.ShowsWaiting |
		bridge.ShowsPolls | bridge.ConfirmsChat | bridge.KeepsHand | bridge.ShowsWaitingNotices | bridge.ObeysMute |
		bridge.ControlsLock | bridge.ControlsWaitingRoom | bridge.ControlsMicrophones | bridge.ControlsChat | bridge.ControlsScreens | bridge.ControlsBans

	// attrCreator is the room attribute by which the guest who has created the room is recognized.
	attrCreator = Name + "/creator"
	// attrCreatorName excludes the next user of that guest's browser. A checkpoint may have attrCreator without it.
	attrCreatorName = Name + "/creator-name"

	minKeyLength = 16 // bytes
)

func errInvalidInvite() error {
	return bridge.Errorf(bridge.NotFound, "the invitation is invalid or was revoked").WithReason("refusal.linkExpired")
}

// FindInvite returns the grant of an invitation code, even if it has expired, or NotFound. For a code that stands for a
// room's name, only Grant.Room is set.
func (srv *Server) FindInvite(ctx context.Context, text string) (bridge.Grant, error) {
	var code persist.InviteCode
	if code.UnmarshalText([]byte(text)) != nil {
		return bridge.Grant{}, errInvalidInvite()
	}
	i, err := srv.Env.Schedule().Invites().Get(ctx, code)
	if err == nil {
		if err = srv.Env.Revocations.CheckGrant(ctx, i.Grant()); !i.Active || bridge.CodeOf(err) == bridge.Forbidden {
			err = errInvalidInvite()
		}
		return i.Grant(), err
	}
	if srv.Policy.NameCode == nil {
		return bridge.Grant{}, err
	}
	found, failed := srv.names.Find(ctx, func(r bridge.Info) bool { return srv.Policy.NameCode(r.ID) == code.String() })
	if len(found) == 0 {
		return bridge.Grant{}, cmp.Or(failed, err)
	}
	return bridge.Grant{Room: found[0].ID}, nil
}

// FindAccount returns the signed-in user and its grant for a room. They are zero if there is none.
func (srv *Server) FindAccount(r *http.Request, room bridge.RoomID) (bridge.UserID, bridge.Grant, error) {
	if srv.Account == nil || !srv.isSameOrigin(r) {
		return "", bridge.Grant{}, nil
	}
	user, _, g, err := srv.Account(r, room)
	if err != nil {
		return "", bridge.Grant{}, bridge.IgnoreCode(err, bridge.NotFound)
	}
	return user, g, nil
}

// findSignIn returns Options.SignIn, or the zero Grant.
func (srv *Server) findSignIn(r *http.Request) (g bridge.Grant) {
	if srv.SignIn != nil && srv.isSameOrigin(r) {
		g, _ = srv.SignIn(r) // the client is then anonymous
	}
	return g
}

// isSameOrigin reports whether a request's cookies may be used. Browsers also send them with another site's WebSocket.
func (srv *Server) isSameOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	u, err := url.Parse(origin)
	if origin == "" || err != nil {
		return err == nil
	}
	page := srv.Env.Outside.Page(nil)
	return strings.EqualFold(u.Host, r.Host) || page != nil && strings.EqualFold(u.Host, page.Host)
}

// joinRoom checks the client's credentials and joins. It sets q.Room to the room of an invitation.
func (h *connHandler) joinRoom(ctx context.Context, q *joinFields) (*bridge.Session, error) {
	var invite bridge.Grant
	var err error
	if q.Invite == "" {
		invite.Room, err = h.resolveRoom(ctx, q)
	} else if invite, err = h.server.FindInvite(ctx, string(q.Invite)); bridge.CodeOf(err) == bridge.NotFound {
		h.conn.Env.Gate.Failed(bridge.Credentials{Dialect: Name, Remote: h.conn.Remote, Unguessable: true})
	}
	if err != nil {
		return nil, err
	}
	q.typed, q.Room = q.Room, string(invite.Room)
	req := bridge.JoinRequest{Room: invite.Room, ID: q.participantID(), Name: q.Name, Kind: bridge.Guest, Dialect: Name, Shows: shows, Secret: q.Password, Key: q.Key}
	req.Knocks = true
	if was, ok := h.server.openReceipt(q.Receipt); ok && q.Again && was.ID == req.ID && cmp.Or(was.Named, was.Room) == req.Room {
		req.Reconnects = was.Joined
	}
	if err := req.Check(); err != nil {
		return nil, err
	}
	return h.joinByCredential(bridge.WithMaxWait(ctx, bridge.LongWait), req, invite, q)
}

// joinByCredential joins with the client's best credential: an account, an invitation, a link, or the room's name.
func (h *connHandler) joinByCredential(ctx context.Context, req bridge.JoinRequest, invite bridge.Grant, q *joinFields) (*bridge.Session, error) {
	anonymous := req
	if err := h.identify(&req); err != nil {
		return nil, err
	}
	req.Name = cmp.Or(h.findFixedName(req.User), req.Name)
	if req.EntitledUser() != "" {
		s, err := h.joinByAccount(ctx, req)
		attendsElsewhere := req.Grant.Expired() && bridge.CodeOf(err) == bridge.WrongSecret
		if !attendsElsewhere || !req.Reconnects.IsZero() {
			return s, err
		}
		req = anonymous
	}
	switch {
	case invite.Invites():
		req.Grant = invite
	case !persist.IsLinkKey(req.Secret): // the Host checks a link
		return h.joinByName(ctx, req, q)
	}
	return h.conn.Join(ctx, req)
}

// findFixedName returns Options.FixedName for the verified user of a join, who may be empty.
func (h *connHandler) findFixedName(user bridge.UserID) string {
	if user == "" || h.server.FixedName == nil {
		return ""
	}
	brief, cancel := context.WithTimeout(h.conn.Request.Context(), storeTimeout)
	defer cancel()
	return h.server.FixedName(h.conn.Request.WithContext(brief))
}

// joinByAccount joins a signed-in user. An invitee may also have the moderator's password or link.
func (h *connHandler) joinByAccount(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if req.Kind = bridge.Person; req.Secret != "" && req.Grant.Role != bridge.Moderator {
		room, err := h.conn.Env.Host.Lookup(ctx, req.Room)
		if err == nil && (room.Secured[bridge.Moderator] || persist.IsLinkKey(req.Secret)) {
			bySecret := req
			bySecret.Grant.Kind, bySecret.Grant.Role = bridge.GrantInvitation, bridge.NoRole
			s, err := h.conn.Join(ctx, bySecret)
			if err == nil || bridge.ReasonOf(err).Kind == "refusal.serverFull" || bridge.IsKicked(err) { // a second join would wait again, or undo the kick
				return s, err
			}
		}
	}
	req.Secret = ""
	return h.conn.Join(ctx, req)
}

// joinByName joins a guest who has neither a link nor an invitation.
func (h *connHandler) joinByName(ctx context.Context, req bridge.JoinRequest, q *joinFields) (*bridge.Session, error) {
	policy := h.server.Policy
	if policy.ByName == nil {
		return nil, bridge.Errorf(bridge.Forbidden, "cannot join: this server admits guests only with a link or an invitation").
			WithReason("refusal.needsInvitation")
	}
	firstName := hashName(req, cmp.Or(q.FirstName, q.Name))
	h.needed = dialects.GuestPolicy{ByName: policy.ByName}
	if q.Invite != "" {
		h.needed.NameCode = policy.NameCode
	}
	if q.Create && policy.Create != nil {
		h.needed.Create = policy.Create
		if err := h.createRoom(ctx, req, q.typed, firstName); err != nil && bridge.CodeOf(err) != bridge.Exists {
			return nil, err
		}
	}
	room, err := h.conn.Env.Host.Lookup(ctx, req.Room)
	if err != nil {
		return nil, err
	}
	req.Grant.Role = policy.ByName(room, req.Secret != "")
	name := room.Attrs[attrCreatorName]
	sameName := name == "" || name == firstName || name == hashName(req, q.Name)
	if password, mark := creatorSecret(req); room.Attrs[attrCreator] == mark && sameName {
		creator := req
		creator.Secret, creator.Grant = password, bridge.Grant{ServerSecret: true}
		if s, err := h.conn.Join(ctx, creator); bridge.CodeOf(err) != bridge.WrongSecret { // a moderator can replace the passwords
			return s, err
		}
	}
	return h.conn.Join(ctx, req)
}

// createRoom creates a room whose only moderator is the holder of the request's key.
func (h *connHandler) createRoom(ctx context.Context, req bridge.JoinRequest, typed, nameHash string) error {
	spec := *h.server.Policy.Create
	spec.HidesEarlierChat = true
	password, mark := creatorSecret(req)
	spec.ID, spec.Default, spec.Creator = req.Room, bridge.Speaker, bridge.Creator{Remote: h.conn.Remote}
	spec.Attrs, spec.Secrets = map[string]string{attrCreator: mark, attrCreatorName: nameHash}, map[bridge.Role]bridge.Secret{bridge.Moderator: password}
	if req.Secret != "" {
		spec.Secrets[bridge.Speaker], spec.Secrets[bridge.Listener] = req.Secret, req.Secret
	}
	return h.conn.Env.Host.Create(ctx, h.conn.Env.WithTypedName(spec, typed))
}

// creatorSecret derives the moderator password of a guest's room, and the public value of attrCreator.
func creatorSecret(req bridge.JoinRequest) (password bridge.Secret, mark string) {
	sum := sha256.Sum256([]byte("lobby creator\x00" + string(req.Room) + "\x00" + string(req.Key)))
	return bridge.Secret(hex.EncodeToString(sum[:16])), hex.EncodeToString(sum[16:])
}

func hashName(req bridge.JoinRequest, name string) string {
	sum := sha256.Sum256([]byte(string(req.Room) + "\x00" + string(req.Key) + "\x00" + strings.ToLower(name)))
	return hex.EncodeToString(sum[:8])
}

// participantID derives the id from the visit's secret, so that a page which reconnects replaces its old session.
func (q joinFields) participantID() bridge.ParticipantID {
	sum := sha256.Sum256([]byte("lobby visit\x00" + q.Visit))
	sum[6], sum[8] = sum[6]&0x0f|0x40, sum[8]&0x3f|0x80 // clients of other dialects expect a version 4 UUID
	id, _ := bridge.ParticipantIDFrom(sum[:16])
	return id
}
