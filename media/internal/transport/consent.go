package transport

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"dragoman/media/internal/secure"
)

const (
	// consentGap is the least interval between consent checks to an active address (RFC 7675, 5.1).
	consentGap = int64(4500 * time.Millisecond)
	// An address that has been silent for silentAfter is checked every retryGap.
	silentAfter = int64(2 * time.Second)
	retryGap    = int64(time.Second)
	// checkPriority is the priority of a peer-reflexive candidate (RFC 8445, 7.1.1).
	checkPriority = 110<<24 | 0xffff<<8 | 255
)

// consent maintains a UDP connection after its ICE agent was released. It answers and sends consent checks (RFC 7675),
// and follows the client to another address. It has no goroutine: the port's loops and the engine's ticker call it.
type consent struct {
	t          *Transport
	ufrag      string
	key        stun.MessageIntegrity
	tieBreaker uint64
	end        func() // removes the connection from the port

	mu         sync.Mutex // guards the fields below; times are on Config.Now
	remote     Remote
	candidates []ice.Candidate // remote
	state      ice.ConnectionState
	checked    int64 // when the state was last evaluated
	asked      int64 // when the pending check was sent
	answered   int64 // when a response last came from the selected address
	pending    [stun.TransactionIDSize]byte
	roundTrip  time.Duration
}

// newConsent copies the state of an agent that has selected a pair. Transport.iceMu is held.
func newConsent(t *Transport, agent *ice.Agent) (*consent, error) {
	ufrag, password, err := agent.GetLocalUserCredentials()
	if err != nil {
		return nil, err
	}
	candidates, err := agent.GetRemoteCandidates()
	now := t.cfg.Now()
	return &consent{
		t: t, ufrag: ufrag, key: stun.NewShortTermIntegrity(password), tieBreaker: rand.Uint64(), remote: t.remote,
		candidates: candidates, state: ice.ConnectionStateConnected, asked: now, answered: now, roundTrip: t.RoundTrip(),
	}, err
}

// receive is a port.Successor.
func (c *consent) receive(b []byte, from netip.AddrPort, respond func([]byte)) {
	if isDTLS(b) {
		c.t.dtls.handleRecord(b)
		return
	}
	m := &stun.Message{Raw: b}
	if m.Decode() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch m.Type {
	case stun.BindingRequest:
		c.handleRequest(m, from, respond)
	case stun.BindingSuccess:
		c.handleResponse(m, from)
	}
}

// handleRequest answers an authenticated request from any address, and may select that address. The lock is held.
func (c *consent) handleRequest(m *stun.Message, from netip.AddrPort, respond func([]byte)) {
	user, _ := m.Get(stun.AttrUsername)
	if string(user) != c.ufrag+":"+c.remote.Ufrag || c.key.Check(m) != nil {
		return
	}
	mapped := &stun.XORMappedAddress{IP: from.Addr().AsSlice(), Port: int(from.Port())}
	response, err := stun.Build(m, stun.BindingSuccess, mapped, c.key, stun.Fingerprint)
	if err != nil {
		return
	}
	respond(response.Raw)
	selected := c.t.selected.Load()
	if from == selected.addr {
		return
	}
	remote, err := c.findCandidate(from)
	if err != nil {
		return
	}
	nominatesBetter := m.Contains(stun.AttrUseCandidate) && remote.Priority() > selected.priority // RFC 8445, 8.1.1
	if nominatesBetter || c.t.cfg.ShouldSwitch(m, remote) {
		c.t.selectPair(remote, remote) // only the network of the local candidate is used
	}
}

// findCandidate returns the remote UDP candidate with an address. An unknown address gets the lowest priority, so that
// a replayed nomination cannot redirect media. The lock is held.
func (c *consent) findCandidate(at netip.AddrPort) (ice.Candidate, error) {
	for _, known := range c.candidates {
		if addr, _ := secure.AddrOf(known); addr == at && known.NetworkType().IsUDP() {
			return known, nil
		}
	}
	return ice.NewCandidatePeerReflexive(&ice.CandidatePeerReflexiveConfig{
		Network: "udp", Address: at.Addr().String(), Port: int(at.Port()), Priority: 1,
	})
}

// handleResponse records the response to a consent check. The lock is held.
func (c *consent) handleResponse(m *stun.Message, from netip.AddrPort) {
	if from != c.t.selected.Load().addr || stun.NewShortTermIntegrity(c.remote.Password).Check(m) != nil {
		return
	}
	c.answered = c.t.cfg.Now()
	if m.TransactionID == c.pending {
		c.roundTrip = time.Duration(c.answered - c.asked)
		clear(c.pending[:])
	}
}

// check sends a consent check if one is due, and reports whether the state has changed.
func (c *consent) check(now int64) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	was, cfg := c.state, &c.t.cfg
	if was == ice.ConnectionStateFailed || was == ice.ConnectionStateConnected && now-c.checked < retryGap {
		return false
	}
	c.checked = now
	silence := now - max(c.answered, cfg.Port.Heard(cfg.Link, c.t.selected.Load().addr))
	switch {
	case silence <= int64(cfg.DisconnectAfter):
		c.state = ice.ConnectionStateConnected
	case silence <= int64(cfg.FailAfter) || was == ice.ConnectionStateConnected:
		c.state = ice.ConnectionStateDisconnected
	default:
		c.state = ice.ConnectionStateFailed
		c.end()
		return true
	}
	if waited := now - c.asked; waited >= consentGap || silence >= silentAfter && waited >= retryGap {
		c.sendCheck()
	}
	return c.state != was
}

// sendCheck sends a binding request to the selected address. The lock is held.
func (c *consent) sendCheck() {
	role := ice.AttrControl{Role: ice.Controlled, Tiebreaker: c.tieBreaker}
	if c.t.controlling.Load() {
		role.Role = ice.Controlling
	}
	m, err := stun.Build(stun.BindingRequest, stun.TransactionID, stun.NewUsername(c.remote.Ufrag+":"+c.ufrag),
		role, ice.PriorityAttr(checkPriority), stun.NewShortTermIntegrity(c.remote.Password), stun.Fingerprint)
	if err == nil {
		c.pending, c.asked = m.TransactionID, c.t.cfg.Now()
		c.t.cfg.Link.Send(m.Raw)
	}
}

// status returns the connection's state and the round-trip time of the latest check.
func (c *consent) status() (ice.ConnectionState, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state, c.roundTrip
}

func (c *consent) setRemote(r Remote) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remote = r
}

func (c *consent) addCandidate(remote ice.Candidate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.candidates = append(c.candidates, remote)
}
