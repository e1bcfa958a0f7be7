package transcript

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// overTCP is the "transport" of a dial step that opens no WebSocket.
const overTCP = "tcp"

// socket carries messages: a WebSocket, or a stream.
type socket interface {
	ReadMessage() (kind int, data []byte, err error)
	WriteMessage(kind int, data []byte) error
	WriteControl(kind int, data []byte, deadline time.Time) error
	SetWriteDeadline(t time.Time) error
	Close() error
}

// stream is a socket over plain TCP.
type stream struct {
	net.Conn
	framer dialects.Framer
	reader *bufio.Reader
}

func newStream(c net.Conn, f dialects.Framer) stream { return stream{c, f, bufio.NewReader(c)} }

func (s stream) ReadMessage() (int, []byte, error) {
	f, err := s.framer.Next(s.reader, readLimit)
	return messageType(f), f.Data, err
}

func (s stream) WriteMessage(kind int, data []byte) error {
	_, err := s.Write(s.framer.Pack(dialects.Frame{Binary: kind == websocket.BinaryMessage, Data: data}))
	return err
}

// WriteControl fails, as TCP has no close frame. Callers close the connection then.
func (stream) WriteControl(int, []byte, time.Time) error { return errors.ErrUnsupported }

// IsTCP reports whether a world's address is tcp://… or tls://…, which do not carry HTTP.
func IsTCP(w World) bool { return w.Base().Scheme == "tcp" || w.Base().Scheme == "tls" }

// connectTCP opens a stream. The caller must start conn.read and stop it with closeAndDrain.
func connectTCP(ctx context.Context, w World, f dialects.Framer) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := w.Dial(ctx)
	if err != nil {
		return nil, err
	}
	g := newStallableConn(raw)
	return &conn{ws: newStream(g, f), netConn: g, frames: make(chan frame, maxQueuedFrames)}, nil
}

func (p *player) dialTCP(ctx context.Context, s *Step) error {
	w := p.tcp
	if w == nil {
		w = p.world
	}
	switch {
	case p.framer == nil:
		return failf("dial: plain TCP is not supported for dialect %q", p.script.Dialect)
	case !IsTCP(w):
		return failf("dial: this client uses plain TCP; specify the server's TCP port as tcp://HOST:PORT")
	}
	c, err := connectTCP(ctx, w, p.framer)
	if err != nil {
		return failf("dial: %v", err)
	}
	p.conns[s.Who] = c
	go c.read()
	return nil
}

// ProxyTCP is Proxy for plain TCP clients. It returns the listener's error once the listener is closed and all
// connections have ended.
func (r *Recording) ProxyTCP(l net.Listener, w World, f dialects.Framer) error {
	p := &proxy{recording: r, world: w}
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for {
		down, err := l.Accept()
		if err != nil {
			return err
		}
		clients.Go(func() { p.stream(ctx, down, f) })
	}
}

func (p *proxy) stream(ctx context.Context, down net.Conn, f dialects.Framer) {
	defer down.Close()
	defer context.AfterFunc(ctx, func() { down.Close() })()
	up, err := connectTCP(ctx, p.world, f)
	if err != nil {
		if p.recording.trouble != nil && ctx.Err() == nil {
			p.recording.trouble(fmt.Errorf("dial: cannot reach the server at %s: %w", p.world.Base().Host, err))
		}
		return
	}
	go up.read()
	defer up.closeAndDrain(0)
	id := p.recording.newConn()
	p.recording.opened(id, nil, 0, "")
	p.relayFrames(id, up, newStream(down, f))
}
