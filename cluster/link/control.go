package link

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"dragoman/bridge"
)

// Timeouts and sizes of links.
const (
	dialTime = 3 * time.Second
	minRetry = 100 * time.Millisecond
	maxRetry = 2 * time.Second
	window   = 1 << 20 // flow control window of one stream, in bytes
	nodeKey  = "node"  // gRPC metadata key for the caller's node ID
)

// withNodeID adds this node's ID to the outgoing metadata. The receiver checks it against the certificate.
func (m *Mesh) withNodeID(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, nodeKey, string(m.cfg.Self))
}

// dial maintains the link to a peer until the peer leaves the cluster.
func (m *Mesh) dial(p *peer) {
	conn, err := grpc.NewClient("passthrough:///"+p.Addr,
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return m.cfg.Dial(ctx, addr) }),
		grpc.WithTransportCredentials(m.credentials(NameOf(p.ID))), grpc.WithNoProxy(), grpc.WithDisableServiceConfig(),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(bytesCodec{}), grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(8*window), grpc.WithIdleTimeout(0),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minRetry, Multiplier: 2, Jitter: 0.2, MaxDelay: maxRetry},
			MinConnectTimeout: dialTime,
		}),
	)
	if err != nil {
		m.cfg.Log.Error("cannot create a gRPC client for a cluster node", "peer", string(p.ID), "err", err)
		return
	}
	defer func() { _ = conn.Close() }()
	m.mu.Lock()
	p.conn = conn
	m.mu.Unlock()
	for wait := minRetry; p.ctx.Err() == nil; wait = min(2*wait, maxRetry) {
		up, err := m.dialControl(p, conn)
		if p.ctx.Err() != nil {
			return
		}
		m.failures.Add(1)
		m.cfg.Log.Debug("link to a cluster node failed; retrying", "peer", string(p.ID), "err", err)
		if up {
			wait = minRetry / 2
		}
		pause(p.ctx, wait/2+rand.N(wait/2))
	}
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// dialControl opens and runs a control stream on the dialing side.
func (m *Mesh) dialControl(p *peer, conn *grpc.ClientConn) (up bool, err error) {
	ctx, end := context.WithCancel(p.ctx)
	defer end()
	stream, err := conn.NewStream(m.withNodeID(ctx), &m.desc().Streams[0], "/"+service+"/"+control)
	if err != nil {
		return false, err
	}
	return m.runControl(p, &Stream{Peer: p.ID, codec: m.codec, raw: stream, ctx: ctx, end: end})
}

// serveControl runs a control stream on the accepting side.
func (m *Mesh) serveControl(_ any, stream grpc.ServerStream) error {
	p, err := m.authenticate(stream.Context())
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(stream.Context())
	defer end()
	defer context.AfterFunc(p.ctx, end)()
	// Recv ignores ctx on the server side, so the receiving goroutine outlives runControl until this handler
	// returns.
	_, err = m.runControl(p, &Stream{Peer: p.ID, codec: m.codec, raw: stream, ctx: ctx, end: end})
	return err
}

// authenticate verifies the calling node's identity and returns its peer.
func (m *Mesh) authenticate(ctx context.Context) (*peer, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	ids := md.Get(nodeKey)
	if len(ids) != 1 {
		m.refuse("", errors.New("the request has no node ID"))
		return nil, status.Error(codes.Unauthenticated, "missing node ID")
	}
	id := bridge.NodeID(ids[0])
	if err := m.verifyPeer(ctx, id); err != nil {
		m.refuse(id, err)
		return nil, status.Error(codes.Unauthenticated, "the certificate does not match the node ID")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[id]; p != nil && m.cfg.Self > id {
		return p, nil
	}
	return nil, status.Error(codes.Unavailable, "the calling node is not a known cluster member yet")
}

// verifyPeer checks that the connection's certificate is valid for the node's name.
func (m *Mesh) verifyPeer(ctx context.Context, id bridge.NodeID) error {
	if m.cfg.Identity == nil {
		return nil
	}
	from, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return errors.New("the request has no gRPC peer information")
	}
	info, ok := from.AuthInfo.(credentials.TLSInfo)
	if !ok || len(info.State.PeerCertificates) == 0 {
		return errors.New("the node presented no client certificate")
	}
	return info.State.PeerCertificates[0].VerifyHostname(NameOf(id))
}

// runControl exchanges heartbeats until they time out or the stream breaks. The peer is usable meanwhile; up
// reports whether it ever became usable.
func (m *Mesh) runControl(p *peer, s *Stream) (up bool, err error) {
	defer s.end()
	heard := make(chan error)
	received := make(chan *Envelope)
	go func() {
		for {
			e, err := s.Recv()
			if err != nil {
				select {
				case heard <- err:
				case <-s.ctx.Done():
				}
				return
			}
			select {
			case received <- e:
			case <-s.ctx.Done():
				return
			}
		}
	}()
	if err := s.Send(&Envelope{Body: Hello{Proto: Proto}}); err != nil {
		return false, err
	}
	timer := time.NewTimer(3 * m.cfg.Beat)
	defer timer.Stop()
	if err := m.awaitHello(s, received, heard, timer); err != nil {
		return false, err
	}
	live := &session{ctx: s.ctx, calls: make(chan uint64), waiting: map[uint64]chan *Stream{}}
	if !m.swapSession(p, nil, live) {
		return false, status.Error(codes.AlreadyExists, "a link to this node already exists")
	}
	m.cfg.Log.Info("cluster link established", "peer", string(p.ID))
	defer func() {
		s.end()
		m.swapSession(p, live, nil)
		m.cfg.Log.Info("cluster link lost", "peer", string(p.ID))
	}()
	return true, m.heartbeatLoop(p, s, live, received, heard, timer)
}

func (m *Mesh) awaitHello(s *Stream, received <-chan *Envelope, heard <-chan error, timer *time.Timer) error {
	select {
	case e := <-received:
		if hello, ok := e.Body.(Hello); !ok || hello.Proto != Proto {
			return status.Error(codes.FailedPrecondition, fmt.Sprintf("the node does not support link protocol version %d", Proto))
		}
		return nil
	case err := <-heard:
		return err
	case <-timer.C:
		return context.DeadlineExceeded
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// heartbeatLoop sends and receives heartbeats and Call messages after the handshake.
func (m *Mesh) heartbeatLoop(p *peer, s *Stream, live *session, received <-chan *Envelope, heard <-chan error, timer *time.Timer) error {
	ticker := time.NewTicker(m.cfg.Beat)
	defer ticker.Stop()
	timer.Reset(3 * m.cfg.Beat)
	for {
		var err error
		select {
		case e := <-received:
			timer.Reset(3 * m.cfg.Beat)
			switch b := e.Body.(type) {
			case Call:
				m.tasks.Go(func() { m.openForPeer(p, live, b.Stream) })
			case Beat:
				m.compareClocks(p, b, time.Now())
			}
		case err = <-heard:
		case n := <-live.calls:
			err = s.Send(&Envelope{Body: Call{Stream: n}})
		case <-ticker.C:
			err = s.Send(&Envelope{Body: Beat{At: time.Now().UnixMilli()}})
		case <-timer.C:
			err = context.DeadlineExceeded
		case <-s.ctx.Done():
			err = s.ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

// openForPeer opens the stream that the peer requested with a Call, and serves it.
func (m *Mesh) openForPeer(p *peer, live *session, n uint64) {
	m.mu.Lock()
	conn := p.conn
	m.mu.Unlock()
	if conn == nil {
		return
	}
	s, err := m.openDialled(live.ctx, p, live, conn)
	if err != nil {
		return
	}
	defer s.Close()
	if s.Send(&Envelope{Body: Called{Stream: n}}) != nil {
		return
	}
	m.serve(s)
}

// serveOpen accepts a stream that the peer opened, either for its own request or in response to a Call.
func (m *Mesh) serveOpen(_ any, stream grpc.ServerStream) error {
	p, err := m.authenticate(stream.Context())
	if err != nil {
		return err
	}
	m.mu.Lock()
	live := p.live
	m.mu.Unlock()
	if live == nil {
		return status.Error(codes.Unavailable, "the control stream is not established yet")
	}
	ctx, end := context.WithCancel(stream.Context())
	defer end()
	defer context.AfterFunc(live.ctx, end)()
	m.streams.Add(1)
	defer m.streams.Add(-1)
	s := &Stream{Peer: p.ID, codec: m.codec, raw: stream, ctx: ctx, end: end}
	first, err := s.Recv()
	if err != nil && first == nil {
		return nil
	}
	called, ok := first.Body.(Called)
	if !ok {
		m.handle(first, err, s)
		return nil
	}
	m.mu.Lock()
	came := live.waiting[called.Stream]
	delete(live.waiting, called.Stream)
	m.mu.Unlock()
	if came == nil {
		return nil // the caller has given up
	}
	came <- s
	<-ctx.Done()
	return nil
}

// serve reads the first message of a stream and handles it.
func (m *Mesh) serve(s *Stream) {
	if first, err := s.Recv(); err == nil || first != nil {
		m.handle(first, err, s)
		s.finish()
	}
}

// handle passes a stream's first envelope to the handler, or responds with err if it could not be decoded.
func (m *Mesh) handle(first *Envelope, err error, s *Stream) {
	if err != nil {
		_ = s.Send(&Envelope{Number: first.Number, Err: err})
		return
	}
	m.cfg.Handler.Serve(s.ctx, first, s)
}
