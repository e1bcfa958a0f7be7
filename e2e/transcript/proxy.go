package transcript

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// maxBody is how much of an HTTP body is recorded; the rest passes all the same.
const maxBody = readLimit

// Proxy stands between clients and the server of a world and records what they
// say: WebSockets frame by frame, pings left out, and HTTP requests with their
// answers.
func (r *Recording) Proxy(w World) http.Handler {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) },
	}
	p := &proxy{recording: r, world: w}
	p.plain = &httputil.ReverseProxy{
		Transport:      transport,
		Rewrite:        p.rewrite,
		ModifyResponse: p.answered,
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			p.unreachable(w, r.Method+" "+r.URL.Path, err)
		},
	}
	r.d.hosts = []string{w.Base().Host}
	return p
}

type proxy struct {
	recording *Recording
	world     World
	plain     *httputil.ReverseProxy
}

// ServeHTTP implements http.Handler.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) {
		p.socket(w, r)
		return
	}
	// Read ahead, because a server may answer before it has read the request.
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		http.Error(w, "the recorder cannot read the request", http.StatusBadRequest)
		return
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body))
	p.plain.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), bodyKey{}, body)))
}

type bodyKey struct{}

// unreachable answers in the place of a server that does not. That is the recorder's trouble,
// and nothing that the server has said.
func (p *proxy) unreachable(w http.ResponseWriter, what string, err error) {
	if p.recording.trouble != nil {
		p.recording.trouble(fmt.Errorf("%s: the server at %s: %w", what, p.world.Base().Host, err))
	}
	http.Error(w, "the recorder does not reach the server", http.StatusBadGateway)
}

func (p *proxy) rewrite(r *httputil.ProxyRequest) {
	base := *p.world.Base()
	base.Scheme = "http" // TLS is the world's business
	r.SetURL(&base)
	r.Out.Header.Del("Accept-Encoding") // so that what is recorded can be read
	for k := range r.Out.Header {
		if strings.HasPrefix(k, "If-") { // and is all there
			r.Out.Header.Del(k)
		}
	}
}

// answered records a request with its answer, before the client can go on: what it says next
// may need what it was told.
func (p *proxy) answered(resp *http.Response) error {
	sent, _ := resp.Request.Context().Value(bodyKey{}).([]byte)
	req := resp.Request.Clone(context.Background())
	req.URL.Path = trimBase(p.world, req.URL.Path)
	req.URL.RawPath = ""
	record := func(answer []byte) { p.recording.request(req, sent, resp, answer) }
	if resp.ContentLength < 0 || resp.ContentLength > maxBody {
		answer := &keep{ReadCloser: resp.Body}
		answer.done = func() { record(answer.data.Bytes()) }
		resp.Body = answer
		return nil
	}
	data, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	record(data)
	resp.Body = io.NopCloser(bytes.NewReader(data))
	return nil
}

func trimBase(w World, path string) string {
	base := w.Base().Path
	if base != "" && base != "/" && len(path) > len(base) {
		return "/" + path[len(base):]
	}
	return path
}

// keep remembers the beginning of what is read through it.
type keep struct {
	io.ReadCloser
	data bytes.Buffer
	done func()
}

// Read implements io.Reader.
func (k *keep) Read(b []byte) (int, error) {
	n, err := k.ReadCloser.Read(b)
	k.data.Write(b[:min(n, maxBody-k.data.Len())])
	if err != nil {
		k.finish()
	}
	return n, err
}

func (k *keep) finish() {
	if k.done != nil {
		k.done()
		k.done = nil
	}
}

// Close implements io.Closer.
func (k *keep) Close() error {
	k.finish()
	return k.ReadCloser.Close()
}

// hop are the headers that belong to one connection only.
func hop() []string {
	return []string{
		"Connection", "Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Version", "Sec-Websocket-Extensions",
		"Sec-Websocket-Protocol", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding",
	}
}

func (p *proxy) socket(w http.ResponseWriter, r *http.Request) {
	id := p.recording.newConn()
	offered := websocket.Subprotocols(r)
	target := *r.URL
	target.Scheme, target.Host = "ws", p.world.Base().Host
	if base := p.world.Base().Path; base != "" && base != "/" {
		target.Path, target.RawPath = base+target.Path, ""
	}
	header := r.Header.Clone()
	for _, h := range hop() {
		header.Del(h)
	}
	if origin, err := url.Parse(r.Header.Get("Origin")); err == nil && origin.Host == r.Host {
		header.Set("Origin", origin.Scheme+"://"+target.Host) // the same to the server as to the client
	}
	up, status, err := connect(r.Context(), p.world, websocket.Dialer{Subprotocols: offered}, target.String(), header)
	if err != nil {
		if status == 0 {
			p.unreachable(w, "dial "+r.URL.Path, err)
			return
		}
		p.recording.opened(id, r, status, "")
		http.Error(w, http.StatusText(status), status)
		return
	}
	chosen := http.Header{}
	if sub := up.web.Subprotocol(); sub != "" {
		chosen.Set("Sec-Websocket-Protocol", sub)
	}
	upgrader := websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}
	down, err := upgrader.Upgrade(w, r, chosen)
	if err != nil {
		up.web.Close() // the upgrader has answered
		return
	}
	relayControl(up.web, down)
	relayControl(down, up.web)
	down.SetReadLimit(readLimit)
	go up.read()
	defer func() { up.end(0) }()
	p.recording.opened(id, r, 0, "")
	p.pass(id, up, down)
}

// relayControl lets pings and pongs pass, so that a client that does not answer
// is the server's to notice.
func relayControl(from, to *websocket.Conn) {
	relay := func(kind int) func(string) error {
		return func(data string) error {
			_ = to.WriteControl(kind, []byte(data), time.Now().Add(writing)) // the next frame reports it, too
			return nil
		}
	}
	from.SetPingHandler(relay(websocket.PingMessage))
	from.SetPongHandler(relay(websocket.PongMessage))
}

// pass copies frames both ways until one side ends.
func (p *proxy) pass(id dialects.ConnID, up *conn, down socket) {
	client := &conn{ws: down, frames: make(chan frame)}
	quit := make(chan struct{})
	go func() {
		defer close(client.frames)
		for {
			kind, data, err := down.ReadMessage()
			if err != nil {
				client.err = err
				return
			}
			select {
			case client.frames <- frame{kind, data, time.Now()}:
			case <-quit:
				client.err = net.ErrClosed
				return
			}
		}
	}()
	defer func() {
		_ = down.Close()
		close(quit)
		for range client.frames { // until its reader is gone
		}
	}()
	for {
		select {
		case f, ok := <-up.frames:
			if !p.step(id, true, f, ok, up, down) {
				return
			}
		case f, ok := <-client.frames:
			if !p.step(id, false, f, ok, client, up.ws) {
				return
			}
		}
	}
}

// step records one frame, or the end, and passes it on.
func (p *proxy) step(id dialects.ConnID, server bool, f frame, open bool, from *conn, to socket) bool {
	_ = to.SetWriteDeadline(time.Now().Add(writing)) // a failure shows in the write
	if open {
		p.recording.frame(id, server, f.kind, f.data)
		err := to.WriteMessage(f.kind, f.data)
		return err == nil || !isTimeout(err) // one that is closed has told its reader, which says with what code
	}
	code, reason := from.closeCode()
	p.recording.closed(id, server, code)
	if code != websocket.CloseAbnormalClosure && code != websocket.CloseNoStatusReceived {
		msg := websocket.FormatCloseMessage(code, reason)
		if err := to.WriteControl(websocket.CloseMessage, msg, time.Now().Add(writing)); err != nil &&
			!errors.Is(err, websocket.ErrCloseSent) {
			return false
		}
	}
	return false
}
