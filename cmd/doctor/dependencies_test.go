package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestDoctorUsesDefaultSkewForZero(t *testing.T) {
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", time.Now().Add(-5*time.Second).UTC().Format(http.TimeFormat))
	}))
	defer issuer.Close()
	c := &checkup{}
	c.cfg.OIDC.Issuer = issuer.URL
	if found := checkIssuersClock(t.Context(), c); len(found) > 0 {
		t.Errorf("a skew of 5 s is reported: %v", found)
	}
}

func TestIssuerMustServeItsKeys(t *testing.T) {
	for status, want := range map[int]string{http.StatusOK: "oidc.issuer ok", http.StatusBadGateway: "oidc.issuer warn"} {
		issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
			if r.URL.Path == "/keys" {
				w.WriteHeader(status)
			}
			fmt.Fprintf(w, `{"issuer": "http://%s", "jwks_uri": "http://%[1]s/keys", "keys": []}`, r.Host)
		}))
		c := &checkup{}
		c.cfg.OIDC.Issuer, c.cfg.OIDC.ClientIDs = issuer.URL, []string{"lobby"}
		contains(t, fmt.Sprint(checkDependencies(t.Context(), c)), want, "oidc.skew fail")
		issuer.Close()
	}
}
