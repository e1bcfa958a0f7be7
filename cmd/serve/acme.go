package serve

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"go.uber.org/zap"

	"dragoman/config"
	"dragoman/config/textfile"
)

// acmeManager obtains the node's certificate by ACME (RFC 8555), stores it in the data directory and renews it. It
// answers the CA's challenges on the server's existing listeners.
type acmeManager struct {
	cache  *certmagic.Cache
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
	names  []string
	cancel context.CancelFunc
}

func newACMEManager(c config.Config, log *slog.Logger) (*acmeManager, error) {
	a := &acmeManager{names: c.CertificateNames()}
	var trusted *x509.CertPool
	if file := c.TLS.ACME.CAFile; file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, fmt.Errorf("tls.acme.ca_file: %w", err)
		}
		if trusted = x509.NewCertPool(); !trusted.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("tls.acme.ca_file: %s contains no PEM certificate", file)
		}
	}
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil },
		Logger:           zap.NewNop(),
	})
	a.magic = certmagic.New(a.cache, certmagic.Config{
		Storage: &certmagic.FileStorage{Path: filepath.Join(c.DataDir, "acme")}, Logger: zap.NewNop(),
		OnEvent: func(_ context.Context, event string, data map[string]any) error {
			switch event {
			case "cert_obtained":
				log.Info("ACME certificate obtained", "name", data["identifier"])
			case "cert_failed":
				log.Error("ACME certificate request failed; the name must resolve to this node, with port 443 or 80 reachable", "name", data["identifier"], "err", data["error"])
			}
			return nil
		},
	})
	a.issuer = certmagic.NewACMEIssuer(a.magic, certmagic.ACMEIssuer{
		CA: cmp.Or(c.TLS.ACME.Directory, certmagic.LetsEncryptProductionCA), Email: c.TLS.ACME.Mail, Agreed: true, TrustedRoots: trusted,
		DisableHTTPChallenge: c.TLS.ACME.HTTPListen == "", Logger: zap.NewNop(),
		// Point certmagic at the existing listeners, or it would open its own.
		ListenHost:     hostOf(c.HTTP.Listen).String(),
		AltTLSALPNPort: int(portOf(c.HTTP.Listen)), AltHTTPPort: int(portOf(c.TLS.ACME.HTTPListen)),
	})
	a.magic.Issuers = []certmagic.Issuer{a.issuer}
	return a, nil
}

func (a *acmeManager) config() *tls.Config {
	return &tls.Config{GetCertificate: a.magic.GetCertificate, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", acmez.ACMETLS1Protocol}}
}

// start obtains missing certificates in the background, and retries until it succeeds.
func (a *acmeManager) start() error {
	ctx, cancel := context.WithCancel(context.Background())
	a.cancel = cancel
	return a.magic.ManageAsync(ctx, a.names)
}

// httpHandler answers HTTP-01 challenges and redirects all other requests to HTTPS.
func (a *acmeManager) httpHandler() http.Handler {
	return a.issuer.HTTPChallengeHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		http.Redirect(w, r, "https://"+host+"/"+strings.TrimLeft(r.URL.RequestURI(), "/"), http.StatusMovedPermanently)
	}))
}

// close stops renewal. Certificates stay in the data directory.
func (a *acmeManager) close(context.Context) error {
	if a.cancel != nil {
		a.cancel()
	}
	a.cache.Stop()
	return nil
}

// clientTLS holds the certificate of the client listeners.
type clientTLS struct {
	config *tls.Config  // nil if TLS is off
	acme   *acmeManager // nil without ACME
}

// startTLS loads the certificate, or prepares ACME. ACME starts with the listeners, which answer its challenges.
func startTLS(_ context.Context, s *Server) error {
	if s.cfg.TLS.Mode != "acme" {
		cert, err := newCertificate(s.cfg.TLS, s.log)
		s.tls = clientTLS{config: cert.config()}
		return err
	}
	if err := os.MkdirAll(s.cfg.DataDir, 0o700); err != nil {
		return fmt.Errorf("cannot create the data directory: %w", err)
	}
	a, err := newACMEManager(s.cfg, s.log)
	if err != nil {
		return err
	}
	s.tls = clientTLS{a.config(), a}
	s.life.onClose(a.close)
	return nil
}
