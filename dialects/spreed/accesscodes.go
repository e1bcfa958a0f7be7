package spreed

import (
	"context"
	"crypto/subtle"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// Access codes (PROTOCOL.md 1.2). The original server checks them on its page only; here no room
// can be joined without one. The page posts the code and gets a cookie, which the WebSocket
// handshake carries. Clients that know nothing of codes give it as the PIN.

// codeCookie is the cookie of those who have shown an access code.
const codeCookie = "spreed-code"

// maxCode is the longest code that is looked at, in bytes.
const maxCode = 100

// codeKnown reports whether there is such an access code. Case does not matter.
func (s *server) codeKnown(code string) bool {
	known := 0
	for _, c := range s.cfg.Codes {
		known |= subtle.ConstantTimeCompare([]byte(strings.ToLower(c)), []byte(strings.ToLower(code)))
	}
	return code != "" && len(code) <= maxCode && known == 1
}

// proveCode checks an access code through the gate, which slows down guessing.
func (s *server) proveCode(r *http.Request, code string) error {
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Secret: bridge.Secret(strings.ToLower(code))}
	return bridge.VerifySecret(r.Context(), s.env.Gate, who, s.codeKnown(code))
}

// codeProof returns the cookie value for a code. It is valid while the code is configured.
func (s *server) codeProof(code string) string {
	return s.ids.mac("spreed-code", []byte(strings.ToLower(code)))
}

func (s *server) keepCode(w http.ResponseWriter, r *http.Request, code string) {
	root := s.root(r)
	http.SetCookie(w, &http.Cookie{
		Name: codeCookie, Value: s.codeProof(code), Path: root.Path, HttpOnly: true, Secure: root.Scheme == "https", SameSite: http.SameSiteLaxMode,
	})
}

// codeShown reports whether a request has the cookie of a code.
func (s *server) codeShown(r *http.Request) bool {
	shown := 0
	for _, cookie := range r.CookiesNamed(codeCookie) {
		for _, c := range s.cfg.Codes {
			shown |= subtle.ConstantTimeCompare([]byte(s.codeProof(c)), []byte(cookie.Value))
		}
	}
	return shown == 1
}

// guard returns the password of rooms without a PIN: the first access code, if any. So clients of
// other dialects need a code, too. Spreed clients have shown theirs and are not asked again.
func (s *server) guard() bridge.Secret {
	if len(s.cfg.Codes) == 0 {
		return ""
	}
	return bridge.Secret(s.cfg.Codes[0])
}

// guarded reports whether the access code is a room's only password.
func (s *speaker) guarded(ctx context.Context, t ticket, info bridge.Info) bool {
	return s.guard() != "" && needsSecret(info) && s.try(ctx, t.room, s.guard()) == nil
}

// needsCode reports whether the client has yet to show an access code.
func (s *speaker) needsCode() bool { return len(s.cfg.Codes) > 0 && !s.coded }

// allowedWithoutCode reports whether a document type is allowed before an access code was shown.
func allowedWithoutCode(kind string) bool {
	switch kind {
	case wire.TypeSelf, wire.TypeHello, wire.TypeAlive, wire.TypeStatus, wire.TypeAuthentication, wire.TypeLeave:
		return true
	}
	return false
}

// checkCode treats the PIN as the access code if the client has shown none, and then removes it
// from the ticket.
func (s *speaker) checkCode(t *ticket) *wire.Error {
	if !s.needsCode() {
		return nil
	}
	e := refused(codeNeedsCredentials, "this server asks for an access code: give it as the PIN")
	if !t.gave || t.secret == "" {
		return &e
	}
	if err := s.proveCode(s.c.Request, string(t.secret)); err != nil {
		e = refusedHello(err, true)
		return &e
	}
	s.coded, t.gave, t.secret = true, false, bridge.Secret("")
	return nil
}
