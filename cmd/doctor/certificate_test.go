package doctor

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"

	"dragoman/config"
)

// TestDoctorAndCertificate checks validity and host names of a certificate saved with a byte-order mark and CRLF,
// which the node also accepts.
func TestDoctorAndCertificate(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	cert := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "meet.example.org"}, DNSNames: []string{"meet.example.org"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(100 * 24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	saved := func(name, kind string, data []byte) string {
		text := string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
		return write(t, name, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))
	}
	p := &checkup{cfg: config.Default(), now: now}
	p.cfg.TLS = config.TLS{Mode: "files", CertFile: saved("cert.pem", "CERTIFICATE", der), KeyFile: saved("key.pem", "EC PRIVATE KEY", private)}
	for _, c := range []struct {
		public string
		later  time.Duration
		want   string
	}{
		{"https://meet.example.org", 0, "ok is valid until"},
		{"https://meet.example.org", 90 * 24 * time.Hour, "warn expires in 9 days"},
		{"https://meet.example.org", 101 * 24 * time.Hour, "fail expired"},
		{"https://other.example.org", 0, "fail is not valid for other.example.org"},
	} {
		p.cfg.HTTP.PublicURL, p.now = c.public, now.Add(c.later)
		var text strings.Builder
		for _, f := range checkCertificate(t.Context(), p) {
			text.WriteString(f.Grade + " " + f.Text + "\n")
		}
		contains(t, text.String(), c.want)
	}
}

// A certificate that is renewed with a third of its lifetime left never causes a warning, and one that is not does.
func TestCertificateWarningMeansOverdue(t *testing.T) {
	const day = 24 * time.Hour
	issued := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for lifetime, notice := range map[time.Duration]time.Duration{
		6 * day: 36 * time.Hour, 45 * day: 270 * time.Hour, 90 * day: 14 * day, 398 * day: 14 * day, 3650 * day: 14 * day,
	} {
		cert := &x509.Certificate{NotBefore: issued, NotAfter: issued.Add(lifetime)}
		for left, want := range map[time.Duration]string{
			lifetime: "ok", lifetime / 3: "ok", notice + time.Minute: "ok", notice - time.Minute: "warn", time.Minute: "warn",
		} {
			now := cert.NotAfter.Add(-left)
			for _, f := range []Finding{checkValidity("certificate", cert, now, ""), checkServedExpiry("meet.example.org", cert, now)} {
				if f.Grade != want {
					t.Errorf("%s of %s left: got %v, want %s", left, lifetime, f, want)
				}
			}
		}
	}
}
