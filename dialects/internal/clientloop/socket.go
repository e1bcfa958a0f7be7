package clientloop

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

const (
	writeTimeout = 10 * time.Second
	closeTimeout = time.Second
)

// Dial opens a WebSocket. A nil dialer is websocket.DefaultDialer. If subprotocols are given,
// the server must select the last of them.
func Dial(ctx context.Context, dialer *websocket.Dialer, url string, header http.Header, subprotocols ...string) (*websocket.Conn, error) {
	d := *cmp.Or(dialer, websocket.DefaultDialer)
	if len(subprotocols) > 0 {
		d.Subprotocols = subprotocols
	}
	shown, _, _ := strings.Cut(url, "?") // the query may hold a token
	ws, response, err := d.DialContext(ctx, url, header)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", shown, err)
	}
	response.Body.Close()
	if n := len(subprotocols); n > 0 && ws.Subprotocol() != subprotocols[n-1] {
		ws.Close()
		return nil, fmt.Errorf("connect to %s: the server did not select the subprotocol %s", shown, subprotocols[n-1])
	}
	return ws, nil
}

// socket is one WebSocket and the goroutine that reads it.
type socket struct {
	ws  *websocket.Conn
	err error // why the reader ended; valid once it has closed its channel
}

func (s *socket) read(frames chan<- []byte) {
	defer close(frames)
	for {
		var data []byte
		if _, data, s.err = s.ws.ReadMessage(); s.err != nil {
			return
		}
		frames <- data
	}
}

// Attach replaces the connection. It must be called in the loop.
func (l *Loop) Attach(ws *websocket.Conn) {
	l.Detach()
	frames := make(chan []byte)
	l.socket, l.frames = &socket{ws: ws}, frames
	go l.socket.read(frames)
}

// Detach drops the connection and its unread frames without calling Config.Lost. It must be called in the loop.
func (l *Loop) Detach() {
	if l.frames == nil {
		return
	}
	l.Break()
	for range l.frames { // until the reader has ended
	}
	l.frames = nil
}

// Break closes the connection to simulate a network failure. It must be called in the loop.
func (l *Loop) Break() { l.socket.ws.Close() }

// TryWrite sends a frame of a websocket message type. It must be called in the loop.
func (l *Loop) TryWrite(kind int, data []byte) error {
	l.socket.ws.SetWriteDeadline(time.Now().Add(writeTimeout))
	return l.socket.ws.WriteMessage(kind, data)
}

// Write is like TryWrite, but breaks the connection on an error. It must be called in the loop.
func (l *Loop) Write(kind int, data []byte) {
	if l.TryWrite(kind, data) != nil {
		l.Break()
	}
}

// Close sends a close frame if possible, and then calls Stop.
func (l *Loop) Close() {
	bye := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
	_ = l.Do(l.ctx, func() {
		l.socket.ws.WriteControl(websocket.CloseMessage, bye, time.Now().Add(closeTimeout))
		l.Detach() // or the server's reply could count as a lost connection
	})
	l.Stop()
}
