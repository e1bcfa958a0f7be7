package home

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
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
)

const sessionCookie = "dragoman-session"

// session is the content of the session cookie. It is signed with the cluster's key, so every node can verify it.
type session struct {
	gate.SignIn
	Name string `json:"name"`
	Mail string `json:"mail,omitempty"` // trusted; identifies organizers and attendees
	// FixedName is the result of gate.FixedName. A valid cookie may lack it.
	FixedName string `json:"fixed_name,omitempty"`
	// Stamp is the passwordStamp at the time of the sign-in.
	Stamp string `json:"stamp,omitempty"`

	expired    bool   // set by verifySession
	loginStamp string // gate.Login.Stamp; set only during a sign-in
}

func (u *session) account() persist.AccountID { return persist.AccountOf(u.User) }

func (u *session) person() schedule.Person {
	return schedule.Person{Account: u.account(), Mail: u.Mail}
}

func (u *session) contact() persist.Contact { return persist.Contact{Name: u.Name, Mail: u.Mail} }

// setProfile sets the name and the address. As in asn, a login name that is an address replaces a missing one.
func (u *session) setProfile(p bridge.Principal, login string) {
	u.Name, u.Mail = bridge.SingleLine(p.Name), login
	if p.Profile != nil && p.Profile.MailVerified {
		u.Mail = p.Profile.Mail
	}
	if !mail.IsAddress(u.Mail) {
		u.Mail = ""
	}
}

// newCookie returns a cookie without a value. With HTTPS, its prefix keeps sibling domains from setting it.
func (s *Server) newCookie(r *http.Request, name string) *http.Cookie {
	c := &http.Cookie{Name: name, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if s.env.Outside.Shared(r).Scheme == "https" {
		c.Name, c.Secure = "__Host-"+name, true
	}
	return c
}

// setCookie sets a cookie, or deletes it if the value is empty.
func (s *Server) setCookie(r *request, name, value string, life time.Duration) {
	c := s.newCookie(r.Request, name)
	if c.Value, c.MaxAge = value, int(life.Seconds()); value == "" {
		c.MaxAge = -1
	}
	http.SetCookie(r.w, c)
}

func (s *Server) readCookie(r *http.Request, name string) string {
	c, err := r.Cookie(s.newCookie(r, name).Name)
	if err != nil {
		return ""
	}
	return c.Value
}

// signPayload returns the value of a session cookie.
func (s *Server) signPayload(payload []byte) string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode(payload) + "." + encode(s.env.IDs.Key("lobby session\x00"+string(payload)))
}

func (s *Server) setSession(r *request, u session) error {
	payload, err := json.Marshal(u)
	if err == nil {
		s.setCookie(r, sessionCookie, s.signPayload(payload), time.Until(u.Expires)+gate.SignInGrace)
	}
	return err
}

// checkOrigin refuses a request from a page of another origin, whatever its method: a WebSocket starts with GET.
func (s *Server) checkOrigin(r *http.Request) error {
	asPost := *r
	asPost.Method = http.MethodPost
	if s.origins.Check(&asPost) != nil {
		return bridge.Errorf(bridge.Forbidden, "request refused: it comes from a page of another origin")
	}
	return s.env.CheckOrigin(r)
}

// readSession returns the content of a valid cookie, or Unauthenticated. The session may have been ended.
func (s *Server) readSession(r *http.Request) (u session, err error) {
	value := s.readCookie(r, sessionCookie)
	encoded, _, _ := strings.Cut(value, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	signed := err == nil && bridge.EqualSecrets(bridge.Secret(s.signPayload(payload)), bridge.Secret(value))
	decoded := signed && json.Unmarshal(payload, &u) == nil
	if !decoded || !s.hasSource(u.User) || time.Since(u.Issued) >= s.cfg.LoginLife+gate.SignInGrace {
		return session{}, bridge.Errorf(bridge.Unauthenticated, "sign in first")
	}
	return u, nil
}

// authenticate returns the session of a request, or Unauthenticated.
func (s *Server) authenticate(r *http.Request) (session, error) {
	u, err := s.verifySession(r)
	if u.expired {
		return session{}, errExpired()
	}
	return u, err
}

func errExpired() error {
	return bridge.Errorf(bridge.Unauthenticated, "the session has expired: sign in again")
}

// verifySession is authenticate, but also returns a session that has expired within gate.SignInGrace.
func (s *Server) verifySession(r *http.Request) (session, error) {
	u, err := s.readSession(r)
	if err == nil {
		err = s.cfg.Recheck.Verify(r.Context(), u.checkedSignIn())
	}
	if err != nil && !errors.Is(err, gate.ErrSignInExpired) {
		return session{}, err
	}
	u.expired = err != nil || time.Since(u.Issued) >= s.cfg.LoginLife
	if name, ok := (gate.Login{User: u.User}).FileUser(); ok {
		if u.Stamp != s.passwordStamp(name) {
			return session{}, bridge.Errorf(bridge.Unauthenticated, "the password has changed: sign in again")
		}
		file, _ := s.cfg.Passwords.(*gate.Users)
		current, _ := file.Lookup(name)
		u.setProfile(current, name)
	}
	return u, nil
}

// passwordStamp returns a value that changes with a user's hash in the user file, and does not reveal it.
func (s *Server) passwordStamp(name string) string {
	file, ok := s.cfg.Passwords.(*gate.Users)
	if !ok {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(s.env.IDs.Key("lobby password\x00" + string(file.PasswordHash(name)))[:12])
}

// hasSource reports whether the source of a user's account is still configured.
func (s *Server) hasSource(user bridge.UserID) (ok bool) {
	switch source, _, _ := strings.Cut(string(user), ":"); source {
	case "file":
		_, ok = s.cfg.Passwords.(*gate.Users)
	case "callback":
		_, ok = s.cfg.Passwords.(*gate.Callback)
	case "open":
		_, ok = s.cfg.Passwords.(gate.AllowAll)
	case "oidc":
		ok = s.cfg.OIDC != nil
	}
	return ok
}

// requireUser authenticates the requests of an endpoint.
func (s *Server) requireUser(e endpoint) endpoint {
	return func(ctx context.Context, r *request) (_ any, err error) {
		if r.user, err = s.authenticate(r.Request); err != nil {
			return nil, err
		}
		return e(ctx, r)
	}
}

// requireCreator is requireUser for an endpoint that creates a room or a meeting.
func (s *Server) requireCreator(e endpoint) endpoint {
	return s.requireUser(func(ctx context.Context, r *request) (any, error) {
		verdict, err := s.cfg.Recheck.LoadHostVerdict(ctx, r.user.SignIn)
		if err != nil {
			return nil, err
		}
		if err := s.cfg.Recheck.Hosts.Check(r.user.User, verdict); err != nil {
			return nil, err
		}
		return e(ctx, r)
	})
}

// FindFixedName returns the name under which an account that may not host attends, or "". The caller has verified the
// request's session.
func (s *Server) FindFixedName(r *http.Request) string {
	u, err := s.readSession(r)
	if err != nil {
		return ""
	}
	verdict, err := s.cfg.Recheck.LoadHostVerdict(r.Context(), u.SignIn)
	if err != nil { // the sign-in has expired, or the store is down
		verdict = u.Host
	}
	if s.cfg.Recheck.Hosts.Check(u.User, verdict) == nil {
		return ""
	}
	return bridge.Truncate(cmp.Or(u.FixedName, u.Name), bridge.MaxName)
}

// userDoc describes the user, and the features that the node offers to users. An open page closes its dialogs when this
// object changes, so a new field would discard the input of open forms during an upgrade.
type userDoc struct {
	Name        string `json:"name"`
	SendsMail   bool   `json:"sends_mail"`
	Recordings  bool   `json:"recordings"`
	AttendsOnly bool   `json:"attends_only,omitempty"`
}

func (s *Server) getSession(ctx context.Context, r *request) (any, error) {
	doc := struct {
		Password bool              `json:"password"`
		OIDC     bool              `json:"oidc"`
		User     *userDoc          `json:"user"`
		Account  persist.AccountID `json:"account,omitzero"`
	}{Password: s.cfg.Passwords != nil, OIDC: s.cfg.OIDC != nil}
	u, err := s.authenticate(r.Request)
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		return doc, nil
	}
	s.erasePassword(ctx, r, u)
	verdict, _ := s.cfg.Recheck.LoadHostVerdict(ctx, u.SignIn) // requireCreator reports a failure
	doc.Account = u.account()
	doc.User = &userDoc{u.Name, s.env.Mail != nil, s.env.Recorder != nil, s.cfg.Recheck.Hosts.Excludes(verdict)}
	if doc.User.AttendsOnly {
		doc.User.Name = cmp.Or(u.FixedName, u.Name)
	}
	return doc, err
}

func (s *Server) signOut(ctx context.Context, r *request) (any, error) {
	u, err := s.verifySession(r.Request)
	if err == nil {
		err = s.cfg.Recheck.SignOut(ctx, u.SignIn)
	}
	if err != nil {
		return nil, err
	}
	s.setCookie(r, sessionCookie, "", 0)
	if isOIDCUser(u.User) {
		s.setCookie(r, signedOutCookie, "1", signedOutLife)
	}
	return nil, nil
}
