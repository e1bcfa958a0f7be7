package serve

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/load"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// expectLiveKitStatus checks the validate route, and then the join.
func (s *Server) expectLiveKitStatus(t *testing.T, identity, sdk string, want int) {
	t.Helper()
	path, query := s.Ports().HTTP+"/livekit/rtc", "?sdk="+sdk+"&access_token="+signLiveKit(t, "devkey", identity)
	validated, _ := get(t, "http://"+path+"/validate"+query)
	ws, r, err := dialerOf(t).DialContext(t.Context(), "ws://"+path+query, nil)
	if r == nil {
		t.Fatal(err)
	}
	joined := r.StatusCode
	if ws != nil {
		joined = http.StatusOK
		t.Cleanup(func() { ws.Close() })
	}
	if validated != want || joined != want {
		t.Errorf("%s: validate has the status %d and the join %d, want %d", identity, validated, joined, want)
	}
}

func TestValidateAgreesWithTheJoinUnderLoad(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		limited(&c)
		s := start(t, c)
		s.expectLiveKitStatus(t, "ann", "js", http.StatusOK)
		s.AddLoad(80)
		s.expectLiveKitStatus(t, "ben", "js", http.StatusOK)
		s.AddLoad(15)
		s.expectLiveKitStatus(t, "eve", "js", http.StatusServiceUnavailable)
		s.expectLiveKitStatus(t, "ann", "js", http.StatusOK)
		if got := s.monitor.load.Refusals(); got != (load.Refusals{Full: 1}) {
			t.Errorf("refusals: %+v", got)
		}
	})
}

func TestEachClientHasItsOwnWait(t *testing.T) {
	s := start(t, free())
	var seconds atomic.Int64
	s.rooms.SetArrivalPolicy(func(_ context.Context, a bridge.Arrival, _ bridge.StandingFunc) (func(bool), error) {
		if a.Auxiliary {
			return func(bool) {}, nil
		}
		seconds.Store(int64(cmp.Or(a.MaxWait, bridge.DefaultMaxWait) / time.Second))
		return nil, bridge.ErrDraining
	})
	expect := func(client string, want int64) {
		if got := seconds.Swap(-1); got != want {
			t.Errorf("%s may be delayed for %d s, want %d s", client, got, want)
		}
	}
	for sdk, want := range map[string]int64{"js": 12, "reactnative": 12, "swift": 7, "android": 7, "flutter": 7, "go": 3, "python": 3, "": 3} {
		s.expectLiveKitStatus(t, "ann", sdk, http.StatusServiceUnavailable)
		expect("the SDK "+sdk, want)
	}
	for _, d := range driver.Dialects() {
		p := d.New(driver.Options{Addr: s.Ports().HTTP, Path: "/" + d.Name, Name: "Ben", Media: synth.Config{Sparse: true, FewCodecs: true}})
		err := p.Join(t.Context(), "new-"+d.Name, bridge.NoRole)
		if err == nil && d.JoinsByMedia {
			p.Publish(t.Context(), bridge.Camera)
		}
		p.Close()
		expect(d.Name, map[string]int64{"ahoy": 12, "asn": 3, "nkmedia": 4, "k3k": 8, "livekit": 3, "spreed": 9}[d.Name])
	}
}
