package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"dragoman/bridge"
)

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
	up, err := m.runControl(&session{peer: p, via: viaOf(ctx), ctx: ctx, end: end}, stream)
	if from, ok := acceptedFrom(ctx); ok && up {
		_ = from.conn.Close() // unblocks the other streams, even if the peer is unreachable
	}
	return err
}

// acceptedConn gives a stream's handler access to its connection.
type acceptedConn struct {
	credentials.AuthInfo
	conn net.Conn
}

func acceptedFrom(ctx context.Context) (acceptedConn, bool) {
	from, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return acceptedConn{}, false
	}
	accepted, ok := from.AuthInfo.(acceptedConn)
	return accepted, ok
}

// viaOf returns the node that forwards an accepted stream's connection, or "" if it is direct.
func viaOf(ctx context.Context) bridge.NodeID {
	if via := metadata.ValueFromIncomingContext(ctx, viaKey); len(via) > 0 {
		return bridge.NodeID(via[0])
	}
	return ""
}

// errUnknownMember is the response to a node that gossip has not reported yet. Callers compare its code and text.
var errUnknownMember = status.Error(codes.Unavailable, "the calling node is not a known cluster member yet")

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
	return nil, errUnknownMember
}

// verifyPeer checks that the connection's certificate is valid for the node's name.
func (m *Mesh) verifyPeer(ctx context.Context, id bridge.NodeID) error {
	if m.cfg.Identity == nil {
		return nil
	}
	from, ok := acceptedFrom(ctx)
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
func (m *Mesh) runControl(live *session, stream raw) (up bool, err error) {
	s := &Stream{Peer: live.peer.ID, codec: m.codec, raw: stream, ctx: live.ctx, end: live.end}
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
	if err := s.Send(&Envelope{Body: Hello{Proto: Proto}}); err != nil && !errors.Is(err, io.EOF) {
		return false, err // after io.EOF, awaitHello returns the peer's reason
	}
	if err := m.awaitHello(s, received, heard); err != nil {
		return false, err
	}
	live.since, live.calls, live.waiting = time.Now(), make(chan uint64), map[uint64]chan *Stream{}
	live.wake = make(chan struct{}, 1)
	if !m.addSession(live) {
		return false, status.Error(codes.AlreadyExists, "a link to this node already exists")
	}
	log := m.cfg.Log.With("remote_node", string(s.Peer))
	if live.via == "" {
		log.Info("cluster link established")
		defer log.Info("cluster link lost")
	} else {
		log.Warn("direct cluster link failed; routing through a third node", "via", string(live.via))
		defer log.Info("cluster link is no longer routed through a third node", "via", string(live.via))
	}
	err = m.heartbeatLoop(live, s, received, heard)
	m.removeSession(live) // before its streams end, so that their users choose another route
	return true, err
}

func (m *Mesh) awaitHello(s *Stream, received <-chan *Envelope, heard <-chan error) error {
	timer := time.NewTimer(m.timeout())
	defer timer.Stop()
	select {
	case e := <-received:
		hello, ok := e.Body.(Hello)
		if !ok || hello.Proto != Proto {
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

// timeout returns the silence after which a session ends.
func (m *Mesh) timeout() time.Duration { return 3 * m.cfg.Beat }

// lateAfter returns the time from a heartbeat until the next one is overdue. quiet is the heartbeat's Quiet, which is
// at most one interval on a working link. If only the peer's direction has failed, the peer times out first, and a
// detour must be ready by then.
func (m *Mesh) lateAfter(quiet time.Duration) time.Duration {
	return min(m.cfg.Beat*15/10, m.cfg.Beat*23/10-quiet)
}

// openForPeer opens the stream that the peer requested with a Call, and serves it.
func (m *Mesh) openForPeer(live *session, n uint64) {
	if live.conn == nil {
		return
	}
	s, err := m.openDialled(live.ctx, live)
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
	live := *p.slot(viaOf(stream.Context()))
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
	if q, ok := first.Body.(Tunnel); ok {
		m.serveTunnel(q, s)
		return
	}
	m.cfg.Handler.Serve(s.ctx, first, s)
}
