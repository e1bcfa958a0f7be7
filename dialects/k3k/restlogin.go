package k3k

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// issuer handles GET auth/login (PROTOCOL.md 4.2).
func (srv *server) issuer(*request) (reply, error) {
	_, url := srv.env.Login.Issuer()
	type provider struct {
		Name string `json:"name"`
		URL  string `json:"url"`
	}
	return reply{body: map[string]provider{"oidc": {"default", url}}}, nil
}

// login handles POST auth/login.
func (srv *server) login(r *request) (reply, error) {
	q, err := decodeBody[struct {
		IDToken *string `json:"id_token"`
	}](r)
	if err == nil {
		err = required(q.IDToken != nil)
	}
	if err != nil {
		return reply{}, err
	}
	grant, err := srv.env.Login.ByIDToken(r.Context(), bridge.Secret(*q.IDToken))
	switch bridge.CodeOf(err) {
	case 0:
	case bridge.BadRequest:
		srv.logRefusedToken(r.Request, err)
		return reply{}, &restError{http.StatusBadRequest, "invalid_claims", "the ID token lacks required claims"}
	case bridge.Unauthenticated:
		srv.logRefusedToken(r.Request, err)
		return reply{}, &tokenError{"invalid_token"}
	default:
		return reply{}, err
	}
	a, err := srv.upsertAccount(r.Context(), grant, nil)
	if err != nil {
		return reply{}, err
	}
	if err := srv.hostRule().StoreLogin(r.Context(), grant, bridge.Secret(*q.IDToken)); err != nil {
		return reply{}, err
	}
	if err := srv.storeClientType(r, a); err != nil {
		return reply{}, err
	}
	return reply{body: struct {
		Permissions []string `json:"permissions"`
	}{[]string{}}}, nil
}

// loginByAccessToken logs in a user whose login has expired, or who has no account. A frontend 2.x may never send an ID
// token, so UserInfo supplies the claims that its access token lacks.
func (srv *server) loginByAccessToken(r *http.Request, grant bridge.Principal, stored persist.Account, expired bool) (persist.Account, error) {
	var err error
	if srv.cfg.frontend().mayHave(sinceLiveKit) {
		grant, err = gate.LoadProfile(r.Context(), srv.env.Login, bridge.Secret(bearer(r)), grant)
	}
	switch {
	case bridge.CodeOf(err) == bridge.BadRequest: // after a 401, the page would renew its token without end
		srv.logRefusedToken(r, err)
		return persist.Account{}, &restError{http.StatusBadRequest, "invalid_claims", bridge.MessageOf(err)}
	case err != nil && expired && stored.HasLoggedIn(): // the token is valid, and only the profile is not updated
		return stored, nil
	case err != nil:
		return persist.Account{}, err
	case grant.Complete:
		return srv.upsertAccount(r.Context(), grant, map[string]string{attrClient: mustang})
	case expired:
		return persist.Account{}, &tokenError{"invalid_request"}
	}
	return persist.Account{}, &restError{http.StatusUnauthorized, "unknown_sub", "log in first"}
}

// requireHost refuses the accounts that may not create rooms and events.
func requireHost(do func(*server, *request) (reply, error)) func(*server, *request) (reply, error) {
	return func(srv *server, r *request) (reply, error) {
		if err := srv.checkHost(r); err != nil {
			return reply{}, err
		}
		return do(srv, r)
	}
}

func (srv *server) hostRule() gate.HostRule {
	return gate.HostRuleOf(srv.env.Login).WithLogins(srv.env.Store.Tickets())
}

func (srv *server) checkHost(r *request) error {
	return srv.hostRule().CheckAccessToken(r.ctx(), r.me.User, bridge.Secret(bearer(r.Request)))
}

// findFixedName returns the name under which an account that may not host attends, or "". It prefers the provider's
// names, because the user may have edited the account's name earlier.
func (srv *server) findFixedName(r *request) string {
	if srv.checkHost(r) == nil {
		return ""
	}
	return gate.FixedName(&r.me.Profile, r.me.Name)
}

// upsertAccount creates or updates a user's account. Only a new account gets attrs. It is also called for access
// tokens, because some clients skip auth/login.
func (srv *server) upsertAccount(ctx context.Context, grant bridge.Principal, attrs map[string]string) (persist.Account, error) {
	a := persist.Account{
		ID: persist.AccountOf(grant.User), User: grant.User, Name: grant.Name, Until: grant.Expires, Created: time.Now(), Attrs: attrs,
	}
	if p := grant.Profile; p != nil {
		a.Profile = *p
		a.First, a.Last, a.Nickname = bridge.SingleLine(p.First), bridge.SingleLine(p.Last), bridge.SingleLine(p.Nickname)
		for _, name := range []string{p.Nickname, strings.TrimSpace(p.First + " " + p.Last), grant.Name, string(grant.User)} {
			if name = bridge.SingleLine(name); name != "" {
				a.Name = name
				break
			}
		}
	}
	return srv.env.Store.Accounts().LogIn(ctx, a)
}

// storeClientType stores which client a user has logged in with. Only Mustang sends the content type text/json
// (PROTOCOL.md 4).
func (srv *server) storeClientType(r *request, a persist.Account) error {
	client := ""
	if sendsTextJSON(r) {
		client = mustang
	}
	if a.Attrs[attrClient] == client {
		return nil
	}
	_, err := srv.env.Store.Accounts().Change(r.Context(), a.ID, func(a *persist.Account) error {
		a.Attrs = maps.Clone(a.Attrs)
		if client == "" {
			delete(a.Attrs, attrClient)
			return nil
		}
		if a.Attrs == nil {
			a.Attrs = map[string]string{}
		}
		a.Attrs[attrClient] = client
		return nil
	})
	return err
}

// turnServer is one entry of the response to GET turn (PROTOCOL.md 4.6).
type turnServer struct {
	Username string   `json:"username,omitempty"`
	Password string   `json:"password,omitempty"`
	TTL      string   `json:"ttl,omitempty"` // when the credentials expire
	URIs     []string `json:"uris"`
}

// turn handles GET turn. Guests use an invite code as the bearer token.
func (srv *server) turn(r *request) (reply, error) {
	who, err := srv.authorizeTURN(r)
	if err != nil {
		return reply{}, err
	}
	return turnReply(who, srv.turnServers(who.Attrs[attrClient] == mustang)), nil
}

// turnServers returns the STUN and TURN servers for a client.
func (srv *server) turnServers(isMustang bool) []turnServer {
	all := []turnServer{}
	if srv.env.ICE == nil {
		return all
	}
	for _, s := range srv.env.ICE() {
		if s.Username != "" && isMustang {
			continue // Mustang drops the credentials, and its browser rejects a TURN server without them (PROTOCOL.md 4.6)
		}
		t := turnServer{URIs: s.URLs}
		if s.Username != "" {
			t.Username, t.Password = s.Username, s.Credential
			t.TTL = decimal(time.Now().Add(s.TTL).Unix())
		}
		all = append(all, t)
	}
	return all
}

// turnReply returns the response to GET turn. If there are no servers, a user of the web client gets no body.
// Mustang cannot join without a list, and guests get one because they may use either client (PROTOCOL.md 4.6).
func turnReply(who persist.Account, all []turnServer) reply {
	if len(all) == 0 && !who.ID.IsZero() && who.Attrs[attrClient] != mustang {
		return noContent()
	}
	return reply{body: all}
}

// authorizeTURN returns the account of the requester, or the zero account for a guest with a valid invite.
func (srv *server) authorizeTURN(r *request) (persist.Account, error) {
	var code persist.InviteCode
	if code.UnmarshalText([]byte(bearer(r.Request))) == nil {
		i, err := srv.findInvite(r.Context(), code)
		if err == nil && i.Grant().Expired() && !srv.cfg.ExpiredInvites {
			err = srv.checkMeeting(r.ctx(), i.Room) // the request cannot show whether the guest is returning
		}
		if bridge.CodeOf(err) == bridge.NotFound {
			return persist.Account{}, &tokenError{"invalid_token"}
		}
		return persist.Account{}, err
	}
	return srv.authenticate(r.Request)
}

// guestTurn handles POST turn, which one client sends by mistake as a guest, without credentials. That client
// cannot join unless it gets an array (PROTOCOL.md 4.6).
func (srv *server) guestTurn(*request) (reply, error) {
	return reply{body: []turnServer{}}, nil
}
