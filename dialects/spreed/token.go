package spreed

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// tokens issues and verifies the tokens that clients hold. Any node can verify them without stored
// state.
type tokens struct {
	resume, contact, notes cipher.AEAD
	attest                 []byte
}

func newTokens(ids dialects.IDs) tokens {
	return tokens{
		resume: sealer(ids.Key("spreed-token")), contact: sealer(ids.Key("spreed-contact")),
		notes: sealer(ids.Key("spreed-notes")), attest: ids.Key("spreed-attestation"),
	}
}

func sealer(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) //nolint:forbidigo // impossible: Key returns 32 bytes
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) //nolint:forbidigo // impossible: AES has blocks of 16 bytes
	}
	return aead
}

func seal(a cipher.AEAD, plain []byte) string {
	return base64.RawURLEncoding.EncodeToString(a.Seal(nil, nil, plain, nil))
}

func open(a cipher.AEAD, token string) (plain []byte, ok bool) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(token)
	if err != nil {
		return nil, false
	}
	plain, err = a.Open(nil, nil, sealed, nil)
	return plain, err == nil
}

// resumeClaims is the content of a resume token: the client's identity (PROTOCOL.md 4.1).
type resumeClaims struct {
	id     bridge.ParticipantID
	user   string
	issued time.Time // in whole seconds; set by openClaim

	rejoined time.Time // the client's latest join that has followed the end of a meeting; usually zero
}

// rejoinedMark is the additional data of a resume token that ends with resumeClaims.rejoined, in Unix nanoseconds.
const rejoinedMark = "rejoined"

// claimHead is the size of the issue time and participant id that precede the user in a resume token.
const claimHead = 8 + 16

func (t tokens) sealClaim(c resumeClaims, now time.Time) string {
	plain := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()))
	plain = append(plain, c.id.Bytes()...)
	plain = append(plain, c.user...)
	if c.rejoined.IsZero() {
		return seal(t.resume, plain)
	}
	plain = binary.BigEndian.AppendUint64(plain, uint64(c.rejoined.UnixNano()))
	return base64.RawURLEncoding.EncodeToString(t.resume.Seal(nil, nil, plain, []byte(rejoinedMark)))
}

// openRejoined decrypts a resume token that has resumeClaims.rejoined, and returns the data before that time.
func (t tokens) openRejoined(token string) (plain []byte, rejoined time.Time, ok bool) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(token)
	if err == nil {
		plain, err = t.resume.Open(nil, nil, sealed, []byte(rejoinedMark))
	}
	end := len(plain) - 8
	if err != nil || end < 0 {
		return nil, rejoined, false
	}
	return plain[:end], time.Unix(0, int64(binary.BigEndian.Uint64(plain[end:]))), true
}

func (t tokens) openClaim(token string, now time.Time) (c resumeClaims, ok bool) {
	plain, ok := open(t.resume, token)
	if !ok {
		plain, c.rejoined, ok = t.openRejoined(token)
	}
	if !ok || len(plain) < claimHead || expired(plain, now, resumeLife) {
		return c, false
	}
	c.id, ok = bridge.ParticipantIDFrom(plain[8:claimHead])
	c.user, c.issued = string(plain[claimHead:]), time.Unix(int64(binary.BigEndian.Uint64(plain)), 0)
	return c, ok
}

// expired reports whether the Unix time at the start of data is older than life.
func expired(data []byte, now time.Time, life time.Duration) bool {
	made := time.Unix(int64(binary.BigEndian.Uint64(data)), 0)
	return now.Sub(made) > life
}

// attestSize is the size of an attestation: time, kind, participant id and truncated MAC.
const attestSize = 8 + 1 + 16 + 16

// attestation returns a token that proves to other clients that a session exists (PROTOCOL.md 4).
func (t tokens) attestation(a address, now time.Time) string {
	data := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()))
	kind := byte(0)
	if a.virtual {
		kind = 1
	}
	data = append(append(data, kind), a.id.Bytes()...)
	return base64.RawURLEncoding.EncodeToString(append(data, t.attested(data)...))
}

func (t tokens) openAttestation(token string, now time.Time) (a address, ok bool) {
	data, err := base64.RawURLEncoding.Strict().DecodeString(token)
	if err != nil || len(data) != attestSize {
		return a, false
	}
	said, mac := data[:attestSize-16], data[attestSize-16:]
	if !hmac.Equal(mac, t.attested(said)) || expired(said, now, attestLife) {
		return a, false
	}
	a.virtual = said[8] == 1
	a.id, ok = bridge.ParticipantIDFrom(said[9:])
	return a, ok
}

func (t tokens) attested(data []byte) []byte {
	h := hmac.New(sha256.New, t.attest)
	h.Write(data)
	return h.Sum(nil)[:16]
}

// contactPair is the content of a contact token: the requesting and the requested user (PROTOCOL.md 5.13).
type contactPair struct{ Asker, Asked string }

func (t tokens) sealPair(p contactPair) string {
	plain, err := json.Marshal(p)
	if err != nil {
		return "" // encoding strings cannot fail
	}
	return seal(t.contact, plain)
}

func (t tokens) openPair(token string) (p contactPair, ok bool) {
	plain, ok := open(t.contact, token)
	return p, ok && json.Unmarshal(plain, &p) == nil && p.Asker != "" && p.Asked != ""
}

// other returns the other user of the pair, and false if user is not in it.
func (p contactPair) other(user string) (string, bool) {
	switch user {
	case p.Asker:
		return p.Asked, true
	case p.Asked:
		return p.Asker, true
	}
	return "", false
}

// nonce is a single-use value with which a session authenticates as a user (PROTOCOL.md 5.9).
type nonce struct {
	value, user string
	made        time.Time
}

func newNonce(user string, now time.Time) nonce {
	return nonce{value: rand.Text(), user: user, made: now}
}

// matches reports whether value and user match this nonce, and the nonce has not expired.
func (n nonce) matches(value, user string, now time.Time) bool {
	same := subtle.ConstantTimeCompare([]byte(n.value), []byte(value)) == 1
	return n.value != "" && same && n.user == user && now.Sub(n.made) <= nonceLife
}

// newCombo returns a user's useridcombo and its MAC, which the protocol calls the secret (PROTOCOL.md 1.2).
func newCombo(secret, user string, expires time.Time) (useridcombo, mac string) {
	useridcombo = strconv.FormatInt(expires.Unix(), 10) + ":" + user
	return useridcombo, comboMAC(secret, useridcombo)
}

func comboMAC(secret, useridcombo string) string {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(useridcombo))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// openCombo verifies the MAC and expiry time of a useridcombo, and returns its user.
func openCombo(secret, useridcombo, mac string, now time.Time) (user string, ok bool) {
	if secret == "" || !hmac.Equal([]byte(mac), []byte(comboMAC(secret, useridcombo))) {
		return "", false
	}
	until, user, found := strings.Cut(useridcombo, ":")
	expires, err := strconv.ParseInt(until, 10, 64)
	return user, found && err == nil && user != "" && now.Unix() <= expires
}
