//go:build long && !race && linux

package sites

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/node"
)

const (
	apiKey    = "sites"
	apiSecret = "not a secret, as only tests have it"
)

const dragomanConfig = `http: {listen: "%[1]s:8080"}
admin: {listen: "%[1]s:9090"}
media: {udp: "%[1]s:7000", tcp: "%[1]s:7000"}
dialects: [{name: livekit, keys: [{key: %[2]q, secret: %[3]q}]}]
`

const clusterConfig = `store: {url: %q, key: a key that both nodes share}
cluster: {node: %q, key_file: %q, seeds: [%q], bind: "%[5]s:7946", link: {listen: "%[5]s:7947"}}
`

const federationConfig = `cluster: {name: east}
livekit: [{name: west, url: %q, key: %q, secret: %q, rooms: ["*"]}]
`

// livekitConfig names the server itself for STUN, because the default is a list of public servers.
const livekitConfig = `port: 7880
rtc: {udp_port: 7882, tcp_port: 7881, node_ip: %[1]q, use_external_ip: false, stun_servers: ["%[1]s:3478"]}
keys: {%[2]s: %[3]q}
`

// site is a host with a server.
type site struct {
	host
	t     *testing.T
	files string // path of the configuration and the log, without the extension
	url   string // for LiveKit clients
	admin string // base URL; empty for a LiveKit server

	previous string // replaces the Dragoman binary; may be empty
	process  *os.Process
}

// startCluster starts two nodes. The database is at east, so west's queries cross the link.
func startCluster(t *testing.T, east, west *site, postgres *pgtest.Server) {
	address, err := postgres.Database(t.Context())
	check(t, err)
	database, err := url.Parse(address)
	check(t, err)
	database.Host = east.forwardPort(t, database.Host)
	keys := filepath.Join(t.TempDir(), "keys")
	check(t, os.WriteFile(keys, base64.StdEncoding.AppendEncode(nil, []byte(apiSecret[:32])), 0o600))
	east.startDragoman(*eastBinary, fmt.Sprintf(clusterConfig, database, "east", keys, east.address, east.address))
	west.startDragoman(*westBinary, fmt.Sprintf(clusterConfig, database, "west", keys, east.address, west.address))
}

func (s *site) startFederatedWith(west *site) {
	s.startDragoman(*eastBinary, fmt.Sprintf(federationConfig, west.url, apiKey, apiSecret))
}

func (s *site) startDragoman(binary, config string) {
	s.url = "ws://" + s.address + ":8080/livekit"
	s.admin = "http://" + s.address + ":9090"
	config += fmt.Sprintf(dragomanConfig, s.address, apiKey, apiSecret)
	s.startServer(config, s.admin+"/readyz", cmp.Or(s.previous, binary, *defaultBinary), "serve", "--dev", "--insecure")
}

func (s *site) startLiveKit() {
	s.url = "ws://" + s.address + ":7880"
	s.startServer(fmt.Sprintf(livekitConfig, s.address, apiKey, apiSecret), "http://"+s.address+":7880", *livekitBinary)
}

func (s *site) startServer(config, readyURL string, command ...string) {
	check(s.t, os.WriteFile(s.files+".yaml", []byte(config), 0o600))
	check(s.t, os.WriteFile(s.files+".log", nil, 0o644))
	cmd := exec.CommandContext(s.t.Context(), "ip", "netns", "exec", s.namespace)
	cmd.Args = append(append(cmd.Args, command...), "--config", s.files+".yaml")
	cmd.Env = append(os.Environ(), "TMPDIR="+s.t.TempDir())
	p := node.LaunchWithLog(s.t, cmd, s.files+".log")
	s.process = p.Process
	p.Await("the server is ready", func() bool {
		_, err := fetch(readyURL)
		return err == nil
	})
}

func (s *site) readLog() string {
	text, err := os.ReadFile(s.files + ".log")
	check(s.t, err)
	return string(text)
}

var httpClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func fetch(address string) ([]byte, error) {
	request, err := http.NewRequest(http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Host = "localhost" // an admin listener without keys accepts no other name
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", address, response.Status)
	}
	return io.ReadAll(response.Body)
}

// outageMetrics maps the counters of lost connections to their names in the table.
var outageMetrics = map[string]string{
	"dragoman_cluster_links_failed_total": "cluster-link",
	"dragoman_relay_lanes_lost_total":     "relay",
	"dragoman_store_outages_total":        "database",
	"dragoman_livekit_lost_total":         "federation",
	"dragoman_livekit_reconnects_total":   "federation",
}

// addOutages adds the server's totals to counts, and saves its metrics under the name of the phase.
func (s *site) addOutages(counts map[string]int, phase string) {
	if s.admin == "" {
		return
	}
	metrics, err := fetch(s.admin + "/metrics")
	check(s.t, err)
	check(s.t, os.WriteFile(s.files+"-"+phase+".metrics", metrics, 0o600))
	for line := range strings.SplitSeq(string(metrics), "\n") {
		metric, value, _ := strings.Cut(line, " ")
		if name, ok := outageMetrics[metric]; ok {
			n, err := strconv.Atoi(value)
			check(s.t, err)
			counts[name] += n
		}
	}
	counts["gossip"] += strings.Count(s.readLog(), "node left or failed")
}
