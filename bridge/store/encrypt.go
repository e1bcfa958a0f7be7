package store

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"dragoman/bridge"
)

// MinKey is the minimum length of the encryption key, in bytes.
const MinKey = 16

// encrypter encrypts the values that must not be readable in a copy of the database, with AES-256-GCM and a random
// nonce. A value's location is authenticated, so a ciphertext cannot be copied elsewhere.
type encrypter struct {
	aead cipher.AEAD
	mac  []byte // HMAC key for hash
}

func newEncrypter(key bridge.Secret) (encrypter, error) {
	if len(key) < MinKey {
		return encrypter{}, bridge.Errorf(bridge.BadRequest, "store: the key must have at least %d bytes", MinKey)
	}
	derive := func(use string) ([]byte, error) {
		return hkdf.Key(sha256.New, []byte(key), nil, "dragoman store "+use, 32)
	}
	enc, err := derive("seal")
	if err != nil {
		return encrypter{}, err
	}
	mac, err := derive("hash")
	if err != nil {
		return encrypter{}, err
	}
	block, err := aes.NewCipher(enc)
	if err != nil {
		return encrypter{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return encrypter{aead, mac}, err
}

// formatPrefix identifies the encryption format, so that another one can be added later.
const formatPrefix = "1."

// encrypt encrypts a value, with its location as additional data.
func (s encrypter) encrypt(place string, value []byte) string {
	return formatPrefix + base64.RawStdEncoding.EncodeToString(s.aead.Seal(nil, nil, value, []byte(place)))
}

var errDecrypt = errors.New("cannot decrypt stored secret: the data is corrupt or store.key has changed")

// decrypt decrypts a value that was encrypted for the same location.
func (s encrypter) decrypt(place, sealed string) ([]byte, error) {
	text, ok := strings.CutPrefix(sealed, formatPrefix)
	raw, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil || !ok {
		return nil, errDecrypt
	}
	value, err := s.aead.Open(nil, nil, raw, []byte(place))
	if err != nil {
		return nil, errDecrypt
	}
	return value, nil
}

// hash returns the lookup key of a secret that is not stored itself.
func (s encrypter) hash(secret bridge.Secret) string {
	h := hmac.New(sha256.New, s.mac)
	h.Write([]byte(secret))
	return base64.RawStdEncoding.EncodeToString(h.Sum(nil))
}

// keyCheckValue is encrypted into a new database. Decrypting it verifies the key.
const keyCheckValue = "this key fits"

// checkKey verifies that the key is the one with which the database was created.
func (s encrypter) checkKey(ctx context.Context, h *sql.DB) error {
	_, err := h.ExecContext(ctx, `INSERT INTO meta (name, value) VALUES ('key', $1) ON CONFLICT (name) DO NOTHING`,
		s.encrypt("meta key", []byte(keyCheckValue)))
	if err != nil {
		return fmt.Errorf("key: %w", err)
	}
	var sealed string
	if err := h.QueryRowContext(ctx, `SELECT value FROM meta WHERE name = 'key'`).Scan(&sealed); err != nil {
		return fmt.Errorf("key: %w", err)
	}
	if got, err := s.decrypt("meta key", sealed); err != nil || string(got) != keyCheckValue {
		return errors.New("the key differs from the one with which this database was created")
	}
	return nil
}
