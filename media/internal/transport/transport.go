package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"

	"dragoman/media/internal/secure"
)

// State is how far a transport has come.
type State uint8

// The states. Failed and Closed are final.
const (
	Connecting   State = iota
	Connected          // the link carries media
	Disconnected       // nothing was heard for a while
	Failed
	Closed // by the other end, or by Close
)

// Config is what a Transport needs of its owner. Its functions are called from the transport's
// goroutines, and must not call Close.
type Config struct {
	Link     *secure.Link
	Identity *Identity
	Agent    []ice.AgentOption // sockets and times of ICE
	Log      logging.LoggerFactory
	// MaxSSRCs is how many streams may come in; 0: package srtp's limit.
	MaxSSRCs int
	// OnState tells that State returns something else.
	OnState func()
	// OnPath tells which candidates ICE has chosen; may be nil.
	OnPath func(local, remote ice.Candidate)
}

// Remote is what has to be known of the other end, and who does what.
type Remote struct {
	Ufrag, Password string
	Fingerprint     Fingerprint
	Lite            bool // it only answers checks (RFC 8445, 2.5)
	Controlling     bool // we choose the path
	DTLSClient      bool // we begin the handshake
}

// Transport is one ICE agent with one DTLS association. Local, Restart, Start, Redirect and
// OpenChannels are called by one goroutine at a time; the others by any.
type Transport struct {
	cfg   Config
	agent *ice.Agent
	local *Local // nil: not gathered since the last restart

	ctx     context.Context //nolint:containedctx // ends with the transport
	cancel  context.CancelFunc
	routed  chan struct{} // closed when the link has somewhere to send to
	secured chan struct{} // closed when the link has keys
	stopped chan struct{} // closed when the agent is
	wg      sync.WaitGroup

	mu       sync.Mutex // guards what follows
	closing  bool
	state    State
	ice      ice.ConnectionState
	err      error        // why it failed
	dtls     *association // nil: not started
	channels *Channels    // nil: none were agreed on
}

// New makes a transport, which does nothing until Local and Start.
func New(cfg Config) (*Transport, error) {
	agent, err := ice.NewAgentWithOptions(append(cfg.Agent, ice.WithLoggerFactory(cfg.Log))...)
	if err != nil {
		return nil, fmt.Errorf("make an ICE agent: %w", err)
	}
	t := &Transport{cfg: cfg, agent: agent, routed: make(chan struct{}), secured: make(chan struct{}), stopped: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	routed := sync.OnceFunc(func() { close(t.routed) })
	err = errors.Join(
		agent.OnConnectionStateChange(func(s ice.ConnectionState) {
			if s == ice.ConnectionStateClosed {
				close(t.stopped)
			}
			t.change(func() { t.ice = s })
		}),
		agent.OnSelectedCandidatePairChange(func(local, remote ice.Candidate) {
			if cfg.OnPath != nil {
				cfg.OnPath(local, remote)
			}
			cfg.Link.SelectPair(local, remote)
			routed()
		}),
	)
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Start looks for a path and then shakes hands, without waiting for either. It is called once.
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
	t.cfg.Link.SelectConn(conn)
	a := newAssociation(conn, t.cfg.Log)
	t.mu.Lock()
	t.dtls = a
	t.mu.Unlock()
	t.spawn(func() { a.read(t.cfg.Link.Take) })
	t.spawn(func() {
		select {
		case <-t.routed:
			t.end(t.handshake(a, r))
		case <-t.ctx.Done():
		}
	})
	return nil
}

// Wait returns when the link carries media, or why it never will.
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

// State returns what is true now.
func (t *Transport) State() State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

// Err returns why the transport has failed; nil: it has not.
func (t *Transport) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

var errNoPath = errors.New("no path answers")

// end fails the transport, unless err is nil.
func (t *Transport) end(err error) {
	if err != nil {
		t.change(func() { t.fail(err) })
	}
}

// fail makes the state final. The lock is held.
func (t *Transport) fail(err error) {
	if t.state < Failed {
		t.state, t.err = Failed, err
	}
}

// change runs f with the lock held, and tells what state follows from it. A restart of ICE
// changes none: media goes the old way meanwhile.
func (t *Transport) change(f func()) {
	t.mu.Lock()
	was := t.state
	f()
	switch {
	case t.state >= Failed:
	case t.ice == ice.ConnectionStateFailed:
		t.fail(errNoPath)
	case !t.cfg.Link.Active(): // if a handshake has closed the agent, it is about to say why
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

// spawn starts a goroutine that Close waits for, unless that has begun.
func (t *Transport) spawn(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closing {
		t.wg.Go(f)
	}
}

// Close says goodbye, and returns when the transport's goroutines have ended. It is idempotent.
func (t *Transport) Close() {
	t.mu.Lock()
	t.closing, t.state = true, max(t.state, Closed)
	a, channels := t.dtls, t.channels
	t.mu.Unlock()
	t.cancel()
	if channels != nil {
		channels.abort()
	}
	// An error is a goodbye that could not be said: the other end may be gone.
	if a != nil {
		if conn, _ := a.open(); conn != nil {
			_ = conn.Close()
		}
	}
	_ = t.agent.GracefulClose()
	t.wg.Wait()
}
