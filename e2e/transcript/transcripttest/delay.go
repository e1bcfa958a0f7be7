package transcripttest

import (
	"bytes"
	"net"
	"sync"
	"time"
)

// Delay returns a connection whose writes arrive after a latency, as on a long line. Close discards those in flight.
func Delay(c net.Conn, latency time.Duration) net.Conn {
	d := &delayedConn{Conn: c, latency: latency, line: make(chan delayedWrite, maxDelayedWrites), closed: make(chan struct{})}
	go d.deliver()
	return d
}

// maxDelayedWrites bounds the writes in flight. A further one blocks.
const maxDelayedWrites = 256

type delayedConn struct {
	net.Conn
	latency time.Duration
	line    chan delayedWrite
	closed  chan struct{}
	closing sync.Once
}

type delayedWrite struct {
	data []byte
	due  time.Time
}

func (d *delayedConn) Write(p []byte) (int, error) {
	select {
	case d.line <- delayedWrite{bytes.Clone(p), time.Now().Add(d.latency)}:
		return len(p), nil
	case <-d.closed:
		return 0, net.ErrClosed
	}
}

func (d *delayedConn) deliver() {
	for {
		select {
		case w := <-d.line:
			<-time.After(time.Until(w.due))
			_, _ = d.Conn.Write(w.data) // the reader notices a broken connection
		case <-d.closed:
			return
		}
	}
}

func (d *delayedConn) Close() error {
	d.closing.Do(func() { close(d.closed) })
	return d.Conn.Close()
}
