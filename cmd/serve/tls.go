package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"dragoman/cmd/serve/certs"
)

// clientTLS holds the certificate of the client listeners.
type clientTLS struct {
	config *tls.Config // nil if TLS is off
	acme   *certs.ACME // nil without ACME
}

// startTLS loads the certificate, or prepares ACME. ACME starts with the listeners, which answer its challenges.
func startTLS(ctx context.Context, s *Server) error {
	expiry := []metric[time.Time]{certificateMetric()}
	switch c := s.cfg.TLS; {
	case c.Mode == "off":
		return nil
	case c.Mode != "acme":
		cert, err := certs.ReadFiles(c.CertFile, c.KeyFile, s.log)
		if err == nil {
			s.tls.config = cert.Config()
			export(s.metrics, expiry, cert.Expiry)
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
	export(s.metrics, expiry, a.Expiry)
	return nil
}

func certificateMetric() metric[time.Time] {
	return newMetric(gauge, "certificate_expiry_timestamp_seconds",
		"Unix time at which the TLS certificate expires. With ACME, the earliest of all names, or 0 while a name has no certificate.", time.Time.Unix)
}

func turnCertificateMetric() metric[time.Time] {
	return newMetric(gauge, "turn_certificate_expiry_timestamp_seconds", "Unix time at which the certificate in media.turn.cert_file expires.", time.Time.Unix)
}

func linkCertificateMetric() metric[time.Time] {
	return newMetric(gauge, "cluster_certificate_expiry_timestamp_seconds",
		"Unix time at which the loaded certificate of cluster.link.cert_file, or one of its issuers, expires.", time.Time.Unix)
}
