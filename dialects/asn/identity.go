package asn

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// account is an authenticated user. The zero value is a guest.
type account struct {
	User  bridge.UserID `json:"user"`
	Login string        `json:"login,omitempty"` // the user name as entered at login
	Name  string        `json:"name,omitempty"`  // display name; empty if only Login is known
	Mail  string        `json:"mail,omitempty"`  // trusted; identifies organizers and attendees of meetings

	AuthTime int64 `json:"auth_time_ms,omitempty"` // Unix milliseconds of the login
	Expires  int64 `json:"exp,omitempty"`          // Unix seconds at which the presented token expires; 0: no token

	Host  gate.HostVerdict `json:"host,omitzero"`
	Stamp string           `json:"stamp,omitempty"` // see gate.Login.Stamp
}

func (a account) known() bool { return a.User != "" }

// id returns the account's ID in the store.
func (a account) id() persist.AccountID { return persist.AccountOf(a.User) }

func (a account) person() schedule.Person {
	if !a.known() {
		return schedule.Person{}
	}
	return schedule.Person{Account: a.id(), Mail: a.Mail}
}

func (c Claims) account() account {
	return account{
		User: c.User, Login: c.Login, Name: c.Name, Mail: c.Mail, AuthTime: cmp.Or(c.AuthTime, c.Issued*1000), Expires: c.Expires,
		Host: c.Host, Stamp: c.Stamp,
	}
}

func (a account) claims() Claims {
	return Claims{User: a.User, Login: a.Login, Name: a.Name, Mail: a.Mail, AuthTime: a.AuthTime, Expires: a.Expires, Host: a.Host, Stamp: a.Stamp}
}

// passwordAccount returns the account of a password login. If no verified mail address is known and the login name
// is a mail address, the login name is used.
func passwordAccount(g bridge.Principal, login string, at time.Time, stamp string) account {
	a := account{User: g.User, Login: login, AuthTime: at.UnixMilli(), Stamp: stamp}
	if g.Name != login {
		a.Name = g.Name
	}
	if g.Profile != nil && g.Profile.MailVerified {
		a.Mail = g.Profile.Mail
	}
	if a.Mail == "" && mail.IsAddress(login) {
		a.Mail = login
	}
	return a
}

// issuerAccount returns the account of a user of the identity provider. Only a verified mail address is used,
// because the address gives access to meetings.
func issuerAccount(g bridge.Principal, at time.Time) account {
	a := account{User: g.User, Name: g.Name, AuthTime: at.UnixMilli()}
	if g.Profile != nil && g.Profile.MailVerified {
		a.Mail = g.Profile.Mail
	}
	return a
}

// logIn checks a user name and a password.
func (srv *server) logIn(ctx context.Context, r *http.Request, user string, password bridge.Secret) (account, error) {
	user = gate.ResolveLogin(srv.passwords, user)
	c := bridge.Credentials{Dialect: Name, User: user, Secret: password}
	if r != nil {
		c.Remote = dialects.Remote(r)
	}
	if user == "" {
		return account{}, bridge.Errorf(bridge.Unauthenticated, "the user name is missing")
	}
	at, stamp := time.Now(), srv.userFile().Stamp(user) // before the check, so that a concurrent revocation or change ends this login
	g, err := srv.env.CheckPassword(ctx, srv.passwords, c)
	if err == nil && g.User == "" {
		err = bridge.Errorf(bridge.Unauthenticated, "the user could not be verified")
	}
	if err != nil {
		return account{}, err
	}
	return passwordAccount(g, user, at, stamp), nil
}

// authenticateToken verifies the token of a login.
func (srv *server) authenticateToken(ctx context.Context, token bridge.Secret) (account, error) {
	from := issuerOf(token)
	isThirdParty := from != "" && from == srv.thirdParty.Name
	if srv.env.Login != nil && from != issuer && !isThirdParty {
		return srv.authenticateIDToken(ctx, token)
	}
	c, err := srv.readAnyToken(ctx, token)
	if err != nil {
		return account{}, err
	}
	return srv.verifyAccount(ctx, c.account())
}

// authenticateIDToken verifies an ID token of the identity provider.
func (srv *server) authenticateIDToken(ctx context.Context, token bridge.Secret) (account, error) {
	at := time.Now()
	g, err := srv.env.Login.ByIDToken(ctx, token)
	if err != nil {
		return account{}, err
	}
	a := issuerAccount(g, at)
	a.Host = gate.HostRuleOf(srv.env.Login).EvaluateIDToken(g.User, token)
	if srv.checkHost(a.claims()) != nil {
		a.Name = gate.FixedName(g.Profile, a.Name)
	}
	return a, nil
}

// checkHost returns Forbidden if a user may not create conferences.
func (srv *server) checkHost(c Claims) error {
	return gate.HostRuleOf(srv.env.Login).Check(c.User, c.Host)
}

// authenticateHeader verifies the Authorization header. Without the header the caller is a guest (PROTOCOL.md
// 4.5).
func (srv *server) authenticateHeader(r *http.Request) (account, error) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	switch strings.ToLower(scheme) {
	case "":
		return account{}, nil
	case "basic":
		user, password, ok := r.BasicAuth()
		if !ok {
			return account{}, bridge.Errorf(bridge.Unauthenticated, "the Authorization header is malformed")
		}
		return srv.logIn(r.Context(), r, user, bridge.Secret(password))
	case "bearer", "jwt":
		return srv.authenticateToken(r.Context(), bridge.Secret(strings.TrimSpace(rest)))
	}
	return account{}, bridge.Errorf(bridge.Unauthenticated, "the Authorization header has an unsupported scheme")
}

// authenticateInvoke verifies the credentials in an invoke (PROTOCOL.md 4.5). In JSON they are base64-encoded
// twice; a single encoding is also accepted.
func (srv *server) authenticateInvoke(ctx context.Context, r *http.Request, auth *rose.AuthRequest) (account, error) {
	unknown := bridge.Errorf(bridge.Unauthenticated, "the authentication data is malformed")
	if !strings.EqualFold(auth.Auth.Method, "Basic") {
		return account{}, unknown
	}
	text := string(auth.Auth.AuthData)
	if inner, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=")); err == nil && strings.Contains(string(inner), ":") {
		text = string(inner)
	}
	user, password, ok := strings.Cut(text, ":")
	if !ok {
		return account{}, unknown
	}
	return srv.logIn(ctx, r, user, bridge.Secret(password))
}

// caller is the account and the transport of one call.
type caller struct {
	server  *server
	account account       // the zero value for a guest
	request *http.Request // nil over plain TCP
	handler *connHandler  // nil over HTTP
}

// requireUser returns the claims of the token in the call's argument or, without a token, of the connection's
// account. It returns Unauthenticated for a guest.
func (c *caller) requireUser(ctx context.Context, token *bridge.Secret) (Claims, error) {
	if token != nil {
		claims, err := c.server.readAnyToken(ctx, *token)
		if err != nil {
			return Claims{}, err
		}
		return c.server.verifyClaims(ctx, claims)
	}
	if !c.account.known() {
		return Claims{}, bridge.Errorf(bridge.Unauthenticated, "this operation requires a login")
	}
	return c.server.verifyClaims(ctx, c.account.claims())
}

// marshal encodes a value that cannot fail to encode.
func marshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		return []byte("null")
	}
	return data
}
