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

// TestFirefox: people in Firefox as it comes, which takes no media from loopback, meet
// people in Chromium in one room, in all dialects: in development mode as it is, and by
// another address of the machine. Who was in the one browser is in the other then.
func TestFirefox(t *testing.T) {
	for i, tt := range []struct {
		name string
		edit func(c *config.Config)
	}{
		{"loopback", nil},
		{"address", func(c *config.Config) {
			at := address(t) + ":0"
			c.Insecure, c.HTTP.Listen, c.Media.UDP, c.Media.TCP = true, at, at, at
			c.TLS = certificate(t) // or else pages get no camera there
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := node.Start(t, node.Options{Config: tt.edit})
			var all []*guest
			for j, dialect := range slices.Sorted(maps.Keys(dialects)) {
				in := []*shared{&firefox, &chromium}[(i+j)%2]
				all = append(all, crowd(t, in, n, dialects[dialect].name, dialect).join())
			}
			meet(all, all)
			talk(all)
			share(all[0], all[1:]...)
			all[0].leaves(all[1:]...)
		})
	}
}

// address returns one of the machine that is not loopback.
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
	t.Fatalf("the machine has no address but loopback, which Firefox needs: %v", all)
	return ""
}

// certificate is one that nobody has signed.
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
