package certs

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
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"go.uber.org/zap"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cluster/link"
	"dragoman/cmd/serve/listen"
	"dragoman/config"
	"dragoman/config/textfile"
)

// ACME obtains the node's certificate by ACME (RFC 8555), and renews it. The nodes share certificates and
// challenges through the store, so each of them answers the CA on its existing listeners.
type ACME struct {
	storage *acmeStorage
	cache   *certmagic.Cache
	magic   *certmagic.Config
	issuer  *certmagic.ACMEIssuer
	names   []string
	public  string // host of http.public_url
	log     *slog.Logger
}

// NewACME prepares ACME without contacting the CA. The caller must call Close.
func NewACME(ctx context.Context, c config.Config, db *store.DB, log *slog.Logger) (*ACME, error) {
	a := &ACME{storage: newACMEStorage(db), log: log}
	if c.DataDir != "" {
		if err := a.storage.importDir(ctx, filepath.Join(c.DataDir, "acme")); err != nil {
			return nil, errors.Join(fmt.Errorf("cannot copy the ACME certificates from data_dir to the store: %w", err), a.storage.close(ctx))
		}
	}
	for _, name := range c.CertificateNames() {
		a.names = append(a.names, strings.ToLower(name))
	}
	if u, err := url.Parse(c.HTTP.PublicURL); err == nil {
		a.public = u.Hostname()
	}
	trusted, err := ReadACMERoots(c.TLS.ACME.CAFile)
	if err != nil {
		return nil, err
	}
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil },
		Logger:           zap.NewNop(),
	})
	a.magic = certmagic.New(a.cache, certmagic.Config{
		Storage: a.storage, Logger: zap.NewNop(),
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
		ListenHost:     listen.HostOf(c.HTTP.Listen).String(),
		AltTLSALPNPort: int(listen.PortOf(c.HTTP.Listen)), AltHTTPPort: int(listen.PortOf(c.TLS.ACME.HTTPListen)),
	})
	a.magic.Issuers = []certmagic.Issuer{a.issuer}
	return a, nil
}

// ReadACMERoots reads tls.acme.ca_file. It returns nil, which selects the system's CAs, if file is empty.
func ReadACMERoots(file string) (*x509.CertPool, error) {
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

// Config returns the TLS configuration of a listener. A client without SNI gets the certificate for host or, if
// there is none, for the public URL or the first name.
func (a *ACME) Config(host string) *tls.Config {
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

// Obtain loads or orders the certificates, and returns when it has all or ctx ends. They are renewed until Close.
func (a *ACME) Obtain(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, name := range a.names {
		wg.Go(func() {
			// certmagic retries failed orders, but not failures of its storage.
			for err := a.load(ctx, name); err != nil && ctx.Err() == nil; err = a.load(ctx, name) {
				a.log.Warn("cannot load the ACME certificate; retrying", "name", name, "err", err)
				bridge.Sleep(ctx, acmeRetry)
			}
		})
	}
}

func (a *ACME) load(ctx context.Context, name string) error {
	if err := a.magic.ObtainCertAsync(ctx, name); err != nil { // blocks; does nothing if the store has a certificate
		return err
	}
	cert, err := a.magic.CacheManagedCertificate(ctx, name)
	if err != nil || !cert.NeedsRenewal(a.magic) {
		return err
	}
	return a.cache.RenewManagedCertificates(ctx)
}

// Deadlines returns the earliest deadlines of all names. They are the Unix epoch while a name has no certificate.
func (a *ACME) Deadlines() link.Deadlines {
	var all []*x509.Certificate
	for _, name := range a.names {
		latest := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Unix(0, 0)}
		for _, c := range a.cache.AllMatchingCertificates(name) {
			if c.Leaf.NotAfter.After(latest.NotAfter) {
				latest = c.Leaf
			}
		}
		all = append(all, latest)
	}
	return link.DeadlinesOf(all...)
}

// HTTPHandler answers HTTP-01 challenges and redirects all other requests to HTTPS.
func (a *ACME) HTTPHandler() http.Handler {
	return a.issuer.HTTPChallengeHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		http.Redirect(w, r, "https://"+host+"/"+strings.TrimLeft(r.URL.RequestURI(), "/"), http.StatusMovedPermanently)
	}))
}

// Close stops renewal, and releases this node's locks.
func (a *ACME) Close(ctx context.Context) error {
	a.cache.Stop()
	return a.storage.close(ctx)
}
