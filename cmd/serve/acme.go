package serve

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"go.uber.org/zap"

	"dragoman/config"
	"dragoman/config/textfile"
)

// acmeManager obtains the node's certificate by ACME (RFC 8555), and renews it. The nodes share certificates and
// challenges through the store, so each of them answers the CA on its existing listeners.
type acmeManager struct {
	cache  *certmagic.Cache
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
	names  []string
	public string // host of http.public_url
	log    *slog.Logger
}

func newACMEManager(c config.Config, storage certmagic.Storage, log *slog.Logger) (*acmeManager, error) {
	a := &acmeManager{log: log}
	for _, name := range c.CertificateNames() {
		a.names = append(a.names, strings.ToLower(name))
	}
	if u, err := url.Parse(c.HTTP.PublicURL); err == nil {
		a.public = u.Hostname()
	}
	trusted, err := readACMERoots(c.TLS.ACME.CAFile)
	if err != nil {
		return nil, err
	}
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil },
		Logger:           zap.NewNop(),
	})
	a.magic = certmagic.New(a.cache, certmagic.Config{
		Storage: storage, Logger: zap.NewNop(),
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

// readACMERoots reads tls.acme.ca_file. It returns nil, which selects the system's CAs, if file is empty.
func readACMERoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("tls.acme.ca_file: %w", err)
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM([]byte(text)) {
		return nil, fmt.Errorf("tls.acme.ca_file: %s contains no PEM certificate", file)
	}
	return trusted, nil
}

// config returns the TLS configuration of a listener. A client without SNI gets the certificate for host or, if
// there is none, for the public URL or the first name.
func (a *acmeManager) config(host string) *tls.Config {
	fallback := a.names[0]
	for _, name := range []string{a.public, host} {
		if name = strings.ToLower(name); slices.Contains(a.names, name) {
			fallback = name
		}
	}
	get := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName == "" {
			named := *hello
			named.ServerName, hello = fallback, &named
		}
		return a.magic.GetCertificate(hello)
	}
	return &tls.Config{GetCertificate: get, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", acmez.ACMETLS1Protocol}}
}

// acmeRetry is the time between attempts to load a certificate while the store fails.
const acmeRetry = 5 * time.Second

// start loads or obtains the certificates in the background. The cache renews them from then on.
func (a *acmeManager) start(life *lifecycle) {
	for _, name := range a.names {
		life.spawn(func(ctx context.Context) {
			// certmagic retries failed orders, but not failures of its storage.
			for err := a.load(ctx, name); err != nil && ctx.Err() == nil; err = a.load(ctx, name) {
				a.log.Warn("cannot load the ACME certificate; retrying", "name", name, "err", err)
				pause(ctx, acmeRetry)
			}
		})
	}
}

func (a *acmeManager) load(ctx context.Context, name string) error {
	if err := a.magic.ObtainCertAsync(ctx, name); err != nil { // blocks; does nothing if the store has a certificate
		return err
	}
	cert, err := a.magic.CacheManagedCertificate(ctx, name)
	if err != nil || !cert.NeedsRenewal(a.magic) {
		return err
	}
	return a.cache.RenewManagedCertificates(ctx)
}

// expiry returns when the first name will have no valid certificate.
func (a *acmeManager) expiry() time.Time {
	var all []time.Time
	for _, name := range a.names {
		last := time.Unix(0, 0)
		for _, c := range a.cache.AllMatchingCertificates(name) {
			if c.Leaf.NotAfter.After(last) {
				last = c.Leaf.NotAfter
			}
		}
		all = append(all, last)
	}
	return slices.MinFunc(all, time.Time.Compare)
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

// close stops renewal.
func (a *acmeManager) close(context.Context) error {
	a.cache.Stop()
	return nil
}

// clientTLS holds the certificate of the client listeners.
type clientTLS struct {
	config *tls.Config  // nil if TLS is off
	acme   *acmeManager // nil without ACME
}

// startTLS loads the certificate, or prepares ACME. ACME starts with the listeners, which answer its challenges.
func startTLS(ctx context.Context, s *Server) error {
	expiry := []metric[time.Time]{certificateMetric()}
	if s.cfg.TLS.Mode != "acme" {
		cert, err := newCertificate(s.cfg.TLS, s.log)
		if s.tls = (clientTLS{config: cert.config()}); cert != nil {
			export(s.metrics, expiry, cert.expiry)
		}
		return err
	}
	if s.db == nil {
		s.tls.config = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New("a dry run has no ACME certificate")
		}}
		return nil
	}
	storage := newACMEStorage(s.db.DB)
	s.life.onClose(storage.close)
	if s.cfg.DataDir != "" {
		if err := storage.importDir(ctx, filepath.Join(s.cfg.DataDir, "acme")); err != nil {
			return fmt.Errorf("cannot copy the ACME certificates from data_dir to the store: %w", err)
		}
	}
	a, err := newACMEManager(s.cfg, storage, s.log)
	if err != nil {
		return err
	}
	s.tls = clientTLS{a.config(""), a}
	s.life.onClose(a.close)
	export(s.metrics, expiry, a.expiry)
	return nil
}
