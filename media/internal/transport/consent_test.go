package transport

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/stun/v4"

	"dragoman/e2e/testkit"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
)

// endpoint is a transport on its own port, with a clock that the test advances.
type endpoint struct {
	*Transport
	clock  atomic.Int64
	follow atomic.Bool // the result of ShouldSwitch
}

func newEndpoint(t *testing.T) *endpoint {
	e := &endpoint{}
	p, err := port.Open(port.Config{Addr: "127.0.0.1:0", Now: e.clock.Load})
	must(t, err)
	t.Cleanup(func() { p.Close() })
	identity, err := NewIdentity()
	must(t, err)
	link := secure.NewLink(secure.Config{Lock: new(sync.Mutex), Port: p, Now: e.clock.Load})
	e.Transport, err = New(Config{
		Link: link, Identity: identity, Log: &logging.DefaultLoggerFactory{}, OnState: func() {},
		Port: p, Now: e.clock.Load, DisconnectAfter: 5 * time.Second, FailAfter: 30 * time.Second,
		ShouldSwitch: func(*stun.Message, ice.Candidate) bool { return e.follow.Load() },
		Agent: []ice.AgentOption{
			ice.WithUDPMux(p.Mux(link)), ice.WithIncludeLoopback(), ice.WithMulticastDNSMode(ice.MulticastDNSModeDisabled),
			ice.WithNetworkTypes([]ice.NetworkType{ice.NetworkTypeUDP4}), ice.WithKeepaliveInterval(0),
			ice.WithDisconnectedTimeout(time.Hour), ice.WithCheckInterval(10 * time.Millisecond), ice.WithMaxBindingRequests(10000),
		},
	})
	must(t, err)
	t.Cleanup(e.Close)
	return e
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline, tick := time.Now().Add(testkit.Timeout), time.Tick(time.Millisecond); !done(); <-tick {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for", what)
		}
	}
}

func (e *endpoint) awaitState(t *testing.T, s State) {
	t.Helper()
	await(t, fmt.Sprint("state ", s), func() bool { return e.State() == s })
}

func (e *endpoint) advance(d time.Duration) { e.CheckConsent(e.clock.Add(int64(d))) }

// release waits until ICE has completed at both ends, and the agent has been replaced and closed.
func (e *endpoint) release(t *testing.T, other *endpoint) {
	t.Helper()
	agent := e.agent.Load()
	await(t, "a selected pair", func() bool {
		pair, _ := other.agent.Load().GetSelectedCandidatePair()
		return pair != nil && other.State() == Connected
	})
	await(t, "the agent to close", func() bool {
		e.ReleaseAgent()
		_, err := agent.GetLocalCandidates()
		return err != nil
	})
}

// addCandidatesOf adds the other end's candidate, and returns its parameters.
func (e *endpoint) addCandidatesOf(t *testing.T, other *endpoint) Remote {
	l, err := other.Local()
	must(t, err)
	must(t, e.AddCandidate(l.Candidates[0], l.Ufrag))
	return Remote{Ufrag: l.Ufrag, Password: l.Password, Fingerprint: other.cfg.Identity.Fingerprint}
}

// established returns a server without an agent, and a client whose Pion agent answers checks but sends none.
func established(t *testing.T) (server, client *endpoint) {
	t.Parallel()
	server, client = newEndpoint(t), newEndpoint(t)
	ofClient, ofServer := server.addCandidatesOf(t, client), client.addCandidatesOf(t, server)
	ofServer.Controlling, ofServer.DTLSClient = true, true
	must(t, server.Start(ofClient))
	must(t, client.Start(ofServer))
	server.release(t, client)
	return server, client
}

func TestConsentChecksKeepASilentClientConnected(t *testing.T) {
	server, _ := established(t)
	c := server.consent.Load()
	for range 20 {
		server.advance(3 * time.Second)
		await(t, "a response", func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.answered == server.clock.Load() && c.state == ice.ConnectionStateConnected
		})
	}
}

func TestSilenceDisconnectsAndThenFails(t *testing.T) {
	server, client := established(t)
	server.advance(6 * time.Second)
	server.awaitState(t, Disconnected)
	await(t, "recovery", func() bool {
		server.advance(0)
		return server.State() == Connected
	})
	client.stopICE()
	server.advance(time.Minute) // even after a stall of the host, the client gets another check
	server.awaitState(t, Disconnected)
	server.advance(time.Second)
	server.awaitState(t, Failed)
}

func TestCloseNotifyWithoutAgent(t *testing.T) {
	for closer := range 2 {
		t.Run(fmt.Sprint(closer), func(t *testing.T) {
			server, client := established(t)
			ends := []*endpoint{server, client}
			ends[closer].Close()
			ends[1-closer].awaitState(t, Closed)
			if server.Restart() == nil || server.cfg.Port.Heard(server.cfg.Link, server.selected.Load().addr) != 0 {
				t.Error("the closed transport restarts, or still owns its address")
			}
		})
	}
}

func TestRestartWithoutAgent(t *testing.T) {
	server, client := established(t)
	for range 2 {
		must(t, server.Restart())
		must(t, client.Restart())
		ofClient, ofServer := server.addCandidatesOf(t, client), client.addCandidatesOf(t, server)
		must(t, server.Redirect(ofClient.Ufrag, ofClient.Password))
		must(t, client.Redirect(ofServer.Ufrag, ofServer.Password))
		server.release(t, client)
	}
	client.Close()
	server.awaitState(t, Closed)
}

func TestRequestsFromAnotherAddress(t *testing.T) {
	server, client := established(t)
	user, password := server.local.Ufrag+":"+client.local.Ufrag, server.local.Password
	unknown, better := sinkAddr(t), sinkAddr(t)
	must(t, server.AddCandidate(fmt.Sprintf("1 1 udp 2147483647 127.0.0.1 %d typ host", better.Port()), ""))
	for _, tt := range []struct {
		name, user, password      string
		from                      netip.AddrPort
		follow, answers, switches bool
	}{
		{"invalid password", user, "other", better, true, false, false},
		{"invalid user", user + "x", password, better, true, false, false},
		{"unknown candidate", user, password, unknown, false, true, false},
		{"better candidate", user, password, better, false, true, true},
		{"roaming", user, password, unknown, true, true, true},
	} {
		server.follow.Store(tt.follow)
		request := stun.MustBuild(stun.BindingRequest, stun.TransactionID, stun.NewUsername(tt.user), ice.UseCandidate(),
			stun.NewShortTermIntegrity(tt.password), stun.Fingerprint)
		answered := false
		server.consent.Load().receive(request.Raw, tt.from, func(b []byte) {
			m, mapped := &stun.Message{Raw: b}, stun.XORMappedAddress{}
			must(t, m.Decode())
			must(t, m.Check(stun.NewShortTermIntegrity(password), stun.Fingerprint))
			must(t, mapped.GetFrom(m))
			answered = m.TransactionID == request.TransactionID && mapped.String() == tt.from.String()
		})
		if switched := server.selected.Load().addr == tt.from; answered != tt.answers || switched != tt.switches {
			t.Errorf("%s: answered %t, switched %t", tt.name, answered, switched)
		}
	}
}

// sinkAddr returns the address of a socket that is never read.
func sinkAddr(t *testing.T) netip.AddrPort {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c.LocalAddr().(*net.UDPAddr).AddrPort()
}

// FuzzConsent checks that a message without the password has no effect.
func FuzzConsent(f *testing.F) {
	for _, kind := range []stun.MessageType{stun.BindingRequest, stun.BindingSuccess} {
		f.Add(stun.MustBuild(kind, stun.NewUsername("ours:theirs"), stun.NewShortTermIntegrity("guess")).Raw)
		f.Add(stun.MustBuild(kind, stun.NewUsername("ours:theirs")).Raw)
	}
	c := &consent{
		t: &Transport{cfg: Config{Now: func() int64 { return 1 }}}, ufrag: "ours", key: stun.NewShortTermIntegrity("our password"),
		remote: Remote{Ufrag: "theirs", Password: "their password"},
	}
	c.t.selected.Store(&selection{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if !isDTLS(b) {
			c.receive(b, netip.AddrPort{}, func([]byte) { t.Error("answered") })
		}
		if c.answered != 0 {
			t.Error("accepted as a response")
		}
	})
}
