package serve

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	pion "github.com/pion/turn/v5"

	"dragoman/bridge"
	"dragoman/cmd/serve/listen"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/e2e/testkit"
)

func freeWithTLS(t *testing.T) config.Config {
	c, dir := free(), t.TempDir()
	pair(t, dir, 1)
	c.TLS = config.TLS{Mode: "files", CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	return c
}

// dialShared connects to http.listen, and sends the first bytes.
func dialShared(t *testing.T, s *Server, first string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", s.Ports().HTTP)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(testkit.Timeout))
	io.WriteString(c, first)
	return c
}

func allocate(t *testing.T, c net.Conn, server dialects.ICEServer) (*pion.Client, error) {
	t.Helper()
	client, err := pion.NewClient(&pion.ClientConfig{
		TURNServerAddr: c.RemoteAddr().String(), Conn: pion.NewSTUNConn(c), Username: server.Username, Password: server.Credential, RTO: testkit.Timeout,
	})
	if err != nil || client.Listen() != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	relay, err := client.Allocate()
	if err == nil {
		t.Cleanup(func() { relay.Close() })
	}
	return client, err
}

// TestTURNOnSharedPort checks the quota of a session, and that TURN takes no slots and relays to no other host.
func TestTURNOnSharedPort(t *testing.T) {
	c := freeWithTLS(t)
	c.Limits.Connections = 1
	s := startReloadable(t, &c)
	connect := func(server dialects.ICEServer) (*pion.Client, error) {
		return allocate(t, tls.Client(dialShared(t, s, ""), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"stun.turn"}}), server)
	}
	session := s.turn.iceServers()[0]
	for i := range 41 {
		if _, err := connect(session); err != nil {
			t.Fatalf("allocation %d: %v", i+1, err)
		}
	}
	c.Limits.PeerConnections = 10
	if _, err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := connect(session); err == nil || s.turn.Stats().Refused != 1 {
		t.Errorf("above the quota: %v, %+v", err, s.turn.Stats())
	}
	other, err := connect(s.turn.iceServers()[0])
	if err != nil {
		t.Fatalf("another session: %v", err)
	}
	if other.CreatePermission(&net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: 9}) == nil {
		t.Error("TURN permits an address that is not the node's media")
	}
	web := tls.Client(dialShared(t, s, ""), &tls.Config{InsecureSkipVerify: true})
	io.WriteString(web, "GET "+WhoamiPath+" HTTP/1.0\r\n\r\n")
	if text, _ := io.ReadAll(web); !strings.Contains(string(text), `"scheme":"https"`) {
		t.Errorf("HTTPS: %s", text)
	}
}

func TestSharedPortKeepsTheConnectionLimit(t *testing.T) {
	c := freeWithTLS(t)
	c.Limits.Connections = 1
	s := start(t, c)
	s.slots.Limit(endlessListener{}).Accept()
	web := tls.Client(dialShared(t, s, ""), &tls.Config{InsecureSkipVerify: true})
	io.WriteString(web, "GET / HTTP/1.0\r\n\r\n")
	if text, _ := io.ReadAll(web); !strings.Contains(string(text), "limits.connections") {
		t.Errorf("got %s", text)
	}
}

func TestTURNWithoutAllocationStaysUnidentified(t *testing.T) {
	c := freeWithTLS(t)
	c.HTTP.MaxUnidentified, c.HTTP.HeaderTimeout = 1, time.Hour
	s := start(t, c)
	client, err := allocate(t, dialShared(t, s, ""), s.turn.iceServers()[0])
	if err != nil {
		t.Fatal(err)
	}
	idle := dialShared(t, s, string(stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw))
	idle.Read(make([]byte, 1))
	if status, _ := get(t, "http://"+s.Ports().HTTP); status != http.StatusBadRequest {
		t.Errorf("HTTP without TLS: status %d", status)
	}
	if _, err := io.ReadAll(idle); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection without an allocation stays open")
	}
	if err := client.CreatePermission(&net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}); err != nil {
		t.Errorf("the connection with an allocation: %v", err)
	}
}

func TestSharedPortBehindProxy(t *testing.T) {
	c := free()
	c.HTTP.MediaPort, c.HTTP.TrustedProxies = 443, []string{"127.0.0.1"}
	s := start(t, c)
	const header = "PROXY TCP6 2001:db8::7 2001:db8::1 5000 443\r\n"
	if _, err := allocate(t, dialShared(t, s, header), s.turn.iceServers()[0]); err != nil {
		t.Errorf("an IPv6 client of a node with only IPv4 media: %v", err)
	}
	if text, _ := io.ReadAll(dialShared(t, s, header+"GET / HTTP/1.0\r\n\r\n")); len(text) > 0 {
		t.Errorf("a request has bypassed the proxy's HTTP rules: %s", text)
	}
}

// TestICEOnSharedPort sends connectivity checks through a proxy on another host. A connection that ends does not affect the next.
func TestICEOnSharedPort(t *testing.T) {
	c := free()
	c.HTTP.MediaPort, c.HTTP.TrustedProxies = 443, []string{"127.0.0.1"}
	s := start(t, c)
	p, err := s.engine.NewPeer(t.Context(), bridge.PeerConfig{Notify: func(bridge.Event) {}, PeerOptions: bridge.PeerOptions{Channels: []string{"data"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	sdp, err := p.Offer(t.Context())
	offer := string(sdp)
	if err != nil || strings.Count(offer, " 443 typ host") != 1 {
		t.Fatalf("want one candidate with port 443: %v\n%s", err, offer)
	}
	answer := regexp.MustCompile(`a=candidate.*\n`).ReplaceAllString(strings.ReplaceAll(offer, "actpass", "active"), "")
	if err := p.Accept(t.Context(), bridge.SDP(answer)); err != nil {
		t.Fatal(err)
	}
	value := func(name string) string { return regexp.MustCompile(name + `:(\S+)`).FindStringSubmatch(offer)[1] }
	for port := 5000; port < 5003; port++ {
		check := stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(value("ice-ufrag")+":"+value("ice-ufrag")),
			stun.NewShortTermIntegrity(value("ice-pwd")), stun.Fingerprint).Raw
		conn := dialShared(t, s, fmt.Sprintf("PROXY TCP4 192.0.2.7 192.0.2.1 %d 443\r\n%s%s", port, []byte{0, byte(len(check))}, check))
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatalf("no response to port %d: %v", port, err)
		}
		conn.Close()
	}
}

func TestTURNURLs(t *testing.T) {
	const loopback, public = "127.0.0.1:0", "https://meet.example.org"
	for want, change := range map[string]func(*config.Config){
		"":                           func(c *config.Config) { c.HTTP.MediaPort = -1 },
		"turns:localhost:BOUND":      func(*config.Config) {},
		"turns:meet.example.org:443": func(c *config.Config) { c.HTTP.PublicURL = public },
		"turn:meet.example.org:80 turns:meet.example.org:8443": func(c *config.Config) {
			c.HTTP.PublicURL, c.Media.TURN.TCP, c.Media.TURN.TCPPort = public+":8443", loopback, 80
		},
		"turns:turn.example.org:443": func(c *config.Config) {
			c.HTTP.PublicURL, c.Media.TURN.Host, c.Media.TURN.TLS, c.Media.TURN.TLSPort = public, "turn.example.org", loopback, 443
		},
	} {
		c := freeWithTLS(t)
		change(&c)
		s, got := start(t, c), ""
		for _, server := range s.turn.iceServers() {
			got += strings.ReplaceAll(strings.Join(server.URLs, " "), "?transport=tcp", "")
		}
		if got != strings.ReplaceAll(want, "BOUND", fmt.Sprint(listen.PortOf(s.Ports().HTTP))) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTURNNamesItsOwnNodeInACluster(t *testing.T) {
	e := &env{cfg: freeWithTLS(t)}
	e.cfg.Cluster.Seeds, e.cfg.HTTP.PublicURL, e.cfg.Load.NodeURL = []string{"node1"}, "https://meet.example.org", "https://node2.example.org"
	if got := e.sharedTURNAddr(":8443") + " " + advertisedTURNAddr(&e.cfg, ":3478"); got != "node2.example.org:443 node2.example.org:3478" {
		t.Errorf("got %s", got)
	}
	e.cfg.Load.NodeURL, e.cfg.Media.TURN.Host = "https://203.0.113.5", "turn2.example.org"
	if got := e.sharedTURNAddr(":8443"); got != "turn2.example.org:443" {
		t.Errorf("with an IP address in load.node_url: %s", got)
	}
}
