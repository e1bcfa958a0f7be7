package store

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// MinKey is the minimum length of the encryption key, in bytes.
const MinKey = 16

// keyring holds the keys that a rotation preserves, because hashes and clients' IDs cannot be computed again. They
// are derived from the database's first key. Once they differ or are pinned, they are stored, encrypted.
type keyring struct {
	Hash     []byte `json:"hash"`     // HMAC key of lookup keys
	Identity []byte `json:"identity"` // see DB.IdentityKey
	// Pinned is since when all nodes use Identity.
	Pinned time.Time `json:"pinned,omitzero"`
}

// dataKey is an AES key, derived from a configured key.
type dataKey struct {
	raw     []byte
	aead    cipher.AEAD
	derived keyring // of a database that was created with this key
}

func newDataKey(raw []byte) (dataKey, error) {
	block, err := aes.NewCipher(raw)
	if err != nil {
		return dataKey{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return dataKey{raw: raw, aead: aead}, err
}

func deriveKey(key bridge.Secret) (k dataKey, err error) {
	if len(key) < MinKey {
		return k, bridge.Errorf(bridge.BadRequest, "store: the key must have at least %d bytes", MinKey)
	}
	var out [3][]byte
	for i, use := range []string{"dragoman store seal", "dragoman store hash", "dragoman identity"} {
		if out[i], err = hkdf.Key(sha256.New, []byte(key), nil, use, 32); err != nil {
			return k, err
		}
	}
	k, err = newDataKey(out[0])
	k.derived = keyring{Hash: out[1], Identity: out[2]}
	return k, err
}

// id identifies a key without revealing it.
func (k dataKey) id() string {
	sum := sha256.Sum256(k.raw)
	return base64.RawStdEncoding.EncodeToString(sum[:12])
}

// formatPrefix identifies the encryption format, so that another one can be added later.
const formatPrefix = "1."

func (k dataKey) encrypt(place string, value []byte) string {
	return formatPrefix + base64.RawStdEncoding.EncodeToString(k.aead.Seal(nil, nil, value, []byte(place)))
}

var errDecrypt = errors.New("cannot decrypt stored secret: the data is corrupt or store.key has changed")

// decryptWith decrypts a value with the first key that fits, and returns that key's index.
func decryptWith(keys []dataKey, place, sealed string) (value []byte, index int, err error) {
	text, ok := strings.CutPrefix(sealed, formatPrefix)
	raw, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil || !ok {
		return nil, 0, errDecrypt
	}
	for i, k := range keys {
		if value, err := k.aead.Open(nil, nil, raw, []byte(place)); err == nil {
			return value, i, nil
		}
	}
	return nil, 0, errDecrypt
}

// encrypter encrypts the values that must not be readable in a copy of the database, with AES-256-GCM and a random
// nonce. A value's location is authenticated, so a ciphertext cannot be copied elsewhere.
type encrypter struct {
	keys   []dataKey // Config.Key, then Config.PreviousKeys
	ring   keyring
	active *atomic.Pointer[activeKey]
}

// activeKey names the key with which the database is encrypted.
type activeKey struct {
	index int    // in encrypter.keys
	check string // the encrypted keyCheckValue; every rotation and restore changes it
}

func newEncrypter(key bridge.Secret, previous ...bridge.Secret) (encrypter, error) {
	s := encrypter{active: new(atomic.Pointer[activeKey])}
	for _, key := range slices.Concat([]bridge.Secret{key}, previous) {
		k, err := deriveKey(key)
		if err != nil {
			return s, err
		}
		s.keys = append(s.keys, k)
	}
	s.ring = s.keys[0].derived
	s.active.Store(&activeKey{})
	return s, nil
}

// encrypt encrypts a value, with its location as additional data. The location must start with the place of an
// encryptedColumn.
func (s encrypter) encrypt(place string, value []byte) string {
	return s.keys[s.active.Load().index].encrypt(place, value)
}

// decrypt decrypts a value that was encrypted for the same location.
func (s encrypter) decrypt(place, sealed string) ([]byte, error) {
	value, _, err := decryptWith(s.keys, place, sealed)
	return value, err
}

// hash returns the lookup key of a secret that is not stored itself.
func (s encrypter) hash(secret bridge.Secret) string {
	h := hmac.New(sha256.New, s.ring.Hash)
	h.Write([]byte(secret))
	return base64.RawStdEncoding.EncodeToString(h.Sum(nil))
}

// keyCheckValue is encrypted into a new database. Decrypting it verifies the key.
const keyCheckValue = "this key fits"

// ErrWrongKey reports that none of the configured keys decrypts the database.
var ErrWrongKey = errors.New("the key differs from the one with which this database is encrypted")

// readKeys finds the key with which the database is encrypted, and returns the database's keyring.
func (s encrypter) readKeys(ctx context.Context, tx *sql.Tx) (*activeKey, keyring, error) {
	var check, sealedRing string
	if err := tx.QueryRowContext(ctx, `SELECT value, COALESCE((SELECT value FROM meta WHERE name = 'keyring'), '')
		FROM meta WHERE name = 'key'`).Scan(&check, &sealedRing); err != nil {
		return nil, keyring{}, fmt.Errorf("key: %w", err)
	}
	got, index, err := decryptWith(s.keys, "meta key", check)
	if err != nil || string(got) != keyCheckValue {
		return nil, keyring{}, ErrWrongKey
	}
	if sealedRing == "" {
		return &activeKey{index, check}, s.keys[index].derived, nil
	}
	var ring keyring
	data, err := s.decrypt("meta keyring", sealedRing)
	if err == nil {
		err = json.Unmarshal(data, &ring)
	}
	return &activeKey{index, check}, ring, err
}

// loadKeys adopts the result of readKeys. It must precede all concurrent use.
func (s *encrypter) loadKeys(ctx context.Context, tx *sql.Tx) error {
	active, ring, err := s.readKeys(ctx, tx)
	if err == nil {
		s.ring = ring
		s.active.Store(active)
	}
	return err
}

var errKeyRotated = errors.New("the store's key was rotated during the transaction")

// confirmKey fails a transaction that has used another key than the database's. It must follow the transaction's
// writes: a rotation locks the tables, so it either waits for those writes or is visible here.
func (s encrypter) confirmKey(ctx context.Context, tx *sql.Tx, used *activeKey) error {
	var check string
	if err := tx.QueryRowContext(ctx, `SELECT value FROM meta WHERE name = 'key'`).Scan(&check); err != nil || check == used.check {
		return err
	}
	active, ring, err := s.readKeys(ctx, tx)
	if errors.Is(err, ErrWrongKey) || err == nil && !bytes.Equal(ring.Hash, s.ring.Hash) {
		return bridge.Errorf(bridge.Unavailable, "the store's key has changed: restart the node with the current store.key")
	}
	if err != nil {
		return err
	}
	s.active.Store(active)
	return errKeyRotated
}

// UsesPreviousKey reports whether the database is encrypted with one of Config.PreviousKeys.
func (db *DB) UsesPreviousKey() bool { return db.crypt.active.Load().index > 0 }

// HasCurrentKey reports whether the database is readable and encrypted with Config.Key. Unlike UsesPreviousKey, it sees
// another process's rotation before the next write.
func (db *DB) HasCurrentKey(ctx context.Context) bool {
	var active *activeKey
	err := db.readTx(ctx, "key", func(ctx context.Context, tx *sql.Tx) (err error) {
		active, _, err = db.crypt.readKeys(ctx, tx)
		return err
	})
	return err == nil && active.index == 0
}

// IdentityKey returns the key from which all nodes derive clients' IDs, tokens and personal links.
func (db *DB) IdentityKey() []byte { return db.crypt.ring.Identity }

// IdentitySince implements persist.Store.
func (db *DB) IdentitySince() time.Time { return db.crypt.ring.Pinned }
