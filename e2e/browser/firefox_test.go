//go:build long && !race

package browser

import (
	"crypto/x509"
	"encoding/pem"
	"maps"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

// TestFirefox runs a meeting of Firefox and Chromium tabs in all dialects. Firefox has its default settings, which
// reject media from loopback. The test runs with plain development mode and then on another host address, with the
// browsers swapped.
func TestFirefox(t *testing.T) {
	for i, tt := range []struct {
		name string
		edit func(c *config.Config)
	}{
		{"loopback", nil},
		{"address", func(c *config.Config) {
			at := address(t) + ":0"
			c.Insecure, c.HTTP.Listen, c.Media.UDP, c.Media.TCP = true, at, at, at
			c.TLS = certificate(t) // getUserMedia needs a secure context
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := node.Start(t, node.Options{Config: tt.edit})
			var all []*guest
			for j, dialect := range slices.Sorted(maps.Keys(dialects)) {
				in := []*shared{&firefox, &chromium}[(i+j)%2]
				all = append(all, openForCrowd(t, in, n, dialects[dialect].name, dialect).join())
			}
			meet(all, all)
			talk(all)
			share(all[0], all[1:]...)
			all[0].leaves(all[1:]...)
		})
	}
}

// address returns a non-loopback address of the host.
func address(t *testing.T) string {
	t.Helper()
	all, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	t.Fatalf("Firefox needs a non-loopback address, but the host has none: %v", all)
	return ""
}

// certificate returns a TLS configuration with a self-signed certificate.
func certificate(t *testing.T) config.TLS {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pair := s.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c := config.TLS{Mode: "files", CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	for name, block := range map[string]*pem.Block{c.CertFile: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, c.KeyFile: {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(name, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return c
}
