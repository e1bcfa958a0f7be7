package walk

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/e2e/memnet"
)

// line is the client's end of a TCP connection.
type line struct {
	*memnet.Conn
	far       *memnet.Conn
	stalled   atomic.Bool
	webSocket atomic.Bool
}

func (l *line) Write(data []byte) (int, error) {
	if bytes.HasPrefix(data, []byte("GET ")) {
		l.webSocket.Store(true)
	}
	return l.Conn.Write(data)
}

func (l *line) setStalled(on bool) {
	l.stalled.Store(on)
	l.Wake()
}

func (l *line) reset() {
	l.Close()
	l.far.Close()
}

// goAway closes the connection as a browser does for a page that unloads.
func (l *line) goAway() {
	if l.webSocket.Load() {
		l.Write([]byte{0x88, 0x82, 0, 0, 0, 0, 0x03, 0xe9}) // a close frame with the code 1001
	}
	l.Close()
}

// lines is a list that is safe for concurrent use.
type lines struct {
	mu  sync.Mutex
	all []*line
}

func (ls *lines) add(l *line) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.all = append(ls.all, l)
}

func (ls *lines) list() []*line {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return slices.Clone(ls.all)
}

// route is the way from a person's device to the site.
type route struct {
	site    *site
	address net.IP
	slot    atomic.Int32 // the node that the load balancer prefers
	cuts    atomic.Int32 // new connections fail while it is positive
}

var errUnreachable = errors.New("the site is unreachable")

func (r *route) dial(ctx context.Context) (*line, error) {
	n := r.site.findNode(int(r.slot.Load()))
	if n == nil || r.cuts.Load() > 0 {
		return nil, errUnreachable
	}
	l, to := &line{}, netip.MustParseAddrPort(strings.TrimPrefix(n.URL(), "http://"))
	l.Conn, l.far = memnet.Pipe(&net.TCPAddr{IP: r.address, Port: 40_000}, net.TCPAddrFromAddrPort(to), 1<<20, func() bool { return !l.stalled.Load() })
	n.conns.add(l)
	return l, n.Host.Offer(ctx, to.Port(), l.far)
}

// interrupt stalls connections and refuses new ones. After a time, it calls end for each of the former.
func (r *route) interrupt(conns []*line, d time.Duration, end func(*line)) {
	r.cuts.Add(1)
	conns = slices.DeleteFunc(conns, func(l *line) bool { return l.stalled.Load() })
	for _, l := range conns {
		l.setStalled(true)
	}
	time.AfterFunc(d, func() {
		r.cuts.Add(-1)
		for _, l := range conns {
			end(l)
		}
	})
}
