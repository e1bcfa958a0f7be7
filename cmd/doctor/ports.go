package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"slices"
	"syscall"

	"dragoman/config"
)

// checkPorts checks that every listen address can be bound, unless the node is running.
func checkPorts(ctx context.Context, c *checkup) []Finding {
	if c.running {
		return nil
	}
	type place struct{ what, network, address string }
	var acmeListen string
	if c.cfg.TLS.Mode == "acme" {
		acmeListen = c.cfg.TLS.ACME.HTTPListen
	}
	places := []place{
		{"http.listen", "tcp", c.cfg.HTTP.Listen},
		{"admin.listen", "tcp", c.cfg.Admin.Listen},
		{"admin.agent_listen", "tcp", c.cfg.Admin.AgentListen},
		{"tls.acme.http_listen", "tcp", acmeListen},
		{"media.udp", "udp", c.cfg.Media.UDP},
		{"media.tcp", "tcp", c.cfg.Media.TCP},
		{"media.turn.udp", "udp", c.cfg.Media.TURN.UDP},
		{"media.turn.tcp", "tcp", c.cfg.Media.TURN.TCP},
		{"media.turn.tls", "tcp", c.cfg.Media.TURN.TLS},
	}
	if c.cfg.Cluster.Enabled() {
		places = append(places,
			place{"cluster.bind", "tcp", c.cfg.Cluster.Bind}, place{"cluster.bind", "udp", c.cfg.Cluster.Bind},
			place{"cluster.link.listen", "tcp", c.cfg.Cluster.Link.Listen})
	}
	for _, d := range c.cfg.Dialects {
		if d.Enabled && d.Listen != "" {
			places = append(places, place{"dialects." + d.Name + ".listen", "tcp", d.Listen})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.raw)) {
		places = append(places, place{key, "tcp", c.raw[key]})
	}
	var found []Finding
	for _, at := range places {
		if at.address == "" {
			continue
		}
		if err := tryListen(ctx, at.network, at.address); err != nil {
			found = append(found, Finding{
				at.what, "fail", fmt.Sprintf("cannot listen on %s %s: %v", at.network, at.address, err),
				listenAdvice(at.what, err),
			})
			continue
		}
		found = append(found, Finding{at.what, "ok", at.network + " " + at.address + " is free", ""})
	}
	return found
}

func listenAdvice(key string, err error) string {
	other := config.EnvName(key) + " or --" + config.FlagName(key)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "stop the process that uses the port, or choose another with " + other
	case errors.Is(err, fs.ErrPermission):
		return "a port below 1024 needs AmbientCapabilities=CAP_NET_BIND_SERVICE, as in the packaged unit; or choose another with " + other
	}
	return "set " + key + " to an address of this host, or to only a port; behind NAT, the public address belongs in media.advertise"
}

func tryListen(ctx context.Context, network, address string) error {
	var l net.ListenConfig
	if network == "udp" {
		c, err := l.ListenPacket(ctx, network, address)
		if err != nil {
			return err
		}
		return c.Close()
	}
	c, err := l.Listen(ctx, network, address)
	if err != nil {
		return err
	}
	return c.Close()
}
