package turn

import (
	"net"
	"net/netip"
	"sync"

	"dragoman/bridge/udpsource"
	"dragoman/media/port"
)

// udpListener sends to each client from the address that the client has contacted. Pion responds to a request before
// it reads the next one, and passes on the pointer that ReadFrom has returned. Only allocations therefore need an entry.
type udpListener struct {
	*udpsource.Conn
	batched *port.TunnelSocket // nil if the system has none

	mu         sync.RWMutex
	lastClient net.Addr // of the request that is being handled
	lastLocal  netip.Addr
	allocated  map[netip.AddrPort]netip.Addr
}

// ReadFrom implements net.PacketConn.
func (l *udpListener) ReadFrom(b []byte) (int, net.Addr, error) {
	n, local, remote, err := l.Receive(b)
	if err != nil {
		return 0, nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastClient, l.lastLocal = net.UDPAddrFromAddrPort(remote), local
	return n, l.lastClient, nil
}

// WriteTo implements net.PacketConn.
func (l *udpListener) WriteTo(b []byte, client net.Addr) (int, error) {
	to, ok := client.(*net.UDPAddr)
	if !ok {
		return 0, net.InvalidAddrError("not a UDP address")
	}
	l.mu.RLock()
	local := l.lastLocal
	if client != l.lastClient {
		local = l.allocated[to.AddrPort()]
	}
	l.mu.RUnlock()
	if err := l.Send(b, local, to.AddrPort()); err != nil {
		return 0, err
	}
	return len(b), nil
}

// findRoute returns the route to the client of an allocation. Batches cannot address an IPv6 zone.
func (l *udpListener) findRoute(client net.Addr) (port.Channel, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	to := addrPortOf(client)
	local, ok := l.allocated[to]
	return port.Channel{Socket: l.batched, Client: port.NewTargetFrom(local, to)}, ok && l.batched != nil && to.Addr().Zone() == ""
}

// addAllocation stores the local address of the current request. It ignores the clients of other listeners.
func (l *udpListener) addAllocation(client net.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := client.(*net.UDPAddr); ok {
		l.allocated[at.AddrPort()] = l.lastLocal
	}
}

func (l *udpListener) deleteAllocation(client net.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := client.(*net.UDPAddr); ok {
		delete(l.allocated, at.AddrPort())
	}
}
