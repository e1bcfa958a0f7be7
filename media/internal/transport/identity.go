package transport

import (
	"crypto"
	_ "crypto/sha1" // the fingerprints of old clients
	"crypto/sha256"
	_ "crypto/sha512" // for SHA-384 and SHA-512 fingerprints
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/pion/dtls/v3/pkg/crypto/selfsign"
)

// Identity is a certificate that is known by its fingerprint alone (RFC 8122).
type Identity struct {
	cert        tls.Certificate
	Fingerprint Fingerprint
}

// NewIdentity makes a key and a certificate for it.
func NewIdentity() (*Identity, error) {
	cert, err := selfsign.GenerateSelfSigned()
	if err != nil {
		return nil, fmt.Errorf("generate a DTLS certificate: %w", err)
	}
	sum := sha256.Sum256(cert.Certificate[0])
	return &Identity{cert: cert, Fingerprint: Fingerprint{Hash: "sha-256", Sum: sum[:]}}, nil
}

// Expires is when the certificate ends.
func (i *Identity) Expires() time.Time { return i.cert.Leaf.NotAfter }

// Fingerprint is the hash of a certificate.
type Fingerprint struct {
	Hash string // "sha-256"
	Sum  []byte
}

var hashes = map[string]crypto.Hash{
	"sha-1": crypto.SHA1, "sha-224": crypto.SHA224, "sha-256": crypto.SHA256, "sha-384": crypto.SHA384, "sha-512": crypto.SHA512,
}

// ParseFingerprint parses "sha-256 AB:CD:…", with or without colons. Invalid text yields a fingerprint that
// matches no certificate.
func ParseFingerprint(text string) Fingerprint {
	hash, digits, _ := strings.Cut(text, " ")
	sum, err := hex.DecodeString(strings.ReplaceAll(digits, ":", ""))
	if err != nil {
		return Fingerprint{}
	}
	return Fingerprint{Hash: hash, Sum: sum}
}

// String formats the fingerprint for SDP.
func (f Fingerprint) String() string {
	return f.Hash + " " + strings.ReplaceAll(fmt.Sprintf("% X", f.Sum), " ", ":")
}

// ErrFingerprint means that the remote certificate does not match the signalled fingerprint.
var ErrFingerprint = errors.New("the DTLS certificate does not match the signalled fingerprint")

// verify checks the chain that the other end shows in a handshake.
func (f Fingerprint) verify(chain [][]byte, _ [][]*x509.Certificate) error {
	hash, known := hashes[f.Hash]
	if !known || len(chain) == 0 {
		return ErrFingerprint
	}
	h := hash.New()
	h.Write(chain[0])
	if subtle.ConstantTimeCompare(h.Sum(nil), f.Sum) != 1 {
		return ErrFingerprint
	}
	return nil
}
