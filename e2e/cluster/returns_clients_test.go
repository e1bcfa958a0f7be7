//go:build long && !race

package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	k3k "dragoman/dialects/k3k/client"
)

// returner is a client with the delays and timeouts of the meeting view of 0.8.0, which does not spread its attempts. It
// decodes few frames, so that hundreds leave the CPU to the node.
type returner struct {
	*audience
	join map[string]any // the meeting view's request
	pass k3k.Pass
}

// A connectFunc returns a connection that has joined.
type connectFunc func(*returner, context.Context) (*websocket.Conn, error)

func (a *audience) newReturner(name string) *returner {
	join := map[string]any{"type": "join", "invite": a.place.Invite, "name": name, "key": rand.Text(), "visit": rand.Text()}
	return &returner{audience: a, join: join}
}

// add starts a client, whose first connection ends with proxy.
func (a *audience) add(proxy context.Context, name string, connect connectFunc) {
	r, test := a.newReturner(name), a.node.t.Context()
	a.tasks.Go(func() {
		for delay := time.Duration(0); bridge.Sleep(test, delay) && test.Err() == nil; {
			if proxy.Err() != nil {
				proxy = test
			}
			ws, err := connect(r, proxy)
			if err != nil {
				a.failures.Add(1)
				delay = min(max(delay, 250*time.Millisecond)*3/2, 2500*time.Millisecond)
				continue
			}
			a.entries.Add(1)
			for err == nil {
				_ = ws.SetReadDeadline(time.Now().Add(30 * time.Second)) // a ping's interval and its timeout
				_, _, err = ws.NextReader()
			}
			ws.Close()
			if proxy.Err() == nil {
				a.dropped.Add(1)
			}
			delay = 250 * time.Millisecond
		}
	})
}

// open connects, sends a join, and then a ping every 10 s. Reads fail after 20 s.
func (r *returner) open(ctx context.Context, path string, join any, ping string, protocols ...string) (*websocket.Conn, error) {
	ws, _, err := (&websocket.Dialer{Subprotocols: protocols}).DialContext(ctx, "ws://"+r.node.ports.HTTP+path, nil)
	if err != nil {
		return nil, err
	}
	r.tasks.Go(func() {
		defer ws.Close()
		for err := ws.WriteJSON(join); err == nil && bridge.Sleep(ctx, 10*time.Second); {
			err = ws.WriteMessage(websocket.TextMessage, []byte(ping))
		}
	})
	return ws, ws.SetReadDeadline(time.Now().Add(20 * time.Second))
}

func (r *returner) connectView(ctx context.Context) (*websocket.Conn, error) {
	ws, err := r.open(ctx, "/lobby/meeting?polls&heartbeat&ownroom", r.join, `{"type":"ping"}`)
	if err != nil {
		return nil, err
	}
	for err == nil {
		var frame []byte
		_, frame, err = ws.ReadMessage()
		switch kind, data, _ := bytes.Cut(frame, []byte(`,"data":`)); string(kind) {
		case `{"type":"receipt"`:
			r.join["again"], r.join["receipt"] = true, json.RawMessage(data[:len(data)-1])
		case `{"type":"snapshot"`:
			if bytes.Contains(data, []byte(`"resumed":true`)) {
				r.resumed.Add(1)
			}
			return ws, nil
		case `{"type":"result"`:
			err = fmt.Errorf("join: %s", frame)
		}
	}
	ws.Close()
	return nil, err
}

func (r *returner) connectK3K(ctx context.Context) (*websocket.Conn, error) {
	pass, err := k3k.REST{Base: "http://" + r.node.ports.HTTP + "/k3k"}.Resume(ctx, r.place, r.pass.Resumption)
	if err != nil {
		return nil, err
	}
	r.pass = pass
	join := map[string]any{"namespace": "control", "payload": map[string]any{"action": "join", "display_name": r.join["name"]}}
	ws, err := r.open(ctx, "/k3k/signaling", join, `{"namespace":"echo","payload":{}}`, "ticket#"+pass.Ticket, k3k.Protocol)
	if err != nil {
		return nil, err
	}
	for err == nil {
		var frame []byte
		if _, frame, err = ws.ReadMessage(); bytes.Contains(frame, []byte(`"join_success"`)) {
			return ws, nil
		}
	}
	ws.Close()
	return nil, err
}
