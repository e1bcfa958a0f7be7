package link

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"dragoman/bridge"
)

// Timeouts and sizes of links.
const (
	dialTime = 3 * time.Second
	minRetry = 100 * time.Millisecond
	maxRetry = 2 * time.Second
	window   = 1 << 20 // flow control window of one stream, in bytes
)

// gRPC metadata keys.
const (
	nodeKey = "node" // the caller's node ID; the receiver checks it against the certificate
	viaKey  = "via"  // the node that forwards the connection; absent on a direct one
)

// withMetadata adds this node's ID and the route to the outgoing metadata.
func (m *Mesh) withMetadata(ctx context.Context, via bridge.NodeID) context.Context {
	if via != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, viaKey, string(via))
	}
	return metadata.AppendToOutgoingContext(ctx, nodeKey, string(m.cfg.Self))
}

// maintainDirect maintains the direct link to a peer until the peer leaves the cluster.
func (m *Mesh) maintainDirect(p *peer) {
	for wait := minRetry; p.ctx.Err() == nil; wait = min(2*wait, maxRetry) {
		up, err := m.runDirect(p)
		if p.ctx.Err() != nil {
			return
		}
		m.failures.Add(1)
		m.recordFailure(p, err)
		m.setRejected(p, errors.Is(err, errUnknownMember))
		m.cfg.Log.Debug("link to a cluster node failed; retrying", "remote_node", string(p.ID), "err", err)
		if up {
			wait = minRetry / 2
		}
		bridge.Sleep(p.ctx, wait/2+rand.N(wait/2))
	}
}

// runDirect connects to a peer and runs a session until it fails.
func (m *Mesh) runDirect(p *peer) (up bool, err error) {
	conn, err := m.dialPeer(p.ctx, p)
	if err != nil {
		return false, err
	}
	return m.runClient(p, "", conn, func() {})
}

// dialPeer opens a TCP connection to a peer's link address.
func (m *Mesh) dialPeer(ctx context.Context, p *peer) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	return m.cfg.Dial(ctx, p.Addr)
}

// runClient runs the dialing side of a session on a connection, and closes it. A connection is never reused: after
// an outage, TCP's retransmission backoff would delay the next session by up to two minutes. connected is called
// after the TLS handshake.
func (m *Mesh) runClient(p *peer, via bridge.NodeID, conn net.Conn, connected func()) (up bool, err error) {
	client, closeClient, err := newClient(conn, p.Addr, m.Identity().credentials(NameOf(p.ID)))
	if err != nil {
		return false, err
	}
	defer closeClient()
	started := time.Now()
	ctx, end := context.WithCancel(p.ctx)
	defer end()
	handshake := time.AfterFunc(dialTime, end)
	stream, err := client.NewStream(m.withMetadata(ctx, via), &m.desc().Streams[0], "/"+service+"/"+control)
	handshake.Stop()
	connected()
	if err != nil && hasStalled(started) {
		return false, ErrStalled
	}
	if err != nil {
		return false, err
	}
	return m.runControl(&session{peer: p, via: via, conn: client, ctx: ctx, end: end}, stream)
}

// newClient returns a gRPC client that uses only conn, and a function that closes both.
func newClient(conn net.Conn, target string, creds credentials.TransportCredentials) (*grpc.ClientConn, func(), error) {
	var used atomic.Bool
	client, err := grpc.NewClient("passthrough:///"+target,
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, net.ErrClosed
			}
			return conn, nil
		}),
		grpc.WithTransportCredentials(creds), grpc.WithNoProxy(), grpc.WithDisableServiceConfig(),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(bytesCodec{}), grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(8*window), grpc.WithIdleTimeout(0),
	)
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return client, func() {
		_ = conn.Close() // first, because the client would wait for an unreachable peer to read its GOAWAY
		_ = client.Close()
	}, nil
}
