//go:build long && !race

package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/pion/turn/v5"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

const (
	burstTime  = 9 * time.Second
	settleTime = bridge.MeasureInterval + 2*time.Second // until the feedback on a fault has been measured
)

// detouredConn is a signalling connection that changes the port of the server's ICE candidates.
type detouredConn struct {
	net.Conn
	from, to uint16 // with the same number of digits
	unread   bytes.Buffer
}

func (c *detouredConn) Read(b []byte) (int, error) {
	if c.unread.Len() == 0 {
		whole := make([]byte, 256<<10)
		n, err := c.Conn.Read(whole)
		if err != nil {
			return 0, err
		}
		c.unread.Write(bytes.ReplaceAll(whole[:n], fmt.Appendf(nil, " %d typ ", c.from), fmt.Appendf(nil, " %d typ ", c.to)))
	}
	return c.unread.Read(b)
}

// newProxy returns a proxy to a UDP address. Without an address it drops all packets.
func (c *testCluster) newProxy(to string) *mediatest.Proxy {
	c.Helper()
	p, err := mediatest.NewProxy()
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = p.Close() })
	if to != "" {
		p.Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to)))
	}
	return p
}

// behind returns the options of a client that reaches an advertised media address only through a proxy.
func behind(p *mediatest.Proxy, advertised string) driver.Options {
	return driver.Options{Media: synth.Config{Firewalled: true}, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return &detouredConn{Conn: conn, from: netip.MustParseAddrPort(advertised).Port(), to: p.Addr().Port()}, err
	}}
}

// newCaller returns a client of a dialect, which is also its default name.
func (c *testCluster) newCaller(n *node, room, name string, o driver.Options) *person {
	o.Addr, o.Path, o.Name, o.Media.FewCodecs = n.ports.HTTP, "/"+name, cmp.Or(o.Name, name), true
	p := &person{d: dialect(c.TB, name), at: n, room: room}
	p.Member = driver.Member{Name: o.Name, Dialect: name, Driver: p.d.New(o)}
	c.Cleanup(p.Close)
	return p
}

// holdMeeting connects the clients, runs a fault, and lets them leave.
func (c *testCluster) holdMeeting(people []*person, fault func()) {
	c.Helper()
	for _, p := range people {
		c.do(p.Name+" joins", p.joinAndPublish)
	}
	c.waitForMedia(people)
	<-time.After(2 * time.Second) // for the first RTCP reports
	fault()
	<-time.After(settleTime)
	for _, p := range people {
		c.do(p.Name+" leaves", p.Leave)
		p.Close()
	}
}

func burst(p *mediatest.Proxy, l mediatest.Loss) func() {
	return func() {
		p.Set(l)
		<-time.After(burstTime)
		p.Set(mediatest.Loss{})
	}
}

func (n *node) stop() {
	n.signal(syscall.SIGTERM)
	<-n.cmd.Exited
}

// readHistory returns the participants of a room's latest meeting.
func (n *node) readHistory(room string) []history.Participant {
	n.t.Helper()
	var m history.Meeting
	operator := inprocess.Operator("http://" + n.ports.Admin)
	page, err := operator.SearchHistory(n.t.Context(), admin.HistorySearch{Room: room})
	if err == nil && len(page.Records) > 0 {
		m, err = operator.HistoryMeeting(n.t.Context(), page.Records[0].ID.String())
	}
	if err != nil {
		n.t.Fatal(err)
	}
	return m.Participants
}

// expectCauses checks the cause and the transport of each participant, by dialect. The default is "none udp".
func (n *node) expectCauses(room string, size int, want map[string]string) {
	n.t.Helper()
	all := n.readHistory(room)
	if len(all) != size {
		n.t.Errorf("%s has %d participants, want %d", room, len(all), size)
	}
	for _, p := range all {
		r := p.Records[0]
		n.t.Logf("%s: %s (%s) at %s: %s, %v, %v", room, p.Name, r.Client, r.Node, p.End, p.Impaired, r.Series.Samples)
		if got, want := fmt.Sprint(p.Cause, " ", r.Transport), cmp.Or(want[r.Dialect], "none udp"); got != want || p.End == "" || p.Reconnects != 0 || p.Name == "" || r.Client == "" {
			n.t.Errorf("%s: %s has %q and %d reconnects, want %q", room, r.Dialect, got, p.Reconnects, want)
		}
	}
}

// TestHistoryNamesTheCause injects one fault into each meeting, and reads the history after a restart.
func TestHistoryNamesTheCause(t *testing.T) {
	const turnSecret = "the secret of this test's TURN server"
	c, turnAddr := newTestCluster(t), vacant.Addr(t)
	n := c.add("n0", "DRAGOMAN_MEDIA_TURN_TCP="+turnAddr, "DRAGOMAN_MEDIA_TURN_SECRET="+turnSecret)
	proxy := c.newProxy(n.ports.UDP)
	everyDialect := func(room, impaired string) (all []*person) {
		for _, d := range driver.Dialects() {
			var o driver.Options
			if d.Name == impaired {
				o = behind(proxy, n.ports.UDP)
			}
			all = append(all, c.newCaller(n, room, d.Name, o))
		}
		return all
	}
	pair := func(room string) []*person {
		return []*person{c.newCaller(n, room, "ahoy", driver.Options{}), c.newCaller(n, room, "k3k", driver.Options{})}
	}
	c.holdMeeting(everyDialect("clean", ""), burst(proxy, mediatest.Loss{}))
	c.holdMeeting(everyDialect("uplink", "k3k"), burst(proxy, mediatest.Loss{Up: 0.3}))
	c.holdMeeting(everyDialect("downlink", "ahoy"), func() {
		burst(proxy, mediatest.Loss{Down: 0.3})()
		var live struct {
			Loss map[string]admin.Loss `json:"loss_percent"`
		}
		err := n.call(http.MethodGet, "traffic", nil, &live)
		if got := live.Loss[n.id("downlink", "ahoy")]; err != nil || got.Down < 10 || got.Up > 1 {
			t.Errorf("live loss: %+v, %v", live, err)
		}
	})

	user, password, _ := turn.GenerateLongTermTURNRESTCredentials(turnSecret, "ann", time.Hour)
	relay := webrtc.ICEServer{URLs: []string{"turn:" + turnAddr + "?transport=tcp"}, Username: user, Credential: password}
	c.holdMeeting([]*person{
		c.newCaller(n, "blocked", "asn", driver.Options{}),
		c.newCaller(n, "blocked", "k3k", driver.Options{Media: synth.Config{TCP: true}}),
		c.newCaller(n, "blocked", "ahoy", driver.Options{Media: synth.Config{Relay: relay}}),
	}, func() {
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second) // the engine waits for 8 s
		defer cancel()
		blocked := c.newCaller(n, "blocked", "nkmedia", behind(c.newProxy(""), n.ports.UDP))
		defer blocked.Close()
		_ = blocked.joinAndPublish(ctx) // may wait for its media
		<-ctx.Done()
	})

	c.holdMeeting(pair("starved"), func() { // as on a host that gives the node a fifth of the time
		for range burstTime / (500 * time.Millisecond) {
			n.signal(syscall.SIGSTOP)
			<-time.After(400 * time.Millisecond)
			n.signal(syscall.SIGCONT)
			<-time.After(100 * time.Millisecond)
		}
	})
	n.stop()
	n.extra = []string{"DRAGOMAN_LOAD_BANDWIDTH_MBIT=0.3"} // less than two cameras need
	n.start()
	c.holdMeeting(pair("full"), func() { <-time.After(burstTime) })
	n.stop()
	n.start()

	size := len(driver.Dialects())
	n.expectCauses("clean", size, nil)
	n.expectCauses("uplink", size, map[string]string{"k3k": "uplink udp"})
	n.expectCauses("downlink", size, map[string]string{"ahoy": "downlink udp"})
	n.expectCauses("blocked", 4, map[string]string{"k3k": "none tcp", "ahoy": "none turn", "nkmedia": "never_connected never_connected"})
	n.expectCauses("starved", 2, map[string]string{"k3k": "node udp", "ahoy": "node udp"})
	n.expectCauses("full", 2, map[string]string{"k3k": "node udp", "ahoy": "node udp"})
}

// TestHistoryOnTwoNodes distinguishes loss between nodes from loss on a publisher's uplink, and follows a participant
// whose node crashes. The far node has its own network namespace, so the near node's media reaches it only by a proxy.
func TestHistoryOnTwoNodes(t *testing.T) {
	if *sickChild == 0 {
		runIsolated(t, t.Name(), 1)
		return
	}
	const farHost, farMedia = clients + "11", clients + "11:7000"
	w, c := newNetwork(t), newTestCluster(t)
	c.database = "sqlite:" + c.dir + "/db"
	link := c.newProxy(farMedia)
	near := c.add("near", "DRAGOMAN_INSECURE=true", "DRAGOMAN_CLUSTER_BIND="+clients+"1:0", "DRAGOMAN_CLUSTER_LINK_LISTEN="+clients+"1:0")
	far := &node{t: c, name: "far", wrap: []string{"ip", "netns", "exec", w.host(1)}, extra: []string{
		"DRAGOMAN_INSECURE=true", "DRAGOMAN_HTTP_LISTEN=" + farHost + ":8080", "DRAGOMAN_ADMIN_LISTEN=" + farHost + ":9090",
		"DRAGOMAN_MEDIA_UDP=" + farMedia, "DRAGOMAN_MEDIA_ADVERTISE=" + link.Addr().String(), "DRAGOMAN_CLUSTER_SEEDS=" + near.ports.Gossip,
		"DRAGOMAN_CLUSTER_BIND=" + farHost + ":7946", "DRAGOMAN_CLUSTER_LINK_LISTEN=" + farHost + ":7947",
	}}
	far.start()
	c.nodes = append(c.nodes, far)
	c.waitForCluster()
	access := c.newProxy(farMedia)
	pair := func(room string) []*person {
		return []*person{c.newCaller(far, room, "k3k", behind(access, link.Addr().String())), c.newCaller(near, room, "ahoy", driver.Options{})}
	}
	c.holdMeeting(pair("relay"), func() {
		burst(link, mediatest.Loss{Down: 0.3})()
		<-time.After(bridge.MeasureInterval) // a relay has its own period
	})
	link.Set(mediatest.Loss{Delay: 40 * time.Millisecond}) // causes needless retransmissions
	c.holdMeeting(pair("uplink"), burst(access, mediatest.Loss{Up: 0.3}))

	c.do("join", c.newCaller(far, "crash", "ahoy", behind(access, link.Addr().String())).joinAndPublish)
	c.until("the running call is stored", func() bool { return len(near.readHistory("crash")) == 1 })
	far.signal(syscall.SIGKILL)
	c.waitForCluster()
	c.do("join again", c.newCaller(near, "crash", "ahoy", driver.Options{}).joinAndPublish)
	near.stop()
	near.start()

	near.expectCauses("relay", 2, map[string]string{"ahoy": "relay udp"})
	near.expectCauses("uplink", 2, map[string]string{"k3k": "uplink udp"})
	if all := near.readHistory("crash"); len(all) != 1 || all[0].Reconnects != 1 || all[0].Records[0].Node != "far" || all[0].End != history.EndShutdown {
		t.Errorf("after a crash: %+v", all)
	}
}
