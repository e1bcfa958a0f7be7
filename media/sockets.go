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

// listenUDP opens the UDP port as fast as the system can, or as the configuration
// says.
func (e *shared) listenUDP(logger logging.LeveledLogger) (err error) {
	here := len(e.advertise) == 0 // whoever says what to offer gets just that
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

// describe says, for the log, which engine it is and why.
func (e *shared) describe() []any {
	switch {
	case e.port != nil && e.port.Segments():
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel sends many packets with one call and splits large ones"}
	case e.port != nil:
		return []any{"engine", "fast", "sockets", e.port.Loops(), "why", "the kernel sends many packets with one call, but splits none"}
	case e.cfg.Engine == "portable":
		return []any{"engine", "portable", "why", "it is configured"}
	}
	return []any{"engine", "portable", "why", "this system has no calls for many packets"}
}

func (e *shared) closeUDP() error {
	if e.port != nil {
		return e.port.Close()
	}
	return e.udpMux.Close()
}

// Addrs returns the UDP and the TCP address that were taken; tcp is nil if there
// is none.
func (e *shared) Addrs() (udp, tcp net.Addr) {
	if e.tcp != nil {
		tcp = e.tcp.Addr()
	}
	return net.UDPAddrFromAddrPort(e.reach.At), tcp
}

// AdvertisedAddrs returns the UDP addresses that clients are told for media, and the local
// address that stands behind each.
func (e *shared) AdvertisedAddrs() map[netip.AddrPort]netip.AddrPort {
	told := map[netip.AddrPort]netip.AddrPort{}
	for _, local := range e.reach.Offered() {
		if len(e.advertise) == 0 {
			told[local] = local
		}
		for _, a := range e.advertise {
			if a.local.IsValid() && a.local != local.Addr() || a.public.Is4() != local.Addr().Is4() {
				continue
			}
			public := netip.AddrPortFrom(a.public, local.Port())
			if a.port != 0 {
				public = netip.AddrPortFrom(a.public, a.port)
			}
			if _, taken := told[public]; !taken {
				told[public] = local
			}
		}
	}
	return told
}

// offered lists the addresses that clients are told, as text.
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
