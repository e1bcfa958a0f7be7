package home

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

const (
	callbackPath = root + "oidc/callback"

	// verifierCookie with a suffix holds the request of one tab.
	verifierCookie = "dragoman-sign-in"
	verifierLife   = 30 * time.Minute // the time that a user has at the identity provider
	requestFormat  = "%t-%t-%t-%s"
	maxRequests    = 8 // per browser; any page can start one

	// signedOutCookie makes the provider authenticate the browser's next user.
	signedOutCookie = "dragoman-signed-out"
	signedOutLife   = 365 * day

	// consentCookie records whether a consent screen yields a refresh token, which discovery does not reveal. The node does
	// not store that, because a user can alter the request.
	consentCookie  = "dragoman-consent"
	consentLife    = 30 * day
	consentNeeded  = "needed"
	consentUseless = "useless"
)

func (s *Server) redirectURI(r *http.Request) string {
	return s.env.Outside.Shared(r).JoinPath(callbackPath).String()
}

func (s *Server) startOIDC(w http.ResponseWriter, r *http.Request) {
	q := gate.AuthRequest{Offline: s.cfg.Recheck.Interval > 0, Login: s.readCookie(r, signedOutCookie) != ""}
	q.Consent = q.Offline && s.readCookie(r, consentCookie) == consentNeeded
	s.redirectToProvider(&request{Request: r, w: w}, q)
}

func (s *Server) redirectToProvider(r *request, q gate.AuthRequest) {
	q.Verifier = gate.NewVerifier()
	location, err := s.cfg.OIDC.Start(r.Context(), s.redirectURI(r.Request), q)
	if err != nil {
		s.logFailedSignIn(err)
		redirectToPage(r, err)
		return
	}
	s.storeRequest(r, q)
	http.Redirect(r.w, r.Request, location, http.StatusSeeOther)
}

func requestCookie(state string) string { return fmt.Sprintf("%s-%.12s", verifierCookie, state) }

// storeRequest sets the cookie of a request, and deletes the oldest ones, which browsers send first (RFC 6265 5.4).
func (s *Server) storeRequest(r *request, q gate.AuthRequest) {
	prefix := s.newCookie(r.Request, requestCookie("")).Name
	pending := slices.DeleteFunc(r.Cookies(), func(c *http.Cookie) bool { return !strings.HasPrefix(c.Name, prefix) })
	for _, c := range pending[:max(0, len(pending)+1-maxRequests)] {
		s.setCookie(r, requestCookie(strings.TrimPrefix(c.Name, prefix)), "", 0)
	}
	s.setCookie(r, requestCookie(q.State()), fmt.Sprintf(requestFormat, q.Offline, q.Consent, q.Login, string(q.Verifier)), verifierLife)
}

// takeRequest returns the request that a response belongs to, or the zero value, and deletes its cookie.
func (s *Server) takeRequest(r *request) (q gate.AuthRequest) {
	state := r.FormValue("state")
	if value := s.readCookie(r.Request, requestCookie(state)); value != "" {
		_, _ = fmt.Sscanf(value, requestFormat, &q.Offline, &q.Consent, &q.Login, (*string)(&q.Verifier)) // Finish refuses another verifier
		s.setCookie(r, requestCookie(state), "", 0)
	}
	return q
}

// finishOIDC handles an authorization response. It repeats the request once if the provider refuses offline access, or
// grants it only with a consent screen.
func (s *Server) finishOIDC(w http.ResponseWriter, response *http.Request) {
	r := &request{Request: response, w: w}
	q := s.takeRequest(r)
	res, err := s.signInByCode(r, q)
	if err != nil {
		s.handleFailedSignIn(r, q, err)
		return
	}
	s.setCookie(r, signedOutCookie, "", 0)
	switch {
	case res.NeedsConsent && s.readCookie(response, consentCookie) != consentUseless:
		s.redirectToProvider(r, gate.AuthRequest{Offline: true, Consent: true})
		return
	case q.Consent && res.RefreshToken != "":
		s.setCookie(r, consentCookie, consentNeeded, consentLife)
	case q.Consent:
		s.setCookie(r, consentCookie, consentUseless, consentLife)
	}
	if res.RefreshToken == "" && s.cfg.Recheck.Interval > 0 {
		s.env.Log.Info("session limited: the identity provider has issued no refresh token (lobby.recheck)", "user", string(res.User), "expires", r.user.Expires)
	}
	redirectToPage(r, nil)
}

func (s *Server) signInByCode(r *request, q gate.AuthRequest) (gate.AuthResult, error) {
	ctx, issued := r.Context(), time.Now()
	res, err := s.cfg.OIDC.Finish(ctx, s.redirectURI(r.Request), q, r.URL.Query())
	if err != nil {
		return res, err
	}
	if res.Partial {
		if a, err := s.env.Store.Accounts().Get(ctx, persist.AccountOf(res.User)); err == nil {
			res.CompleteWith(a.Name, a.Profile)
		}
	}
	r.user.setProfile(res.Principal, "")
	r.user.FixedName = gate.FixedName(res.Profile, r.user.Name)
	return res, s.signIn(ctx, r, res, issued)
}

func (s *Server) handleFailedSignIn(r *request, q gate.AuthRequest, err error) {
	s.logFailedSignIn(err)
	if q.Consent && bridge.CodeOf(err) == bridge.Unauthenticated { // the user or the provider has declined
		s.setCookie(r, consentCookie, consentUseless, consentLife)
	}
	if q.Offline && errors.Is(err, gate.ErrScopeRefused) {
		s.redirectToProvider(r, gate.AuthRequest{Login: q.Login})
		return
	}
	if _, missing := s.authenticate(r.Request); q.Consent && missing == nil { // the first request has signed the user in
		err = nil
	}
	redirectToPage(r, err)
}

func (s *Server) logFailedSignIn(err error) {
	if s.env.Refusals.Allow(bridge.MessageOf(err)) {
		s.env.Log.Info("sign-in with OpenID Connect failed", "err", err)
	}
}

// redirectToPage passes only the status of an error, so that a link cannot make the page show a stranger's text.
func redirectToPage(r *request, err error) {
	location := root
	if err != nil {
		location += "?failed=" + strconv.Itoa(statusOf(err))
	}
	http.Redirect(r.w, r.Request, location, http.StatusSeeOther)
}
