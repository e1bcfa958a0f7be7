package sip

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"dragoman/bridge"
)

// runAdmitter handles the requests outside of dialogs. It keeps no state for a request until that is authenticated.
func (s *Server) runAdmitter(ctx context.Context) {
	for {
		select {
		case m := <-s.pending:
			s.admit(ctx, m)
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) admit(ctx context.Context, m message) {
	routes := s.loadRoutes(ctx)
	switch known, _ := routes.knows(m.flow.remote.Addr()); {
	case !known:
		s.forbid(m, refusedAddress)
	case slices.Contains([]sip.RequestMethod{sip.BYE, sip.UPDATE, sip.INFO, sip.PRACK}, m.req.Method):
		m.respond(sip.StatusCallTransactionDoesNotExists)
	case m.req.Method != sip.INVITE && m.req.Method != sip.OPTIONS:
		m.respond(sip.StatusMethodNotAllowed, allowHeader())
	case s.cfg.Draining():
		m.respond(sip.StatusServiceUnavailable, warning("the node is draining"))
	case m.req.Method == sip.OPTIONS:
		m.respond(sip.StatusOK, allowHeader(), sip.NewHeader("Accept", acceptedTypes), sip.NewHeader("Supported", "timer, 100rel"))
	default:
		s.admitCall(ctx, m, routes)
	}
}

func (s *Server) forbid(m message, why string) {
	s.count.forbidden.Add(1)
	s.reportRefusal(m.flow.remote.Addr(), why)
	m.respond(sip.StatusForbidden)
}

// maxNumber is the length to which numbers are cut, in bytes.
const maxNumber = 64

// numberOf returns the user part of a SIP URI, or the number of a tel URI, without parameters.
func numberOf(u sip.Uri) string {
	number := u.User
	if u.Scheme == "tel" {
		number = u.Raw()
	}
	number, _, _ = strings.Cut(number, ";")
	if plain, err := url.PathUnescape(number); err == nil {
		number = plain
	}
	return strings.Clone(bridge.SingleLine(strings.ToValidUTF8(number[:min(len(number), maxNumber)], "")))
}

func (s *Server) admitCall(ctx context.Context, m message, routes *routeTable) {
	caller, called := numberOf(m.req.From().Address), numberOf(m.req.Recipient)
	t, ok := s.authenticate(ctx, m, routes.candidates(m.flow.remote.Addr(), caller, called))
	if !ok {
		return
	}
	if t, ok = routes.refine(t, caller, called); !ok {
		s.forbid(m, refusedNumbers)
		return
	}
	m.flow.keepOpen(t.Name)
	c := newCall(s, m, t)
	c.caller, c.called, c.rules = identifyCaller(m.req, t.SharedNumbers), called, routes.rulesFor(t, caller, called)
	if t.Username != "" {
		c.digest = strings.ToLower(findCredentials(m.req).Response)
	}
	select {
	case s.admitted <- c:
	case <-ctx.Done():
	}
}

const (
	realm     = "dragoman"
	nonceLife = 32 * time.Second
)

// authenticate returns the trunk of an INVITE, or refuses or challenges the request (RFC 3261, 22.4).
func (s *Server) authenticate(ctx context.Context, m message, candidates []trunk) (trunk, bool) {
	given := findCredentials(m.req)
	named := func(t trunk) bool { return given != nil && t.Username != "" && t.Username == given.Username }
	open := slices.IndexFunc(candidates, func(t trunk) bool { return t.Username == "" })
	switch {
	case len(candidates) == 0:
		s.forbid(m, refusedNumbers)
	case open >= 0 && !slices.ContainsFunc(candidates, named):
		return candidates[open], true
	case given == nil || !s.isFreshNonce(m, given.Nonce):
		s.challenge(m, given != nil)
	default:
		i := slices.IndexFunc(candidates, func(t trunk) bool { return named(t) && isValidDigest(given, t.Password) })
		who := bridge.Credentials{Dialect: Name, Remote: m.flow.remote.Addr(), Secret: "wrong"}
		if i >= 0 {
			who.Secret = "trunk " + candidates[i].Password // the same for each call, so that the rate limit recognizes it
		}
		if bridge.VerifySecret(ctx, s.env.Gate, who, i >= 0) == nil {
			return candidates[i], true
		}
		s.forbid(m, refusedCredentials)
	}
	return trunk{}, false
}

// challenge requests credentials for a new nonce.
func (s *Server) challenge(m message, stale bool) {
	nonce := s.signNonce(m, time.Now().Unix(), rand.Text()[:8])
	c := digest.Challenge{Realm: realm, Nonce: nonce, Algorithm: "MD5", QOP: []string{"auth"}, Stale: stale}
	m.respond(sip.StatusUnauthorized, sip.NewHeader("WWW-Authenticate", c.String()))
}

// findCredentials returns a request's credentials for this server, or nil.
func findCredentials(req *sip.Request) *digest.Credentials {
	for _, h := range req.GetHeaders("Authorization") {
		if c, err := digest.ParseCredentials(normalizeDigest(h.Value())); err == nil && c.Realm == realm {
			return c
		}
	}
	return nil
}

func isValidDigest(given *digest.Credentials, password bridge.Secret) bool {
	challenge := &digest.Challenge{Realm: realm, Nonce: given.Nonce, Algorithm: "MD5"}
	if given.QOP != "" {
		challenge.QOP = []string{"auth"}
	}
	want, err := digest.Digest(challenge, digest.Options{
		Method: string(sip.INVITE), URI: given.URI, Username: given.Username, Password: string(password), Count: given.Nc, Cnonce: given.Cnonce,
	})
	return err == nil && bridge.EqualSecrets(bridge.Secret(want.Response), bridge.Secret(strings.ToLower(given.Response)))
}

// signNonce returns a nonce for one call from one address.
func (s *Server) signNonce(m message, issued int64, salt string) string {
	h := hmac.New(sha256.New, s.nonceKey)
	h.Write(fmt.Appendf(nil, "%d %q %s %q %q %q", issued, salt, m.flow.remote.Addr(), m.req.CallID().Value(),
		numberOf(m.req.From().Address), numberOf(m.req.Recipient)))
	return fmt.Sprintf("%d.%s.%x", issued, salt, h.Sum(nil)[:16])
}

func (s *Server) isFreshNonce(m message, nonce string) bool {
	text, rest, _ := strings.Cut(nonce, ".")
	salt, _, _ := strings.Cut(rest, ".")
	issued, err := strconv.ParseInt(text, 10, 64)
	return err == nil && time.Since(time.Unix(issued, 0)).Abs() < nonceLife && hmac.Equal([]byte(nonce), []byte(s.signNonce(m, issued, salt)))
}
