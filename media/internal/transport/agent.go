package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"dragoman/media/internal/secure"
)

// agentDrain is the time that a released agent has for the packets in its queues.
const agentDrain = 100 * time.Millisecond

// selection is the remote candidate of the selected pair.
type selection struct {
	addr     netip.AddrPort
	priority uint32
}

// openAgent creates the ICE agent.
func (t *Transport) openAgent() error {
	options := []ice.AgentOption{ice.WithLoggerFactory(t.cfg.Log), ice.WithBindingRequestHandler(t.inspectRequest)}
	agent, err := ice.NewAgentWithOptions(append(options, t.cfg.Agent...)...)
	if err != nil {
		return fmt.Errorf("create an ICE agent: %w", err)
	}
	t.agent.Store(agent)
	onState := func(s ice.ConnectionState) {
		t.updateState(func() {
			if t.agent.Load() == agent {
				t.ice = s
			}
		})
	}
	return errors.Join(agent.OnConnectionStateChange(onState), agent.OnSelectedCandidatePairChange(t.selectPair))
}

// startAgent starts the connectivity checks. iceMu is held.
func (t *Transport) startAgent() error {
	agent := t.agent.Load()
	if err := agent.SetRemoteICELite(t.remote.Lite); err != nil {
		return err
	}
	start := agent.StartAccept
	if t.controlling.Load() {
		start = agent.StartDial
	}
	conn, err := start(t.remote.Ufrag, t.remote.Password)
	if err == nil {
		t.spawn(func() { t.dtls.read(conn) })
	}
	return err
}

// inspectRequest reports whether the agent should switch to the pair of an authenticated request. It also records the
// agent's role, which a conflict may have changed (RFC 8445, 7.3.1.1) and which Pion does not export.
func (t *Transport) inspectRequest(m *stun.Message, _, remote ice.Candidate, _ *ice.CandidatePair) bool {
	var theirs ice.AttrControl
	if theirs.GetFrom(m) == nil {
		t.controlling.Store(theirs.Role == ice.Controlled)
	}
	return t.cfg.ShouldSwitch != nil && t.cfg.ShouldSwitch(m, remote)
}

// selectPair directs all outgoing packets to a candidate pair.
func (t *Transport) selectPair(local, remote ice.Candidate) {
	addr, _ := secure.AddrOf(remote)
	t.selected.Store(&selection{addr, remote.Priority()})
	if t.cfg.OnPath != nil {
		t.cfg.OnPath(local, remote)
	}
	t.cfg.Link.SelectPair(local, remote)
	t.routedOnce.Do(func() { close(t.routed) })
}

// ReleaseAgent frees the ICE agent, with its goroutines, buffers and TCP candidates, if the transport is connected by
// UDP. It does not block. From then on the owner must call CheckConsent several times a second.
func (t *Transport) ReleaseAgent() {
	agent := t.agent.Load()
	if agent == nil || t.State() != Connected {
		return
	}
	t.spawn(func() {
		if !t.replaceAgent(agent) {
			return
		}
		select {
		case <-time.After(agentDrain):
		case <-t.ctx.Done():
		}
		_ = agent.GracefulClose()
	})
}

// replaceAgent hands the connection over to a consent, and reports whether it did.
func (t *Transport) replaceAgent(agent *ice.Agent) bool {
	t.iceMu.Lock()
	defer t.iceMu.Unlock()
	pair, _ := agent.GetSelectedCandidatePair()
	if t.isStopped() || t.agent.Load() != agent || pair == nil || !pair.Local.NetworkType().IsUDP() {
		return false
	}
	c, err := newConsent(t, agent)
	if err != nil {
		return false // the agent has closed
	}
	c.end = t.cfg.Port.TakeOver(c.ufrag, c.receive)
	t.consent.Store(c)
	t.agent.Store(nil)
	t.spawn(t.adoptConsentState)
	return true
}

// CheckConsent sends consent checks and detects silence, once the agent has been released.
func (t *Transport) CheckConsent(now int64) {
	if c := t.consent.Load(); c != nil && c.check(now) {
		t.spawn(t.adoptConsentState) // OnState may block
	}
}

func (t *Transport) adoptConsentState() {
	t.updateState(func() {
		if c := t.consent.Load(); c != nil {
			t.ice, _ = c.status()
		}
	})
}

// stopICE removes the connection from the sockets for good. It is idempotent.
func (t *Transport) stopICE() {
	t.iceMu.Lock()
	if !t.isStopped() {
		close(t.stopped)
	}
	t.endConsent()
	t.iceMu.Unlock()
	if agent := t.agent.Load(); agent != nil {
		_ = agent.GracefulClose()
	}
	t.dtls.end()
	t.updateState(func() { t.ice = ice.ConnectionStateClosed })
}

func (t *Transport) endConsent() {
	if c := t.consent.Swap(nil); c != nil {
		c.end()
	}
}

func (t *Transport) isStopped() bool {
	select {
	case <-t.stopped:
		return true
	default:
		return false
	}
}
