//go:build clients

package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"sync/atomic"

	"github.com/gorilla/websocket"

	"dragoman/e2e/browser"
)

// names has one name for each tone and colour of probe.js.
var names = []string{"Anna", "Ben", "Carla", "David", "Eva"}

// page is a participant. Each has its own Chromium: in a shared process, some pages get no audio.
type page struct {
	client
	site    *site
	number  int // selects the tone and the colour
	name    string
	origin  string
	tab     *browser.Tab
	node    atomic.Int32 // the node of the latest WebSocket, which the load balancer prefers
	sharing bool

	upstream upstream
	sockets  atomic.Int32 // the number of WebSocket requests
}

// addPage starts a browser, and a web server with a load balancer for it.
func (s *site) addPage(c client) *page {
	number := len(s.pages)
	p := &page{client: c, site: s, number: number, name: names[number], origin: "http://" + loopback(originPort+number)}
	p.node.Store(int32(number % 2))
	s.pages = append(s.pages, p)
	s.Logf("%s uses %s", p.name, c.label)
	p.startServer()
	b, err := browser.ChromiumWith(context.Background(), s.devices)
	s.must(err)
	s.Cleanup(b.Close)
	p.tab, err = b.Tab(s.Context(), p.name)
	s.must(err)
	if c.kind == "opentalk" { // the width for four thumbnails below a screen
		s.must(p.tab.Show(s.Context(), browser.Screen{Width: 1500, Height: 720}))
	}
	settings, err := json.Marshal(map[string]any{"number": number, "room": s.room, "values": s.values, "resetsDevices": c.resetsDevices()})
	s.must(err)
	s.must(p.tab.Preload(fmt.Sprintf("globalThis.probe = %s", settings)))
	for _, name := range []string{"probe", c.kind} {
		script, err := os.ReadFile("testdata/" + name + ".js")
		s.must(err)
		s.must(p.tab.Preload(fmt.Sprintf("if (window === top && location.host) {\n%s}", script)))
	}
	s.must(p.tab.Preload("probe.adapter = globalThis.adapter")) // webrtc-adapter overwrites the global
	return p
}

func (p *page) startServer() {
	nodes := p.site.recorder
	if nodes == nil {
		nodes = &httputil.ReverseProxy{
			Rewrite:      p.routeRequest,
			Transport:    &http.Transport{DisableKeepAlives: true, DialContext: p.upstream.dial},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		}
	}
	serve := p.serve
	if serve == nil {
		serve = serveFiles
	}
	l, err := net.Listen("tcp", loopback(originPort+p.number))
	p.site.must(err)
	server := &http.Server{Handler: serve(p, nodes)}
	go func() { _ = server.Serve(l) }()
	p.site.Cleanup(func() { _ = server.Close() })
	p.site.Cleanup(p.upstream.reset)
}

func (p *page) routeRequest(r *httputil.ProxyRequest) {
	n := p.site.pickNode(int(p.node.Load()))
	if websocket.IsWebSocketUpgrade(r.In) {
		p.node.Store(int32(n.number))
		p.sockets.Add(1)
	}
	r.Out.URL.Scheme, r.Out.URL.Host = "http", n.addr()
	r.SetXForwarded()
}

// eval evaluates an expression in the page.
func eval[T any](p *page, expression string) (T, error) {
	ctx, cancel := context.WithTimeout(p.site.Context(), *patience)
	defer cancel()
	return browser.Eval[T](ctx, p.tab, expression)
}

// call calls a method of the page's adapter with a string or a boolean.
func (p *page) call(method string, argument any) {
	if _, err := eval[any](p, fmt.Sprintf("(async () => { await probe.adapter.%s(%#v) })()", method, argument)); err != nil {
		p.site.savePages("failed")
		p.site.Fatalf("%s (%s): %s(%#v) failed: %v", p.name, p.label, method, argument, err)
	}
}

// can reports whether the page's adapter has an optional method.
func (p *page) can(method string) bool {
	ok, err := eval[bool](p, fmt.Sprintf("%q in probe.adapter", method))
	p.site.must(err)
	return ok
}

// join loads the page, and joins with microphone and camera.
func (p *page) join() {
	ctx, cancel := context.WithTimeout(p.site.Context(), *patience)
	defer cancel()
	p.site.must(p.tab.Open(ctx, "about:blank")) // a URL that differs only in its fragment would not load again
	p.site.must(p.tab.Open(ctx, p.origin+p.path(p)))
	p.call("join", p.name)
}

// savePages saves a screenshot and the console of each page.
func (s *site) savePages(step string) {
	ctx, cancel := context.WithTimeout(s.Context(), *patience)
	defer cancel()
	for _, p := range s.pages {
		_, _ = eval[any](p, "probe.reveal()") // Save reports a page that does not respond
		if err := p.tab.Save(ctx, s.outputDir(), step); err != nil {
			s.Logf("could not save the page of %s: %v", p.name, err)
		}
		_, _ = eval[any](p, "probe.hide()")
	}
}
