//go:build long && !race

package differential

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"dragoman/e2e/browser"
	"dragoman/e2e/testkit"
)

// TestBrowser plays a few sequences with livekit-client. All clients share one tab.
func TestBrowser(t *testing.T) {
	const sdk = "../browser/livekit/node_modules/livekit-client/dist/livekit-client.umd.js"
	if _, err := os.Stat(sdk); err != nil {
		t.Fatalf("livekit-client is missing; \"make test-long\" installs it: %v", err)
	}
	mux := http.NewServeMux()
	for path, file := range map[string]string{"/sdk.js": sdk, "/client.js": "testdata/client.js"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	}
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `<!DOCTYPE html><script src="sdk.js"></script><script type="module" src="client.js"></script>`)
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	chromium, err := browser.Chromium(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(chromium.Close)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	tab, err := chromium.Tab(ctx, "clients")
	if err == nil {
		err = errors.Join(tab.Open(ctx, site.URL), tab.Wait(ctx, "window.clients"))
	}
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t)
	b.browser, b.join = true, func(_ context.Context, url, token string, s step) (client, error) {
		c := pageClient{tab, rand.Text()}
		_, err := c.call("join", url, token, s)
		return c, err
	}
	url := urlOf(b.startNode(t, "one", ""))
	for from := uint64(0); from < *seeds/33; from += 3 {
		t.Run("group", func(t *testing.T) { b.playSeeds(t, from, from+3, url, url) })
	}
}

// pageClient is a client of testdata/client.js.
type pageClient struct {
	tab *browser.Tab
	id  string
}

func (c pageClient) call(method string, arguments ...any) (report, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	list, _ := json.Marshal(append([]any{c.id}, arguments...))
	return browser.Eval[report](ctx, c.tab, fmt.Sprintf("window.clients.%s(...%s).then((r) => r ?? {})", method, list))
}

func (c pageClient) do(s step) error {
	_, err := c.call("play", s)
	return err
}

func (c pageClient) report() (report, error) { return c.call("report") }

func (c pageClient) close() { c.call("close") }
