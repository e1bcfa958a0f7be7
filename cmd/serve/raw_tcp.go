package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"dragoman/config"
	"dragoman/dialects"
)

// rawPort is a dialect's plain TCP port.
type rawPort struct {
	name, key, address string
	serve              func(context.Context, net.Conn)
}

// collectRawPorts collects the plain TCP ports of the mounted dialects. In development mode they must be on
// loopback.
func (s *Server) collectRawPorts(mounted []dialects.Route) error {
	for _, r := range mounted {
		d, ok := r.Dialect.(dialects.RawDialect)
		if !ok {
			continue
		}
		address, serve := d.Raw()
		if address == "" {
			continue
		}
		p := rawPort{d.Name(), "dialects." + d.Name() + ".raw_listen", address, serve}
		if err := s.cfg.RequireLoopback(p.key, p.address); err != nil {
			return err
		}
		s.raw = append(s.raw, p)
	}
	return nil
}

// RawListeners returns the plain TCP listen addresses of a configuration, by key. It returns an error if the
// configuration is invalid.
func RawListeners(cfg config.Config) (map[string]string, error) {
	s, err := New(cfg, Options{})
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	for _, p := range s.raw {
		all[p.key] = p.address
	}
	return all, s.Close()
}

// rawListener accepts plain TCP clients.
type rawListener struct {
	name  string
	net   net.Listener
	tasks sync.WaitGroup // the accept loop, and one task per connection
}

// listenRaw opens the listener and starts serving. Connections end with s.base.
func (s *Server) listenRaw(ctx context.Context, p rawPort) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", p.address)
	if err != nil {
		return fmt.Errorf("cannot open the %s listener: %w", p.name, withPortAdvice(err, p.key))
	}
	l = &limitedListener{Listener: l, slots: &s.slots, closed: make(chan struct{})}
	if s.cfg.HTTP.ProxyProtocol {
		trusted, err := s.cfg.HTTP.Proxies()
		if err != nil {
			return errors.Join(err, l.Close())
		}
		l = withProxyProtocol(l, trusted, s.cfg.HTTP.HeaderTimeout)
	}
	r := &rawListener{name: p.name, net: l}
	r.tasks.Go(func() {
		for {
			c, err := l.Accept()
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // affects one client, or file descriptors ran out; existing connections continue
				s.log.Warn("could not accept a plain TCP connection", "listener", p.name, "err", err)
				if !waitBeforeAccept(s.base) {
					return
				}
				continue
			}
			r.tasks.Go(func() {
				defer c.Close()
				p.serve(s.base, c)
			})
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rawListeners = append(s.rawListeners, r)
	return nil
}

// acceptRetryDelay is the pause after a failed Accept.
const acceptRetryDelay = 100 * time.Millisecond

// waitBeforeAccept waits for acceptRetryDelay. It returns false if ctx ended.
func waitBeforeAccept(ctx context.Context) bool {
	select {
	case <-time.After(acceptRetryDelay):
		return true
	case <-ctx.Done():
		return false
	}
}

// close stops the listener and waits for all connections. Their context must already be cancelled.
func (r *rawListener) close() {
	r.net.Close()
	r.tasks.Wait()
}
