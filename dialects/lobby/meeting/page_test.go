package meeting

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/replay"
)

// world is a node in virtual time, on which guests can create rooms.
type world struct {
	*dialecttest.World
	server *Server
	query  string // of the next WebSockets
}

func inWorld(t *testing.T, test func(t *testing.T, w world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: dialecttest.Key})
		must(t, err)
		t.Cleanup(func() { must(t, db.Close()) })
		w := world{World: dialecttest.New(t, dialecttest.Options{Rooms: bridge.LocalConfig{Checkpoints: db.Checkpoints()}})}
		w.Env.Revocations = gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, w.Env.Log)
		w.Env.Store, w.Env.Telephone, w.Env.Recorder = db, "+4930123", &dialecttest.Recorder{Host: w.Rooms}
		w.server = New(Options{Env: w.Env, Policy: dialects.GuestPolicy{ByName: dialects.AnyRoom, Create: &bridge.Spec{}}})
		w.Local = replay.Handler(w.server)
		t.Cleanup(func() { must(t, w.Close()) })
		test(t, w)
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// page is one WebSocket.
type page struct {
	world
	ws          *websocket.Conn
	frames      chan []byte
	last        map[string]json.RawMessage // the data of the last message of each type
	credentials fields
	snapshotDoc
}

func (w world) open(header http.Header) *page {
	d := websocket.Dialer{NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) }}
	ws, _, err := d.Dial("ws://dragoman.test/"+w.query, header)
	must(w.T, err)
	w.T.Cleanup(func() {
		ws.Close()
		synctest.Wait()
	})
	p := &page{world: w, ws: ws, frames: make(chan []byte, 1000), last: map[string]json.RawMessage{}}
	p.credentials = fields{"room": "r", "name": rand.Text(), "key": rand.Text(), "visit": rand.Text(), "create": true}
	go func() {
		defer ws.Close()
		for _, data, err := ws.ReadMessage(); err == nil; _, data, err = ws.ReadMessage() {
			p.frames <- data
		}
	}()
	return p
}

// join joins the room r, with changes to the random credentials.
func (w world) join(changes ...fields) *page {
	p := w.open(nil)
	for _, c := range changes {
		maps.Copy(p.credentials, c)
	}
	p.request("join", p.credentials)
	p.take("snapshot", &p.snapshotDoc)
	return p
}

func (p *page) reconnect() *page {
	return p.join(p.credentials, fields{"again": true, "receipt": p.last["receipt"]})
}

// take decodes the last message of a type, and reports whether there is one that was not taken yet.
func (p *page) take(kind string, into any) bool {
	time.Sleep(2 * gatherTime) // virtual time
	synctest.Wait()
	for len(p.frames) > 0 {
		var data json.RawMessage
		m := message{Data: &data}
		must(p.T, json.Unmarshal(<-p.frames, &m))
		p.last[m.Type] = data
	}
	data, ok := p.last[kind]
	if delete(p.last, kind); ok && into != nil {
		must(p.T, json.Unmarshal(data, into))
	}
	return ok
}

// request returns the name of the result's error code.
func (p *page) request(kind string, f fields) string {
	q, result := fields{"type": kind}, resultDoc{Error: "no result"}
	maps.Copy(q, f)
	must(p.T, p.ws.WriteJSON(q))
	if got := (resultDoc{}); p.take("result", &got) {
		result = got
	}
	return result.Error
}

func (p *page) expect(code, kind string, f fields) {
	p.T.Helper()
	if got := p.request(kind, f); got != code {
		p.T.Errorf("%s: error %q, want %q", kind, got, code)
	}
}

func (p *page) receives(kind, text string) {
	p.T.Helper()
	var data json.RawMessage
	if !p.take(kind, &data) || !strings.Contains(string(data), text) {
		p.T.Errorf("the last %s is %q, want %s in it", kind, data, text)
	}
}

func (p *page) publish(screen bool) {
	p.T.Helper()
	p.expect("", "publish", fields{"screen": screen, "audio": bridge.Live, "video": bridge.Live, "sdp": transcript.Wish{Type: "offer", Audio: "sendonly", Video: "sendonly"}.Offer()})
}

func (p *page) asTarget() fields { return fields{"target": p.Self.ID} }
