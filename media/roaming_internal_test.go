package media

import (
	"encoding/binary"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

const roamingPassword = "theclientspasswordof24ch"

var roamingOffer = strings.Join([]string{
	"v=0", "o=- 1 1 IN IP4 127.0.0.1", "s=-", "t=0 0", "a=group:BUNDLE 0", "m=audio 9 UDP/TLS/RTP/SAVPF 111", "c=IN IP4 0.0.0.0",
	"a=mid:0", "a=ice-ufrag:client", "a=ice-pwd:" + roamingPassword, "a=fingerprint:sha-256 " + strings.Repeat("AB:", 31) + "AB",
	"a=setup:actpass", "a=sendonly", "a=rtcp-mux", "a=rtpmap:111 opus/48000/2", "",
}, "\r\n")

// stunConn exchanges STUN messages with the engine by UDP or ICE-TCP.
type stunConn struct {
	net.Conn
	t   *testing.T
	tcp bool
}

func dialSTUN(t *testing.T, to net.Addr) stunConn {
	c, err := net.Dial(to.Network(), to.String())
	requireNoError(t, err)
	t.Cleanup(func() { c.Close() })
	requireNoError(t, c.SetDeadline(time.Now().Add(testkit.Timeout)))
	return stunConn{c, t, to.Network() == "tcp"}
}

// exchange sends messages, and returns the next one that arrives.
func (c stunConn) exchange(messages ...*stun.Message) *stun.Message {
	for _, m := range messages {
		if c.tcp {
			requireNoError(c.t, binary.Write(c, binary.BigEndian, uint16(len(m.Raw))))
		}
		_, err := c.Write(m.Raw)
		requireNoError(c.t, err)
	}
	in, least := make([]byte, 1500), 1
	if c.tcp {
		_, err := io.ReadFull(c, in[:2])
		requireNoError(c.t, err)
		least = int(binary.BigEndian.Uint16(in))
		in = in[:least]
	}
	n, err := io.ReadAtLeast(c, in, least)
	got := &stun.Message{Raw: in[:n]}
	requireNoError(c.t, err, got.Decode())
	return got
}

// checkUntilSelected sends and answers checks until the peer uses the connection.
func (c stunConn) checkUntilSelected(p *peer, check *stun.Message) {
	for next, tick := check, time.Tick(5*time.Millisecond); ; <-tick {
		if path := p.path.Load(); path != nil && path.remote.String() == c.LocalAddr().String() {
			return
		}
		got := c.exchange(next, check)
		if next = check; got.Type == stun.BindingRequest {
			next = stun.MustBuild(got, stun.BindingSuccess, stun.NewShortTermIntegrity(roamingPassword), stun.Fingerprint)
		}
	}
}

// A peer leaves a closed TCP connection for the client's next one or for UDP, but not for a replayed check.
func TestClosedTCPIsReplaced(t *testing.T) {
	for _, lite := range []bool{false, true} {
		cfg := Default()
		cfg.UDP, cfg.TCP, cfg.ICELite = "127.0.0.1:0", "127.0.0.1:0", lite
		e, err := New(cfg)
		requireNoError(t, err)
		defer e.Close()
		created, err := e.NewPeer(t.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Notify: func(bridge.Event) {}})
		requireNoError(t, err)
		defer created.Close()
		p := created.(*peer)
		answer, err := p.Answer(t.Context(), bridge.SDP(roamingOffer))
		requireNoError(t, err)
		find := func(name string) string {
			return regexp.MustCompile(name + `:(\S+)`).FindStringSubmatch(string(answer))[1]
		}
		newCheck := func(more stun.Setter) *stun.Message {
			return stun.MustBuild(stun.BindingRequest, stun.TransactionID, stun.NewUsername(find("ice-ufrag")+":client"),
				ice.AttrControlling(1), more, stun.NewShortTermIntegrity(find("ice-pwd")), stun.Fingerprint)
		}
		udp, tcp := e.Addrs()
		current, nomination := dialSTUN(t, tcp), newCheck(ice.UseCandidate())
		current.checkUntilSelected(p, nomination)
		for _, to := range []net.Addr{tcp, udp} {
			current.Close()
			if got := dialSTUN(t, to).exchange(nomination); got.Type != stun.BindingRequest {
				t.Errorf("ICE-lite %t: a replayed check by %s gets a %s, want a challenge", lite, to.Network(), got.Type)
			}
			current = dialSTUN(t, to)
			current.checkUntilSelected(p, newCheck(ice.PriorityAttr(1)))
		}
	}
}

func TestCandidatesAreRenewed(t *testing.T) {
	var texts []string
	var silent []bool
	p := &peer{events: newMailbox(func(e bridge.Event) {
		switch e := e.(type) {
		case bridge.PeerCandidate:
			texts = append(texts, e.Candidate.Text)
		case bridge.PeerPath:
			silent = append(silent, e.Silent)
		}
	})}
	p.paths.offered.Store(&localCandidates{texts: []string{"1 1 udp 9 192.0.2.1 7000 typ host", "2 1 tcp 8 192.0.2.1 7000 typ host"}})
	now := int64(0)
	run := func(d time.Duration, kind bridge.Path, isSilent bool) (distinct int) {
		texts = nil
		for end := now + int64(d); now < end; now += int64(time.Second) {
			p.reportSilence(isSilent, now)
			p.retryUDP(&selectedPath{kind: kind}, now)
			p.events.flush()
		}
		slices.Sort(texts)
		return len(slices.Compact(texts))
	}
	if n := run(10*time.Second, bridge.PathUDP, true); n != 2*silentRenewals {
		t.Errorf("%d candidates during a silence", n)
	}
	if n := run(time.Hour, bridge.PathUDP, false); n != 0 || !slices.Equal(silent, []bool{true, true, true, true, true, false}) {
		t.Errorf("%d candidates on UDP; the events were %v", n, silent)
	}
	if n := run(time.Minute, bridge.PathTCP, false); n != 3 || strings.Contains(strings.Join(texts, ""), "tcp") {
		t.Errorf("a minute on TCP: %q", texts)
	}
	if n := run(time.Hour, bridge.PathTURN, false); n < 12 || n > eagerRenewals+12 {
		t.Errorf("%d candidates in an hour on TURN", n)
	}
}
