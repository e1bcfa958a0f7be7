package transport

import (
	"bufio"
	"context"
	"errors"
	"net"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// Socket carries messages: a WebSocket, or a stream.
type Socket interface {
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

// NewStream returns a Socket whose messages f delimits.
func NewStream(c net.Conn, f dialects.Framer) Socket { return stream{c, f, bufio.NewReader(c)} }

func (s stream) ReadMessage() (int, []byte, error) {
	f, err := s.framer.Next(s.reader, ReadLimit)
	if f.Binary {
		return websocket.BinaryMessage, f.Data, err
	}
	return websocket.TextMessage, f.Data, err
}

func (s stream) WriteMessage(kind int, data []byte) error {
	_, err := s.Write(s.framer.Pack(dialects.Frame{Binary: kind == websocket.BinaryMessage, Data: data}))
	return err
}

// WriteControl fails, as TCP has no close frame. Callers close the connection then.
func (stream) WriteControl(int, []byte, time.Time) error { return errors.ErrUnsupported }

// IsTCP reports whether a world's address is tcp://… or tls://…, which do not carry HTTP.
func IsTCP(w World) bool { return w.Base().Scheme == "tcp" || w.Base().Scheme == "tls" }

// ConnectTCP opens a stream.
func ConnectTCP(ctx context.Context, w World, f dialects.Framer) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := w.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := newStallableConn(raw)
	return &Conn{Socket: NewStream(c, f), netConn: c, Frames: make(chan Message, MaxQueuedFrames)}, nil
}
