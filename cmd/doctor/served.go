package doctor

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	servedCertificate = "served certificate"
	renewAdvice       = "renew it, and reload the server that terminates TLS"
	privateCAAdvice   = "for a private CA, copy its certificate to /usr/local/share/ca-certificates/NAME.crt and run update-ca-certificates " +
		"(Debian, Ubuntu), or run the doctor with SSL_CERT_FILE=FILE"
)

// describeRejection explains why clients reject the certificate that is served for a host.
func describeRejection(host string, rejected *tls.CertificateVerificationError) Finding {
	f := Finding{servedCertificate, "fail", "clients reject the certificate of " + host + ": " + rejected.Err.Error(), "obtain a certificate from a public CA"}
	_, wrongName := errors.AsType[x509.HostnameError](rejected.Err)
	_, unknown := errors.AsType[x509.UnknownAuthorityError](rejected.Err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](rejected.Err)
	switch chain := rejected.UnverifiedCertificates; {
	case wrongName:
		f.Advice = "serve a certificate that includes " + host + ", and check that its DNS record points at this node's proxy"
	case isInvalid && invalid.Reason == x509.Expired:
		f.Advice = renewAdvice
	case unknown && len(chain) == 1 && chain[0].Issuer.String() != chain[0].Subject.String():
		f.Advice = "serve the full chain (fullchain.pem), not only the certificate; " + privateCAAdvice
	case unknown:
		f.Advice += "; " + privateCAAdvice
	}
	return f
}

// checkServedExpiry warns of a certificate whose renewal is overdue.
func checkServedExpiry(host string, leaf *x509.Certificate, now time.Time) Finding {
	if isRenewalOverdue(leaf, now) {
		return Finding{servedCertificate, "warn", "the certificate of " + host + " expires on " + leaf.NotAfter.Format(time.DateTime), renewAdvice}
	}
	return Finding{servedCertificate, "ok", "is trusted for " + host + " until " + leaf.NotAfter.Format(time.DateOnly), ""}
}

// checkPolicies reports response headers that deny media capture to the pages of an origin.
func checkPolicies(origin string, h http.Header) (found []Finding) {
	for _, name := range []string{"Permissions-Policy", "Feature-Policy"} {
		allowed := parsePolicy(h.Values(name))
		for _, f := range []struct{ feature, grade string }{{"camera", "fail"}, {"microphone", "fail"}, {"display-capture", "warn"}} {
			list, limited := allowed[f.feature]
			if limited && !slices.ContainsFunc(list, func(o string) bool { return o == "*" || o == "self" || coversOrigin(o, origin) }) {
				found = append(found, Finding{
					"headers", f.grade, "the header " + name + " at " + origin + " blocks " + f.feature + " in browsers",
					"remove the header in the reverse proxy, or allow " + f.feature + " for self",
				})
			}
		}
	}
	return found
}

// coversOrigin reports whether an entry of an allowlist, which may have a wildcard subdomain, matches an origin.
func coversOrigin(entry, origin string) bool {
	scheme, domain, wildcard := strings.Cut(strings.TrimSuffix(entry, "/"), "*")
	return scheme == origin || wildcard && strings.HasPrefix(origin, scheme) && strings.HasSuffix(origin, domain)
}

// parsePolicy returns the allowlist of each feature, from either header's syntax. The last entry for a feature wins.
func parsePolicy(values []string) map[string][]string {
	allowed := map[string][]string{}
	for _, entry := range strings.FieldsFunc(strings.Join(values, ","), func(r rune) bool { return r == ',' || r == ';' }) {
		if words := strings.FieldsFunc(entry, func(r rune) bool { return strings.ContainsRune("=()'\" \t", r) }); len(words) > 0 {
			allowed[words[0]] = words[1:]
		}
	}
	return allowed
}
