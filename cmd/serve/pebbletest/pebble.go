// Package pebbletest runs Pebble, an ACME server for tests, on loopback.
package pebbletest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// startFakeDNS starts a DNS server that resolves every name to 127.0.0.1.
func startFakeDNS(t *testing.T) string {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() {
		c.Close()
		<-ended
	})
	go func() {
		defer close(ended)
		for buf := make([]byte, 1500); ; {
			n, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(buf[:n]) != nil || len(m.Questions) == 0 {
				continue
			}
			m.Response, m.Additionals = true, nil
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: dnsmessage.ClassINET, TTL: 1}, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
				}}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = c.WriteTo(answer, from) // the client retries
			}
		}
	}()
	return c.LocalAddr().String()
}

// Start starts a test CA that validates at the given address's port. It returns the directory URL and the file
// with the CA's TLS certificate.
func Start(t *testing.T, asks string) (directory, trusted string) {
	t.Helper()
	dir := t.TempDir()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	save := func(name string, data []byte) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	trusted = save("cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	at := vacant.Addr(t)
	settings, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": at, "managementListenAddress": vacant.Addr(t), "certificate": trusted,
		"privateKey": save("key.pem", pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})),
		"httpPort":   1, "tlsPort": netip.MustParseAddrPort(asks).Port(),
	}})
	if err != nil {
		t.Fatal(err)
	}
	run := exec.CommandContext(t.Context(), "pebble", "-config", save("pebble.json", settings), "-dnsserver", startFakeDNS(t))
	run.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	said := &bytes.Buffer{} // read only after Wait
	run.Stdout, run.Stderr = said, said
	if err := run.Start(); err != nil {
		t.Fatalf("install Debian's package pebble: %v", err)
	}
	t.Cleanup(func() {
		_ = run.Process.Kill() // it may have ended
		_ = run.Wait()
		if t.Failed() {
			t.Log(said.String())
		}
	})
	awaitListener(t, at)
	return "https://" + at + "/dir", trusted
}

func awaitListener(t *testing.T, at string) {
	t.Helper()
	for end := time.After(testkit.Timeout); ; {
		c, err := net.Dial("tcp", at)
		if err == nil {
			c.Close()
			return
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-end:
			t.Fatalf("pebble does not listen: %v", err)
		}
	}
}
