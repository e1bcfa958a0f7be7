package doctor

import (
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
