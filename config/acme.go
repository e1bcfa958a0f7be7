package config

import (
	"net/netip"
	"net/url"
	"slices"
)

// CertificateNames returns the host names for which the node needs a certificate.
func (c *Config) CertificateNames() (names []string) {
	add := func(name string) {
		if _, err := netip.ParseAddr(name); err != nil && name != "" && name != "localhost" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if names = slices.Clone(c.TLS.ACME.Names); len(names) == 0 {
		if u, err := url.Parse(c.HTTP.PublicURL); err == nil {
			add(u.Hostname())
		}
		for _, d := range c.Dialects {
			if d.Enabled {
				for _, h := range d.Hosts {
					add(h)
				}
			}
		}
	}
	if turn := c.Media.TURN; turn.TLS != "" && turn.CertFile == "" && len(names) > 0 {
		add(turn.Host)
	}
	return names
}

// checkACME checks that a certificate can be requested and stored.
func (c *Config) checkACME(p *Problems) {
	if c.TLS.Mode != "acme" {
		return
	}
	a := c.TLS.ACME
	if len(c.CertificateNames()) == 0 {
		p.addf("tls.acme.names", "is empty, and http.public_url has no host name: set one of them to the name that the certificate is for")
	}
	if c.DataDir == "" && c.Store.URL == "" {
		p.addf("data_dir", "is missing: the ACME certificate must be stored, or repeated requests will soon hit the CA's rate limit")
	}
	if a.Directory != "" {
		if u, err := url.Parse(a.Directory); err != nil || u.Scheme != "https" || u.Host == "" {
			p.addf("tls.acme.directory", "%q is not a URL like https://acme.example.org/directory", a.Directory)
		}
	}
	if a.HTTPListen != "" {
		p.checkAddress("tls.acme.http_listen", a.HTTPListen)
	}
}
