package asn

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// account is an authenticated user. The zero value is a guest.
type account struct {
	User  bridge.UserID `json:"user"`
	Login string        `json:"login,omitempty"` // what was typed to log in
	Name  string        `json:"name,omitempty"`  // empty: nobody knows more than that
	Mail  string        `json:"mail,omitempty"`  // believed: meetings know their people by it

	AuthTime int64 `json:"auth_time_ms,omitempty"` // Unix milliseconds of the login
	Expires  int64 `json:"exp,omitempty"`          // Unix seconds at which the presented token expires; 0: no token
}

func (a account) known() bool { return a.User != "" }

// id is the account in the store.
func (a account) id() persist.AccountID { return persist.AccountOf(a.User) }

func (c Claims) account() account {
	return account{User: c.User, Login: c.Login, Name: c.Name, Mail: c.Mail, AuthTime: cmp.Or(c.AuthTime, c.Issued*1000), Expires: c.Expires}
}

func (a account) claims() Claims {
	return Claims{User: a.User, Login: a.Login, Name: a.Name, Mail: a.Mail, AuthTime: a.AuthTime, Expires: a.Expires}
}

// byPassword returns the account of a password login. If no mail address is known, a login name
// that is one counts.
func byPassword(g bridge.Grant, login string, at time.Time) account {
	a := account{User: g.User, Login: login, AuthTime: at.UnixMilli()}
	if g.Name != login {
		a.Name = g.Name
	}
	if g.Profile != nil && g.Profile.MailVerified {
		a.Mail = g.Profile.Mail
	}
	if a.Mail == "" && wellFormed(login) {
		a.Mail = login
	}
	return a
}

// byIssuer returns the account of a user of the identity provider. Only a verified mail address
// counts, because it gives access to meetings.
func byIssuer(g bridge.Grant, at time.Time) account {
	a := account{User: g.User, Name: g.Name, AuthTime: at.UnixMilli()}
	if g.Profile != nil && g.Profile.MailVerified {
		a.Mail = g.Profile.Mail
	}
	return a
}

// logIn checks a user name and a password.
func (d *server) logIn(ctx context.Context, r *http.Request, user string, password bridge.Secret) (account, error) {
	c := bridge.Credentials{Dialect: Name, User: user, Secret: password}
	if r != nil {
		c.Remote = dialects.Remote(r)
	}
	if user == "" {
		return account{}, bridge.Errorf(bridge.Unauthenticated, "there is no user name")
	}
	at := time.Now() // before the check, so that a concurrent revocation covers this login
	g, err := d.env.Gate.Admit(ctx, c)
	if err == nil && d.passwords != nil {
		g, err = d.passwords.Admit(ctx, c)
		if code := bridge.CodeOf(err); code == bridge.Unauthenticated || code == bridge.WrongSecret {
			d.env.Gate.Failed(c)
		}
	}
	if err == nil && g.User == "" {
		err = bridge.Errorf(bridge.Unauthenticated, "nobody vouches for this user")
	}
	if err != nil {
		return account{}, err
	}
	return byPassword(g, user, at), nil
}

// byToken checks a token of ours or of the identity provider.
func (d *server) byToken(ctx context.Context, token bridge.Secret) (account, error) {
	c, err := readToken(d.env.IDs, token)
	if err == nil {
		return d.verifyAccount(ctx, c.account())
	}
	if d.env.Login == nil || errors.Is(err, errExpired) {
		return account{}, err
	}
	at := time.Now()
	g, err := d.env.Login.ByIDToken(ctx, token)
	if err != nil {
		return account{}, err
	}
	return byIssuer(g, at), nil
}

// byHeader authenticates the Authorization header. Without one the caller is a guest
// (PROTOCOL.md 4.5).
func (d *server) byHeader(r *http.Request) (account, error) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	switch strings.ToLower(scheme) {
	case "":
		return account{}, nil
	case "basic":
		user, password, ok := r.BasicAuth()
		if !ok {
			return account{}, bridge.Errorf(bridge.Unauthenticated, "the Authorization header cannot be read")
		}
		return d.logIn(r.Context(), r, user, bridge.Secret(password))
	case "bearer", "jwt":
		return d.byToken(r.Context(), bridge.Secret(strings.TrimSpace(rest)))
	}
	return account{}, bridge.Errorf(bridge.Unauthenticated, "the Authorization header is of an unknown scheme")
}

// byInvoke authenticates the credentials in an invoke (PROTOCOL.md 4.5). In JSON they are
// base64-encoded twice; once is accepted, too.
func (d *server) byInvoke(ctx context.Context, r *http.Request, auth *rose.AuthRequest) (account, error) {
	unknown := bridge.Errorf(bridge.Unauthenticated, "the authentication cannot be read")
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
	return d.logIn(ctx, r, user, bridge.Secret(password))
}

// caller is the account and the transport of one call.
type caller struct {
	d       *server
	account account       // nobody: a guest
	request *http.Request // nil: over plain TCP
	speaker *speaker      // nil: over HTTP
}

// user returns the account of a call: that of the token in its argument, or of the
// connection. Unauthenticated: there is none.
func (c *caller) user(ctx context.Context, token *bridge.Secret) (Claims, error) {
	if token != nil {
		claims, err := readToken(c.d.env.IDs, *token)
		if err != nil {
			return Claims{}, err
		}
		return c.d.verifyClaims(ctx, claims)
	}
	if !c.account.known() {
		return Claims{}, bridge.Errorf(bridge.Unauthenticated, "a user account is needed")
	}
	return c.d.verifyClaims(ctx, c.account.claims())
}

// marshal encodes a value that cannot fail to encode.
func marshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		return []byte("null")
	}
	return data
}
