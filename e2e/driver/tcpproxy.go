package driver

import (
	"context"
	"io"
	"net"
	"sync"
)

// relay is a TCP proxy on loopback, for a client library that cannot be given a dial function.
type relay struct {
	listener net.Listener
	ctx      context.Context
	end      context.CancelFunc
	wg       sync.WaitGroup
}

func newRelay(dial func(ctx context.Context, network, addr string) (net.Conn, error), to string) (*relay, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &relay{listener: l}
	r.ctx, r.end = context.WithCancel(context.Background())
	r.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			r.wg.Go(func() {
				defer c.Close()
				s, err := dial(r.ctx, "tcp", to)
				if err != nil {
					return
				}
				r.pipe(c, s)
			})
		}
	})
	return r, nil
}

func (r *relay) addr() string { return r.listener.Addr().String() }

// pipe copies data in both directions until one side closes.
func (r *relay) pipe(client, server net.Conn) {
	shut := func() {
		client.Close()
		server.Close()
	}
	defer context.AfterFunc(r.ctx, shut)()
	var back sync.WaitGroup
	back.Go(func() {
		_, _ = io.Copy(client, server) // an error is the normal way to finish
		shut()
	})
	_, _ = io.Copy(server, client) // an error is the normal way to finish
	shut()
	back.Wait()
}

// close closes the listener and all connections, and waits for the goroutines.
func (r *relay) close() {
	r.end()
	r.listener.Close()
	r.wg.Wait()
}
