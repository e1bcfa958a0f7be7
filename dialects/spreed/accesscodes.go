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

// Access codes (PROTOCOL.md 1.2). The original server checks them only on its page; here no room can be joined
// without one. The page posts the code and receives a cookie, which the WebSocket handshake carries. Clients
// without support for codes send the code as the PIN.

// codeCookie names the cookie that is set after a client has presented a valid access code.
const codeCookie = "spreed-code"

// maxCode is the maximum length of an access code, in bytes.
const maxCode = 100

// codeKnown reports whether code is a configured access code, ignoring case.
func (s *server) codeKnown(code string) bool {
	known := 0
	for _, c := range s.cfg.Codes {
		known |= subtle.ConstantTimeCompare([]byte(strings.ToLower(c)), []byte(strings.ToLower(code)))
	}
	return code != "" && len(code) <= maxCode && known == 1
}

// verifyCode checks an access code through the gate, which rate-limits failed attempts.
func (s *server) verifyCode(r *http.Request, code string) error {
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Secret: bridge.Secret(strings.ToLower(code))}
	return bridge.VerifySecret(r.Context(), s.env.Gate, who, s.codeKnown(code))
}

// codeCookieValue returns the cookie value for a code. It is valid while the code is configured.
func (s *server) codeCookieValue(code string) string {
	return s.ids.mac("spreed-code", []byte(strings.ToLower(code)))
}

func (s *server) setCodeCookie(w http.ResponseWriter, r *http.Request, code string) {
	root := s.root(r)
	http.SetCookie(w, &http.Cookie{
		Name: codeCookie, Value: s.codeCookieValue(code), Path: root.Path, HttpOnly: true, Secure: root.Scheme == "https", SameSite: http.SameSiteLaxMode,
	})
}

// hasCodeCookie reports whether a request has a valid access code cookie.
func (s *server) hasCodeCookie(r *http.Request) bool {
	shown := 0
	for _, cookie := range r.CookiesNamed(codeCookie) {
		for _, c := range s.cfg.Codes {
			shown |= subtle.ConstantTimeCompare([]byte(s.codeCookieValue(c)), []byte(cookie.Value))
		}
	}
	return shown == 1
}

// defaultSecret returns the password of rooms without a PIN: the first access code, if any. This makes clients of
// other dialects need a code, too. Spreed clients have already presented one and are not asked again.
func (s *siteRules) defaultSecret() bridge.Secret {
	if len(s.cfg.Codes) == 0 {
		return ""
	}
	return bridge.Secret(s.cfg.Codes[0])
}

// usesDefaultSecret reports whether the access code is a room's only password.
func (h *connHandler) usesDefaultSecret(ctx context.Context, t joinAttempt, info bridge.Info) bool {
	return h.defaultSecret() != "" && needsSecret(info) && h.trySecret(ctx, t.room, h.defaultSecret()) == nil
}

// needsCode reports whether the client still has to present an access code.
func (h *connHandler) needsCode() bool { return len(h.cfg.Codes) > 0 && !h.hasCode }

// allowedWithoutCode reports whether a client may send a document type before it has presented an access code.
func allowedWithoutCode(kind string) bool {
	switch kind {
	case wire.TypeSelf, wire.TypeHello, wire.TypeAlive, wire.TypeStatus, wire.TypeAuthentication, wire.TypeLeave:
		return true
	}
	return false
}

// checkCode treats the PIN as the access code if the client has not presented one yet, and then removes the PIN
// from t.
func (h *connHandler) checkCode(t *joinAttempt) *wire.Error {
	if !h.needsCode() {
		return nil
	}
	e := newError(codeNeedsCredentials, "this server requires an access code; enter it as the PIN")
	if !t.hasCredentials || t.secret == "" {
		return &e
	}
	if err := h.verifyCode(h.conn.Request, string(t.secret)); err != nil {
		e = toHelloError(err, true)
		return &e
	}
	h.hasCode, t.hasCredentials, t.secret = true, false, bridge.Secret("")
	return nil
}
