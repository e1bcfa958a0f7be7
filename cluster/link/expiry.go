package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"time"
)

// maxRenewalNotice is the longest time before a certificate's expiry in which its renewal is overdue.
const maxRenewalNotice = 14 * 24 * time.Hour

// Deadlines are the dates of a certificate that the doctor and the alert rules check.
type Deadlines struct {
	Renewal time.Time // from then on, the renewal is overdue
	Expiry  time.Time
}

// DeadlinesOf returns the earliest deadlines of one or more certificates. A renewal is overdue in the last quarter of
// the lifetime, but for at most maxRenewalNotice. ACME clients renew earlier, with a third of the lifetime left.
func DeadlinesOf(certs ...*x509.Certificate) (first Deadlines) {
	for i, c := range certs {
		renewal := c.NotAfter.Add(-min(maxRenewalNotice, c.NotAfter.Sub(c.NotBefore)/4))
		if i == 0 || renewal.Before(first.Renewal) {
			first.Renewal = renewal
		}
		if i == 0 || c.NotAfter.Before(first.Expiry) {
			first.Expiry = c.NotAfter
		}
	}
	return first
}

// findChain returns a certificate, followed by its issuers. Of several certificates of one issuer, the latest counts.
// x509's Verify would return no chain once it has expired.
func findChain(own tls.Certificate, caPEM []byte) []*x509.Certificate {
	issuers := parseIssuers(own, caPEM)
	slices.SortFunc(issuers, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	chain := []*x509.Certificate{own.Leaf}
	for range issuers {
		cert := chain[len(chain)-1]
		i := slices.IndexFunc(issuers, func(issuer *x509.Certificate) bool { return cert.CheckSignatureFrom(issuer) == nil })
		if i < 0 || issuers[i].Equal(cert) {
			break
		}
		chain = append(chain, issuers[i])
	}
	return chain
}

// parseIssuers returns the intermediate and the CA certificates.
func parseIssuers(own tls.Certificate, caPEM []byte) (issuers []*x509.Certificate) {
	encoded := slices.Clone(own.Certificate[1:])
	for block, rest := pem.Decode(caPEM); block != nil; block, rest = pem.Decode(rest) {
		encoded = append(encoded, block.Bytes)
	}
	for _, der := range encoded {
		if cert, err := x509.ParseCertificate(der); err == nil {
			issuers = append(issuers, cert)
		}
	}
	return issuers
}
