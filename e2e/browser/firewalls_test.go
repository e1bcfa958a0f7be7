//go:build long && !race

package browser

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/history"
	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/node"
)

// Firewalls of clients. onlyTLS drops a connection's data unless it starts with a TLS handshake record.
const (
	only443 = "tcp dport 443 accept; drop"
	onlyTLS = "meta l4proto != tcp drop; tcp dport != 443 drop; ct mark 1 accept; @ih,0,8 22 ct mark set 1 accept; @ih,0,8 != 22 drop"
)

const (
	// connectTime is the time from joining in which audio and video must flow in both directions.
	connectTime = 5 * time.Second
	// faultTime exceeds the time in which a node reports an audio fault.
	faultTime = 12 * time.Second
)

var proxies = []string{"none", "nginx", "haproxy"}

// directOnly are the networks that run only without a proxy. Their media avoids the proxy, or reaches it as that of tls-443.
var directOnly = []string{"no-udp", "connect", "ipv6"}

// TestFirewalls holds calls from restricted networks with each installation of the install guide.
func TestFirewalls(t *testing.T) {
	program := node.Binary(t)
	for _, proxy := range proxies {
		t.Run(proxy, func(t *testing.T) {
			in := newInternet(t)
			s := in.install(t, program, proxy).start()
			home := in.addLaptop(t, access{ipv4: true})
			for i, network := range []struct {
				name, transports string
				access
			}{
				{"no-udp", "tcp turn", access{ipv4: true, firewall: "meta l4proto udp drop"}},
				{"tcp-443", "tcp turn", access{ipv4: true, firewall: only443}},
				{"tls-443", "turn", access{ipv4: true, firewall: onlyTLS}},
				{"connect", "turn", access{ipv4: true, firewall: "drop", httpProxy: true}},
				{"ipv6", "udp", access{ipv6: true}},
				{"ipv6-tls", "turn", access{ipv6: true, firewall: onlyTLS}},
				{"firefox-tcp", "tcp turn", access{ipv4: true, firewall: only443}},
				{"firefox-tls", "turn", access{ipv4: true, firewall: onlyTLS}},
			} {
				if proxy != "none" && slices.Contains(directOnly, network.name) {
					continue
				}
				t.Run(network.name, func(t *testing.T) {
					away := in.addLaptop(t, network.access)
					logged := len(s.read("node.log"))
					s.holdCall(t, network.name, home, away, i)
					for _, r := range s.waitForRecords(t, network.name, 4) {
						t.Logf("%s: transport %s, cause %s, impaired %v", r.Name, r.Transport, r.Cause, r.Impaired)
						want := network.transports
						if r.Name == "Host" {
							want = "udp"
						}
						if !slices.Contains(strings.Fields(want), string(r.Transport)) {
							t.Errorf("%s has the transport %q, want one of: %s", r.Name, r.Transport, want)
						}
						if r.Cause != history.CauseNone {
							t.Errorf("%s has the cause %s", r.Name, r.Cause)
						}
					}
					if strings.Contains(s.read("node.log")[logged:], "audio fault detected") {
						t.Error("the node has reported an audio fault")
					}
				})
			}
		})
	}
}

// holdCall lets the meeting view, Ahoy and livekit-client meet a host. Then one is muted and one is silent, by turn.
func (s *cloudHost) holdCall(t *testing.T, room string, home, away *laptop, turn int) {
	browser, isFirefox := &away.chromium, strings.HasPrefix(room, "firefox")
	if isFirefox {
		browser = &away.firefox
	}
	s.run("room", "create", room, "--keep")
	token := regexp.MustCompile(`eyJ\S+`).FindString(s.run("token", "livekit", "-c", "dragoman.yaml", "--room", room, "--identity", "Liv"))
	var page string
	away.do(func() { page = serve(t) })
	host := openSite(t, &home.chromium, room, "Host", "lobby")
	mia, abe, liv := openSite(t, browser, room, "Mia", "lobby"), openSite(t, browser, room, "Abe", "ahoy"), openLKClientIn(t, browser, page, "Liv")
	if !isFirefox {
		liv.run(cheapDevices)
	}
	host.join()
	connectsInTime(liv.guest, host, func() {
		liv.run(fmt.Sprintf(`window.client.join("wss://%s/livekit", %q, { width: 160, height: 120 })`, siteDomain, token))
		liv.waitReport("receives Host", func(r report) error {
			p, err := r.find("Host")
			if err == nil && (p.Frames == 0 || p.Energy == 0) {
				err = fmt.Errorf("%+v", p)
			}
			return err
		})
	})
	for _, g := range []*guest{abe, mia} {
		connectsInTime(g, host, func() { g.join().receives(host) })
	}
	guests := []*guest{mia, abe, liv.guest}
	guests[turn%3].run(`window.lobby ? window.lobby.mute("audio", true) : window.client.mute(true)`)
	if isFirefox {
		host.run(`window.volume.value = 0`)
	} else {
		guests[(turn+1)%3].run(`window.volume.value = 0`)
	}
	<-time.After(faultTime)
	host.until("still sees and hears a guest", mediaFlows(guests[(turn+2)%3].name))
	for _, g := range append(guests, host) {
		seen := eval[string](g, `(window.lobby ?? window.client).stats().then((s) => [...s.chat, ...window.lobby?.frames() ?? []].map((m) => m.text).join())`)
		if strings.Contains(seen, "Audio problem:") || strings.Contains(seen, `{"type":"audio"`) {
			t.Errorf("%s got a notice of an audio fault", g.name)
		}
		g.run(`(window.lobby ?? window.client).leave()`)
	}
}

// connectsInTime calls join, which waits for the host's media, and then waits until the host has the guest's.
func connectsInTime(g, host *guest, join func()) {
	g.Helper()
	start := time.Now()
	join()
	host.receives(g)
	took := time.Since(start).Round(10 * time.Millisecond)
	g.Logf("%s has media in both directions after %s", g.dialect, took)
	if took > connectTime {
		g.Errorf("%s needs more than %s", g.dialect, connectTime)
	}
}

// receives waits for the first decoded audio and video of another participant.
func (g *guest) receives(other *guest) {
	g.Helper()
	for ctx, tick := timeoutContext(g.T), time.Tick(200*time.Millisecond); ; <-tick { // pollDelay would add to the measured time
		p, err := eval[stats](g, "window.lobby.stats()").find(other.name, false)
		if p.Frames > 0 && p.AudioEnergy > 0 {
			return
		}
		if ctx.Err() != nil {
			g.Fatalf("%s does not receive %s: %+v, %v", g.name, other.name, p, err)
		}
	}
}

// waitForRecords waits until the history has a number of ended sessions of a room.
func (s *cloudHost) waitForRecords(t *testing.T, room string, n int) []history.Record {
	t.Helper()
	for ctx, tick := timeoutContext(t), time.Tick(time.Second); ctx.Err() == nil; <-tick {
		var page struct{ Records []history.Record }
		check(t, json.Unmarshal([]byte(s.run("history", "--room", room, "-o", "json")), &page))
		if ended := slices.DeleteFunc(page.Records, func(r history.Record) bool { return r.End == "" }); len(ended) >= n {
			return ended
		}
	}
	t.Fatalf("the history lacks sessions:\n%s", s.run("history", "--room", room))
	return nil
}

// TestSharedPortServesHTTPS checks the doctor, and the address and scheme that the node sees for each kind of client.
// The proxy logs each request without its URL.
func TestSharedPortServesHTTPS(t *testing.T) {
	t.Parallel()
	logs := map[string]string{"none": "node.log", "nginx": "access.log", "haproxy": "proxy.log"}
	program := node.Binary(t)
	for _, proxy := range proxies {
		t.Run(proxy, func(t *testing.T) {
			in := newInternet(t)
			s := in.install(t, program, proxy)
			if proxy == "nginx" { // another site, changed as the stream file says
				advice := strings.Join(regexp.MustCompile(`(?m)   \w.*;$`).FindAllString(s.read("nginx-443-stream.conf"), 4), "")
				s.write("nginx-443.conf", s.read("nginx-443.conf")+"server {"+advice+`server_name shop.example.org; return 200 "shop $remote_addr"; }`)
			}
			contains(t, s.start().run("doctor", "-c", "dragoman.yaml"), "UDP 7000, TCP 7000, TURN over UDP 3478, TCP 443, TURN over TLS 443")
			l, secret := in.addLaptop(t, access{ipv4: true, ipv6: true}), rand.Text()
			readLog := func() string { return s.read(logs[proxy]) }
			for server, client := range map[string]string{"203.0.113.1:443": "203.0.113.2", "[2001:db8:1::2]:443": "2001:db8:2::2"} {
				for _, alpn := range [][]string{nil, {"http/1.1"}} {
					before := strings.Count(readLog(), client)
					contains(t, l.get(server, "https://"+siteDomain+"/dragoman/mirror?"+secret, alpn), fmt.Sprintf(`"remote":%q,"scheme":"https"`, client))
					for ctx := timeoutContext(t); proxy != "none" && strings.Count(readLog(), client) == before; <-time.After(20 * time.Millisecond) { // polls the log
						check(t, ctx.Err())
					}
					if proxy == "nginx" {
						contains(t, l.get(server, "https://shop.example.org", alpn), "shop "+client)
					}
				}
				if text := l.get(server, "http://"+siteDomain+"/dragoman/mirror", nil); strings.Contains(text, "scheme") {
					t.Errorf("port 443 serves unencrypted HTTP: %s", text)
				}
			}
			if text := readLog(); strings.Contains(text, secret) {
				t.Errorf("the log contains a URL:\n%s", text)
			}
		})
	}
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q is missing in:\n%s", want, text)
	}
}

// get requests a URL from a server's address, and returns the body or the error.
func (l *laptop) get(server, url string, alpn []string) string {
	r, _ := http.NewRequestWithContext(timeoutContext(l.t), http.MethodGet, url, nil)
	r.Header.Set("X-Forwarded-For", "192.0.2.99") // as a company's proxy adds it
	resp, err := (&http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, NextProtos: alpn},
		DialContext: func(context.Context, string, string) (c net.Conn, err error) {
			l.do(func() { c, err = net.Dial("tcp", server) })
			return c, err
		},
	}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

// TestUpgradedSite runs this build with the files of release 0.4.0. Without a proxy it gains port 443.
func TestUpgradedSite(t *testing.T) {
	program := node.Binary(t)
	for _, proxy := range proxies {
		t.Run(proxy, func(t *testing.T) {
			in := newInternet(t)
			s := in.installReleased(t, program, proxy)
			firewall, finding := "tcp dport { 443, 3478 } accept; drop", "none is on TCP port 443"
			if proxy == "none" {
				firewall, finding = onlyTLS, "TURN over TLS 443"
			}
			contains(t, s.start().run("doctor", "-c", "dragoman.yaml"), finding)
			s.meetOnce(t, in.addLaptop(t, access{ipv6: true}), in.addLaptop(t, access{ipv4: true, firewall: firewall}), "upgraded")
		})
	}
}

// installReleased is install with the files that "config init" of 0.4.0 has written.
func (in *internet) installReleased(t *testing.T, program, proxy string) *cloudHost {
	s := &cloudHost{newNamespace(t), program, t.TempDir(), proxy}
	link := in.connect(s.namespace, access{ipv4: true, ipv6: true, server: true})
	s.writeCertificate()
	files, err := filepath.Glob("../testdata/4e2bb01/sites/" + proxy + "/*")
	check(t, err)
	local := strings.NewReplacer("/etc/dragoman", s.dir, "203.0.113.255", fmt.Sprint("203.0.113.", link))
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(t, err)
		s.write(filepath.Base(file), local.Replace(string(text)))
	}
	return s
}

func (s *cloudHost) meetOnce(t *testing.T, home, away *laptop, room string) {
	s.run("room", "create", room, "--keep")
	mia, host := openSite(t, &away.chromium, room, "Mia", "lobby"), openSite(t, &home.chromium, room, "Host", "lobby").join()
	connectsInTime(mia, host, func() { mia.join().receives(host) })
}

// TestFirewallsInCluster lets two clients with only port 443 meet, each on another node.
func TestFirewallsInCluster(t *testing.T) {
	program, in, key := node.Binary(t), newInternet(t), base64.StdEncoding.EncodeToString([]byte(rand.Text()[:24]))
	postgres, err := pgtest.Start(t.Context())
	check(t, err)
	t.Cleanup(func() { postgres.Close() })
	database, err := postgres.Database(t.Context())
	check(t, err)
	server, err := url.Parse(database)
	check(t, err)
	var s *cloudHost
	for i, proxy := range []string{"none", "haproxy"} {
		s = in.install(t, program, proxy)
		s.forwardLoopback(server.Host)
		s.write("dragoman.yaml", s.read("dragoman.yaml")+fmt.Sprintf(`
store: {url: %q, key_file: %q}
cluster: {node: node%[3]d, key_file: %[2]q, bind: "10.0.%[3]d.2:7946", seeds: ["10.0.1.2:7946"]}
`, database, s.write("key", key), i+1))
		s.start("--media-turn-host", fmt.Sprintf("node%d.example.org", i+1))
	}
	for _, name := range []string{"tcp", "tls"} {
		t.Run(name, func(t *testing.T) {
			a := access{ipv4: true, firewall: map[string]string{"tcp": only443, "tls": onlyTLS}[name]}
			home, away := in.addLaptop(t, a), in.addLaptop(t, a)
			away.resolveSiteTo(2)
			s.meetOnce(t, home, away, name)
		})
	}
}

// TestCrowdOverTURN checks that clients with a peer connection for each participant receive a large room through TURN.
func TestCrowdOverTURN(t *testing.T) {
	const crowd = 40
	in := newInternet(t)
	s := in.install(t, node.Binary(t), "nginx").start("--whip-enabled", "--media-max-speakers", "0")
	s.run("room", "create", "crowd", "--keep")
	studio := openSite(t, &in.addLaptop(t, access{ipv4: true}).chromium, "crowd", "Studio", "lobby")
	studio.run(`window.microphone = await navigator.mediaDevices.getUserMedia({ audio: true })`)
	for i := range crowd {
		var created struct{ Key string }
		check(t, json.Unmarshal([]byte(s.run("stream-key", "create", "crowd", "--name", fmt.Sprint("Speaker ", i), "-o", "json")), &created))
		studio.run(fmt.Sprintf(`(async () => {
			const pc = window["pc%d"] = new RTCPeerConnection();
			pc.addTransceiver(window.microphone.getTracks()[0], { direction: "sendonly" });
			await pc.setLocalDescription();
			const headers = { "Content-Type": "application/sdp", Authorization: "Bearer %s" };
			const answer = await fetch("/whip/crowd", { method: "POST", headers, body: pc.localDescription.sdp });
			await pc.setRemoteDescription({ type: "answer", sdp: await answer.text() });
		})()`, i, created.Key))
	}
	for _, dialect := range []string{"ahoy", "k3k"} {
		t.Run(dialect, func(t *testing.T) {
			// With two ways to TURN, each peer connection allocates twice.
			away := in.addLaptop(t, access{ipv4: true, firewall: map[string]string{"ahoy": "udp dport 3478 accept; "}[dialect] + onlyTLS})
			openSite(t, &away.chromium, "crowd", "Guest", dialect).join().until("hears all speakers", func(s stats) error {
				heard := slices.DeleteFunc(s.Participants, func(p person) bool { return p.AudioEnergy == 0 || p.Name == "Guest" })
				if len(heard) != crowd {
					return fmt.Errorf("%d of %d", len(heard), crowd)
				}
				return nil
			})
		})
	}
}
