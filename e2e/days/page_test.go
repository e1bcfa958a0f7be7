//go:build !race

package days

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/e2e/testkit"
)

type fields = map[string]any

// The outcomes of a join, besides the error codes such as "banned" and "room locked".
const (
	inside  = "inside"
	waiting = "waiting"
)

// browser is a user's browser with the meeting view. A test may change its fields between joins.
type browser struct {
	site   *site
	name   string
	header http.Header // the address, and any cookie
	key    string      // the secret that the page stores
	id     string      // of the participant, once it is inside
	query  string      // of the WebSocket's URL

	credentials fields
	socket      *socket
}

// socket is one WebSocket of a page.
type socket struct {
	*websocket.Conn
	arrived, closed chan struct{}

	mu     sync.Mutex
	unread []message
}

type message struct {
	Type string
	Data json.RawMessage
}

func (s *site) browser(name, address string) *browser {
	return &browser{site: s, name: name, header: proxyHeader(address), key: rand.Text()}
}

// join joins a room with a password or the key of a link, and returns the outcome.
func (b *browser) join(room, password string) string {
	b.site.t.Helper()
	return b.joinWith(fields{"room": room, "password": password})
}

func (b *browser) joinWith(credentials fields) string {
	b.site.t.Helper()
	b.credentials = maps.Clone(credentials)
	maps.Copy(b.credentials, fields{"name": b.name, "key": b.key, "visit": rand.Text(), "again": false})
	return b.connect()
}

// reload closes the page and joins again with the same link.
func (b *browser) reload() string {
	b.site.t.Helper()
	b.closePage()
	return b.joinWith(b.credentials)
}

// reconnect joins as the page does by itself after it has lost its connection.
func (b *browser) reconnect() string {
	b.site.t.Helper()
	b.socket.Close()
	b.credentials["again"] = true
	return b.connect()
}

// leave presses Leave.
func (b *browser) leave() {
	b.try("leave", nil) // older versions lack the request
	b.closePage()
}

// closePage closes the WebSocket, and waits until the server has closed its side.
func (b *browser) closePage() {
	b.socket.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
	<-b.socket.closed
}

func (b *browser) connect() string {
	t := b.site.t
	t.Helper()
	ws, resp, err := websocket.DefaultDialer.Dial("ws://"+b.site.http+"/lobby/meeting"+b.query, b.header)
	if err != nil && resp != nil {
		return resp.Status
	}
	must(t, err)
	t.Cleanup(func() { ws.Close() })
	b.socket = &socket{Conn: ws, arrived: make(chan struct{}, 1), closed: make(chan struct{})}
	go b.socket.read()
	if code := b.try("join", b.credentials); code != "" {
		return code
	}
	if b.socket.take("waiting", "") != nil {
		return waiting
	}
	b.enters()
	return inside
}

func (s *socket) read() {
	defer close(s.closed)
	defer s.Close()
	for {
		var m message
		if s.ReadJSON(&m) != nil {
			s.NetConn().Read(make([]byte, 1)) // returns when the server has ended the session
			return
		}
		s.add(m)
	}
}

func (s *socket) add(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread = append(s.unread, m)
	select {
	case s.arrived <- struct{}{}:
	default:
	}
}

// take removes the first unread message of a type that contains a text, and returns its data or nil.
func (s *socket) take(kind, text string) json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.unread, func(m message) bool { return m.Type == kind && strings.Contains(string(m.Data), text) })
	if i < 0 {
		return nil
	}
	data := s.unread[i].Data
	s.unread = slices.Delete(s.unread, i, i+1)
	return data
}

// await is take, but waits until the connection closes or the test times out.
func (s *socket) await(kind, text string) json.RawMessage {
	for timeout := time.After(testkit.Timeout); ; {
		if data := s.take(kind, text); data != nil {
			return data
		}
		select {
		case <-s.arrived:
		case <-s.closed:
			return s.take(kind, text)
		case <-timeout:
			return nil
		}
	}
}

// sees waits for a message of a type that contains a text, and returns its data.
func (b *browser) sees(kind, text string) (data fields) {
	b.site.t.Helper()
	if json.Unmarshal(b.socket.await(kind, text), &data) != nil {
		b.site.t.Fatalf("%s has received no %s with %q", b.name, kind, text)
	}
	return data
}

// enters waits until the page shows the meeting. The snapshot stays unread.
func (b *browser) enters() {
	b.site.t.Helper()
	var snapshot struct{ Self struct{ ID string } }
	data := b.socket.await("snapshot", "")
	must(b.site.t, json.Unmarshal(data, &snapshot))
	b.id = snapshot.Self.ID
	b.socket.add(message{"snapshot", data})
}

// try sends a request, and returns the code of its error or "".
func (b *browser) try(kind string, f fields) string {
	request := fields{"type": kind}
	maps.Copy(request, f)
	b.socket.WriteJSON(request) // after a failure, no result arrives
	var result struct{ Error string }
	if json.Unmarshal(b.socket.await("result", ""), &result) != nil {
		return cmp.Or(string(b.socket.take("ended", "")), "disconnected")
	}
	return result.Error
}

// do is try for a request that must succeed.
func (b *browser) do(kind string, f fields) {
	b.site.t.Helper()
	b.is("", b.try(kind, f))
}

// is checks the outcome of a join or a request.
func (b *browser) is(want, got string) {
	b.site.t.Helper()
	if got != want {
		b.site.t.Fatalf("%s: the outcome is %q, want %q", b.name, got, want)
	}
}

// admit admits a waiting guest, and returns the entry of the waiting list.
func (b *browser) admit(guest *browser) fields {
	b.site.t.Helper()
	knock := b.sees("knock", `"`+guest.name+`"`)
	b.do("admit", fields{"target": knock["id"]})
	b.sees("knock", `"`+guest.name+`"`) // the entry is gone
	guest.enters()
	return knock
}
