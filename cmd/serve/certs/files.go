// Package certs provides a node's TLS certificates, from files or by ACME.
package certs

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"dragoman/cluster/link"
)

// Files is a key pair that is reloaded when its files change.
type Files struct {
	certFile, keyFile string
	log               *slog.Logger

	mu        sync.Mutex
	pair      *tls.Certificate
	changed   [2]time.Time // modification times of the files when pair was read
	checkedAt time.Time    // when the files were last checked
}

// certCheckInterval is the minimum time between checks of the files.
const certCheckInterval = 5 * time.Second

// ReadFiles reads a key pair.
func ReadFiles(certFile, keyFile string, log *slog.Logger) (*Files, error) {
	cert := &Files{certFile: certFile, keyFile: keyFile, log: log}
	if err := cert.read(); err != nil {
		return nil, fmt.Errorf("cannot load the TLS certificate: %w", err)
	}
	cert.checkedAt = time.Now()
	return cert, nil
}

func (c *Files) read() error {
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

func (c *Files) modTimes() (at [2]time.Time, err error) {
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
func (c *Files) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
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

// Deadlines returns the deadlines of the served certificate.
func (c *Files) Deadlines() link.Deadlines {
	pair, _ := c.get(nil) // never fails
	return link.DeadlinesOf(pair.Leaf)
}

// Config returns the TLS configuration of a listener.
func (c *Files) Config() *tls.Config {
	return &tls.Config{GetCertificate: c.get, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
}
