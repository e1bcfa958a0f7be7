package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"
)

const (
	// maxPacket is the longest packet that is read from a path, in bytes. Clients keep to less than 1500.
	maxPacket = 2048
	// readerLinger is the shortest time for which a recordReader waits for an announced packet.
	readerLinger = time.Second
	// drainInterval is the longest pause of a recordReader. The agent also queues the empty keepalive packets.
	drainInterval = 30 * time.Second
)

// The states of a recordReader.
const (
	readerStopped int32 = iota
	readerRunning
	readerWoken // running, and a packet was announced since the last deadline
)

// recordReader reads DTLS packets from an ICE connection. They are rare after the handshake, so it has a goroutine and
// a buffer only while they arrive. RTP, RTCP and the packets of data channels do not pass through ICE.
type recordReader struct {
	path   net.Conn
	handle func(packet []byte)
	spawn  func(func())
	state  atomic.Int32
	drain  *time.Timer
}

// newRecordReader returns a reader that runs in goroutines of spawn. Its owner closes path, waits for those
// goroutines, and then calls stop.
func newRecordReader(path net.Conn, handle func(packet []byte), spawn func(func())) *recordReader {
	r := &recordReader{path: path, handle: handle, spawn: spawn}
	r.drain = time.AfterFunc(drainInterval, r.wake)
	return r
}

func (r *recordReader) stop() { r.drain.Stop() }

// wake announces that a packet is on its way through the ICE agent. It does not block.
func (r *recordReader) wake() {
	if r.state.Swap(readerWoken) == readerStopped {
		r.spawn(r.run)
	}
}

func (r *recordReader) run() {
	buffer := make([]byte, maxPacket)
	for !r.state.CompareAndSwap(readerRunning, readerStopped) {
		r.state.Store(readerRunning)
		r.drain.Reset(drainInterval)
		deadline := time.Now().Add(readerLinger)
		_ = r.path.SetReadDeadline(deadline) // if this fails, so does the read
		if !os.IsTimeout(r.readPackets(buffer)) {
			return // the connection is closed
		}
		if time.Since(deadline) > readerLinger/10 { // the process has stalled, so the packet may still be queued
			r.state.Store(readerWoken)
		}
	}
}

func (r *recordReader) readPackets(buffer []byte) error {
	for {
		n, err := r.path.Read(buffer)
		switch {
		case errors.Is(err, io.ErrShortBuffer):
		case err != nil:
			return err
		case n > 0 && buffer[0] >= 20 && buffer[0] < 64: // RFC 7983, 7
			r.handle(buffer[:n])
		}
	}
}
