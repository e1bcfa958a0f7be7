package media

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"

	"dragoman/media/internal/socket"
	"dragoman/media/port"
)

func (e *shared) listen() (err error) {
	logger := pionLog{e.log, "ice"}
	if err := e.listenUDP(logger); err != nil {
		return fmt.Errorf("listen for media on udp %s: %w", e.cfg.UDP, err)
	}
	if e.cfg.TCP != "" {
		if e.tcp, err = socket.ListenTCP(e.cfg.TCP); err != nil {
			return errors.Join(fmt.Errorf("listen for media on tcp %s: %w", e.cfg.TCP, err), e.closeUDP())
		}
	}
	if e.tcp != nil {
		const (
			readBuffer = 32 // packets
			firstCheck = 5 * time.Second
		)
		e.tcpMux = ice.NewTCPMuxDefault(ice.TCPMuxParams{
			Listener: e.tcp, Logger: logger, ReadBufferSize: readBuffer,
			FirstStunBindTimeout: firstCheck, AliveDurationForConnFromStun: firstCheck,
		})
	}
	return nil
}

// listenUDP opens the UDP port with the fast engine, unless that is unsupported or the portable engine is
// configured.
func (e *shared) listenUDP(logger logging.LeveledLogger) (err error) {
	here := len(e.cfg.Advertise) == 0 // with Advertise set, offer only those addresses
	if e.cfg.Engine != "portable" {
		e.port, err = port.Open(port.Config{
			Addr: e.cfg.UDP, Loops: loops(), Buffer: socket.BufferSize, Loopback: e.cfg.Loopback, Here: here, Now: e.now, Log: e.log,
		})
		if err == nil {
			e.reach = e.port.Reach()
		}
		if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	if e.udp, err = socket.ListenUDP(e.cfg.UDP, here); err != nil {
		return err
	}
	e.reach = e.udp.Reach
	e.reach.Loopback = e.cfg.Loopback
	e.udpMux = e.udp.Mux(logger)
	return nil
}

// logAttrs returns log attributes that name the engine in use and the reason.
func (e *shared) logAttrs() []any {
	switch {
	case e.port != nil && e.port.Segments():
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel supports batched I/O and UDP segmentation offload"}
	case e.port != nil:
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel supports batched I/O, but not UDP segmentation offload"}
	case e.cfg.Engine == "portable":
		return []any{"engine", "portable", "why", "selected by media.engine"}
	}
	return []any{"engine", "portable", "why", "this system does not support batched UDP I/O"}
}

func (e *shared) closeUDP() error {
	if e.port != nil {
		return e.port.Close()
	}
	return e.udpMux.Close()
}

// Addrs returns the bound UDP and TCP addresses; tcp is nil if ICE-TCP is disabled.
func (e *shared) Addrs() (udp, tcp net.Addr) {
	if e.tcp != nil {
		tcp = e.tcp.Addr()
	}
	return net.UDPAddrFromAddrPort(e.reach.At), tcp
}

// AdvertisedAddrs maps each UDP address advertised to clients to its local address.
func (e *shared) AdvertisedAddrs() map[netip.AddrPort]netip.AddrPort {
	addrs, entries := map[netip.AddrPort]netip.AddrPort{}, e.advertise.current()
	for _, local := range e.reach.Offered() {
		if len(entries) == 0 {
			addrs[local] = local
		}
		for _, a := range entries {
			if a.local.IsValid() && a.local != local.Addr() || a.public.Is4() != local.Addr().Is4() {
				continue
			}
			public := netip.AddrPortFrom(a.public, local.Port())
			if a.port != 0 {
				public = netip.AddrPortFrom(a.public, a.port)
			}
			if _, taken := addrs[public]; !taken {
				addrs[public] = local
			}
		}
	}
	return addrs
}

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
