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

// rawPorts returns the plain TCP ports of the mounted dialects. In development mode they must be on
// loopback.
func rawPorts(cfg *config.Config, mounted []dialects.Route) (all []rawPort, err error) {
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
		if err := cfg.RequireLoopback(p.key, p.address); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// RawListeners returns the plain TCP listen addresses of a configuration, by key. It returns an error if the
// configuration is invalid.
func RawListeners(cfg config.Config) (map[string]string, error) {
	s, err := newForCheck(cfg)
	if err != nil {
		return nil, err
	}
	raw, err := s.dialects.check(s.auth)
	all := map[string]string{}
	for _, p := range raw {
		all[p.key] = p.address
	}
	return all, err
}

// rawListener accepts plain TCP clients.
type rawListener struct {
	net   net.Listener
	tasks sync.WaitGroup // the accept loop, and one task per connection
}

// openRaw opens the listener and starts serving. Connections end with the lifecycle's context.
func (ls *listeners) openRaw(ctx context.Context, p rawPort) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", p.address)
	if err != nil {
		return fmt.Errorf("cannot open the %s listener: %w", p.name, withPortAdvice(err, p.key))
	}
	l = limitedListener{l, &ls.slots}
	if ls.cfg.HTTP.ProxyProtocol {
		trusted, err := ls.cfg.HTTP.Proxies()
		if err != nil {
			return errors.Join(err, l.Close())
		}
		l = withProxyProtocol(l, trusted, ls.cfg.HTTP.HeaderTimeout)
	}
	ls.serveRaw(l, p.name, func(ctx context.Context, c net.Conn) {
		if waitForSlot(ctx, c) {
			p.serve(ctx, c)
		}
	})
	ls.ports.update(func(at *Ports) { at.Raw = withEntry(at.Raw, p.name, l.Addr().String()) })
	return nil
}

// serveRaw calls serve for each connection of a listener, until the listeners are closed.
func (ls *listeners) serveRaw(l net.Listener, name string, serve func(context.Context, net.Conn)) {
	r := &rawListener{net: l}
	r.tasks.Go(func() {
		for {
			c, err := l.Accept()
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // affects one client, or file descriptors ran out; existing connections continue
				ls.log.Warn("could not accept a plain TCP connection", "listener", name, "err", err)
				if !waitBeforeAccept(ls.life.ctx) {
					return
				}
				continue
			}
			r.tasks.Go(func() {
				defer c.Close()
				serve(ls.life.ctx, c)
			})
		}
	})
	ls.raw = append(ls.raw, r)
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
