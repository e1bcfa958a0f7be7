package spreed

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/securecookie"

	"dragoman/bridge"
)

// Original holds the values of a replaced spreed-webrtc server on which the data in its users' browsers depends
// (PROTOCOL.md 1.2).
type Original struct {
	// The serverToken of server.conf, with which browsers have encrypted their logins. It is public.
	ServerToken string
	// The sessionSecret of server.conf, which signs contact tokens.
	SessionSecret bridge.Secret
	// The encryptionSecret of server.conf, from which the keys of stored contacts and settings derive.
	EncryptionSecret bridge.Secret
}

func (o Original) isSet() bool { return o != Original{} }

func (o Original) validate() error {
	switch size := len(decodeKey(o.EncryptionSecret)); {
	case !o.isSet():
	case o.ServerToken == "":
		return errors.New("original.server_token: required; copy serverToken from server.conf")
	case len(decodeKey(o.SessionSecret)) < 32:
		return errors.New("original.session_secret: must have at least 32 bytes; copy the whole sessionSecret from server.conf")
	case size != 16 && size != 24 && size != 32:
		return errors.New("original.encryption_secret: must have 16, 24 or 32 bytes; copy the whole encryptionSecret from server.conf")
	}
	return nil
}

// decodeKey reads a secret as the original server does: as hex if that is possible, and otherwise as text.
func decodeKey(secret bridge.Secret) []byte {
	if key, err := hex.DecodeString(string(secret)); err == nil {
		return key
	}
	return []byte(secret)
}

// serverToken returns the Token of the page's settings.
func (s *server) serverToken() string {
	return cmp.Or(s.cfg.Original.ServerToken, s.ids.mac("spreed-server", nil))
}

// suserid returns the Suserid of a user, or "" for an anonymous session.
func (s *server) suserid(user string) string {
	if o := s.cfg.Original; o.isSet() && user != "" {
		return comboMAC(string(decodeKey(o.EncryptionSecret)), user)
	}
	return s.ids.suserid(user)
}

// originalContact is the content of the original server's contact token. B has asked A.
type originalContact struct{ A, B string }

// originalContactName is part of the token's MAC.
const originalContactName = "contact"

func (o Original) contactCodec() *securecookie.SecureCookie {
	return securecookie.New(decodeKey(o.SessionSecret), decodeKey(o.EncryptionSecret)).MaxAge(0)
}

// sealContact returns a contact token. It prefers the original server's format, so that a site can switch back.
func (s *server) sealContact(p contactPair) string {
	if o := s.cfg.Original; o.isSet() {
		if token, err := o.contactCodec().Encode(originalContactName, originalContact{A: p.Asked, B: p.Asker}); err == nil {
			return token
		}
	}
	return s.tokens.sealPair(p)
}

// openContact verifies a contact token of either format.
func (s *server) openContact(token string) (contactPair, bool) {
	var c originalContact
	if o := s.cfg.Original; o.isSet() && o.contactCodec().Decode(originalContactName, token, &c) == nil {
		return contactPair{Asker: c.B, Asked: c.A}, c.A != "" && c.B != ""
	}
	return s.tokens.openPair(token)
}

// handshakeUser returns the user that a proxy's header or a certificate authenticates in a WebSocket handshake, or "".
// Browsers add such credentials for pages of any site, so the origin must be this server's (DECISIONS.md 19).
func (s *server) handshakeUser(r *http.Request) string {
	if !s.cfg.Original.isSet() || !s.cfg.Users.Enabled {
		return ""
	}
	if origin := r.Header.Get("Origin"); origin != "" {
		if u, err := url.Parse(origin); err != nil || !strings.EqualFold(u.Host, s.root(r).Host) {
			return ""
		}
	}
	if user, ok := s.userOf(r, sessionProof{}); ok {
		return user
	}
	return ""
}
