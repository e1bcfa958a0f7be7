//go:build !race || long

package dragomantest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	dt "dragoman/e2e/dragomantest"
	"dragoman/e2e/testkit"
)

const siteWithServices = `
webhooks: [{url: "http://SITE/webhook", secret: 0123456789abcdef0123456789abcdef}]
mail: {server: "SITE", security: plain, from: meet@example.org}
traces: {endpoint: "http://SITE/traces", sample_ratio: 1}
oidc: {issuer: "http://SITE/issuer", client_ids: [web]}
lobby: {sign_in: true, client_id: web}
livekit: [{name: partner, url: "ws://SITE/partner", key: web, secret: 0123456789abcdef0123456789abcdef}]
rooms: [{name: board, home: partner}]
dialects:
  - {name: ahoy}
  - {name: nkmedia, callback: "http://SITE/login"}
  - name: livekit
    open_rooms: [board]
    keys: [{key: web, secret: 0123456789abcdef0123456789abcdef}]
    webhooks: [{url: "http://SITE/livekit-webhook"}]
`

// A site's real services receive nothing from a test with the site's file.
func TestServicesAreNotContacted(t *testing.T) {
	t.Parallel()
	site := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the site received %s", r.URL.Path) }))
	t.Cleanup(site.Close) // after the node, which flushes its traces when it stops
	config := strings.ReplaceAll(siteWithServices, "SITE", site.Listener.Addr().String())
	node := start(t, config)
	node.Room("board").Join(t, dt.User{Name: "Ann", Protocol: dt.Ahoy, ReceiveOnly: true})
	node.Room("board").JoinRefused(t, dt.User{Name: "Ben", Protocol: dt.NkMedia, LoginPassword: "any"})
	if c := dt.ConfigOf(node); c.Mail.Server != "" || strings.HasPrefix(c.OIDC.Issuer, site.URL+"/") {
		t.Errorf("the node has the mail server %q and the issuer %q", c.Mail.Server, c.OIDC.Issuer)
	}
}

func TestContactServices(t *testing.T) {
	t.Parallel()
	var once atomic.Bool
	called := make(chan struct{})
	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if !once.Swap(true) {
			close(called)
		}
	}))
	t.Cleanup(site.Close)
	config := `webhooks: [{url: "` + site.URL + `", secret: 0123456789abcdef0123456789abcdef}]`
	dt.Start(t, dt.Options{Config: config, ContactServices: true}).CreateRoom(t, nil)
	select {
	case <-called:
	case <-time.After(testkit.Timeout):
		t.Error("no webhook arrived")
	}
}
