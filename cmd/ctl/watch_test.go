package ctl

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/memnet"
)

// serveInMemory returns a client of a node that needs an hour for each request. livez handles its liveness checks.
func serveInMemory(t *testing.T, livez http.HandlerFunc) *Client {
	mux, addr := http.NewServeMux(), &net.TCPAddr{}
	mux.Handle("/livez", livez)
	mux.HandleFunc("/", workForAnHour)
	l, server := memnet.NewListener(addr, 1), &http.Server{Handler: mux}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		near, far := memnet.Pipe(addr, addr, 1<<16, func() bool { return true })
		return near, l.Offer(ctx, far)
	}
	return &Client{Base: "http://node.test", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
}

func workForAnHour(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	if !pause(r.Context(), time.Hour) {
		panic(http.ErrAbortHandler) //nolint:forbidigo // a return would send an empty response, which the client may still read
	}
	io.WriteString(w, "{}")
}

func respondWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func errorOf[T any](_ T, err error) error { return err }

type progressLog struct {
	waited  time.Duration
	cleared bool
}

func (p *progressLog) Show(waited time.Duration) { p.waited, p.cleared = waited, false }
func (p *progressLog) Clear()                    { p.cleared = true }

func TestRequestsWaitForALiveNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, checks := t.Context(), make(chan int, 1)
		checks <- 0
		c := serveInMemory(t, func(w http.ResponseWriter, _ *http.Request) {
			n := <-checks
			if checks <- n + 1; n%5 != 0 { // a busy host
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		for name, request := range map[string]func() error{
			"revoke":     func() error { return errorOf(c.Revoke(ctx, admin.Revoke{})) },
			"restore":    func() error { return errorOf(c.Restore(ctx, admin.Restore{})) },
			"transfer":   func() error { return errorOf(c.TransferUser(ctx, admin.UserTransfer{})) },
			"users":      func() error { return errorOf(c.Users(ctx, "")) },
			"history":    func() error { return errorOf(c.SearchHistory(ctx, admin.HistorySearch{})) },
			"recordings": func() error { return errorOf(c.Recordings(ctx, recording.Filter{})) },
			"purge":      func() error { return c.PurgeRoom(ctx, "a") },
			"download":   func() error { return c.DownloadTranscript(ctx, "a", io.Discard) },
		} {
			var p progressLog
			c.Progress = &p
			if err := request(); err != nil || p.waited < time.Hour-time.Second || !p.cleared {
				t.Errorf("%s: %v, progress %+v", name, err, p)
			}
		}
	})
}

func TestRequestsToAHungNode(t *testing.T) {
	for name, livez := range map[string]http.HandlerFunc{"silent": workForAnHour, "unhealthy": respondWith(http.StatusServiceUnavailable)} {
		synctest.Test(t, func(t *testing.T) {
			c, start := serveInMemory(t, livez), time.Now()
			_, err := c.Users(t.Context(), "")
			if u, ok := errors.AsType[*Unreachable](err); !ok || !u.Connected || time.Since(start) != maxSilence {
				t.Errorf("%s: a query: %v after %v", name, err, time.Since(start))
			}
			_, err = c.Revoke(t.Context(), admin.Revoke{})
			if _, ok := errors.AsType[*Interrupted](err); !ok || time.Since(start) != 2*maxSilence {
				t.Errorf("%s: a change: %v after %v", name, err, time.Since(start))
			}
			_, err = c.Users(t.Context(), "")
			if _, ok := errors.AsType[*Interrupted](err); !ok {
				t.Errorf("%s: a query after a change: %v", name, err)
			}
		})
	}
}

func TestStatusRequestsFailPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), serveInMemory(t, respondWith(http.StatusOK))
		for name, request := range map[string]func() error{
			"readyz":  func() error { return c.Health(ctx, "readyz") },
			"rooms":   func() error { return errorOf(c.AllRooms(ctx)) },
			"nodes":   func() error { return errorOf(c.Nodes(ctx)) },
			"pending": func() error { return errorOf(c.Pending(ctx)) },
		} {
			start, err := time.Now(), request()
			if _, ok := errors.AsType[*Unreachable](err); !ok || time.Since(start) != promptTimeout {
				t.Errorf("%s: %v after %v", name, err, time.Since(start))
			}
		}
	})
}
