package record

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
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/transport"
)

// maxBody is the number of bytes of an HTTP body that are recorded. The rest is still forwarded.
const maxBody = transport.ReadLimit

// Proxy returns a handler that forwards clients to the world's server and records the traffic: WebSocket frames
// except pings, and HTTP requests with their responses.
func (r *Transcriber) Proxy(w transport.World) http.Handler {
	p := &proxy{transcriber: r, world: w}
	p.plain = &httputil.ReverseProxy{
		Transport:      transport.RoundTripper(w),
		Rewrite:        p.rewrite,
		ModifyResponse: p.modifyResponse,
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			p.unreachable(w, r.Method+" "+r.URL.Path, err)
		},
	}
	r.d.hosts = []string{w.Base().Host}
	return p
}

type proxy struct {
	transcriber *Transcriber
	world       transport.World
	plain       *httputil.ReverseProxy
	calls       pendingCalls
}

// ServeHTTP implements http.Handler.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) {
		p.socket(w, r)
		return
	}
	// Read ahead, because a server may respond before it has read the request.
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		http.Error(w, "the recorder cannot read the request", http.StatusBadRequest)
		return
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body))
	if lkview.IsCall(r.URL.Path) {
		defer p.calls.start()()
	}
	p.plain.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, clientRequest{body, origin{r.Host, r.TLS != nil}})))
}

// clientRequest holds the parts of a client's request that the forwarded request lacks.
type clientRequest struct {
	body   []byte
	origin origin
}

type requestKey struct{}

// unreachable responds with 502 if the server cannot be reached. The error is reported but not recorded, because
// the response is not the server's.
func (p *proxy) unreachable(w http.ResponseWriter, what string, err error) {
	if p.transcriber.trouble != nil {
		p.transcriber.trouble(fmt.Errorf("%s: cannot reach the server at %s: %w", what, p.world.Base().Host, err))
	}
	http.Error(w, "the recorder cannot reach the server", http.StatusBadGateway)
}

func (p *proxy) rewrite(r *httputil.ProxyRequest) {
	base := *p.world.Base()
	base.Scheme = "http" // World.Dial handles TLS
	r.SetURL(&base)
	r.Out.Header.Del("Accept-Encoding") // record uncompressed bodies
	for k := range r.Out.Header {
		if strings.HasPrefix(k, "If-") { // record complete bodies, not 304 responses
			r.Out.Header.Del(k)
		}
	}
}

func (p *proxy) modifyResponse(resp *http.Response) error {
	from, _ := resp.Request.Context().Value(requestKey{}).(clientRequest)
	if err := p.recordResponse(resp, from.body); err != nil || !p.transcriber.d.quirks.PageHasHost() {
		return err
	}
	return from.origin.redirectPage(resp, p.world.Base().Host)
}

// recordResponse records a request and its response before the client receives it, because the client's next
// message may refer to values in the response.
func (p *proxy) recordResponse(resp *http.Response, sent []byte) error {
	req := resp.Request.Clone(context.Background())
	req.URL.Path = trimBase(p.world, req.URL.Path)
	req.URL.RawPath = ""
	record := func(answer []byte) { p.transcriber.request(req, sent, resp, answer) }
	if resp.ContentLength < 0 || resp.ContentLength > maxBody {
		answer := &capturingBody{ReadCloser: resp.Body}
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

func trimBase(w transport.World, path string) string {
	base := w.Base().Path
	if base != "" && base != "/" && len(path) > len(base) {
		return "/" + path[len(base):]
	}
	return path
}

// capturingBody stores the first maxBody bytes read through it.
type capturingBody struct {
	io.ReadCloser
	data bytes.Buffer
	done func()
}

// Read implements io.Reader.
func (cb *capturingBody) Read(b []byte) (int, error) {
	n, err := cb.ReadCloser.Read(b)
	cb.data.Write(b[:min(n, maxBody-cb.data.Len())])
	if err != nil {
		cb.finish()
	}
	return n, err
}

func (cb *capturingBody) finish() {
	if cb.done != nil {
		cb.done()
		cb.done = nil
	}
}

// Close implements io.Closer.
func (cb *capturingBody) Close() error {
	cb.finish()
	return cb.ReadCloser.Close()
}

// hopByHopHeaders returns the headers that a proxy must not forward.
func hopByHopHeaders() []string {
	return []string{
		"Connection", "Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Version", "Sec-Websocket-Extensions",
		"Sec-Websocket-Protocol", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding",
	}
}

func (p *proxy) socket(w http.ResponseWriter, r *http.Request) {
	id := p.transcriber.newConn()
	offered := websocket.Subprotocols(r)
	target := *r.URL
	target.Scheme, target.Host = "ws", p.world.Base().Host
	if base := p.world.Base().Path; base != "" && base != "/" {
		target.Path, target.RawPath = base+target.Path, ""
	}
	header := r.Header.Clone()
	for _, h := range hopByHopHeaders() {
		header.Del(h)
	}
	if origin, err := url.Parse(r.Header.Get("Origin")); err == nil && origin.Host == r.Host {
		header.Set("Origin", origin.Scheme+"://"+target.Host) // keep a same-origin request same-origin
	}
	recorded := p.calls.start() // a LiveKit server announces a participant before it upgrades the connection
	defer recorded()
	up, status, err := transport.Connect(r.Context(), p.world, websocket.Dialer{Subprotocols: offered}, target.String(), header)
	if err != nil {
		if status == 0 {
			p.unreachable(w, "dial "+r.URL.Path, err)
			return
		}
		p.transcriber.opened(id, r, status, "")
		http.Error(w, http.StatusText(status), status)
		return
	}
	chosen := http.Header{}
	if sub := up.WebSocket.Subprotocol(); sub != "" {
		chosen.Set("Sec-Websocket-Protocol", sub)
	}
	upgrader := websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}
	down, err := upgrader.Upgrade(w, r, chosen)
	if err != nil {
		up.WebSocket.Close() // the upgrader has sent the error response
		return
	}
	relayControl(up.WebSocket, down)
	relayControl(down, up.WebSocket)
	down.SetReadLimit(transport.ReadLimit)
	go up.Read()
	defer func() { up.CloseAndDrain(0) }()
	p.transcriber.opened(id, r, 0, "")
	recorded()
	p.relayFrames(id, up, down)
}

// relayControl forwards pings and pongs, so that the server itself detects an unresponsive client.
func relayControl(from, to *websocket.Conn) {
	relay := func(kind int) func(string) error {
		return func(data string) error {
			_ = to.WriteControl(kind, []byte(data), time.Now().Add(transport.WriteTimeout)) // the next frame fails with the same error
			return nil
		}
	}
	from.SetPingHandler(relay(websocket.PingMessage))
	from.SetPongHandler(relay(websocket.PongMessage))
}

// relayFrames copies frames in both directions until one side closes.
func (p *proxy) relayFrames(id dialects.ConnID, up *transport.Conn, down transport.Socket) {
	client := &transport.Conn{Socket: down, Frames: make(chan transport.Message)}
	go client.Read()
	defer client.CloseAndDrain(0)
	for {
		select {
		case f, ok := <-up.Frames:
			p.calls.wait()
			if !p.relayFrame(id, true, f, ok, up, down) {
				return
			}
		case f, ok := <-client.Frames:
			if !p.relayFrame(id, false, f, ok, client, up.Socket) {
				return
			}
		}
	}
}

// relayFrame records one frame, or the close, and forwards it. It reports whether to continue.
func (p *proxy) relayFrame(id dialects.ConnID, server bool, f transport.Message, open bool, from *transport.Conn, to transport.Socket) bool {
	_ = to.SetWriteDeadline(time.Now().Add(transport.WriteTimeout)) // the write reports any failure
	if open {
		p.transcriber.frame(id, server, f.Type == websocket.BinaryMessage, f.Data)
		err := to.WriteMessage(f.Type, f.Data)
		return err == nil || !transport.IsTimeout(err) // if the destination has closed, its reader reports the close code
	}
	code, reason := from.CloseCode()
	p.transcriber.closed(id, server, code)
	if code != websocket.CloseAbnormalClosure && code != websocket.CloseNoStatusReceived {
		msg := websocket.FormatCloseMessage(code, reason)
		_ = to.WriteControl(websocket.CloseMessage, msg, time.Now().Add(transport.WriteTimeout)) // the relay ends in any case
	}
	return false
}

// ProxyTCP is Proxy for plain TCP clients. It returns the listener's error once the listener is closed and all
// connections have ended.
func (r *Transcriber) ProxyTCP(l net.Listener, w transport.World, f dialects.Framer) error {
	p := &proxy{transcriber: r, world: w}
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for {
		down, err := l.Accept()
		if err != nil {
			return err
		}
		clients.Go(func() { p.stream(ctx, down, f) })
	}
}

func (p *proxy) stream(ctx context.Context, down net.Conn, f dialects.Framer) {
	defer down.Close()
	defer context.AfterFunc(ctx, func() { down.Close() })()
	up, err := transport.ConnectTCP(ctx, p.world, f)
	if err != nil {
		if p.transcriber.trouble != nil && ctx.Err() == nil {
			p.transcriber.trouble(fmt.Errorf("dial: cannot reach the server at %s: %w", p.world.Base().Host, err))
		}
		return
	}
	go up.Read()
	defer up.CloseAndDrain(0)
	id := p.transcriber.newConn()
	p.transcriber.opened(id, nil, 0, "")
	p.relayFrames(id, up, transport.NewStream(down, f))
}
