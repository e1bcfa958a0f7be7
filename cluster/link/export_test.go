package link

import (
	"crypto/x509"
	"maps"
	"slices"
	"testing"
)

// WireNames returns the sorted wire names of all types.
func WireNames() []string { return slices.Sorted(maps.Keys(wireTypes())) }

// Table returns a value of each type, in the order of WireNames.
func Table() (all []any) {
	types := wireTypes()
	for _, name := range WireNames() {
		all = append(all, types[name])
	}
	return all
}

// MakeCertificate returns a node's certificate, its key and the CA certificate, in DER.
func MakeCertificate(t *testing.T, name string, key []byte) (cert, private, ca []byte) {
	t.Helper()
	caCert, signer, err := deriveCA(key)
	if err != nil {
		t.Fatal(err)
	}
	own, err := issueCertificate(name, caCert, signer)
	if err != nil {
		t.Fatal(err)
	}
	private, err = x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return own.Certificate[0], private, caCert.Raw
}
