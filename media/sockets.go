package media

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"dragoman/media/internal/socket"
	"dragoman/media/internal/transport"
	"dragoman/media/port"
)

// socketBuffer is the requested size of the UDP socket buffers, in bytes.
const socketBuffer = 4 << 20

func (e *shared) listen() (err error) {
	e.port, err = port.Open(port.Config{
		Addr: e.cfg.UDP, Portable: e.cfg.Engine == "portable", Loops: loops(), Buffer: socketBuffer, Loopback: e.cfg.Loopback, Now: e.now, Log: e.log,
		HostOnly: len(e.cfg.Advertise) == 0, // with Advertise set, offer only those addresses
	})
	if err != nil {
		return fmt.Errorf("listen for media on udp %s: %w", e.cfg.UDP, err)
	}
	if e.cfg.TCP != "" {
		if e.tcp, err = socket.ListenTCP(e.cfg.TCP, e.log); err != nil {
			return errors.Join(fmt.Errorf("listen for media on tcp %s: %w", e.cfg.TCP, err), e.port.Close())
		}
		e.tcpMux = transport.NewTCPMux(e.tcp, pionLog{e.log, "ice"})
	}
	return nil
}

// logAttrs returns log attributes that name the engine in use and the reason.
func (e *shared) logAttrs() []any {
	switch {
	case e.port.Segments():
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel supports batched I/O and UDP segmentation offload"}
	case e.port.Batched():
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel supports batched I/O, but not UDP segmentation offload"}
	case e.cfg.Engine == "portable":
		return []any{"engine", "portable", "why", "selected by media.engine"}
	}
	return []any{"engine", "portable", "why", "this system does not support batched UDP I/O"}
}

// Addrs returns the bound UDP and TCP addresses; tcp is nil if ICE-TCP is disabled.
func (e *shared) Addrs() (udp, tcp net.Addr) {
	if e.tcp != nil {
		tcp = e.tcp.Addr()
	}
	return e.port.LocalAddr(), tcp
}

// AdvertisedAddrs maps each UDP address advertised to clients to its local address.
func (e *shared) AdvertisedAddrs() map[netip.AddrPort]netip.AddrPort {
	addrs, entries := map[netip.AddrPort]netip.AddrPort{}, e.advertise.current()
	for _, local := range e.port.Reach().Offered() {
		for _, public := range publicAddrs(local, entries) {
			if _, taken := addrs[public]; !taken {
				addrs[public] = local
			}
		}
	}
	return addrs
}

// SetTunnels makes the engine send directly to the clients of the node's TURN server; see port.Port.SetTunnels.
func (e *shared) SetTunnels(find func(relay netip.AddrPort) *port.Tunnel) { e.port.SetTunnels(find) }

// offered returns the advertised addresses as text.
func (e *shared) offered() (all []string) {
	for at := range e.AdvertisedAddrs() {
		all = append(all, "udp "+at.String())
	}
	slices.Sort(all)
	if _, tcp := e.Addrs(); tcp != nil {
		all = append(all, "tcp "+tcp.String())
	}
	return all
}
