// Package socket implements the ICE-TCP listener, and the send queue of ICE-TCP and TURN connections. A packet whose write
// would block is dropped, because waiting would delay every subscriber of the same publisher.
package socket

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/handoff"
)

// TCP accepts a limited number of ICE-TCP connections. Each has its own send queue, so a client that does not read
// blocks no other.
type TCP struct {
	*handoff.Listener
	socket    net.Listener
	cancel    context.CancelFunc
	accepting sync.WaitGroup
	open      atomic.Int64
	refused   atomic.Uint64
	full      atomic.Uint64 // packets that found no room in a queue
}

const (
	maxTCP           = 4096
	acceptRetryDelay = time.Second
)

// ListenTCP opens the listener.
func ListenTCP(addr string, log *slog.Logger) (*TCP, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return serveTCP(l, log), nil
}

func serveTCP(l net.Listener, log *slog.Logger) *TCP {
	ctx, cancel := context.WithCancel(context.Background())
	t := &TCP{Listener: handoff.New(l.Addr()), socket: l, cancel: cancel}
	t.accepting.Go(func() {
		for c, err := l.Accept(); !errors.Is(err, net.ErrClosed); c, err = l.Accept() {
			if err != nil { // file descriptors may have run out
				log.Warn("could not accept a TCP connection", "listener", "media.tcp", "err", err)
				bridge.Sleep(ctx, acceptRetryDelay)
				continue
			}
			t.Deliver(c)
		}
	})
	return t
}

// Close implements net.Listener.
func (l *TCP) Close() error {
	defer l.accepting.Wait()
	defer l.cancel()
	return errors.Join(l.socket.Close(), l.Listener.Close())
}

// Accept implements net.Listener.
func (l *TCP) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.open.Add(1) > maxTCP {
			l.open.Add(-1)
			l.refused.Add(1)
			_ = conn.Close()
			continue
		}
		return &tcpConn{QueuedConn: NewQueuedConn(conn, &l.full), l: l}, nil
	}
}

// Connections returns how many connections are open, and how many were refused at the limit.
func (l *TCP) Connections() (open int64, refused uint64) { return l.open.Load(), l.refused.Load() }

// Dropped counts the writes that ended in port.ErrFull.
func (l *TCP) Dropped() uint64 { return l.full.Load() }

// tcpConn counts as open until it is closed.
type tcpConn struct {
	*QueuedConn
	l    *TCP
	once sync.Once
}

// Queue implements port.Stream. Unlike Write, it puts the length before the packet (RFC 4571).
func (c *tcpConn) Queue(packet []byte) (first bool, err error) {
	return c.enqueue([]byte{byte(len(packet) >> 8), byte(len(packet))}, packet)
}

// Close implements net.Conn.
func (c *tcpConn) Close() error {
	defer c.once.Do(func() { c.l.open.Add(-1) })
	return c.QueuedConn.Close()
}
