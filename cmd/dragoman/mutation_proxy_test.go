//go:build !race || long

package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"sync"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/dialects/transcript/lkproto"
)

// A mutation returns the frames that replace a server's frame. All are JSON, or closeFrame.
type mutation func(frame string) []string

// closeFrame makes the proxy close the connection.
const closeFrame = "close"

// replacing edits the frames that match a regular expression.
func replacing(pattern, with string) mutation {
	re := regexp.MustCompile(pattern)
	return func(frame string) []string { return []string{re.ReplaceAllString(frame, with)} }
}

// sending replaces the frames that match a regular expression. $0 is the whole frame.
func sending(pattern string, frames ...string) mutation {
	re := regexp.MustCompile(`(?s)^.*` + pattern + `.*$`)
	return func(frame string) (out []string) {
		if !re.MatchString(frame) {
			return []string{frame}
		}
		for _, f := range frames {
			out = append(out, re.ReplaceAllString(frame, f))
		}
		return out
	}
}

// mutatingProxy returns the URL of a proxy that changes the frames of a server. A nil mutation refuses WebSockets.
func mutatingProxy(t *testing.T, upstream string, mutate mutation) string {
	target, err := url.Parse(upstream)
	if err != nil {
		t.Fatal(err)
	}
	requests := httputil.NewSingleHostReverseProxy(target)
	requests.Transport = &http.Transport{DisableKeepAlives: true}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !websocket.IsWebSocketUpgrade(r):
			requests.ServeHTTP(w, r)
		case mutate == nil:
			w.WriteHeader(http.StatusUnauthorized)
		default:
			relayMutated(t, w, r, target.Host, mutate)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func relayMutated(t *testing.T, w http.ResponseWriter, r *http.Request, host string, mutate mutation) {
	dialer := websocket.Dialer{Subprotocols: websocket.Subprotocols(r)}
	server, _, err := dialer.Dial("ws://"+host+r.URL.RequestURI(), http.Header{"Authorization": r.Header["Authorization"], "Host": {r.Host}})
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, err := (&websocket.Upgrader{Subprotocols: []string{server.Subprotocol()}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	// A replay orders its clients by pings, so they must reach the server.
	client.SetPingHandler(func(data string) error { return server.WriteMessage(websocket.PingMessage, []byte(data)) })
	server.SetPongHandler(func(data string) error { return client.WriteMessage(websocket.PongMessage, []byte(data)) })
	var requests sync.WaitGroup
	defer requests.Wait()
	defer client.Close()
	requests.Go(func() {
		defer server.Close()
		for kind, data, err := client.ReadMessage(); err == nil; kind, data, err = client.ReadMessage() {
			server.WriteMessage(kind, data)
		}
	})
	for kind, data, err := server.ReadMessage(); err == nil; kind, data, err = server.ReadMessage() {
		var msg any
		if kind == websocket.BinaryMessage {
			msg, _ = lkproto.Codec{}.Decode("", data)
		} else {
			json.Unmarshal(data, &msg)
		}
		data, _ = json.Marshal(msg) // sorts the keys
		for _, frame := range mutate(string(data)) {
			if frame == closeFrame {
				return
			}
			if data = []byte(frame); kind == websocket.BinaryMessage {
				response := &livekit.SignalResponse{}
				if err := protojson.Unmarshal(data, response); err != nil {
					t.Errorf("%s: %v", frame, err)
				}
				data, _ = proto.Marshal(response)
			}
			client.WriteMessage(kind, data)
		}
	}
}
