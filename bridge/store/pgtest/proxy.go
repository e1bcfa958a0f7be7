package pgtest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Proxy makes a database distant, and counts the round trips to it.
type Proxy struct {
	URL string // of the database through the proxy

	delay atomic.Int64
	trips atomic.Int64
	bytes atomic.Int64
	tasks sync.WaitGroup
}

// NewProxy starts a proxy for a URL from Server.Database. It stops when the test ends.
func NewProxy(t testing.TB, database string) *Proxy {
	t.Helper()
	u, err := url.Parse(database)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := u.Host
	u.Host = l.Addr().String()
	p := &Proxy{URL: u.String()}
	ctx, cancel := context.WithCancel(context.Background())
	p.tasks.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			p.tasks.Go(func() { p.serve(ctx, client, server) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		cancel()
		p.tasks.Wait()
	})
	return p
}

// SetRoundTrip sets the time that is added to each round trip.
func (p *Proxy) SetRoundTrip(d time.Duration) { p.delay.Store(int64(d)) }

// Bytes returns the traffic so far, in both directions.
func (p *Proxy) Bytes() int64 { return p.bytes.Load() }

// CountRoundTrips returns the number of round trips on all connections while f runs. It omits the pings of connections
// that have been idle for a second, because they depend on the host's speed.
func (p *Proxy) CountRoundTrips(f func()) int {
	before := p.trips.Load()
	f()
	return int(p.trips.Load() - before)
}

func (p *Proxy) serve(ctx context.Context, client net.Conn, address string) {
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	p.waitForDelay(ctx) // TCP's handshake
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	var awaitsResponse atomic.Bool
	p.tasks.Go(func() {
		defer client.Close()
		p.forward(client, server, func([]byte) { awaitsResponse.Store(false) })
	})
	p.forward(server, client, func(data []byte) {
		continuesRequest := awaitsResponse.Swap(true)
		if continuesRequest {
			return
		}
		if !bytes.Contains(data, []byte("-- ping")) {
			p.trips.Add(1)
		}
		p.waitForDelay(ctx)
	})
}

// forward copies data until either side fails, and calls before for each part.
func (p *Proxy) forward(to io.Writer, from io.Reader, before func([]byte)) {
	buffer := make([]byte, 1<<20)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		p.bytes.Add(int64(n))
		before(buffer[:n])
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func (p *Proxy) waitForDelay(ctx context.Context) {
	select {
	case <-time.After(time.Duration(p.delay.Load())):
	case <-ctx.Done():
	}
}
