package serve

import (
	"context"
	"crypto/tls"
	"errors"

	"dragoman/cluster/link"
	"dragoman/cmd/serve/certs"
)

// clientTLS holds the certificate of the client listeners.
type clientTLS struct {
	config *tls.Config // nil if TLS is off
	acme   *certs.ACME // nil without ACME
}

// startTLS loads the certificate, or prepares ACME. ACME starts with the listeners, which answer its challenges.
func startTLS(ctx context.Context, s *Server) error {
	switch c := s.cfg.TLS; {
	case c.Mode == "off":
		return nil
	case c.Mode != "acme":
		cert, err := certs.ReadFiles(c.CertFile, c.KeyFile, s.log)
		if err == nil {
			s.tls.config = cert.Config()
			export(s.metrics, certificateMetrics(), cert.Deadlines)
		}
		return err
	case s.db == nil:
		s.tls.config = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New("a dry run has no ACME certificate")
		}}
		return nil
	}
	var a *certs.ACME
	err := s.runStoreStep(ctx, func() (err error) {
		a, err = certs.NewACME(ctx, s.cfg, s.db.DB, s.log)
		return err
	})
	if err != nil {
		return err
	}
	s.tls = clientTLS{a.Config(""), a}
	s.life.onClose(a.Close)
	export(s.metrics, certificateMetrics(), a.Deadlines)
	return nil
}

func certificateMetrics() []metric[link.Deadlines] {
	const acme = " With ACME, the earliest of all names, or 0 while a name has no certificate."
	return []metric[link.Deadlines]{
		newMetric(gauge, "certificate_expiry_timestamp_seconds", "Unix time at which the TLS certificate expires."+acme, expiryTime),
		newMetric(gauge, "certificate_renewal_deadline_timestamp_seconds", "Unix time from which the renewal of the TLS certificate is overdue."+acme, renewalTime),
	}
}

func turnCertificateMetrics() []metric[link.Deadlines] {
	return []metric[link.Deadlines]{
		newMetric(gauge, "turn_certificate_expiry_timestamp_seconds", "Unix time at which the certificate in media.turn.cert_file expires.", expiryTime),
		newMetric(gauge, "turn_certificate_renewal_deadline_timestamp_seconds",
			"Unix time from which the renewal of the certificate in media.turn.cert_file is overdue.", renewalTime),
	}
}

func linkCertificateMetrics() []metric[link.Deadlines] {
	return []metric[link.Deadlines]{
		newMetric(gauge, "cluster_certificate_expiry_timestamp_seconds",
			"Unix time at which the loaded certificate of cluster.link.cert_file, or one of its issuers, expires.", expiryTime),
		newMetric(gauge, "cluster_certificate_renewal_deadline_timestamp_seconds",
			"Unix time from which the renewal of the loaded certificate of cluster.link.cert_file, or of one of its issuers, is overdue.", renewalTime),
	}
}

func expiryTime(d link.Deadlines) int64  { return d.Expiry.Unix() }
func renewalTime(d link.Deadlines) int64 { return d.Renewal.Unix() }
