package whip_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/usage"
	"dragoman/dialects"
	"dragoman/dialects/whip"
)

// LiveKit's ingresses stop working if WHIP is switched off.
func TestEncoderOfAnotherDialectUsesWHIP(t *testing.T) {
	var uses atomic.Int64
	inWorldWith(t, func(o *whip.Options) { o.Env.CountUse = func(usage.Use) { uses.Add(1) } }, func(t *testing.T, w world) {
		r, res := httptest.NewRequest(http.MethodPost, "/w", strings.NewReader(offer("sendonly"))), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/sdp")
		w.service.Endpoint(func(*http.Request) (dialects.WHIPSession, error) {
			return dialects.WHIPSession{Join: bridge.JoinRequest{Room: "demo", Name: "Ingress", Dialect: "livekit"}}, nil
		}).ServeHTTP(res, r)
		if synctest.Wait(); uses.Load() != 1 {
			t.Fatalf("%d uses after the response %d %s", uses.Load(), res.Code, res.Body)
		}
		time.Sleep(time.Minute) // virtual time
		if uses.Load() == 1 {
			t.Error("a running session is no use")
		}
	})
}
