package transport

import (
	"crypto"
	_ "crypto/sha1" //nolint:gosec // the fingerprints of old clients
	"crypto/sha256"
	_ "crypto/sha512" // as above, of careful ones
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
		return nil, fmt.Errorf("make a certificate: %w", err)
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

// ParseFingerprint reads "sha-256 AB:CD:…", with or without colons. What cannot be read fits no
// certificate.
func ParseFingerprint(text string) Fingerprint {
	hash, digits, _ := strings.Cut(text, " ")
	sum, err := hex.DecodeString(strings.ReplaceAll(digits, ":", ""))
	if err != nil {
		return Fingerprint{}
	}
	return Fingerprint{Hash: hash, Sum: sum}
}

// String writes it as a session description has it.
func (f Fingerprint) String() string {
	return f.Hash + " " + strings.ReplaceAll(fmt.Sprintf("% X", f.Sum), " ", ":")
}

// ErrStranger says that the other end has shown another certificate than was told.
var ErrStranger = errors.New("the certificate does not have the fingerprint that was told")

// verify checks the chain that the other end shows in a handshake.
func (f Fingerprint) verify(chain [][]byte, _ [][]*x509.Certificate) error {
	hash, known := hashes[f.Hash]
	if !known || len(chain) == 0 {
		return ErrStranger
	}
	h := hash.New()
	h.Write(chain[0])
	if subtle.ConstantTimeCompare(h.Sum(nil), f.Sum) != 1 {
		return ErrStranger
	}
	return nil
}
