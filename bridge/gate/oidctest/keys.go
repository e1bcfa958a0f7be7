package oidctest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/go-jose/go-jose/v4"
)

// key is a current or former signing key. It implements op.SigningKey.
type key struct {
	id      string
	alg     jose.SignatureAlgorithm
	private crypto.Signer
}

func (k key) ID() string                                  { return k.id }
func (k key) SignatureAlgorithm() jose.SignatureAlgorithm { return k.alg }
func (k key) Key() any                                    { return k.private }

// public is the public part of a key. It implements op.Key.
type public struct{ of key }

func (p public) ID() string                         { return p.of.id }
func (p public) Algorithm() jose.SignatureAlgorithm { return p.of.alg }
func (p public) Use() string                        { return "sig" }
func (p public) Key() any                           { return p.of.private.Public() }

// Rotate generates a new RS256 or ES256 signing key. The old keys stay in the key set until Forget.
func (i *Issuer) Rotate(alg string) (err error) {
	k := key{id: rand.Text(), alg: jose.SignatureAlgorithm(alg)}
	switch k.alg {
	case jose.RS256:
		k.private, err = i.nextRSAKey()
	case jose.ES256:
		k.private, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	default:
		err = fmt.Errorf("unsupported key algorithm %q", alg)
	}
	if err != nil {
		return err
	}
	i.with(func() { i.keys = append(i.keys, k) })
	return nil
}

// nextRSAKey returns a key that the issuer has not used. Issuers share their first key, because generating one is slow.
func (i *Issuer) nextRSAKey() (*rsa.PrivateKey, error) {
	var isFirst bool
	i.with(func() { isFirst = len(i.keys) == 0 })
	if isFirst {
		return sharedRSAKey()
	}
	return generateRSAKey()
}

var sharedRSAKey = sync.OnceValues(generateRSAKey)

func generateRSAKey() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) }

// Forget removes all keys except the current signing key from the key set.
func (i *Issuer) Forget() { i.with(func() { i.keys = i.keys[len(i.keys)-1:] }) }

func (i *Issuer) signing() (k key) {
	i.with(func() { k = i.keys[len(i.keys)-1] })
	return k
}

// Sign signs arbitrary claims. The fields in head override the default header fields, except alg.
func (i *Issuer) Sign(head, claims map[string]any) (string, error) {
	k := i.signing()
	o := new(jose.SignerOptions).WithHeader("kid", k.id)
	for name, v := range head {
		if name != "alg" {
			o = o.WithHeader(jose.HeaderKey(name), v)
		}
	}
	s, err := jose.NewSigner(jose.SigningKey{Algorithm: k.alg, Key: k.private}, o)
	if err != nil {
		return "", err
	}
	data, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signed, err := s.Sign(data)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}

// Resign modifies a JWT and signs it with the current key. It simulates tokens that an issuer creates incorrectly
// or for another audience.
func (i *Issuer) Resign(jwt string, change func(head, claims map[string]any)) (string, error) {
	head, claims, err := Open(jwt)
	if err != nil {
		return "", err
	}
	delete(head, "kid")
	change(head, claims)
	return i.Sign(head, claims)
}

// Open parses a JWT without verifying its signature.
func Open(jwt string) (head, claims map[string]any, err error) {
	parts := strings.Split(jwt, ".")
	if len(parts) != 3 {
		return nil, nil, fmt.Errorf("a JWT has 3 parts, not %d", len(parts))
	}
	for n, into := range []*map[string]any{&head, &claims} {
		data, err := base64.RawURLEncoding.DecodeString(parts[n])
		if err != nil {
			return nil, nil, err
		}
		if err := json.Unmarshal(data, into); err != nil {
			return nil, nil, err
		}
	}
	return head, claims, nil
}
