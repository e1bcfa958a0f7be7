package dialects

import (
	"bufio"
	"net"
	"time"

	"github.com/gorilla/websocket"
)

// A transport carries the frames of one connection. One goroutine calls read, and another calls the other methods.
type transport interface {
	// setPongDeadline sets the read deadline, if the transport has pings.
	setPongDeadline(timeout time.Duration)
	// onControl makes read call ping before responding to a ping, and pong for each pong. read fails if they do.
	onControl(ping func() error, pong func(payload string) error)
	// read returns the next frame, of at most limit bytes.
	read(limit int64) (Frame, error)
	write(f Frame, within time.Duration) error
	// ping sends a ping, if the transport supports it.
	ping(payload []byte, within time.Duration) error
	// sendClose sends a close frame, if the transport supports it.
	sendClose(code int, reason string)
	// interrupt makes reads fail from the given time on.
	interrupt(at time.Time)
	net() net.Conn
}

// socket is a WebSocket.
type socket struct{ *websocket.Conn }

func (s socket) setPongDeadline(timeout time.Duration) { s.SetReadDeadline(time.Now().Add(timeout)) }

func (s socket) onControl(ping func() error, pong func(payload string) error) {
	answer := s.PingHandler()
	s.SetPingHandler(func(data string) error {
		if err := ping(); err != nil {
			return err
		}
		_ = answer(data) // a client that has gone may have sent further frames
		return nil
	})
	s.SetPongHandler(pong)
}

func (s socket) read(limit int64) (Frame, error) {
	s.SetReadLimit(limit)
	kind, data, err := s.ReadMessage()
	return Frame{Binary: kind == websocket.BinaryMessage, Data: data}, err
}

func (s socket) write(f Frame, within time.Duration) error {
	kind := websocket.TextMessage
	if f.Binary {
		kind = websocket.BinaryMessage
	}
	s.SetWriteDeadline(time.Now().Add(within))
	return s.WriteMessage(kind, f.Data)
}

func (s socket) ping(payload []byte, within time.Duration) error {
	return s.WriteControl(websocket.PingMessage, payload, time.Now().Add(within))
}

func (s socket) sendClose(code int, reason string) {
	s.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(code, reason), time.Now().Add(time.Second))
}

func (s socket) interrupt(at time.Time) { s.SetReadDeadline(at) }
func (s socket) net() net.Conn          { return s.NetConn() }

// A Framer splits a byte stream into frames.
type Framer interface {
	// Next reads a frame of at most limit bytes. An error ends the connection.
	Next(r *bufio.Reader, limit int64) (Frame, error)
	// Pack returns the wire form of a frame.
	Pack(f Frame) []byte
}

// stream is a plain TCP connection. It has no pings, so TCP or the dialect must detect a dead client.
type stream struct {
	net.Conn
	framer Framer
	r      *bufio.Reader
}

func (s stream) onControl(func() error, func(string) error) {}
func (s stream) read(limit int64) (Frame, error)            { return s.framer.Next(s.r, limit) }

func (s stream) write(f Frame, within time.Duration) error {
	if err := s.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	_, err := s.Write(s.framer.Pack(f))
	return err
}

func (s stream) setPongDeadline(time.Duration)    {}
func (s stream) ping([]byte, time.Duration) error { return nil }
func (s stream) sendClose(int, string)            {}
func (s stream) interrupt(at time.Time)           { _ = s.SetReadDeadline(at) } // the next read reports any error
func (s stream) net() net.Conn                    { return s.Conn }
