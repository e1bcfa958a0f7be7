package doctor

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/netip"
	"net/url"
	"time"

	"dragoman/cluster/link"
	"dragoman/dialects/all"
)

// checkCertificate checks the certificate as a client would.
func checkCertificate(_ context.Context, c *checkup) []Finding {
	const what = "certificate"
	if c.cfg.TLS.Mode != "files" {
		return nil
	}
	pair, err := link.ReadPair(c.cfg.TLS.CertFile, c.cfg.TLS.KeyFile)
	if err != nil {
		return []Finding{{what, "fail", err.Error(), "tls.cert_file must contain the certificate and its chain, and tls.key_file the matching private key"}}
	}
	leaf := pair.Leaf
	found := []Finding{checkValidity(what, leaf, c.now, "renew it; the node reloads it automatically")}
	if len(pair.Certificate) == 1 && leaf.Issuer.String() != leaf.Subject.String() {
		found = append(found, Finding{what, "warn", "has no chain: some clients will not trust it", "append the issuer's certificates to tls.cert_file"})
	}
	return append(found, checkHostNames(c, leaf)...)
}

// checkValidity grades a certificate's dates. renewal is the advice for one that expires.
func checkValidity(what string, cert *x509.Certificate, now time.Time, renewal string) Finding {
	switch {
	case now.Before(cert.NotBefore):
		return Finding{what, "fail", "is not valid before " + cert.NotBefore.Format(time.DateTime), "check this host's clock"}
	case now.After(cert.NotAfter):
		return Finding{what, "fail", "expired on " + cert.NotAfter.Format(time.DateTime), renewal}
	case isRenewalOverdue(cert, now):
		return Finding{what, "warn", describeExpiry(cert.NotAfter, now), renewal}
	default:
		return Finding{what, "ok", "is valid until " + cert.NotAfter.Format(time.DateOnly), ""}
	}
}

func isRenewalOverdue(cert *x509.Certificate, now time.Time) bool {
	return now.After(link.DeadlinesOf(cert).Renewal)
}

func describeExpiry(expiry, now time.Time) string {
	if days := int(expiry.Sub(now).Hours() / 24); days > 1 {
		return fmt.Sprintf("expires in %d days", days)
	}
	return "expires on " + expiry.Format(time.DateTime)
}

// checkHostNames reports the configured host names that the certificate does not cover.
func checkHostNames(c *checkup, leaf *x509.Certificate) (found []Finding) {
	var hosts []string
	if u, err := url.Parse(c.cfg.HTTP.PublicURL); err == nil && u.Hostname() != "" {
		hosts = append(hosts, u.Hostname())
	}
	for _, d := range c.cfg.Dialects {
		if d.Enabled {
			hosts = append(hosts, d.Hosts...)
		}
	}
	for _, h := range hosts {
		if err := leaf.VerifyHostname(h); err != nil {
			found = append(found, Finding{"certificate", "fail", "is not valid for " + h, "obtain a certificate that includes this name"})
		}
	}
	return append(found, checkSubdomains(c, leaf)...)
}

// checkSubdomains reports uncovered subdomains that clients derive from the public host name.
func checkSubdomains(c *checkup, leaf *x509.Certificate) (found []Finding) {
	public := c.publicEndpoints().Public
	if public == nil {
		return nil
	}
	if _, err := netip.ParseAddr(public.Hostname()); err == nil {
		return nil // an IP address has no subdomains
	}
	for _, e := range all.List() {
		name := e.Label + "." + public.Hostname()
		if e.Label != "" && c.dialectEnabled(e.New().Name()) && leaf.VerifyHostname(name) != nil {
			found = append(found, Finding{
				"certificate", "warn", "is not valid for " + name + ": " + e.Title + " clients connect to this name when they open a link",
				"obtain a certificate that includes this name, and point its DNS record at this node",
			})
		}
	}
	return found
}
