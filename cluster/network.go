package cluster

import (
	"context"
	"net"

	"dragoman/cluster/membership"
)

// Network opens a node's sockets. The zero value is the host's network; a simulated one sets all fields.
type Network struct {
	Listen func(ctx context.Context, network, address string) (net.Listener, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Gossip membership.Transport
}

// IsSimulated reports whether n replaces the host's network.
func (n Network) IsSimulated() bool { return n.Dial != nil }

// ListenTCP opens a listener.
func (n Network) ListenTCP(ctx context.Context, address string) (net.Listener, error) {
	if n.IsSimulated() {
		return n.Listen(ctx, "tcp", address)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// DialTCP opens a connection.
func (n Network) DialTCP(ctx context.Context, address string) (net.Conn, error) {
	if n.IsSimulated() {
		return n.Dial(ctx, "tcp", address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// listAddresses returns the addresses of the host's interfaces. A simulated network has none.
func (n Network) listAddresses() ([]net.Addr, error) {
	if n.IsSimulated() {
		return nil, nil
	}
	return net.InterfaceAddrs()
}
