package dialects

import (
	"bufio"
	"net"
	"net/http"
)

// corkBuffers holds unused buffers.
var corkBuffers = make(chan *bufio.Writer, 64)

// corkConn can combine consecutive writes, because a system call costs more than encoding a short frame.
type corkConn struct {
	net.Conn
	lock   chan struct{} // capacity 1; the reader's goroutine writes pongs
	buffer *bufio.Writer // nil unless corked
}

func (c *corkConn) Write(b []byte) (int, error) {
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	if c.buffer != nil {
		return c.buffer.Write(b)
	}
	return c.Conn.Write(b)
}

// setCorked starts buffering writes, or sends the buffer and stops. Only one goroutine calls it. A nil receiver
// does nothing.
func (c *corkConn) setCorked(on bool) (err error) {
	if c == nil || on == (c.buffer != nil) {
		return nil
	}
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	if on {
		select {
		case c.buffer = <-corkBuffers:
			c.buffer.Reset(c.Conn)
		default:
			c.buffer = bufio.NewWriterSize(c.Conn, 16<<10)
		}
		return nil
	}
	err = c.buffer.Flush()
	c.buffer.Reset(nil)
	select {
	case corkBuffers <- c.buffer:
	default:
	}
	c.buffer = nil
	return err
}

// flush sends the buffered writes, from any goroutine. A nil receiver does nothing.
func (c *corkConn) flush() error {
	if c == nil {
		return nil
	}
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	if c.buffer == nil {
		return nil
	}
	return c.buffer.Flush()
}

// corkHijacker makes a WebSocket upgrade use conn.
type corkHijacker struct {
	http.ResponseWriter
	conn *corkConn
}

// Hijack implements http.Hijacker.
func (h corkHijacker) Hijack() (_ net.Conn, rw *bufio.ReadWriter, err error) {
	h.conn.Conn, rw, err = http.NewResponseController(h.ResponseWriter).Hijack()
	if err == nil { // the WebSocket has its own buffers, and net/http would retain these 8 KiB
		*rw.Writer = bufio.Writer{}
		if rw.Reader.Buffered() == 0 {
			*rw.Reader = bufio.Reader{}
		}
	}
	return h.conn, rw, err
}
