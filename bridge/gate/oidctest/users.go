package oidctest

import (
	"html/template"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	httphelper "github.com/zitadel/oidc/v3/pkg/http"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// User is an account at the issuer. Empty fields are omitted from the claims.
type User struct {
	Name, Password string
	Subject        string

	Mail, Given, Family, Nickname, Phone string

	Groups []string // the claim x_grp; nil: left out
}

// Ann is the user that every Issuer has.
func Ann() User {
	return User{
		Name: "ann", Password: "ann's word", Subject: "6f1c-ann", Mail: "ann@example.org", Given: "Ann", Family: "Lee",
		Nickname: "Annie", Phone: "+49 30 1234", Groups: []string{"/staff", "/choir"},
	}
}

// Add adds a user, or changes the one of that name.
func (i *Issuer) Add(u User) { i.with(func() { i.users[u.Name] = u }) }

// Delete deletes a user, with the user's refresh tokens.
func (i *Issuer) Delete(u User) {
	i.with(func() {
		delete(i.users, u.Name)
		maps.DeleteFunc(i.refresh, func(_ string, g grant) bool { return g.subject == u.Subject })
	})
}

// find returns the first user that matches.
func (i *Issuer) find(match func(User) bool) (found User, ok bool) {
	i.with(func() {
		for _, u := range i.users {
			if match(u) {
				found, ok = u, true
			}
		}
	})
	return found, ok
}

// authenticate returns the user with this name and password.
func (i *Issuer) authenticate(name, password string) (User, bool) {
	return i.find(func(u User) bool { return u.Name == name && u.Password == password })
}

// info writes the user's claims that the scopes allow.
func (u User) info(into *oidc.UserInfo, scopes []string) {
	into.Subject = u.Subject
	if slices.Contains(scopes, oidc.ScopeEmail) {
		into.Email, into.EmailVerified = u.Mail, oidc.Bool(u.Mail != "")
	}
	if slices.Contains(scopes, oidc.ScopePhone) {
		into.PhoneNumber = u.Phone
	}
	if slices.Contains(scopes, oidc.ScopeProfile) {
		into.GivenName, into.FamilyName, into.Nickname, into.PreferredUsername = u.Given, u.Family, u.Nickname, u.Name
		into.Name = strings.TrimSpace(u.Given + " " + u.Family)
		if u.Groups != nil {
			into.AppendClaims("x_grp", u.Groups)
		}
	}
}

// page is the login form.
var page = template.Must(template.New("").Parse(`<!doctype html><title>Log in</title><form method="post">
<input name="username" autofocus><input name="password" type="password"><button>Log in</button></form>`))

func (i *Issuer) askPassword(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if err := page.Execute(w, nil); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// checkPassword continues the login whose id is in the query.
func (i *Issuer) checkPassword(w http.ResponseWriter, r *http.Request) {
	u, ok := i.authenticate(r.PostFormValue("username"), r.PostFormValue("password"))
	if !ok {
		http.Error(w, "The name or the password is wrong.", http.StatusForbidden)
		return
	}
	id := r.URL.Query().Get("id")
	var known bool
	i.with(func() {
		var a *authRequest
		if a, known = i.logins[id]; known {
			a.subject, a.at, a.done = u.Subject, time.Now(), true
		}
	})
	if !known {
		http.Error(w, "Unknown login request.", http.StatusNotFound)
		return
	}
	back := op.AuthCallbackURL(i.provider)(op.ContextWithIssuer(r.Context(), i.url), id)
	http.Redirect(w, r, back, http.StatusFound)
}

// token is the token endpoint. It adds the password grant (RFC 6749 4.3), which the library lacks, and lets the
// library create the tokens.
func (i *Issuer) token(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("grant_type") != "password" {
		i.provider.ServeHTTP(w, r)
		return
	}
	resp, err := i.password(r)
	if err != nil {
		op.RequestError(w, r, err, i.provider.Logger())
		return
	}
	httphelper.MarshalJSON(w, resp)
}

func (i *Issuer) password(r *http.Request) (*oidc.AccessTokenResponse, error) {
	c, err := i.client(r.FormValue("client_id"))
	if err != nil {
		return nil, oidc.ErrInvalidClient().WithParent(err)
	}
	if !slices.Contains(c.GrantTypes(), passwordGrant) {
		return nil, oidc.ErrUnauthorizedClient().WithDescription("this client may not use the password grant")
	}
	u, ok := i.authenticate(r.FormValue("username"), r.FormValue("password"))
	if !ok {
		return nil, oidc.ErrInvalidGrant().WithDescription("the name or the password is wrong")
	}
	g := &grant{
		client: c.GetID(), subject: u.Subject, scopes: strings.Fields(r.FormValue("scope")),
		audience: i.currentSettings().Audience, at: time.Now(),
	}
	return op.CreateTokenResponse(op.ContextWithIssuer(r.Context(), i.url), g, c, i.provider, true, "", "")
}
