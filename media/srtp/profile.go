package srtp

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
)

// Profile is a protection profile by its number in DTLS (RFC 5764, 4.1.2).
type Profile uint16

// The profiles that are implemented.
const (
	CM128      Profile = 0x0001 // SRTP_AES128_CM_HMAC_SHA1_80
	CM128Short Profile = 0x0002 // SRTP_AES128_CM_HMAC_SHA1_32
	GCM128     Profile = 0x0007 // SRTP_AEAD_AES_128_GCM
	GCM256     Profile = 0x0008 // SRTP_AEAD_AES_256_GCM
)

const (
	gcmTag   = 16 // bytes
	cmTag    = 10
	shortTag = 4  // of RTP in CM128Short; its RTCP has cmTag
	macSize  = 20 // of a key of HMAC-SHA1
	// MaxOverhead is the most that a packet grows by, in bytes: the tag, and the
	// index of RTCP.
	MaxOverhead = gcmTag + indexSize
	indexSize   = 4
)

// ErrProfile is returned for an unsupported profile or a key of the wrong size.
var ErrProfile = errors.New("unsupported SRTP profile or invalid key")

// keys returns the length of a master key and a master salt, in bytes.
func (p Profile) keys() (key, salt int) {
	switch p {
	case CM128, CM128Short:
		return 16, 14
	case GCM128:
		return 16, 12
	case GCM256:
		return 32, 12
	}
	return 0, 0
}

// Known reports whether the profile is implemented.
func (p Profile) Known() bool {
	key, _ := p.keys()
	return key > 0
}

func (p Profile) gcm() bool { return p != CM128 && p != CM128Short }

// Overhead is by how much an RTP packet grows, in bytes.
func (p Profile) Overhead() int {
	if p.gcm() {
		return gcmTag
	}
	if p == CM128Short {
		return shortTag
	}
	return cmTag
}

// Keys are a master key and its salt, of one direction. They are secret.
type Keys struct{ Key, Salt []byte }

// String keeps keys out of logs.
func (Keys) String() string { return "redacted" }

// GoString keeps keys out of logs.
func (Keys) GoString() string { return "redacted" }

// Labels of the key derivation (RFC 3711, 4.3.2). Those of RTCP follow in the
// same order.
const (
	labelKey  = 0
	labelAuth = 1
	labelSalt = 2
	forRTCP   = 3
)

// derive makes a session key of n bytes (RFC 3711, 4.3.3; RFC 7714, 11). master is the cipher of k.Key.
func (k Keys) derive(master cipher.Block, label byte, n int) []byte {
	const labelAt = 7
	blocks := (n + aes.BlockSize - 1) / aes.BlockSize
	out := make([]byte, blocks*aes.BlockSize)
	for i := range blocks { // cipher.NewCTR would copy the key schedule
		counter := out[i*aes.BlockSize:][:aes.BlockSize]
		copy(counter, k.Salt)
		counter[labelAt] ^= label
		counter[aes.BlockSize-1] = byte(i)
		master.Encrypt(counter, counter)
	}
	return out[:n]
}

// session is the session keys for RTP or RTCP of one direction.
type session struct {
	aead    cipher.AEAD // nil: AES-CM
	salt    [aes.BlockSize]byte
	block   cipher.Block // of AES-CM
	auth    []byte       // of AES-CM
	tagSize int          // of RTP with AES-CM
}

// newSessions derives the session keys of one direction.
func newSessions(p Profile, k Keys) (rtp, rtcp session, err error) {
	keyLen, saltLen := p.keys()
	master, err := aes.NewCipher(k.Key)
	if err != nil || len(k.Key) != keyLen || len(k.Salt) != saltLen {
		return rtp, rtcp, fmt.Errorf("profile %#04x: %w", uint16(p), ErrProfile)
	}
	derive := func(base byte) (session, error) {
		return sessionOf(p, k.derive(master, base+labelKey, keyLen), k.derive(master, base+labelSalt, saltLen), k.derive(master, base+labelAuth, macSize))
	}
	if rtp, err = derive(0); err == nil {
		rtcp, err = derive(forRTCP)
	}
	return rtp, rtcp, err
}

// sessionOf creates a session from derived keys.
func sessionOf(p Profile, key, salt, auth []byte) (s session, err error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return s, ErrProfile
	}
	copy(s.salt[:], salt)
	if !p.gcm() {
		s.block, s.auth, s.tagSize = block, auth, p.Overhead()
		return s, nil
	}
	if s.aead, err = cipher.NewGCM(block); err != nil {
		return s, ErrProfile
	}
	return s, nil
}
