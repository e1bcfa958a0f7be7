package doctor

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dragoman/cmd/serve"
)

// TestDoctorWithACME covers a node that has no certificate before it runs, and none for its IP address.
func TestDoctorWithACME(t *testing.T) {
	names := make(chan string, 2)
	node := httptest.NewUnstartedServer(http.NotFoundHandler())
	node.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		names <- hello.ServerName
		return nil, nil
	}}
	node.StartTLS()
	defer node.Close()
	c := &checkup{}
	c.cfg.TLS.Mode, c.cfg.HTTP.Listen = "acme", node.Listener.Addr().String()
	c.cfg.HTTP.PublicURL = strings.Replace(node.URL, "127.0.0.1", "localhost", 1)
	contains(t, fmt.Sprint(checkPublic(t.Context(), c, nil)), "warn", "start the node")
	c.running = true
	if found := checkPublic(t.Context(), c, nil); len(names) == 0 || <-names != "localhost" {
		t.Errorf("the node was not contacted with its host name in SNI: %v", found)
	}
}

// TestTURNThatIsSlow checks that a slow TLS handshake is not mistaken for a closed port.
func TestTURNThatIsSlow(t *testing.T) {
	t.Parallel()
	slow := httptest.NewUnstartedServer(http.NotFoundHandler())
	slow.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		<-time.After(probeWait * 11 / 10)
		return nil, nil
	}}
	slow.StartTLS()
	defer slow.Close()
	err := probeTURN(t.Context(), serve.TURNListener{Transport: "tls", Address: slow.Listener.Addr().String()})
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
		t.Errorf("got %v, want a certificate verification error", err)
	}
}
