package link

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"dragoman/bridge"
)

// Proto is the major version of the link protocol.
const Proto = 1

// Handler serves the streams that other nodes open, for a single request or for a room. Serve runs in its own
// goroutine, and the stream ends when it returns. It must call Recv to detect that the other end has closed the
// stream.
type Handler interface {
	Serve(ctx context.Context, first *Envelope, s *Stream)
}

// Config configures a Mesh.
type Config struct {
	Self     bridge.NodeID
	Identity *Identity // nil disables TLS; use that on loopback only
	Listener net.Listener
	Dial     func(ctx context.Context, addr string) (net.Conn, error) // default: TCP
	Handler  Handler
	Beat     time.Duration // heartbeat interval; default 1 s. A node is unusable after three intervals of silence
	Log      *slog.Logger  // default: none
}

// Peer is the ID and link address of another node.
type Peer struct {
	ID   bridge.NodeID
	Addr string
}

// Stats holds the counters of a Mesh.
type Stats struct {
	Peers    int           // other nodes in the cluster
	Usable   int           // peers with a working link
	Detours  int           // usable peers that are reached only through a third node
	Refused  uint64        // connections and streams that failed authentication
	Streams  int64         // open now
	Failures uint64        // control streams that broke
	Skew     time.Duration // largest clock difference to a usable peer
}

// Mesh manages this node's links. There is one connection to each other node, dialed by the node with the smaller
// ID, and either end may open streams on it. If that connection fails, a detour through a third node replaces it. A
// node is usable while its heartbeats arrive on either route.
type Mesh struct {
	cfg     Config
	codec   *Codec
	server  *grpc.Server
	ctx     context.Context
	stop    context.CancelFunc
	tasks   sync.WaitGroup
	started time.Time

	identity          atomic.Pointer[Identity]
	refused, failures atomic.Uint64
	streams           atomic.Int64
	watched           atomic.Bool   // see SetWatched
	detourSlots       chan struct{} // semaphore of maxDetourHandshakes

	mu      sync.Mutex
	peers   map[bridge.NodeID]*peer
	changed chan struct{} // closed when the usable peers have changed
	routes  chan struct{} // closed when a session has started, ended or become late
	lost    time.Time     // when a session last ended
	next    uint64        // number of the last Call
}

// peer is another node. The mesh's mutex guards the fields below stop.
type peer struct {
	Peer
	ctx  context.Context // canceled when the peer leaves the cluster
	stop context.CancelFunc

	direct, detour *session      // nil while that route is down
	downSince      time.Time     // when the peer was added, or a session last ended
	skew           time.Duration // how far the peer's clock is ahead; see compareClocks
	rejected       bool          // the last direct attempt ended with errUnknownMember, as a detour would
	skewLogged     bool          // the skew warning has been logged
	failure        error         // why the direct link last failed; may be nil
	failedChecks   int           // consecutive; see checkFailures
}

// New creates a mesh and serves cfg.Listener. Close closes both.
func New(cfg Config) *Mesh {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Beat = cmp.Or(cfg.Beat, time.Second)
	if cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	m := &Mesh{cfg: cfg, codec: NewCodec(), peers: map[bridge.NodeID]*peer{}, changed: make(chan struct{}), routes: make(chan struct{})}
	m.identity.Store(cfg.Identity)
	m.started, m.detourSlots = time.Now(), make(chan struct{}, maxDetourHandshakes)
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.server = grpc.NewServer(
		grpc.ForceServerCodecV2(bytesCodec{}), grpc.Creds(countingCredentials{cfg.Identity.credentials(""), m}),
		grpc.MaxRecvMsgSize(MaxMessage), grpc.MaxSendMsgSize(MaxMessage),
		grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(8*window),
		grpc.ConnectionTimeout(dialTime), grpc.WaitForHandlers(true),
		// Keepalives close a dead connection that has no control stream.
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 2 * maxIdleBeats * cfg.Beat, Timeout: 3 * cfg.Beat}),
	)
	m.server.RegisterService(m.desc(), nil)
	m.tasks.Go(func() { _ = m.server.Serve(cfg.Listener) })
	m.tasks.Go(m.logFailures)
	return m
}

// SetIdentity replaces the certificate and the trusted CAs for all new connections. Established links continue.
// The identity must not be nil, and the mesh must have been created with one.
func (m *Mesh) SetIdentity(i *Identity) { m.identity.Store(i) }

// Identity returns the identity of new connections, or nil.
func (m *Mesh) Identity() *Identity { return m.identity.Load() }

// credentials returns the transport credentials for dialing the named node, or for accepting if name is empty.
func (i *Identity) credentials(name string) credentials.TransportCredentials {
	switch {
	case i == nil:
		return insecure.NewCredentials()
	case name == "":
		return credentials.NewTLS(i.serverConfig())
	default:
		return credentials.NewTLS(i.clientConfig(name))
	}
}

// countingCredentials uses the current identity for each server handshake, and counts and logs those that fail.
type countingCredentials struct {
	credentials.TransportCredentials
	mesh *Mesh
}

func (c countingCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	started := time.Now()
	secured, info, err := c.mesh.Identity().credentials("").ServerHandshake(conn)
	switch {
	case err == nil:
	case hasStalled(started):
		c.mesh.recordHandshakeFailure(conn.RemoteAddr(), ErrStalled)
	case !isNetworkFailure(err):
		c.mesh.recordHandshakeFailure(conn.RemoteAddr(), err)
		c.mesh.refuse("", err)
	}
	return secured, acceptedConn{info, conn}, err
}

// isNetworkFailure reports whether a handshake timed out or was closed by the caller, which says nothing about its keys.
func isNetworkFailure(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrClosedPipe, os.ErrDeadlineExceeded, syscall.ECONNRESET, syscall.EPIPE},
		func(target error) bool { return errors.Is(err, target) })
}

func (m *Mesh) refuse(id bridge.NodeID, err error) {
	m.refused.Add(1)
	m.cfg.Log.Warn("cluster link refused: authentication failed", "remote_node", string(id), "err", err)
}

// Close ends all streams and links.
func (m *Mesh) Close() {
	m.stop()
	m.Update(nil)
	m.server.Stop()
	m.tasks.Wait()
}

// Stats returns the current counters.
func (m *Mesh) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := Stats{Peers: len(m.peers), Refused: m.refused.Load(), Failures: m.failures.Load(), Streams: m.streams.Load()}
	for _, p := range m.peers {
		if p.route() == nil {
			continue
		}
		s.Usable++
		s.Skew = max(s.Skew, p.skew.Abs())
		if p.direct == nil {
			s.Detours++
		}
	}
	return s
}

// Update sets the cluster's members. It closes the links to nodes that are not listed.
func (m *Mesh) Update(members []Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	here := make(map[bridge.NodeID]Peer, len(members))
	for _, p := range members {
		if p.ID != m.cfg.Self && p.Addr != "" {
			here[p.ID] = p
		}
	}
	for id, p := range m.peers {
		if here[id] != p.Peer {
			p.stop()
			delete(m.peers, id)
		}
	}
	for id, member := range here {
		if m.peers[id] == nil && m.ctx.Err() == nil {
			m.add(member)
		}
	}
}

// add adds a peer, and dials it if this node has the smaller ID. The caller holds the mutex.
func (m *Mesh) add(member Peer) {
	p := &peer{Peer: member, downSince: time.Now()}
	p.ctx, p.stop = context.WithCancel(m.ctx)
	m.peers[member.ID] = p
	if m.cfg.Self < member.ID {
		m.tasks.Go(func() { m.maintainDirect(p) })
		m.tasks.Go(func() { m.maintainDetour(p) })
	}
}

// Usable reports whether a node has a working link. The local node is always usable.
func (m *Mesh) Usable(id bridge.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	return id == m.cfg.Self || p != nil && p.route() != nil
}

// LastLoss returns when a link last broke, or the zero time.
func (m *Mesh) LastLoss() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lost
}

// Changed returns a channel that is closed when the set of usable nodes next changes.
func (m *Mesh) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// Ask sends a request to another node and returns the response.
func (m *Mesh) Ask(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	s, err := m.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	answer, err := s.Ask(question)
	if bridge.CodeOf(err) == bridge.Unavailable && ctx.Err() != nil {
		return nil, &bridge.Error{Code: bridge.Unavailable, Msg: "a cluster node did not respond in time", Err: ctx.Err()}
	}
	return answer, err
}

// Open opens a stream to another node. The stream ends when ctx is done, it is closed, or the node becomes
// unusable. Open returns Unavailable if the node is unusable.
func (m *Mesh) Open(ctx context.Context, id bridge.NodeID) (*Stream, error) {
	m.mu.Lock()
	var live *session
	if p := m.peers[id]; p != nil {
		live = p.route()
	}
	m.mu.Unlock()
	if live == nil {
		return nil, broken(errors.New("the node is unreachable"))
	}
	return m.openOn(ctx, live)
}

// openOn opens a stream on a session's connection.
func (m *Mesh) openOn(ctx context.Context, live *session) (*Stream, error) {
	if live.conn != nil {
		return m.openDialled(ctx, live)
	}
	return m.openCalled(ctx, live)
}

// openDialled opens a stream on a connection that this node dialed.
func (m *Mesh) openDialled(ctx context.Context, live *session) (*Stream, error) {
	inner, end := context.WithCancel(ctx)
	unhook := context.AfterFunc(live.ctx, end)
	stream, err := live.conn.NewStream(m.withMetadata(inner, live.via), &m.desc().Streams[1], "/"+service+"/"+open)
	if err != nil {
		unhook()
		end()
		return nil, broken(err)
	}
	m.streams.Add(1)
	live.streams.Add(1)
	live.endIdle()
	once := sync.OnceFunc(func() { unhook(); end(); m.streams.Add(-1); live.streams.Add(-1) })
	return &Stream{Peer: live.peer.ID, codec: m.codec, raw: stream, ctx: inner, end: once, half: stream.CloseSend}, nil
}

// openCalled asks the dialing side to open a stream, and waits for it.
func (m *Mesh) openCalled(ctx context.Context, live *session) (*Stream, error) {
	live.endIdle()
	m.mu.Lock()
	m.next++
	n, came := m.next, make(chan *Stream, 1)
	live.waiting[n] = came
	m.mu.Unlock()
	giveUp := func(err error) (*Stream, error) {
		m.mu.Lock()
		delete(live.waiting, n)
		m.mu.Unlock()
		select {
		case s := <-came:
			s.Close()
		default:
		}
		return nil, broken(err)
	}
	select {
	case live.calls <- n:
	case <-live.ctx.Done():
		return giveUp(live.ctx.Err())
	case <-ctx.Done():
		return giveUp(ctx.Err())
	}
	select {
	case s := <-came:
		context.AfterFunc(ctx, s.end)
		return s, nil
	case <-live.ctx.Done():
		return giveUp(live.ctx.Err())
	case <-ctx.Done():
		return giveUp(ctx.Err())
	}
}
