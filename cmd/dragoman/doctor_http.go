package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cmd/serve"
	"dragoman/dialects"
)

// checkClients does what clients do: it asks by http.public_url, and calls the addresses that
// they are told for media and TURN. Where no node runs, it stands in for one for a moment.
func checkClients(ctx context.Context, p *checkup) []finding {
	r, err := serve.StartDryRun(ctx, p.cfg, p.running)
	if err != nil {
		return []finding{{"clients", "warn", "it was not tried whether they get through: " + err.Error(), ""}}
	}
	defer func() { _ = r.Close() }() // what it was for is done
	found := checkPublic(ctx, p, r)
	arrived := r.Arrived
	if p.running {
		arrived = func() uint64 { return strangers(ctx, p.admin) }
	}
	if !p.running && p.cfg.TLS.Mode == "acme" && p.cfg.Media.TURN.CertFile == "" { // no certificate yet
		r.TURN = slices.DeleteFunc(r.TURN, func(l serve.TURNListener) bool { return l.Transport == "tls" })
	}
	return append(append(found, checkMedia(ctx, r, arrived)...), checkTURN(ctx, r)...)
}

// asking is how long who is asked may take.
const asking = 5 * time.Second

// checkPublic asks the node by the way that clients take.
func checkPublic(ctx context.Context, p *checkup, r *serve.DryRun) []finding {
	const what = "http.public_url"
	public := strings.TrimSuffix(p.cfg.HTTP.PublicURL, "/")
	if public == "" {
		return nil
	}
	var node string
	switch {
	case !p.running && p.cfg.TLS.Mode == "acme":
		return []finding{{what, "warn", "not tried: only a running node has its ACME certificate", "start the node, and run the doctor again"}}
	case !p.running:
		node = r.Node()
	default:
		here := url.URL{Scheme: "http", Host: dialects.Reachable(p.cfg.HTTP.Listen)}
		if p.cfg.TLS.Mode != "off" {
			here.Scheme = "https"
		}
		// A node with ACME chooses its certificate by the name that is asked for.
		direct, err := whoami(ctx, here.String(), &tls.Config{ServerName: p.outside().Public.Hostname(), InsecureSkipVerify: true}) //nolint:gosec // it is on this machine, and told nothing
		if err != nil {
			return []finding{{what, "warn", "the node does not say who it is: " + err.Error(), "is it of another version?"}}
		}
		node = direct.Node
	}
	lead := "have its DNS record lead to the reverse proxy, and the proxy to http.listen (" + p.cfg.HTTP.Listen + "), or correct http.public_url"
	seen, err := whoami(ctx, public, nil)
	switch {
	case err != nil:
		return []finding{{what, "fail", public + " does not lead here: " + err.Error(), lead}}
	case seen.Node != node && !p.cfg.Cluster.Enabled():
		return []finding{{what, "fail", public + " leads to another node", lead}}
	}
	if err := upgraded(ctx, public); err != nil {
		return []finding{{
			what, "fail", "no client gets in: the reverse proxy at " + public + " lets no WebSocket through: " + err.Error(),
			"have it pass on the headers Upgrade and Connection: config/deploy has samples for nginx, Caddy and HAProxy, and \"dragoman config init --proxy\" writes one",
		}}
	}
	found := []finding{{what, "ok", public + " leads here, for WebSockets too", ""}}
	if strings.HasPrefix(public, "https:") && seen.Scheme != "https" {
		found = append(found, finding{
			what, "warn", "the reverse proxy does not say that clients come by https, or is not believed",
			"have it send X-Forwarded-Proto, and name its address in http.trusted_proxies",
		})
	}
	return found
}

// whoami asks a node how it sees us.
func whoami(ctx context.Context, root string, c *tls.Config) (seen serve.Whoami, err error) {
	ctx, cancel := context.WithTimeout(ctx, asking)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, root+serve.WhoamiPath, http.NoBody)
	if err != nil {
		return seen, err
	}
	client := &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, TLSClientConfig: c},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	answer, err := client.Do(r)
	if err != nil {
		return seen, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return seen, fmt.Errorf("another program answers, with status %d", answer.StatusCode)
	}
	if json.NewDecoder(answer.Body).Decode(&seen) != nil || seen.Node == "" {
		return seen, errors.New("another program answers")
	}
	return seen, nil
}

// upgraded asks for a WebSocket, and reads what comes over it.
func upgraded(ctx context.Context, root string) error {
	ctx, cancel := context.WithTimeout(ctx, asking)
	defer cancel()
	ws, answer, err := (&websocket.Dialer{}).DialContext(ctx, "ws"+strings.TrimPrefix(root, "http")+serve.WhoamiPath, nil)
	if answer != nil {
		answer.Body.Close()
	}
	if err != nil {
		if answer != nil {
			return fmt.Errorf("status %d", answer.StatusCode)
		}
		return err
	}
	defer ws.Close()
	_ = ws.SetReadDeadline(time.Now().Add(asking)) // reading says what is wrong
	var seen serve.Whoami
	return ws.ReadJSON(&seen)
}

// strangers reads what a node that runs has counted of packets for media from addresses that
// no client has.
func strangers(ctx context.Context, admin string) (n uint64) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, admin+"/metrics", http.NoBody)
	if err != nil {
		return 0
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Do(r)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), `dragoman_media_dropped_packets_total{reason="unknown"} `); ok {
			count, _ := strconv.ParseFloat(value, 64)
			n = uint64(count)
		}
	}
	return n
}
