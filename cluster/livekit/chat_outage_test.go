//go:build long

package livekit_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
)

// Local chat waits for the end of an outage. Remote chat is lost, which both sides learn.
func TestChatDuringOutage(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	target, err := url.Parse("http" + strings.TrimPrefix(server.URL(), "ws"))
	must(t, err)
	var mu sync.Mutex
	link, cut := context.WithCancel(t.Context())
	defer cut()
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	forward.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, network, addr string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		conn, err := new(net.Dialer).DialContext(link, network, addr)
		if err == nil {
			context.AfterFunc(link, func() { conn.Close() })
		}
		return conn, err
	}}
	proxy := httptest.NewServer(forward)
	t.Cleanup(proxy.Close)
	set := settings(server, "there")
	set.URL = proxy.URL
	s, ctx := newSite(t, "here", set), within(t)
	lucy, ann := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{}), s.join("meeting", "Ann")
	ann.sees("lucy")
	s.until(ctx, "the puppet", func() bool { return s.Stats().Puppets == 1 })
	cut()
	ann.wait("Lucy to be away", func() bool { return ann.one("lucy").Away })
	<-time.After(2 * time.Second) // long enough for the SDK to give up resuming
	ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "meanwhile"})
	mu.Lock()
	link = t.Context()
	mu.Unlock()
	must(t, lucy.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Text: "meanwhile"}))
	ann.waitNotice(livekit.NoticeGap)
	waitRemoteNotice(t, lucy, livekit.NoticeGap)
}
