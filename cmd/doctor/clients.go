package doctor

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

// checkClients connects as a client would: through http.public_url, and to the advertised media and TURN
// addresses. If no node is running, a dry run opens the ports temporarily.
func checkClients(ctx context.Context, p *checkup) []Finding {
	r, err := serve.StartDryRun(ctx, p.cfg, p.running)
	if err != nil {
		return []Finding{{"clients", "warn", "could not test client connectivity: " + err.Error(), ""}}
	}
	defer func() { _ = r.Close() }() // the results are complete by then
	found := checkPublic(ctx, p, r)
	arrived := r.Arrived
	if p.running {
		arrived = func() uint64 { return scrapeUnknownPackets(ctx, p.admin) }
	}
	if !p.running && p.cfg.TLS.Mode == "acme" && p.cfg.Media.TURN.CertFile == "" { // no certificate yet
		r.TURN = slices.DeleteFunc(r.TURN, func(l serve.TURNListener) bool { return l.Transport == "tls" })
	}
	return append(append(found, checkMedia(ctx, r, arrived)...), checkTURN(ctx, r)...)
}

// probeTimeout limits each network probe.
const probeTimeout = 5 * time.Second

// checkPublic checks that HTTP requests and WebSockets reach the node through http.public_url.
func checkPublic(ctx context.Context, p *checkup, r *serve.DryRun) []Finding {
	const what = "http.public_url"
	public := strings.TrimSuffix(p.cfg.HTTP.PublicURL, "/")
	if public == "" {
		return nil
	}
	var node string
	switch {
	case !p.running && p.cfg.TLS.Mode == "acme":
		return []Finding{{what, "warn", "not tested: only a running node has its ACME certificate", "start the node, and run \"dragoman doctor\" again"}}
	case !p.running:
		node = r.Node()
	default:
		here := url.URL{Scheme: "http", Host: dialects.Reachable(p.cfg.HTTP.Listen)}
		if p.cfg.TLS.Mode != "off" {
			here.Scheme = "https"
		}
		// With ACME, the node selects its certificate by SNI.
		direct, err := whoami(ctx, here.String(), &tls.Config{ServerName: p.publicEndpoints().Public.Hostname(), InsecureSkipVerify: true}) // the node is local, and no secret is sent
		if err != nil {
			return []Finding{{what, "warn", "the running node did not report its ID: " + err.Error(), "check that it runs the same version as this command"}}
		}
		node = direct.Node
	}
	lead := "point the DNS record at the reverse proxy, and the proxy at http.listen (" + p.cfg.HTTP.Listen + "), or correct http.public_url"
	seen, err := whoami(ctx, public, nil)
	switch {
	case err != nil:
		return []Finding{{what, "fail", public + " does not reach this node: " + err.Error(), lead}}
	case seen.Node != node && !p.cfg.Cluster.Enabled():
		return []Finding{{what, "fail", public + " reaches a different node", lead}}
	}
	if err := probeWebSocket(ctx, public); err != nil {
		return []Finding{{
			what, "fail", "clients cannot connect: the reverse proxy at " + public + " does not forward WebSockets: " + err.Error(),
			"make the proxy forward the headers Upgrade and Connection: see docs/proxy-and-tls.md, or generate its configuration with \"dragoman config init --proxy\"",
		}}
	}
	found := []Finding{{what, "ok", public + " reaches this node, including WebSockets", ""}}
	if strings.HasPrefix(public, "https:") && seen.Scheme != "https" {
		found = append(found, Finding{
			what, "warn", "the reverse proxy does not report that clients use HTTPS, or is not trusted",
			"make the proxy send X-Forwarded-Proto, and add its address to http.trusted_proxies",
		})
	}
	return found
}

// whoami requests serve.WhoamiPath, which reports how the node sees the request.
func whoami(ctx context.Context, root string, c *tls.Config) (seen serve.Whoami, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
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
		return seen, fmt.Errorf("a server other than Dragoman responded, with status %d", answer.StatusCode)
	}
	if json.NewDecoder(answer.Body).Decode(&seen) != nil || seen.Node == "" {
		return seen, errors.New("a server other than Dragoman responded")
	}
	return seen, nil
}

// probeWebSocket opens a WebSocket to serve.WhoamiPath and reads the response.
func probeWebSocket(ctx context.Context, root string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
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
	_ = ws.SetReadDeadline(time.Now().Add(probeTimeout)) // the read reports any error
	var seen serve.Whoami
	return ws.ReadJSON(&seen)
}

// scrapeUnknownPackets returns a running node's count of media packets from unknown addresses, or 0 on error.
func scrapeUnknownPackets(ctx context.Context, admin string) (n uint64) {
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
