package link

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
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
	Refused  uint64        // connections and streams that failed authentication
	Streams  int64         // open now
	Failures uint64        // control streams that broke
	Skew     time.Duration // largest clock difference to a usable peer
}

// Mesh manages this node's links. There is one connection to each other node, dialed by the node with the smaller
// ID, and either end may open streams on it. A node is usable while its heartbeats arrive.
type Mesh struct {
	cfg    Config
	codec  *Codec
	server *grpc.Server
	ctx    context.Context
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	refused, failures atomic.Uint64
	streams           atomic.Int64

	mu      sync.Mutex
	peers   map[bridge.NodeID]*peer
	changed chan struct{} // closed when the usable peers have changed
	lost    time.Time     // when a peer last stopped being usable
	next    uint64        // number of the last Call
}

// peer is another node. The mesh's mutex guards the fields below stop.
type peer struct {
	Peer
	ctx  context.Context // canceled when the peer leaves the cluster
	stop context.CancelFunc

	conn       *grpc.ClientConn // nil if the peer is the dialing side
	live       *session         // nil while the peer is unusable
	skew       time.Duration    // how far the peer's clock was ahead at its last heartbeat
	skewLogged bool             // the skew warning has been logged
}

// session is the state of an established control stream.
type session struct {
	ctx     context.Context
	calls   chan uint64
	waiting map[uint64]chan *Stream // guarded by the mesh's mutex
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
	m := &Mesh{cfg: cfg, codec: NewCodec(), peers: map[bridge.NodeID]*peer{}, changed: make(chan struct{})}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.server = grpc.NewServer(
		grpc.ForceServerCodecV2(bytesCodec{}), grpc.Creds(countingCredentials{m.credentials(""), m}),
		grpc.MaxRecvMsgSize(MaxMessage), grpc.MaxSendMsgSize(MaxMessage),
		grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(8*window),
		grpc.ConnectionTimeout(dialTime), grpc.WaitForHandlers(true),
		// Keepalives close a dead connection quickly, which unblocks its streams.
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 3 * cfg.Beat, Timeout: 3 * cfg.Beat}),
	)
	m.server.RegisterService(m.desc(), nil)
	m.tasks.Go(func() { _ = m.server.Serve(cfg.Listener) })
	return m
}

// credentials returns the transport credentials for dialing the named node, or for accepting if name is empty.
func (m *Mesh) credentials(name string) credentials.TransportCredentials {
	switch i := m.cfg.Identity; {
	case i == nil:
		return insecure.NewCredentials()
	case name == "":
		return credentials.NewTLS(i.serverConfig())
	default:
		return credentials.NewTLS(i.clientConfig(name))
	}
}

// countingCredentials counts and logs failed server handshakes.
type countingCredentials struct {
	credentials.TransportCredentials
	m *Mesh
}

func (c countingCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secured, info, err := c.TransportCredentials.ServerHandshake(conn)
	if err != nil {
		c.m.refuse("", err)
	}
	return secured, info, err
}

func (m *Mesh) refuse(id bridge.NodeID, err error) {
	m.refused.Add(1)
	m.cfg.Log.Warn("cluster link refused: authentication failed", "peer", string(id), "err", err)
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
		if p.live != nil {
			s.Usable++
			s.Skew = max(s.Skew, p.skew.Abs())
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
	p := &peer{Peer: member}
	p.ctx, p.stop = context.WithCancel(m.ctx)
	m.peers[member.ID] = p
	if m.cfg.Self < member.ID {
		m.tasks.Go(func() { m.dial(p) })
	}
}

// Usable reports whether a node has a working link. The local node is always usable.
func (m *Mesh) Usable(id bridge.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	return id == m.cfg.Self || p != nil && p.live != nil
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

// swapSession replaces a peer's session with s if it is still old, and reports whether it did. A nil session marks
// the peer unusable.
func (m *Mesh) swapSession(p *peer, old, s *session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.live != old || s != nil && p.ctx.Err() != nil {
		return false
	}
	p.live = s
	if s == nil {
		m.lost = time.Now()
	}
	close(m.changed)
	m.changed = make(chan struct{})
	return true
}

// Ask sends a request to another node and returns the response.
func (m *Mesh) Ask(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	s, err := m.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if err := s.Send(&Envelope{Body: question}); err != nil {
		return nil, err
	}
	answer, err := s.Recv()
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, &bridge.Error{Code: bridge.Unavailable, Msg: "a cluster node did not respond in time", Err: ctx.Err()}
	case err != nil:
		return nil, err
	}
	return answer.Body, answer.Err
}

// Open opens a stream to another node. The stream ends when ctx is done, it is closed, or the node becomes
// unusable. Open returns Unavailable if the node is unusable.
func (m *Mesh) Open(ctx context.Context, id bridge.NodeID) (*Stream, error) {
	m.mu.Lock()
	p := m.peers[id]
	if p == nil || p.live == nil {
		m.mu.Unlock()
		return nil, broken(errors.New("the node is unreachable"))
	}
	live, conn := p.live, p.conn
	m.mu.Unlock()
	if conn != nil {
		return m.openDialled(ctx, p, live, conn)
	}
	return m.openCalled(ctx, live)
}

// openDialled opens a stream on a connection that this node dialed.
func (m *Mesh) openDialled(ctx context.Context, p *peer, live *session, conn *grpc.ClientConn) (*Stream, error) {
	inner, end := context.WithCancel(ctx)
	unhook := context.AfterFunc(live.ctx, end)
	stream, err := conn.NewStream(m.withNodeID(inner), &m.desc().Streams[1], "/"+service+"/"+open)
	if err != nil {
		unhook()
		end()
		return nil, broken(err)
	}
	m.streams.Add(1)
	once := sync.OnceFunc(func() { unhook(); end(); m.streams.Add(-1) })
	return &Stream{Peer: p.ID, codec: m.codec, raw: stream, ctx: inner, end: once, half: stream.CloseSend}, nil
}

// openCalled asks the dialing side to open a stream, and waits for it.
func (m *Mesh) openCalled(ctx context.Context, live *session) (*Stream, error) {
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
