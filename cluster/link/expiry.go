package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"time"
)

// findExpiry returns the earliest expiry in a certificate's chain. Of several certificates of one issuer, the latest counts.
// x509's Verify would return no chain once it has expired.
func findExpiry(own tls.Certificate, caPEM []byte) time.Time {
	issuers := parseIssuers(own, caPEM)
	slices.SortFunc(issuers, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	cert, expiry := own.Leaf, own.Leaf.NotAfter
	for range issuers {
		i := slices.IndexFunc(issuers, func(issuer *x509.Certificate) bool { return cert.CheckSignatureFrom(issuer) == nil })
		if i < 0 || issuers[i] == cert {
			break
		}
		cert = issuers[i]
		if cert.NotAfter.Before(expiry) {
			expiry = cert.NotAfter
		}
	}
	return expiry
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
