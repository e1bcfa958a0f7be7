//go:build !race

package days

import (
	"encoding/json"
	"maps"
	"net/http"

	"github.com/gorilla/websocket"

	k3k "dragoman/dialects/k3k/client"
)

// k3kGuest is a user of OpenTalk's page. Of the browser's methods, only sees and closePage apply.
type k3kGuest struct{ *browser }

// joinByK3k sends a join with an invitation code, and does not wait for the outcome.
func (s *site) joinByK3k(name, address, code, password string) k3kGuest {
	s.t.Helper()
	g := k3kGuest{s.browser(name, address)}
	room := g.post("invite/verify", fields{"invite_code": code})["room_id"].(string)
	ticket := g.post("rooms/"+room+"/start_invited", fields{"invite_code": code, "password": password})["ticket"].(string)
	dialer := websocket.Dialer{Subprotocols: []string{"ticket#" + ticket, k3k.LaterProtocol}}
	ws, _, err := dialer.Dial("ws://"+s.http+"/k3k/signaling", g.header)
	must(s.t, err)
	s.t.Cleanup(func() { ws.Close() })
	g.socket = &socket{Conn: ws, arrived: make(chan struct{}, 1), closed: make(chan struct{})}
	go g.socket.readK3k()
	g.act("control", "join", fields{"display_name": name})
	return g
}

// joinRoomByK3k is joinByK3k for a room's name.
func (s *site) joinRoomByK3k(name, address, room, password string) k3kGuest {
	s.t.Helper()
	code := k3kGuest{s.browser(name, address)}.post("names", fields{"name": room})["invite_code"].(string)
	return s.joinByK3k(name, address, code, password)
}

func (g k3kGuest) post(path string, form fields) (response fields) {
	g.site.t.Helper()
	data, _ := json.Marshal(form)
	resp, body := g.site.request(g.header, "POST", "/k3k/v1/"+path, string(data))
	if resp.StatusCode >= http.StatusBadRequest || json.Unmarshal([]byte(body), &response) != nil {
		g.site.t.Fatalf("%s: POST %s: %s: %s", g.name, path, resp.Status, body)
	}
	return response
}

// readK3k stores each message with its namespace as the type.
func (s *socket) readK3k() {
	defer close(s.closed)
	for {
		var m struct {
			Namespace string
			Payload   json.RawMessage
		}
		if s.ReadJSON(&m) != nil {
			return
		}
		s.add(message{m.Namespace, m.Payload})
	}
}

func (g k3kGuest) act(namespace, action string, f fields) {
	g.site.t.Helper()
	payload := fields{"action": action}
	maps.Copy(payload, f)
	must(g.site.t, g.socket.WriteJSON(fields{"namespace": namespace, "payload": payload}))
}

// admitK3k admits a waiting guest, and returns the guest's join_success.
func (b *browser) admitK3k(g k3kGuest) fields {
	b.site.t.Helper()
	b.do("admit", fields{"target": b.sees("knock", `"`+g.name+`"`)["id"]})
	g.sees("moderation", `"accepted"`)
	g.act("control", "enter_room", nil)
	return g.sees("control", "join_success")
}
