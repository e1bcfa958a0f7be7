package dialects

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// IDs converts IDs to unforgeable tokens that can be decoded without a table: 16 bytes of ID and 16 bytes of
// HMAC-SHA256 over the scope and the ID. All nodes of a cluster have the same key.
type IDs struct{ key []byte }

// NewIDs returns IDs for a key of at least 16 bytes.
func NewIDs(key []byte) IDs { return IDs{key: slices.Clone(key)} }

// Seal returns the 32-byte token for an ID. The scope, such as a dialect, a room and a purpose, limits where the
// token is valid.
func (d IDs) Seal(id [16]byte, scope ...string) (sealed [32]byte) {
	copy(sealed[:], id[:])
	copy(sealed[16:], d.mac(id, scope))
	return sealed
}

// Open returns the ID in a token. It reports false if the token was not sealed with this key and scope.
func (d IDs) Open(sealed []byte, scope ...string) (id [16]byte, ok bool) {
	if len(sealed) != 32 {
		return id, false
	}
	copy(id[:], sealed)
	if !hmac.Equal(sealed[16:], d.mac(id, scope)) {
		return [16]byte{}, false
	}
	return id, true
}

// Key derives a key for another use (tokens, signatures) from the same secret.
func (d IDs) Key(use string) []byte {
	h := hmac.New(sha256.New, d.key)
	h.Write([]byte("key\x00" + use))
	return h.Sum(nil)
}

func (d IDs) mac(id [16]byte, scope []string) []byte {
	h := hmac.New(sha256.New, d.key)
	for _, s := range scope {
		// The length prefix distinguishes ("ab", "c") from ("a", "bc").
		h.Write([]byte{byte(len(s) >> 8), byte(len(s))})
		h.Write([]byte(s))
	}
	h.Write(id[:])
	return h.Sum(nil)[:16]
}

// Site returns a public ID of the installation, by which federated servers distinguish it from others.
func (d IDs) Site() string { return hex.EncodeToString(d.Key("federation site")[:8]) }
