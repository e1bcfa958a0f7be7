package spreed

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
)

// virtual is the prefix of the Ids of participants of other dialects. It sorts above every other
// Id, so clients always make the call (PROTOCOL.md 14.1).
const virtual = "~"

// idCodec converts between participant ids and the ids that clients see.
type idCodec struct{ ids dialects.IDs }

// session returns the Id of a Spreed session.
func (c idCodec) session(id bridge.ParticipantID) string {
	sealed := c.ids.Seal(id.Array(), Name)
	return base64.RawURLEncoding.EncodeToString(sealed[:])
}

// of returns the Id under which clients see a participant.
func (c idCodec) of(p bridge.Participant) string {
	if p.Dialect == Name {
		return c.session(p.ID)
	}
	sealed := c.ids.Seal(p.ID.Array(), "spreed-virtual")
	return virtual + base64.RawURLEncoding.EncodeToString(sealed[:])
}

// address is the participant that a client-visible Id refers to.
type address struct {
	id      bridge.ParticipantID
	virtual bool
}

// parse decodes an Id. It returns false if this cluster did not issue the Id.
func (c idCodec) parse(id string) (a address, ok bool) {
	scope := Name
	if rest, is := strings.CutPrefix(id, virtual); is {
		id, scope, a.virtual = rest, "spreed-virtual", true
	}
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(id)
	if err != nil {
		return a, false
	}
	raw, ok := c.ids.Open(sealed, scope)
	if !ok {
		return a, false
	}
	a.id, ok = bridge.ParticipantIDFrom(raw[:])
	return a, ok && !a.id.IsZero()
}

// secret returns the Sid that proves the ownership of an Id.
func (c idCodec) secret(id bridge.ParticipantID) string {
	return c.mac("spreed-sid", id.Bytes())[:32]
}

// pictureID returns the public id of a session's avatar image. parsePictureID is its inverse.
func (c idCodec) pictureID(id bridge.ParticipantID) string {
	sealed := c.ids.Seal(id.Array(), "spreed-picture")
	return base64.RawURLEncoding.EncodeToString(sealed[:])
}

func (c idCodec) parsePictureID(name string) (id bridge.ParticipantID, ok bool) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(name)
	if err != nil {
		return id, false
	}
	raw, ok := c.ids.Open(sealed, "spreed-picture")
	if !ok {
		return id, false
	}
	return bridge.ParticipantIDFrom(raw[:])
}

// suserid returns the Suserid, a MAC of the Userid.
func (c idCodec) suserid(id string) string {
	if id == "" {
		return ""
	}
	h := hmac.New(sha256.New, c.ids.Key("spreed-suserid"))
	h.Write([]byte(id))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// indexID returns the nth of the bus participant ids under which a user's sessions are looked up.
func (c idCodec) indexID(user string, n int) bridge.ParticipantID {
	h := hmac.New(sha256.New, c.ids.Key("spreed-user-seat"))
	h.Write([]byte{byte(n)})
	h.Write([]byte(user))
	id, _ := bridge.ParticipantIDFrom(h.Sum(nil)[:16]) // cannot fail for 16 bytes
	return id
}

func (c idCodec) mac(use string, data []byte) string {
	h := hmac.New(sha256.New, c.ids.Key(use))
	h.Write(data)
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}
