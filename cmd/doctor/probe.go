package doctor

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cmd/serve"
)

var errOtherServer = errors.New("a server other than Dragoman responded")

// A route tells a probe how to connect.
type route struct {
	ip  string // replaces the URL's host when connecting; empty for none
	tls *tls.Config
}

// A reply is the response at serve.WhoamiPath, which reports how the node sees the request.
type reply struct {
	serve.Whoami
	header http.Header
	tls    *tls.ConnectionState // nil for plain HTTP
}

func (r route) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if _, port, err := net.SplitHostPort(address); err == nil && r.ip != "" {
		address = net.JoinHostPort(r.ip, port)
	}
	return dial(ctx, network, address)
}

// whoami requests serve.WhoamiPath.
func (r route) whoami(ctx context.Context, root string) (seen reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, root+serve.WhoamiPath, http.NoBody)
	if err != nil {
		return seen, err
	}
	client := &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, TLSClientConfig: r.tls, DialContext: r.dial},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	answer, err := client.Do(q)
	if err != nil {
		return seen, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return seen, fmt.Errorf("%w, with status %d", errOtherServer, answer.StatusCode)
	}
	if json.NewDecoder(io.LimitReader(answer.Body, 1<<16)).Decode(&seen.Whoami) != nil || seen.Node == "" {
		return seen, errOtherServer
	}
	seen.header, seen.tls = answer.Header, answer.TLS
	return seen, nil
}

// probeWebSocket opens a WebSocket to serve.WhoamiPath and reads the response.
func (r route) probeWebSocket(ctx context.Context, root string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	dialer := &websocket.Dialer{TLSClientConfig: r.tls, NetDialContext: r.dial}
	ws, answer, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(root, "http")+serve.WhoamiPath, nil)
	if answer != nil {
		answer.Body.Close()
	}
	if err != nil {
		if answer != nil {
			return fmt.Errorf("status %d", answer.StatusCode)
		}
		return err
	}
	defer ws.Close()
	_ = ws.SetReadDeadline(time.Now().Add(probeTimeout)) // the read reports any error
	var seen serve.Whoami
	return ws.ReadJSON(&seen)
}
