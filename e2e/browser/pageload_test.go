//go:build long && !race

package browser

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// joinUsable is a script whose promise yields the milliseconds from the navigation until the entrance shows its form.
const joinUsable = `window.usable = new Promise((resolve) => new MutationObserver(() => {
	if (document.querySelector("#entrance:not(.loading) #join:not([hidden]) #enter:not(:empty)")) resolve(Math.round(performance.now()));
}).observe(document, { subtree: true, attributeFilter: ["class"] }))`

// serveRoom runs a program with the room "board", which has the settings, and returns its HTTP address.
func serveRoom(t *testing.T, program string, settings ...string) string {
	t.Helper()
	dir, web := t.TempDir(), vacant.Addr(t)
	room := strings.Join(append(settings, "name: board"), ", ")
	check(t, os.WriteFile(dir+"/dragoman.yaml", []byte("rooms: [{"+room+"}]\nhttp: {trusted_proxies: [127.0.0.1]}"), 0o600))
	server := exec.CommandContext(t.Context(), program, "serve", "--config", dir+"/dragoman.yaml")
	server.Env = []string{"DRAGOMAN_DATA_DIR=" + dir, "DRAGOMAN_HTTP_LISTEN=" + web, "DRAGOMAN_MEDIA_ADVERTISE=127.0.0.1", "DRAGOMAN_LOG_LEVEL=error"}
	for _, key := range []string{"ADMIN_LISTEN", "MEDIA_UDP", "MEDIA_TCP"} {
		server.Env = append(server.Env, "DRAGOMAN_"+key+"="+vacant.Addr(t))
	}
	return node.Serve(t, server).Ports.HTTP
}

// cachingChromium trusts the tests' certificate. Chromium caches nothing after an ignored certificate error.
func cachingChromium(t *testing.T) *shared {
	files := certificate(t)
	pair, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	check(t, err)
	key := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo)
	return ownBrowser(t, func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(key[:])))
	})
}

// pageLoad is the cost of one visit. The bytes include the response headers.
type pageLoad struct{ millis, bytes int }

// visitTwice opens a link twice in a new profile, at 1.6 Mbit/s and 150 ms.
func visitTwice(t *testing.T, in *shared, link string) (visits [2]pageLoad) {
	t.Helper()
	g := &guest{T: t, Tab: in.tab(t, "load")}
	ctx := g.driver.(*chromiumTab).ctx
	var received atomic.Int64
	check(t, g.Preload(joinUsable), chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*network.EventLoadingFinished); ok {
			received.Add(int64(e.EncodedDataLength))
		}
	}))
	_, err := chromedp.Call(ctx, network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{
		MatchedNetworkConditions: []*network.Conditions{{Latency: 150, DownloadThroughput: 1.6e6 / 8, UploadThroughput: 1.6e6 / 8}},
	})
	check(t, err)
	for i := range visits {
		check(t, g.Open(t.Context(), link))
		visits[i].millis = eval[int](g, "window.usable")
		g.waitFor(`performance.getEntriesByType("resource").every((r) => r.responseEnd < performance.now() - 500)`)
		check(t, g.Open(t.Context(), "about:blank"))
		visits[i].bytes = int(received.Swap(0))
	}
	return visits
}

// TestPageLoad compares a room's link with that of the previous release, with and without HTTP/2.
func TestPageLoad(t *testing.T) {
	in := cachingChromium(t)
	measure := func(name, upstream string, edits ...string) [2]pageLoad {
		https := vacant.Addr(t)
		startNginx(t, https, upstream, edits...)
		rounds := make([][2]pageLoad, 3)
		for i := range rounds {
			rounds[i] = visitTwice(t, in, "https://"+https+"/?room=board&audio=0&video=0")
		}
		slices.SortFunc(rounds, func(a, b [2]pageLoad) int { return a[0].millis - b[0].millis })
		t.Logf("%s, first and second visit: %+v", name, rounds)
		return rounds[0] // other work on the host only adds time
	}
	upstream, previous := serveRoom(t, node.Binary(t)), serveRoom(t, previousRelease)
	for _, address := range []string{upstream, previous} {
		resp, err := http.Head("http://" + address + "/lobby/lobby.js?v=0123456789ab")
		check(t, err)
		if h := resp.Header; resp.StatusCode != http.StatusOK || h.Get("Cache-Control") != "no-store" || h.Get("ETag")+h.Get("Last-Modified") != "" {
			t.Errorf("the module of another build must be served, but not be reusable: %s %v", resp.Status, h)
		}
	}
	for protocol, edits := range map[string][]string{"HTTP/2": nil, "HTTP/1.1": {" http2;", ";"}} {
		released, current := measure("previous, "+protocol, previous, edits...), measure(protocol, upstream, edits...)
		if current[0].millis > released[0].millis*5/4 {
			t.Errorf("%s: the first visit must take at most 1.25 times the release's time", protocol)
		}
		if current[1].bytes >= 10_000 {
			t.Errorf("%s: the second visit transfers %d bytes", protocol, current[1].bytes)
		}
	}
}
