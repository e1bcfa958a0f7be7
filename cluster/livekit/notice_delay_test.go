//go:build long

package livekit_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	protocol "github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
)

// copySignalling copies messages until a connection ends. If release is not nil, offers wait until it is closed.
func copySignalling(to, from *websocket.Conn, release <-chan struct{}) {
	messages, done := make(chan []byte), make(chan struct{})
	go func() {
		defer close(done)
		for _, data, err := from.ReadMessage(); err == nil; _, data, err = from.ReadMessage() {
			messages <- data
		}
	}()
	defer to.Close()
	var offer []byte
	for {
		var data []byte
		select {
		case <-done:
			return
		case <-release:
			data, release = offer, nil
		case data = <-messages:
		}
		request := &protocol.SignalRequest{}
		if release != nil && proto.Unmarshal(data, request) == nil && request.GetOffer() != nil {
			offer = data
			continue
		}
		_ = to.WriteMessage(websocket.BinaryMessage, data) // the other direction detects the end
	}
}

// A moderator can kick before the observer's publisher has connected, for which the SDK waits only 5 s.
func TestNoticeWaitsForPublisher(t *testing.T) {
	t.Parallel()
	server, release := livekittest.Share(t), make(chan struct{})
	target, err := url.Parse("http" + strings.TrimPrefix(server.URL(), "ws"))
	must(t, err)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
			return
		}
		far, response, err := websocket.DefaultDialer.Dial(server.URL()+r.RequestURI, http.Header{"Authorization": r.Header["Authorization"]})
		if err != nil {
			return
		}
		defer response.Body.Close()
		defer far.Close()
		near, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		go copySignalling(near, far, nil)
		copySignalling(far, near, release)
	}))
	t.Cleanup(proxy.Close)
	set := settings(server, "there")
	set.URL = proxy.URL
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{})
	eve := newSite(t, "here", set).join("meeting", "Eve", func(q *bridge.JoinRequest) {
		q.Create.Creator = bridge.Creator{Client: true, Remote: netip.MustParseAddr("192.0.2.1")}
	})
	eve.do(bridge.Kick{Target: eve.waitNamed("lucy").ID})
	<-time.After(7 * time.Second)
	close(release)
	waitRemoteNotice(t, lucy, livekit.NoticeRefused)
}
