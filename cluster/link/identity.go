package link

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/config/textfile"
)

// Identity holds a node's certificate and the CAs that it trusts for other nodes' certificates.
type Identity struct {
	own   tls.Certificate
	trust *x509.CertPool
	chain []*x509.Certificate
}

// NameOf returns the configured name in a node's id.
func NameOf(id bridge.NodeID) string {
	if i := strings.LastIndexByte(string(id), '-'); i >= 0 {
		return string(id[:i])
	}
	return string(id)
}

// FromFiles reads an identity from PEM files: the node's certificate, which must have the node name as a DNS name,
// its key, and the cluster's CA certificates.
func FromFiles(name, certFile, keyFile, caFile string) (*Identity, error) {
	own, err := ReadPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the node's link certificate: %w", err)
	}
	pem, err := textfile.Read(caFile)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA file: %w", err)
	}
	i := &Identity{own: own, trust: x509.NewCertPool()}
	if !i.trust.AppendCertsFromPEM([]byte(pem)) {
		return nil, bridge.Errorf(bridge.BadRequest, "CA file %s contains no PEM certificate", caFile)
	}
	if err := own.Leaf.VerifyHostname(name); err != nil {
		return nil, fmt.Errorf("the link certificate is not valid for this node's name: %w", err)
	}
	i.chain = findChain(own, []byte(pem))
	return i, nil
}

// Chain returns the node's certificate, followed by its issuers. It is nil for an identity from FromKeys.
func (i *Identity) Chain() []*x509.Certificate { return i.chain }

// ReadPair reads a certificate chain and its key, in any text encoding that textfile.Read accepts.
func ReadPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair([]byte(cert), []byte(key))
}

// FromKeys derives an identity from the gossip keys. Each key is the seed of a trusted CA, and the first CA issues
// this node's certificate. Any holder of a key can impersonate any node, so all nodes must trust each other.
func FromKeys[K ~[]byte](name string, keys []K) (*Identity, error) {
	if len(keys) == 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "cannot derive link certificates without a gossip key")
	}
	i := &Identity{trust: x509.NewCertPool()}
	for n, key := range keys {
		ca, signer, err := deriveCA(key)
		if err != nil {
			return nil, err
		}
		i.trust.AddCert(ca)
		if n > 0 {
			continue
		}
		if i.own, err = issueCertificate(name, ca, signer); err != nil {
			return nil, err
		}
	}
	return i, nil
}

// deriveCA deterministically derives a CA from a gossip key.
func deriveCA(key []byte) (*x509.Certificate, ed25519.PrivateKey, error) {
	seed, err := hkdf.Key(sha256.New, key, nil, "dragoman: authority of links", ed25519.SeedSize)
	if err != nil {
		return nil, nil, err
	}
	signer := ed25519.NewKeyFromSeed(seed)
	id := sha256.Sum256(signer.Public().(ed25519.PublicKey))
	ca := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(id[:16]), SubjectKeyId: id[:20],
		Subject:   pkix.Name{CommonName: fmt.Sprintf("dragoman links %x", id[:8])},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	raw, err := x509.CreateCertificate(rand.Reader, ca, ca, signer.Public(), signer)
	if err != nil {
		return nil, nil, err
	}
	ca, err = x509.ParseCertificate(raw)
	return ca, signer, err
}

// issueCertificate issues a certificate for a node name.
func issueCertificate(name string, ca *x509.Certificate, signer ed25519.PrivateKey) (tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return tls.Certificate{}, err
	}
	now := time.Now()
	leaf := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: now.Add(-24 * time.Hour), NotAfter: now.AddDate(10, 0, 0), // outlasts the process
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	raw, err := x509.CreateCertificate(rand.Reader, leaf, ca, public, signer)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: private}, nil
}

// serverConfig returns the TLS configuration for accepting links.
func (i *Identity) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{i.own},
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: i.trust,
	}
}

// clientConfig returns the TLS configuration for dialing the named node.
func (i *Identity) clientConfig(name string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{i.own},
		RootCAs: i.trust, ServerName: name,
	}
}
