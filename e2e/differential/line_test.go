//go:build long && !race

package differential

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"
)

// line is a proxy that can cut one client's WebSocket.
type line struct {
	*httptest.Server
	target string
	goSDK  bool
	trace  func(m proto.Message)

	gathers atomic.Bool // the client has sent an ICE candidate
	gap     sync.Mutex  // held during a cut, so that a new connection waits
	current atomic.Pointer[socketPair]
	room    atomic.Pointer[livekit.Room] // the Go SDK does not expose the counts
}

type socketPair struct {
	client, server *websocket.Conn
	drops          atomic.Bool
}

func (p *socketPair) close() {
	p.client.Close()
	p.server.Close()
}

func (l *line) url() string { return strings.Replace(l.URL, "http", "ws", 1) }

func (l *line) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.gap.Lock()
	server, _, err := websocket.DefaultDialer.Dial(l.target+r.URL.RequestURI(), http.Header{"Authorization": r.Header["Authorization"]})
	l.gap.Unlock()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, err := (&websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	p := &socketPair{client: client, server: server}
	l.current.Store(p)
	go p.copy(client, server, l.inspectResponse)
	p.copy(server, client, l.inspectRequest)
}

func (p *socketPair) copy(to, from *websocket.Conn, inspect func([]byte) []byte) {
	defer p.close()
	for {
		kind, data, err := from.ReadMessage()
		if err != nil {
			return
		}
		if !p.drops.Load() {
			to.WriteMessage(kind, inspect(data)) // the other direction notices a failure
		}
	}
}

// inspectRequest removes the subscriptions from the Go SDK's sync_state. They depend on the timing of packets.
func (l *line) inspectRequest(data []byte) []byte {
	q := &livekit.SignalRequest{}
	if proto.Unmarshal(data, q) == nil && l.goSDK && q.GetSyncState() != nil {
		q.GetSyncState().Subscription = nil
		data, _ = proto.Marshal(q)
	}
	if q.GetTrickle() != nil {
		l.gathers.Store(true)
	}
	l.trace(q)
	return data
}

func (l *line) inspectResponse(data []byte) []byte {
	m := &livekit.SignalResponse{}
	proto.Unmarshal(data, m)
	// The Go SDK discards an answer that arrives before it has applied the offer of its join request.
	for end := time.Now().Add(settleTime); l.goSDK && m.GetAnswer() != nil && !l.gathers.Load() && time.Now().Before(end); {
		<-time.After(10 * time.Millisecond)
	}
	for _, room := range []*livekit.Room{m.GetJoin().GetRoom(), m.GetRoomUpdate().GetRoom()} {
		if room != nil {
			l.room.Store(room)
		}
	}
	l.trace(m)
	return data
}

// cut interrupts the connection until restore is called.
func (l *line) cut(silent bool) (restore func()) {
	l.gap.Lock()
	p := l.current.Load()
	if p.drops.Store(true); !silent {
		p.close()
	}
	return func() {
		p.close()
		l.gap.Unlock()
	}
}
