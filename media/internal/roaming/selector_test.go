package roaming

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/pion/stun/v4"
)

var server, client = Credentials{"server", "server's password"}, Credentials{"client", "client's password"}

// call is a Selector with a model of the agent, in virtual time.
type call struct {
	Selector
	now     int64
	routes  []*route
	current *route
	silent  bool

	handshaking bool // a peer calls Tick only after the DTLS handshake
}

// route is a path to the client.
type route struct {
	Pair
	password  string // with which checks are answered; empty: they are lost
	closed    bool
	nominated bool
	inbox     [][]byte
	check     []byte
	response  []byte
}

func (r *route) send(b []byte) bool {
	r.inbox = append(r.inbox, b)
	return !r.closed
}

func startCall(kind string) *call {
	c := &call{now: 1}
	c.SetLocal(server)
	c.SetRemote(client)
	c.SetControlling(true)
	c.current = c.addRoute(kind)
	c.Select(c.current.Pair, c.current.send, c.now)
	return c
}

func (c *call) addRoute(kind string) *route {
	at := netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), uint16(len(c.routes)+1))
	r := &route{Pair: Pair{Path{at, kind == "tcp"}, kind == "udp"}, password: client.Password}
	r.check = stun.MustBuild(stun.BindingRequest, stun.TransactionID, stun.NewShortTermIntegrity(server.Password)).Raw
	c.routes = append(c.routes, r)
	return r
}

func (c *call) receive(r *route, packet []byte) {
	if bytes.Equal(c.Filter(packet, r.Path, r.send, c.now), r.check) && c.ShouldSwitch(r.Pair, false, c.now) {
		c.current = r
		c.Select(r.Pair, r.send, c.now)
	}
}

func (c *call) run(d time.Duration) {
	for end := c.now + int64(d); c.now < end; c.now += int64(200 * time.Millisecond) {
		c.silent = !c.handshaking && c.Tick(c.now)
		for _, r := range c.routes {
			for ; len(r.inbox) > 0; r.inbox = r.inbox[1:] {
				m := &stun.Message{Raw: r.inbox[0]}
				if r.closed || r.password == "" || m.Decode() != nil || stun.NewShortTermIntegrity(client.Password).Check(m) != nil {
					continue
				}
				r.nominated = r.nominated || m.Contains(stun.AttrUseCandidate)
				r.response = stun.MustBuild(m, stun.BindingSuccess, stun.NewShortTermIntegrity(r.password)).Raw
				c.receive(r, r.response)
			}
		}
	}
}

func TestOneRuleForAllTransports(t *testing.T) {
	kinds := []string{"udp", "tcp", "turn"}
	for _, from := range kinds {
		for _, to := range kinds {
			for state, within := range map[string]time.Duration{"closed": 1, "silent": 1200 * time.Millisecond, "idle": time.Minute} {
				c := startCall(from)
				c.run(time.Second)
				if c.current.closed = state == "closed"; state == "silent" {
					c.current.password = ""
				}
				next := c.addRoute(to)
				c.receive(next, next.check)
				c.run(within)
				want := state != "idle" || from != "udp" && to == "udp"
				if moved := c.current == next; moved != want || next.nominated != want {
					t.Errorf("from %s %s to %s: moved %t and nominated %t, want %t", state, from, to, moved, next.nominated, want)
				}
			}
		}
	}
}

// Pion does not report the end of a TCP connection while another one is open, so only a probe detects it.
func TestConnectionClosesDuringTheHandshake(t *testing.T) {
	c := startCall("tcp")
	first, next := c.current, c.addRoute("tcp")
	c.handshaking, first.password = true, ""
	c.receive(next, next.check)
	c.run(time.Second)
	first.closed = true
	c.receive(next, next.check)
	if c.run(1); c.current != next {
		t.Error("the peer stays on a connection that closed after its first probe")
	}
}

func TestReplaysDoNotMoveACall(t *testing.T) {
	c := startCall("tcp")
	first, former := c.current, c.addRoute("tcp")
	c.receive(former, former.check)
	c.run(2 * time.Second)
	first.closed, former.password = true, ""
	c.Closed(first.Path)
	c.receive(former, former.check)
	c.receive(former, former.response)
	for range 3 * maxAlternatives {
		other := c.addRoute("udp")
		other.password = "guess"
		c.receive(other, other.check)
	}
	if c.run(5 * time.Second); c.current != first || !c.silent || len(c.alternatives) > maxAlternatives {
		t.Fatalf("on %v, silent %t, with %d alternatives", c.current.Path, c.silent, len(c.alternatives))
	}
	former.password = client.Password
	if c.run(time.Second); c.current != former || c.silent {
		t.Error("the replays have displaced the client's other path")
	}
}

func TestSilence(t *testing.T) {
	c := startCall("udp")
	c.now += int64(time.Minute)
	if c.run(1); c.silent {
		t.Error("a stall of the node counts as silence")
	}
	c.current.password = ""
	if c.run(2200 * time.Millisecond); c.silent {
		t.Error("silent too early")
	}
	if c.run(400 * time.Millisecond); !c.silent {
		t.Error("not silent after 2.6 s")
	}
	if c.Heard(c.current.Path, c.now); c.Tick(c.now) || len(c.current.inbox) > 0 {
		t.Error("a path with media is silent or probed")
	}
}

func TestSelectionIsLeftToICE(t *testing.T) {
	c := startCall("tcp")
	c.SetControlling(false)
	next := c.addRoute("udp")
	c.receive(next, next.check)
	if c.run(1); c.current == next || !c.ShouldSwitch(next.Pair, true, c.now) {
		t.Error("the return to UDP does not follow the controlling client's nomination")
	}
	c.Restart()
	c.run(time.Minute)
	if got := c.Filter(next.check, next.Path, next.send, c.now); got == nil || c.silent || c.ShouldSwitch(next.Pair, true, c.now) {
		t.Error("the selector interferes with an ICE restart")
	}
}

func TestNATRebindingNeedsNoProbes(t *testing.T) {
	for silence, want := range map[time.Duration]bool{400 * time.Millisecond: false, 1400 * time.Millisecond: true} {
		c := startCall("udp")
		c.current.password = ""
		c.run(silence)
		next := c.addRoute("udp")
		c.receive(next, next.check)
		if c.run(1); c.ShouldSwitch(next.Pair, true, c.now) != want {
			t.Errorf("after %s: want a switch: %t", silence, want)
		}
	}
}
