//go:build long

package serve

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"dragoman/cmd/serve/pebbletest"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// TestCertificateByACME checks that a node with only a host name obtains a certificate from a real ACME server,
// and serves it.
func TestCertificateByACME(t *testing.T) {
	c := free()
	c.Dev, c.DataDir = false, t.TempDir()
	c.HTTP.Listen, c.HTTP.PublicURL = vacant.Addr(t), "https://meet.example.org"
	c.TLS.Mode = "acme"
	c.TLS.ACME.Directory, c.TLS.ACME.CAFile = pebbletest.Start(t, c.HTTP.Listen)
	s := start(t, c)
	var issuer string
	for end := time.After(testkit.Timeout); !strings.Contains(issuer, "Pebble"); {
		conn, err := tls.Dial("tcp", s.Ports().HTTP, &tls.Config{ServerName: "meet.example.org", InsecureSkipVerify: true}) // the name is verified below
		if err == nil {
			leaf := conn.ConnectionState().PeerCertificates[0]
			issuer = leaf.Issuer.String()
			if err := leaf.VerifyHostname("meet.example.org"); err != nil {
				t.Error(err)
			}
			conn.Close()
			continue
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-end:
			t.Fatalf("no certificate: %v", err)
		}
	}
}
