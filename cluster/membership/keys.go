package membership

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"log/slog"

	"dragoman/bridge"
	"dragoman/config/textfile"
)

// Key is an AES key for gossip, of 16, 24 or 32 bytes. It is redacted when printed or logged.
type Key []byte

// String hides the key.
func (Key) String() string { return "redacted" }

// GoString hides the key from %#v.
func (Key) GoString() string { return "redacted" }

// LogValue hides the key from slog.
func (Key) LogValue() slog.Value { return slog.StringValue("redacted") }

// MarshalText hides the key from encoders.
func (Key) MarshalText() ([]byte, error) { return []byte("redacted"), nil }

// ID returns a short name for the key that is the same on all nodes and does not reveal the key.
func (k Key) ID() string {
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte("dragoman: key ID"))
	return hex.EncodeToString(mac.Sum(nil)[:4])
}

// maxKeys limits the keys in a key file.
const maxKeys = 8

// ReadKeys reads a key file.
func ReadKeys(path string) ([]Key, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return ParseKeys([]byte(text))
}

// ParseKeys parses a key file: one key per line in standard base64. Empty lines and lines that start with # are
// ignored. The first key encrypts; all are accepted. To rotate keys, add the new key as the second on all nodes,
// then make it the first on all nodes, then remove the old key.
func ParseKeys(text []byte) ([]Key, error) {
	var keys []Key
	n := 0
	for line := range bytes.Lines(text) {
		n++
		line = []byte(textfile.TrimBlank(string(line)))
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(string(line))
		if err != nil {
			return nil, bridge.Errorf(bridge.BadRequest, "line %d of the gossip key file is not base64", n)
		}
		if len(key) != 16 && len(key) != 24 && len(key) != 32 {
			return nil, bridge.Errorf(bridge.BadRequest, "the gossip key in line %d has %d bytes; it must have 16, 24 or 32", n, len(key))
		}
		keys = append(keys, key)
	}
	switch {
	case len(keys) == 0:
		return nil, bridge.Errorf(bridge.BadRequest, "the gossip key file contains no key")
	case len(keys) > maxKeys:
		return nil, bridge.Errorf(bridge.BadRequest, "the gossip key file has more than %d keys", maxKeys)
	}
	return keys, nil
}
