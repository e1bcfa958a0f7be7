//go:build long && !race

package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/e2e/node"
)

// TestFailedScriptDownload expects a hint instead of a blank page, and no hint after a reload.
func TestFailedScriptDownload(t *testing.T) {
	t.Parallel()
	const hint = `getComputedStyle(document.querySelector("main"), "::before")`
	server := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Start(t, node.Options{}).Ports().HTTP})
	for name, path := range map[string]string{"entrance": "/", "home": "/lobby/home/"} {
		t.Run(name, func(t *testing.T) {
			var repaired atomic.Bool
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !repaired.Load() && strings.HasSuffix(r.URL.Path, ".js") {
					w.WriteHeader(http.StatusBadGateway)
					return
				}
				server.ServeHTTP(w, r)
			}))
			t.Cleanup(proxy.Close)
			g := &guest{T: t, Tab: chromium.tab(t, name), name: name, dialect: "lobby"}
			check(t, g.Open(t.Context(), proxy.URL+path))
			g.waitFor(hint + `.content.includes("reload") && ` + hint + `.visibility === "visible"`)
			g.savePicture("hint")
			repaired.Store(true)
			check(t, g.Open(t.Context(), proxy.URL+path))
			g.waitFor(hint + `.content === "none"`)
		})
	}
}
