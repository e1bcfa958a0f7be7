package gate_test

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

// The issuer may be down when the server starts.
func TestIssuerDownAtStartup(t *testing.T) {
	inScene(t, func(s *scene) {
		good := s.login(oidctest.Mustang).ID
		if err := s.i.Stop(); err != nil {
			s.Fatal(err)
		}
		for range 10 * 60 { // ten minutes
			g, err := s.id(good)
			s.expectResult("down", g, err, bridge.Unavailable, "provider is unavailable")
			time.Sleep(time.Second) // synctest
		}
		// Discovery is attempted after 0, 1, 3, 7, 15, 31 and 63 s, and then every minute.
		if n := s.o.Stats().Discoveries; n != 15 {
			s.Errorf("%d discovery requests", n)
		}
		if n := strings.Count(s.log.String(), "discovery failed"); n != 15 {
			s.Errorf("the failure was logged %d times, want 15", n)
		}
		if err := s.i.Resume(); err != nil {
			s.Fatal(err)
		}
		time.Sleep(time.Minute) // synctest
		g, err := s.id(good)
		s.expectResult("up", g, err, 0, "")
	})
}

// If the issuer goes down later, the cached keys stay valid and requests are delayed by at most one timeout.
func TestIssuerDownLater(t *testing.T) {
	for what, down := range map[string]func(*scene) error{
		"down":    func(s *scene) error { return s.i.Stop() },
		"hanging": func(s *scene) error { s.i.Instead(oidctest.Discovery, hang); return nil },
	} {
		inScene(t, func(s *scene) {
			good := s.login(oidctest.Mustang).ID
			g, err := s.id(good)
			s.expectResult("at first", g, err, 0, "")
			if err := down(s); err != nil {
				s.Fatal(err)
			}
			var waited time.Duration
			for range 100 {
				time.Sleep(time.Minute) // synctest
				start := time.Now()
				g, err := s.id(good)
				s.expectResult(what, g, err, 0, "")
				waited = max(waited, time.Since(start))
			}
			if n := s.o.Stats(); n.Discoveries < 10 || n.KeyFetches != 1 || waited > 5*time.Second {
				s.Errorf("counted %+v, waited %v", n, waited)
			}
			s.i.Instead(oidctest.Discovery, nil)
			if err := s.i.Resume(); err != nil {
				s.Fatal(err)
			}
			if err := s.i.Rotate("ES256"); err != nil {
				s.Fatal(err)
			}
			g, err = s.id(s.login(oidctest.Mustang).ID)
			s.expectResult("up again", g, err, 0, "")
		})
	}
}

// A request does not wait while another one refreshes the discovery document.
func TestDiscoveryRefreshDoesNotBlockOthers(t *testing.T) {
	inScene(t, func(s *scene) {
		good := bridge.Secret(s.login(oidctest.Mustang).ID)
		if _, err := s.id(string(good)); err != nil {
			s.Fatal(err)
		}
		time.Sleep(time.Hour + time.Second) // synctest
		s.i.Instead(oidctest.Discovery, hang)
		var asks sync.WaitGroup
		asks.Go(func() {
			g, err := s.o.ByIDToken(s.Context(), good)
			s.expectResult("the refreshing request", g, err, 0, "")
		})
		synctest.Wait()
		s.within(0, func() {
			g, err := s.id(string(good))
			s.expectResult("a concurrent request", g, err, 0, "")
		})
		asks.Wait()
		if n := s.o.Stats().Discoveries; n != 2 {
			s.Errorf("%d discovery requests", n)
		}
	})
}

// The discovery document is cached for an hour. The keys stay cached unless jwks_uri changes.
func TestDiscoveryRefresh(t *testing.T) {
	inScene(t, func(s *scene) {
		good := s.login(oidctest.Mustang).ID
		asked := func(discoveries, keys uint64) {
			s.Helper()
			g, err := s.id(good)
			s.expectResult("a good one", g, err, 0, "")
			if n := s.o.Stats(); n.Discoveries != discoveries || n.KeyFetches != keys {
				s.Errorf("counted %+v", n)
			}
		}
		asked(1, 1)
		time.Sleep(time.Hour - time.Second) // synctest
		asked(1, 1)
		time.Sleep(2 * time.Second) // synctest
		asked(2, 1)
		// jwks_uri changes.
		s.i.Instead(oidctest.Discovery, respondWith(http.StatusOK, `{"issuer":"`+s.i.URL()+`","jwks_uri":"`+s.i.URL()+`/elsewhere"}`))
		s.i.Instead("/elsewhere", func(w http.ResponseWriter, r *http.Request) {
			moved := r.Clone(r.Context())
			moved.URL.Path = oidctest.Keys
			s.i.ServeHTTP(w, moved)
		})
		time.Sleep(time.Hour) // synctest
		asked(3, 2)
		if s.i.Asked("/elsewhere") != 1 {
			s.Error("the new jwks_uri was not requested exactly once")
		}
	})
}

// Invalid discovery documents result in Unavailable.
func TestBadDiscovery(t *testing.T) {
	const issuer = `"issuer":"https://login.example.org"`
	for what, c := range map[string]struct {
		h   http.HandlerFunc
		why string
	}{
		"an error":         {respondWith(http.StatusNotFound, strings.Repeat("x", 9999)), "404"},
		"a page":           {respondWith(http.StatusOK, "<html>"+strings.Repeat("x", 9999)), "failed to decode"},
		"a long answer":    {respondWith(http.StatusOK, `{`+strings.Repeat(" ", 2<<20)+issuer+`,"jwks_uri":"https://login.example.org/keys"}`), "too large"},
		"another issuer":   {respondWith(http.StatusOK, `{"issuer":"https://login.example.com"}`), "login.example.com"},
		"no keys":          {respondWith(http.StatusOK, `{`+issuer+`}`), "jwks_uri"},
		"no introspection": {respondWith(http.StatusOK, `{`+issuer+`,"jwks_uri":"https://login.example.org/keys"}`), "introspection_endpoint"},
		"a wrong type":     {respondWith(http.StatusOK, `{`+issuer+`,"introspection_endpoint":5}`), "introspection_endpoint"},
		"no answer":        {hang, "deadline exceeded"},
	} {
		inScene(t, func(s *scene) {
			good := s.login(oidctest.Mustang).ID
			s.i.Instead(oidctest.Discovery, c.h)
			s.within(5*time.Second, func() {
				g, err := s.id(good)
				s.expectResult(what, g, err, bridge.Unavailable, c.why)
			})
			s.i.Instead(oidctest.Discovery, nil)
			g, err := s.id(good)
			s.expectResult(what+", a moment ago", g, err, bridge.Unavailable, c.why)
			time.Sleep(time.Second) // synctest
			g, err = s.id(good)
			s.expectResult("no more", g, err, 0, "")
		}, withIntrospection)
	}
}

// Concurrent requests share one discovery request.
func TestConcurrentRequestsShareDiscovery(t *testing.T) {
	inScene(t, func(s *scene) {
		good := bridge.Secret(s.login(oidctest.Mustang).ID)
		release := make(chan struct{})
		s.i.Instead(oidctest.Discovery, func(w http.ResponseWriter, r *http.Request) {
			<-release
			s.i.Instead(oidctest.Discovery, nil)
			s.i.ServeHTTP(w, r)
		})
		ctx := s.contextWithTimeout(time.Second)
		var all sync.WaitGroup
		var left atomic.Int32
		for n := range 100 {
			synctest.Wait() // let the first goroutine start the discovery
			all.Go(func() {
				if n%10 == 5 {
					g, err := s.o.ByIDToken(ctx, good)
					s.expectResult("a request with a short deadline", g, err, bridge.Unavailable, "")
					left.Add(1)
					return
				}
				g, err := s.o.ByIDToken(s.Context(), good)
				s.expectResult("one of many", g, err, 0, "")
			})
		}
		synctest.Wait()
		time.Sleep(2 * time.Second) // synctest
		if left.Load() != 10 {
			s.Errorf("%d have left", left.Load())
		}
		close(release)
		all.Wait()
		if n := s.o.Stats(); n.Discoveries != 1 || n.KeyFetches > 5 || n.Throttled+n.Refused > 0 {
			s.Errorf("counted %+v", n)
		}
	})
}

// The discovery request continues for the other clients if the client that started it cancels.
func TestDiscoverySurvivesCancellation(t *testing.T) {
	inScene(t, func(s *scene) {
		good := bridge.Secret(s.login(oidctest.Mustang).ID)
		answer := make(chan struct{})
		s.i.Instead(oidctest.Discovery, func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-answer:
				s.i.Instead(oidctest.Discovery, nil)
				s.i.ServeHTTP(w, r)
			case <-r.Context().Done():
			}
		})
		ctx := s.contextWithTimeout(time.Second)
		var all sync.WaitGroup
		all.Go(func() {
			// The result does not matter, because the client is gone.
			_, _ = s.o.ByIDToken(ctx, good)
		})
		synctest.Wait()
		all.Go(func() {
			g, err := s.o.ByIDToken(s.Context(), good)
			s.expectResult("the waiting request", g, err, 0, "")
		})
		time.Sleep(2 * time.Second) // synctest
		close(answer)
		all.Wait()
		if n := s.o.Stats().Discoveries; n != 1 {
			s.Errorf("%d discovery requests", n)
		}
	})
}

// TestOIDCOverNetwork uses a real network connection, many clients and an issuer that restarts.
func TestOIDCOverNetwork(t *testing.T) {
	i, err := oidctest.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer i.Stop()
	cfg := config(i.URL())
	withIntrospection(&cfg)
	cfg.Transport = &http.Transport{}
	o, err := gate.NewOIDC(cfg)
	if err != nil {
		t.Fatal(err)
	}
	round := func() error {
		got, err := i.Client(oidctest.Frontend).Code(t.Context(), "ann", "ann's word")
		if err != nil {
			return err
		}
		_, err1 := o.ByIDToken(t.Context(), bridge.Secret(got.ID))
		_, err2 := o.ByAccessToken(t.Context(), bridge.Secret(got.Access))
		_, err3 := o.ByAccessToken(t.Context(), bridge.Secret(got.Access))
		return errors.Join(err1, err2, err3)
	}
	many := func() {
		t.Helper()
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				if err := round(); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	}
	many()
	if n := o.Stats(); n.Discoveries != 1 || n.KeyFetches > 5 || n.Introspections != 20 || n.Remembered != 20 || n.Refused != 0 {
		t.Errorf("counted %+v", n)
	}
	if err := i.Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := o.ByAccessToken(t.Context(), "opaque"); bridge.CodeOf(err) != bridge.Unavailable {
		t.Errorf("%v", err)
	}
	if err := i.Resume(); err != nil {
		t.Fatal(err)
	}
	if err := i.Rotate("ES256"); err != nil {
		t.Fatal(err)
	}
	many()
}
