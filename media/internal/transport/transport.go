package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"

	"dragoman/media/internal/secure"
)

// State is a transport's connection state.
type State uint8

// The states. Failed and Closed are final.
const (
	Connecting   State = iota
	Connected          // the link carries media
	Disconnected       // no packet has arrived for a while
	Failed
	Closed // by the other end, or by Close
)

// Config configures a Transport. Its callbacks run in the transport's goroutines and must not call Close.
type Config struct {
	Link     *secure.Link
	Identity *Identity
	Agent    []ice.AgentOption // ICE sockets and timeouts
	Log      logging.LoggerFactory
	// TCP accepts the connections to TCPCandidates. It may be nil.
	TCP           *TCPMux
	TCPCandidates []TCPCandidate
	// MaxSSRCs is how many streams may come in; 0: package srtp's limit.
	MaxSSRCs int
	// OnState is called when State changes.
	OnState func()
	// OnPath is called when the link has moved to the candidate pair that ICE has selected. It may be nil.
	OnPath func(local, remote ice.Candidate)
}

// Remote holds the remote end's parameters and the local ICE and DTLS roles.
type Remote struct {
	Ufrag, Password string
	Fingerprint     Fingerprint
	Lite            bool // the remote agent is ICE-lite (RFC 8445, 2.5)
	Controlling     bool // the local agent is controlling
	DTLSClient      bool // the local end is the DTLS client
}

// Transport is one ICE agent with one DTLS association. Local, Restart, Start, Redirect and
// OpenChannels are called by one goroutine at a time; the others by any.
type Transport struct {
	cfg   Config
	agent *ice.Agent
	local *Local // nil: not gathered since the last restart

	ctx     context.Context
	cancel  context.CancelFunc
	routed  chan struct{} // closed when the link has somewhere to send to
	secured chan struct{} // closed when the link has keys
	stopped chan struct{} // closed when the ICE agent has closed
	wg      sync.WaitGroup

	tcpMu    sync.Mutex // orders new TCP candidates and restarts
	tcpUfrag string

	mu       sync.Mutex // guards the fields below
	closing  bool
	state    State
	ice      ice.ConnectionState
	err      error         // why it failed
	dtls     *association  // nil: not started
	reader   *recordReader // nil: not started
	channels *Channels     // nil: none were agreed on
}

// New makes a transport, which does nothing until Local and Start.
func New(cfg Config) (*Transport, error) {
	agent, err := ice.NewAgentWithOptions(append(cfg.Agent, ice.WithLoggerFactory(cfg.Log))...)
	if err != nil {
		return nil, fmt.Errorf("create an ICE agent: %w", err)
	}
	cfg.Agent = nil // not retained
	t := &Transport{cfg: cfg, agent: agent, routed: make(chan struct{}), secured: make(chan struct{}), stopped: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	routed := sync.OnceFunc(func() { close(t.routed) })
	err = errors.Join(
		agent.OnConnectionStateChange(func(s ice.ConnectionState) {
			if s == ice.ConnectionStateClosed {
				t.onAgentClosed()
			}
			t.updateState(func() { t.ice = s })
		}),
		agent.OnSelectedCandidatePairChange(func(local, remote ice.Candidate) {
			cfg.Link.SelectPair(local, remote)
			if cfg.OnPath != nil {
				cfg.OnPath(local, remote)
			}
			routed()
		}),
	)
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func (t *Transport) onAgentClosed() {
	close(t.stopped)
	t.mu.Lock()
	a := t.dtls
	t.mu.Unlock()
	if a != nil {
		a.end()
	}
}

// Start starts ICE and then the DTLS handshake, without waiting for either. It is called once.
func (t *Transport) Start(r Remote) error {
	if err := t.agent.SetRemoteICELite(r.Lite); err != nil {
		return err
	}
	meet := t.agent.StartAccept
	if r.Controlling {
		meet = t.agent.StartDial
	}
	conn, err := meet(r.Ufrag, r.Password)
	if err != nil {
		return err
	}
	a := newAssociation(&burstConn{Conn: conn, writeSegments: t.writeSegments}, t.cfg.Log)
	reader := newRecordReader(conn, a.handleRecord, t.spawn)
	t.mu.Lock()
	t.dtls, t.reader = a, reader
	t.mu.Unlock()
	t.cfg.Link.OnDTLS(func(packet []byte) bool {
		handled := a.handleData(packet)
		if !handled {
			reader.wake()
		}
		return handled
	})
	reader.wake() // packets may already be queued
	t.spawn(func() {
		select {
		case <-t.routed:
			t.Fail(t.handshake(a, r))
		case <-t.ctx.Done():
		}
	})
	return nil
}

// writeSegments sends on the link's UDP path, but not once the transport has ended: its consent may have expired.
func (t *Transport) writeSegments(b []byte, size int) bool {
	return t.ctx.Err() == nil && t.cfg.Link.WriteSegments(b, size)
}

// Wait waits until the link can carry media, or returns the reason why it never will.
func (t *Transport) Wait(ctx context.Context) error {
	select {
	case <-t.secured:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-t.ctx.Done():
	}
	if err := t.Err(); err != nil {
		return err
	}
	return net.ErrClosed
}

// Done is closed when the transport has failed or was closed.
func (t *Transport) Done() <-chan struct{} { return t.ctx.Done() }

// State returns the current state.
func (t *Transport) State() State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

// RoundTrip returns the round-trip time of the latest ICE consent check, or 0. An ICE-lite agent sends none.
func (t *Transport) RoundTrip() time.Duration {
	s, _ := t.agent.GetSelectedCandidatePairStats()
	return time.Duration(s.CurrentRoundTripTime * float64(time.Second))
}

// Err returns why the transport has failed; nil: it has not.
func (t *Transport) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

var errNoPath = errors.New("ICE failed: no candidate pair responds")

// Fail fails the transport, unless err is nil.
func (t *Transport) Fail(err error) {
	if err != nil {
		t.updateState(func() { t.fail(err) })
	}
}

// fail makes the state final. The lock is held.
func (t *Transport) fail(err error) {
	if t.state < Failed {
		t.state, t.err = Failed, err
	}
}

// updateState runs f with the lock held, derives the new state and reports a change. An ICE restart does not
// change the state, because media keeps using the old pair.
func (t *Transport) updateState(f func()) {
	t.mu.Lock()
	was := t.state
	f()
	switch {
	case t.state >= Failed:
	case t.ice == ice.ConnectionStateFailed:
		t.fail(errNoPath)
	case !t.cfg.Link.Active(): // if a failed handshake closed the agent, its error is about to be set
	case t.ice == ice.ConnectionStateClosed:
		t.state = Closed
	case t.ice == ice.ConnectionStateDisconnected:
		t.state = Disconnected
	case t.ice == ice.ConnectionStateConnected || was == Connecting:
		t.state = Connected
	}
	now := t.state
	t.mu.Unlock()
	if now >= Failed {
		t.cancel()
	}
	if now != was {
		t.cfg.OnState()
	}
}

// spawn starts a goroutine that Close waits for. It does nothing once Close has been called.
func (t *Transport) spawn(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closing {
		t.wg.Go(f)
	}
}

// Close notifies the remote end and waits for the transport's goroutines to end. It is idempotent.
func (t *Transport) Close() {
	t.mu.Lock()
	t.closing, t.state = true, max(t.state, Closed)
	a, reader, channels := t.dtls, t.reader, t.channels
	t.mu.Unlock()
	t.cancel()
	t.acceptTCP("")
	if channels != nil {
		channels.abort()
	}
	// Sending close_notify may fail because the remote end is gone; ignore that.
	if a != nil {
		if conn, _ := a.open(); conn != nil {
			_ = conn.Close()
		}
	}
	_ = t.agent.GracefulClose()
	t.wg.Wait()
	if reader != nil {
		reader.stop()
	}
}
