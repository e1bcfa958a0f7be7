//go:build long && !race

package proxies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

func sample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../config/deploy/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// startHAProxy runs the sample's frontend, without TLS, with the sample backend for clusters.
func startHAProxy(t *testing.T, nodes []*node.Node) string {
	t.Helper()
	frontend, _, _ := strings.Cut(sample(t, "haproxy.cfg"), "\nbackend ")
	frontend = regexp.MustCompile(`(?m)^\t(bind|http-request redirect) .*\n`).ReplaceAllString(frontend, "")
	backend := sample(t, "haproxy-cluster.cfg")
	for i, n := range nodes {
		p := n.Ports()
		backend = strings.Replace(backend, fmt.Sprintf("10.0.0.%d:8080 port 9090 agent-port 9091", i+1),
			fmt.Sprintf("%s port %d agent-port %d", p.HTTP, netip.MustParseAddrPort(p.Admin).Port(), netip.MustParseAddrPort(p.Agent).Port()), 1)
	}
	return runProxy(t, "haproxy", func(_, at string) string { return haproxyDefaults(t) + frontend + "\tbind " + at + "\n" + backend })
}

// startNginx runs nginx with the sample's upstream block and the directives in its comment.
func startNginx(t *testing.T, nodes []*node.Node) string {
	t.Helper()
	upstream := strings.NewReplacer("10.0.0.1:8080", nodes[0].Ports().HTTP, "10.0.0.2:8080", nodes[1].Ports().HTTP).Replace(sample(t, "nginx-cluster.conf"))
	directives := strings.Join(regexp.MustCompile(`proxy_\w+ .*;`).FindAllString(upstream, -1), "\n")
	return runProxy(t, "nginx", func(dir, at string) string {
		return strings.NewReplacer("proxy_pass http://NODES;", directives, "  server {", upstream+"server {").Replace(fmt.Sprintf(nginx, dir, at, "NODES"))
	})
}

// ample is a load.bandwidth_mbit that no test reaches.
const ample = 1000

// narrowCluster is two nodes. The first has a running meeting, which uses 85 % of its uplink.
type narrowCluster struct {
	nodes   []*node.Node
	running []driver.Member
	link    *mediatest.Proxy // the first node's uplink
	mbit    float64          // its bandwidth
}

func startNarrowCluster(ctx context.Context, t *testing.T) narrowCluster {
	t.Helper()
	link, err := mediatest.NewProxy()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = link.Close() })
	nodes := node.Cluster(t, 2, func(c *config.Config) {
		c.Admin.AgentListen, c.Media.TCP = "127.0.0.1:0", ""
		if c.Cluster.Node == "n0" {
			c.Media.Advertise, c.Load.BandwidthMbit = []string{link.Addr().String()}, ample
			c.Media.ICELite = true // the node's own connectivity checks would open a path around the proxy
		}
	})
	link.Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(nodes[0].Ports().UDP)))
	running := startMeeting(ctx, t, nodes[0].Ports().HTTP, "running", "ahoy", "k3k", "livekit")
	<-time.After(18 * time.Second) // until the initial bandwidth probes no longer count
	mbit := loadOf(t, nodes[0]).Bandwidth * ample / 0.85
	link.Set(mediatest.Loss{Uplink: int(mbit * 1e6)})
	t.Logf("the uplink has %.2f Mbit/s", mbit)
	return narrowCluster{nodes, running, link, mbit}
}

// startMeeting joins one client of each dialect to a room, and waits until all receive each other's media.
func startMeeting(ctx context.Context, t *testing.T, addr, room string, dialects ...string) (all []driver.Member) {
	t.Helper()
	for _, name := range dialects {
		d, _ := driver.Lookup(name)
		m := driver.Member{Name: room + " " + name, Dialect: name}
		m.Driver = d.New(driver.Options{Addr: addr, Path: "/" + name, Name: m.Name, Media: synth.Config{FewCodecs: true}})
		t.Cleanup(m.Close)
		err := m.Join(ctx, room, bridge.NoRole)
		if err == nil {
			err = m.Publish(ctx, bridge.Camera)
		}
		if err != nil {
			t.Fatalf("%s: %v, %v", m.Name, err, errors.Unwrap(err))
		}
		all = append(all, m)
	}
	if err := driver.Look(ctx, all, all).Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// countPackets sums the packets that the members have received from each other. A retransmitted packet counts as lost.
func countPackets(ctx context.Context, t *testing.T, all []driver.Member) (received, lost int) {
	t.Helper()
	for _, listener := range all {
		for _, speaker := range all {
			if listener.Name == speaker.Name {
				continue
			}
			audio, video, err := listener.Received(ctx, speaker.Name)
			if err != nil {
				t.Fatal(err)
			}
			received, lost = received+audio.Packets+video.Packets, lost+audio.Lost+audio.Late+video.Lost+video.Late
		}
	}
	return received, lost
}

// lossWhileOthersJoin starts three more meetings, with all dialects, and returns the running meeting's loss in percent.
func lossWhileOthersJoin(ctx context.Context, t *testing.T, addr string, running []driver.Member) float64 {
	t.Helper()
	received, lost := countPackets(ctx, t, running)
	for i, pair := range [][]string{{"ahoy", "asn"}, {"k3k", "livekit"}, {"nkmedia", "spreed"}} {
		startMeeting(ctx, t, addr, fmt.Sprint("new", i), pair...)
	}
	<-time.After(8 * time.Second)
	receivedNow, lostNow := countPackets(ctx, t, running)
	loss := 100 * float64(lostNow-lost) / float64(receivedNow-received)
	t.Logf("the running meeting lost %.2f %% of %d packets", loss, receivedNow-received)
	return loss
}

func loadOf(t *testing.T, n *node.Node) (l admin.Load) {
	t.Helper()
	r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(n.Admin() + "/loadz")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if err := json.NewDecoder(r.Body).Decode(&l); err != nil {
		t.Fatal(err)
	}
	return l
}

// A node whose uplink is nearly full keeps its meeting below 1 % loss, because the sample load balancers send new
// clients to the other node.
func TestBalancing(t *testing.T) {
	for name, startBalancer := range map[string]func(*testing.T, []*node.Node) string{"haproxy": startHAProxy, "nginx": startNginx} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute+testkit.Timeout)
			defer cancel()
			c := startNarrowCluster(ctx, t)
			nodes, balancer := c.nodes, startBalancer(t, c.nodes)
			nodes[0].Reconfigure(t, func(cfg *config.Config) { cfg.Load.BandwidthMbit = c.mbit })
			for loadOf(t, nodes[0]).Weight > 0 {
				if <-time.After(50 * time.Millisecond); ctx.Err() != nil {
					t.Fatalf("the node does not become busy: %+v", loadOf(t, nodes[0]))
				}
			}
			loss := lossWhileOthersJoin(ctx, t, balancer, c.running)
			l := loadOf(t, nodes[0])
			t.Logf("load %+v; the uplink dropped %d packets", l, c.link.Drops())
			if loss >= 1 {
				t.Errorf("the running meeting lost %.2f %% of its packets", loss)
			}
			for i, want := range []int{3, 6} {
				if n := peopleOn(t, nodes[i]); n != want {
					t.Errorf("node %d has %d participants, want %d", i, n, want)
				}
			}
		})
	}
}

// New clients on a node that does not know its bandwidth harm the meeting, so TestBalancing's uplink is a real limit.
func TestWithoutBalancing(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+testkit.Timeout)
	defer cancel()
	c := startNarrowCluster(ctx, t)
	addr, running := c.nodes[0].Ports().HTTP, c.running
	received, lost := countPackets(ctx, t, running)
	for _, name := range []string{"Ann", "Ben", "Carla"} { // their media need not arrive
		d, _ := driver.Lookup("k3k")
		p := d.New(driver.Options{Addr: addr, Path: "/k3k", Name: name, Media: synth.Config{FewCodecs: true}})
		defer p.Close()
		if err := errors.Join(p.Join(ctx, "new", bridge.NoRole), p.Publish(ctx, bridge.Camera)); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(8 * time.Second)
	receivedNow, lostNow := countPackets(ctx, t, running)
	t.Logf("the running meeting lost %d of %d packets", lostNow-lost, receivedNow-received)
	if 100*(lostNow-lost) < receivedNow-received {
		t.Error("the running meeting lost less than 1 % of its packets")
	}
}

// peopleOn returns the number of participants that are connected to a node.
func peopleOn(t *testing.T, n *node.Node) (sum int) {
	t.Helper()
	r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(n.Admin() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^dragoman_people\{.*\} (\d+)$`).FindAllSubmatch(text, -1) {
		count, _ := strconv.Atoi(string(m[1]))
		sum += count
	}
	return sum
}
