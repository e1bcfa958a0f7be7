package serve

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"dragoman/cluster/link"
	"dragoman/config"
)

// certificate is a key pair that is reloaded when its files change.
type certificate struct {
	certFile, keyFile string
	log               *slog.Logger

	mu        sync.Mutex
	pair      *tls.Certificate
	changed   [2]time.Time // modification times of the files when pair was read
	checkedAt time.Time    // when the files were last checked
}

// certCheckInterval is the minimum time between checks of the files.
const certCheckInterval = 5 * time.Second

// newCertificate reads the key pair. It returns nil if TLS is off.
func newCertificate(c config.TLS, log *slog.Logger) (*certificate, error) {
	if c.Mode == "off" {
		return nil, nil
	}
	cert := &certificate{certFile: c.CertFile, keyFile: c.KeyFile, log: log}
	if err := cert.read(); err != nil {
		return nil, fmt.Errorf("cannot load the TLS certificate: %w", err)
	}
	cert.checkedAt = time.Now()
	return cert, nil
}

func (c *certificate) read() error {
	changed, err := c.modTimes()
	if err != nil {
		return err
	}
	pair, err := link.ReadPair(c.certFile, c.keyFile)
	if err != nil {
		return err
	}
	c.pair, c.changed = &pair, changed
	return nil
}

func (c *certificate) modTimes() (at [2]time.Time, err error) {
	for i, name := range []string{c.certFile, c.keyFile} {
		info, err := os.Stat(name)
		if err != nil {
			return at, err
		}
		at[i] = info.ModTime()
	}
	return at, nil
}

// get implements tls.Config.GetCertificate. If the files cannot be read, for example while they are being
// replaced, the previous pair stays in use.
func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.checkedAt) >= certCheckInterval {
		c.checkedAt = now
		if at, err := c.modTimes(); err != nil || at != c.changed {
			if err == nil {
				err = c.read()
			}
			if err != nil {
				c.log.Warn("certificate reload failed; keeping the previous certificate", "err", err)
			} else {
				c.log.Info("certificate reloaded", "until", c.pair.Leaf.NotAfter)
			}
		}
	}
	return c.pair, nil
}

// expiry returns the end of the served certificate's validity.
func (c *certificate) expiry() time.Time {
	pair, _ := c.get(nil) // never fails
	return pair.Leaf.NotAfter
}

func certificateMetric() metric[time.Time] {
	return newMetric(gauge, "certificate_expiry_timestamp_seconds",
		"Unix time at which the TLS certificate expires. With ACME, the earliest of all names, or 0 while a name has no certificate.", time.Time.Unix)
}

func turnCertificateMetric() metric[time.Time] {
	return newMetric(gauge, "turn_certificate_expiry_timestamp_seconds", "Unix time at which the certificate in media.turn.cert_file expires.", time.Time.Unix)
}

func (c *certificate) config() *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{GetCertificate: c.get, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
}
