package asn

import (
	"context"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
	"dragoman/dialects/asn/rose"
)

// joiner is the verified identity of a join, and the password that the client has presented.
type joiner struct {
	account  account      // of the token or, without one, of the connection; the zero value for a guest
	claims   *Claims      // nil without a token
	grant    bridge.Grant // of a conference token
	password bridge.Secret
}

// identifyJoiner verifies the credentials of a join. It does not check the password.
func (c *caller) identifyJoiner(ctx context.Context, room bridge.RoomID, a *rose.JoinConferenceArgument) (j joiner, err error) {
	j.account, j.password = c.account, deref(a.Password)
	token := a.Token
	if token != nil && j.password == "" && c.server.isPassword(ctx, room, *token) {
		j.password, token = *token, nil
	}
	if token == nil {
		if j.account.known() && a.SessionToken == nil {
			j.account, err = c.server.verifyAccount(ctx, j.account)
		}
		return j, err
	}
	claims, err := c.server.readAnyToken(ctx, *token)
	if err == nil && !claims.isValidFor(room, a.ConferenceID) {
		err = fail(rose.TokenInvalid, "the token is for another conference")
	}
	if err != nil {
		if bridge.CodeOf(err) != bridge.Unavailable { // the identity provider is down
			c.reportInvalidToken()
		}
		return j, err
	}
	j.grant = claims.grant()
	if err := c.server.env.Revocations.CheckGrant(ctx, j.grant); err != nil { // the join may use an invitee's grant instead
		return j, err
	}
	claims, err = c.server.verifyClaims(ctx, claims)
	j.account, j.claims = claims.account(), &claims
	return j, err
}

// isValidFor reports whether a token is unbound, or bound to a conference by its ID or as the client spells it.
func (c Claims) isValidFor(room bridge.RoomID, typed string) bool {
	return c.Conference == "" || c.Conference == room || string(c.Conference) == strings.TrimSpace(typed)
}

// isPassword reports whether u8sToken holds a password, an invitation code or a link's key, which is how a client without
// u8sPassword presents one. In an open room only a key counts, so that a damaged token is reported.
func (srv *server) isPassword(ctx context.Context, room bridge.RoomID, token bridge.Secret) bool {
	if token == "" || strings.HasPrefix(string(token), "eyJ") && strings.Count(string(token), ".") == 2 {
		return false // a JWT
	}
	if persist.IsLinkKey(token) {
		return true
	}
	c, err := srv.findConference(ctx, room, account{})
	info := c.info()
	return err == nil && (info.Invited || info.Secured[bridge.Speaker] || info.Secured[bridge.Moderator])
}

// admission describes how a caller joins a conference.
type admission struct {
	room      bridge.RoomID
	create    *bridge.Spec // creates the room if it is not running
	moderator bool         // the token grants the moderator role
	invited   bool         // the account owns the room or is an attendee of its meeting
	grant     bridge.Grant // without the role
	// secret is the password that the server presents for a moderator or an invited account.
	secret bridge.Secret
	// password is the client's own. It is tried if the room refuses secret.
	password bridge.Secret
	// passwordRole is the highest role that password may give.
	passwordRole bridge.Role
}

// admit decides whether and how a caller may join (PROTOCOL.md 3501).
func (srv *server) admit(ctx context.Context, id bridge.RoomID, j joiner) (w admission, err error) {
	c, err := srv.findConference(ctx, id, j.account)
	if err != nil {
		return w, err
	}
	w = admission{room: id, invited: c.access.Role != bridge.NoRole, grant: j.grant, password: j.password, passwordRole: bridge.Speaker}
	if c.access.Owner {
		w.grant.Owner = true
		w.grant.Kind, w.grant.Invitee = bridge.GrantInvitation, mailed.Invitee(srv.env.IDs, id, j.account.Mail)
	} else if w.invited {
		w.grant = c.access.Grant
	}
	switch {
	case c.hasEnded(time.Now()):
		return w, fail(rose.ConferenceEnded, "the conference was cancelled or has ended")
	case c.stored != nil:
		w.create = new(srv.withDefaults(c.stored.Spec))
	case c.live != nil:
	case !srv.mayCreate(j.claims):
		return w, fail(rose.ConferenceNotFound, "there is no such conference")
	default:
		w.create, w.moderator = new(srv.adhocSpec(id, *j.claims)), srv.hasOwner(id)
	}
	if j.claims != nil {
		w.moderator = w.moderator || j.claims.grantsModerator(c) || c.moderates()
	}
	if c.info().Secured[bridge.Moderator] || persist.IsLinkKey(j.password) {
		w.passwordRole = bridge.NoRole // only the moderator password or a moderator link gives that role
	}
	w.secret = srv.secretFor(c, j, w)
	return w, nil
}

// hasOwner reports whether the creator of an unscheduled conference moderates it.
func (srv *server) hasOwner(id bridge.RoomID) bool {
	return srv.env.IsCommonRoom == nil || !srv.env.IsCommonRoom(id)
}

// adhocSpec returns the spec of an unscheduled conference. The third party generates the ID that its token is bound to.
func (srv *server) adhocSpec(id bridge.RoomID, creator Claims) bridge.Spec {
	spec := srv.withDefaults(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: srv.moderatorSecret(id)}})
	if creator.Conference == id {
		return spec.WithName(bridge.SecretName)
	}
	return spec
}

// grantsModerator reports whether the conference claim alone makes the bearer a moderator. A token that a user has
// requested follows the user's current rights. The third party's claim counts only where a moderator password can
// refuse it, and so never in an open room of another dialect.
func (c Claims) grantsModerator(in conference) bool {
	return c.Conference == in.id && !c.Requested && (!c.isThirdParty() || in.info().Secured[bridge.Moderator])
}

// mayCreate reports whether a token may create an unscheduled conference. claims is nil without a token. The third
// party allocates conferences on its own platform, so its token may create the one that it is bound to.
func (srv *server) mayCreate(claims *Claims) bool {
	isHost := claims != nil && srv.checkHost(*claims) == nil
	return srv.cfg.Adhoc && isHost && (claims.Conference == "" || claims.isThirdParty())
}

// secretFor returns the room password that a moderator or an invited account is entitled to, or "". The third
// party's conference claim opens only the conferences of this dialect.
func (srv *server) secretFor(c conference, j joiner, w admission) bridge.Secret {
	var stored map[bridge.Role]bridge.Secret
	if c.stored != nil {
		stored = c.stored.Spec.Secrets
	}
	mayModerate := w.moderator && (!j.claims.isThirdParty() || c.moderates())
	switch {
	case mayModerate && stored[bridge.Moderator] != "":
		return stored[bridge.Moderator]
	case w.invited && stored[bridge.Speaker] != "":
		return stored[bridge.Speaker]
	case w.moderator:
		return srv.moderatorSecret(c.id)
	}
	return ""
}

// joinRoom joins the room with the server's password, or else with the client's.
func (c *caller) joinRoom(ctx context.Context, req bridge.JoinRequest, w admission) (session *bridge.Session, err error) {
	w.grant.Role, w.grant.Without = bridge.Speaker, req.Grant.Without
	req.Room, req.Create, req.Secret, req.Grant = w.room, w.create, w.secret, w.grant
	if w.moderator {
		req.Grant.Role = bridge.Moderator
	}
	if w.secret != "" {
		req.Grant.ServerSecret = true
		session, err = c.handler.conn.Join(ctx, req)
	}
	if w.secret == "" || bridge.CodeOf(err) == bridge.WrongSecret { // the room has passwords that this dialect has not set
		if w.password != "" && !w.moderator {
			req.Grant.Role = w.passwordRole
		}
		req.Secret, req.Grant.ServerSecret = w.password, false
		session, err = c.handler.conn.Join(ctx, req)
	}
	return session, err
}

// guestRole applies the rules for a caller without a token to a guest of the lobby. It returns the guest's highest role,
// or NoRole if the room's passwords give no higher role than this dialect does.
func guestRole(room bridge.Info, hasPassword bool) bridge.Role {
	byPassword := room.Secured[bridge.Moderator] && (hasPassword || room.Default == bridge.NoRole)
	if byPassword || room.Default == bridge.Listener || room.Default == bridge.Speaker {
		return bridge.NoRole
	}
	return bridge.Speaker
}
