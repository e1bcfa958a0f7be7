package serve

import (
	"context"
	"net"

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
