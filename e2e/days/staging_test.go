//go:build long && !race

package days

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge/gate"
	"dragoman/bridge/notify/smtptest"
	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// surroundings are the reverse proxy and the webhook receiver, which copies of a site's configuration also name.
type surroundings struct {
	proxy, receiver   *httptest.Server
	backend           atomic.Pointer[clusterNode]
	accepts, received atomic.Bool // the receiver works; it has received an event of the room "queued"
}

func startSurroundings(t *testing.T) *surroundings {
	w := &surroundings{}
	w.proxy = httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: w.backend.Load().http})
		r.SetXForwarded()
	}})
	w.receiver = httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); !w.accepts.Load() {
			out.WriteHeader(http.StatusBadGateway)
		} else if strings.Contains(string(body), `"queued"`) {
			w.received.Store(true)
		}
	}))
	t.Cleanup(w.proxy.Close)
	t.Cleanup(w.receiver.Close)
	return w
}

func (w *surroundings) connect(n *clusterNode, mailServer string) {
	n.configure(`{http: {public_url: %q}, webhooks: [{url: %q, secret: the secret of the webhook receiver}]}`, w.proxy.URL, w.receiver.URL)
	n.useMailServer(mailServer)
}

func (n *clusterNode) useMailServer(address string) {
	n.configure(`mail: {server: %q, security: plain, from: meet@example.org, retries: [1s]}`, address)
	must(n.t, os.WriteFile(n.file("users"), []byte("jdoe:"+gate.Hash("open sesame")+" Jane Doe <jane@example.org>\n"), 0o600))
}

// mailInvitation schedules a meeting on the home page.
func (n *clusterNode) mailInvitation(to string) {
	n.t.Helper()
	header := proxyHeader("192.0.2.9")
	resp, _ := n.request(header, "POST", "/lobby/home/api/session", `{"user": "jdoe", "password": "open sesame"}`)
	cookie, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	header.Set("Cookie", cookie)
	form := fmt.Sprintf(`{"title": "Plans", "starts": "2100-01-04T10:00:00Z", "ends": "2100-01-04T11:00:00Z", "invitees": [%q]}`, to)
	if resp, body := n.request(header, "POST", "/lobby/home/api/meetings", form); resp.StatusCode/100 != 2 {
		n.t.Fatal(resp.Status, body)
	}
}

func awaitMailTo(t *testing.T, mails <-chan smtptest.Mail, to string) {
	t.Helper()
	for timeout := time.After(testkit.Timeout); ; {
		select {
		case m := <-mails:
			if m.To == to {
				return
			}
		case <-timeout:
			t.Fatal("no mail has arrived for", to)
		}
	}
}

// Production has queued an invitation and a webhook. Staging systems start on copies of its database, with its keys.
// Later, production is lost and one of the copies replaces it.
func TestStagingCopies(t *testing.T) {
	c, w := installCluster(t, "production"), startSurroundings(t)
	production := c.nodes[0]
	w.backend.Store(production)
	w.connect(production, vacant.Addr(t)) // its mail server is down
	c.start()
	production.run("room", "create", "queued")
	ann := production.browser("Ann", "192.0.2.1")
	ann.is(inside, ann.join("queued", ""))
	production.mailInvitation("queued@example.org")
	eventually(t, "a webhook is queued", func() bool { return strings.Contains(production.log(), "webhook delivery failed") })
	production.run("store", "backup", "-c", "dragoman.yaml", "backup")

	copies, mails := map[string]*clusterNode{}, map[string]<-chan smtptest.Mail{}
	for _, kind := range []string{"restore", "dump", "files"} {
		n := c.install(kind)
		mailServer, received := smtptest.Start(t)
		copies[kind], mails[kind] = n, received
		w.connect(n, mailServer)
		database, err := c.postgres.Database(t.Context())
		must(t, err)
		n.configure(`store: {url: %q}`, database)
		switch kind {
		case "restore":
			n.run("store", "restore", "-c", "dragoman.yaml", production.file("backup"))
			n.setSeeds(production)
		case "dump":
			must(t, pgtest.Dump(t.Context(), c.database, database))
			n.setSeeds(production)
		case "files":
			clone, err := c.postgres.Clone(t.Context())
			must(t, err)
			t.Cleanup(func() { clone.Close() })
			n.configure(`{store: {url: %q}, http: {public_url: "http://%s"}}`, pgtest.At(c.database, clone), n.http)
		}
		n.launch()
	}
	for _, kind := range []string{"restore", "dump"} {
		eventually(t, kind+" names its mistake", func() bool { return strings.Contains(copies[kind].get("/readyz"), "uses a different database") })
	}
	awaitCluster(copies["files"])
	if strings.Contains(production.log(), "node joined") || production.get("/readyz") != "ok\n" {
		t.Errorf("a copy has joined production, which reports %q", production.get("/readyz"))
	}
	for kind, n := range copies {
		if len(mails[kind]) > 0 || !strings.Contains(n.get("/metrics"), "dragoman_webhooks_retried_total 0") {
			t.Errorf("%s has sent %d of production's mails, or a webhook", kind, len(mails[kind]))
		}
		if !strings.Contains(n.log(), "store queue release") {
			t.Errorf("%s does not report its held records", kind)
		}
	}
	if t.Failed() {
		return
	}

	copies["files"].mailInvitation("new@example.org")
	awaitMailTo(t, mails["files"], "new@example.org")
	t.Log(copies["files"].run("store", "queue", "discard", "-c", "dragoman.yaml"))
	eventually(t, "nothing is held", func() bool { return strings.Contains(copies["files"].get("/metrics"), "dragoman_store_held_records 0") })
	copies["dump"].run("store", "queue", "release", "-c", "dragoman.yaml")
	awaitMailTo(t, mails["dump"], "queued@example.org")

	production.crash()
	for _, n := range copies {
		n.crash()
	}
	w.accepts.Store(true)
	copies["restore"].start()
	w.backend.Store(copies["restore"])
	awaitMailTo(t, mails["restore"], "queued@example.org")
	eventually(t, "the queued webhook arrives", w.received.Load)
}

// A staging node on a promoted copy joins while production's PostgreSQL restarts. Then production's nodes restart.
func TestStagingJoinsDuringAnOutage(t *testing.T) {
	c := installCluster(t, "n1", "n2").start()
	production := c.nodes
	promoted, err := c.postgres.AsyncStandby(t.Context())
	must(t, err)
	t.Cleanup(func() { promoted.Close() })
	must(t, promoted.Promote(t.Context()))
	staging := c.install("staging")
	staging.configure(`store: {url: %q}`, pgtest.At(c.database, promoted))
	staging.setSeeds(production...)
	await := func(path, text string, nodes ...*clusterNode) {
		t.Helper()
		for _, n := range nodes {
			eventually(t, n.name+" reports "+text, func() bool { return strings.Contains(n.get(path), text) })
		}
	}
	must(t, c.postgres.Crash(t.Context()))
	await("/metrics", "\ndragoman_store_usable 0\n", production...)
	<-time.After(3 * time.Second) // the nodes announce their outage; before that, staging would stay apart
	staging.launch()
	await("/metrics", "\ndragoman_cluster_members 3\n", production...)
	<-time.After(3 * time.Second) // staging announces its timeline
	must(t, c.postgres.Restart(t.Context()))
	await("/metrics", "\ndragoman_store_usable 1\n", production...)
	await("/readyz", "ok\ndegraded: staging uses a different database", production...)

	for _, n := range production {
		n.stop()
		n.launch()
		await("/readyz", "ok\ndegraded: staging uses a different database", n)
		n.run("room", "create", "on-"+n.name, "--keep")
		if strings.Contains(n.log(), "earlier timeline") {
			t.Errorf("%s has refused its database", n.name)
		}
	}
}
