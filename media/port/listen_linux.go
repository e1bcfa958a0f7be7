package port

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// listen opens the sockets of n loops on one port.
func listen(network, addr string, n, buffer int) (sockets, *net.UDPAddr, error) {
	conns, err := sharePort(network, addr, 2*n+1)
	if err != nil {
		return sockets{}, nil, err
	}
	local, _ := conns[0].LocalAddr().(*net.UDPAddr)
	if n = min(n, len(conns)); len(conns) > n && attachSteering(conns[0], n) != nil {
		_ = closeAll(conns[n:]) // the kernel then spreads all packets by address
		conns = conns[:n]
	}
	var all []device
	for i, c := range conns {
		var d device
		if i == 2*n { // STUN and DTLS are passed on to other goroutines, which is cheapest from Go's poller
			d, err = newPolled(c, buffer)
		} else {
			d, err = newSocket(c, buffer)
		}
		if err != nil {
			for _, d := range all {
				err = errors.Join(err, d.close())
			}
			return sockets{}, nil, errors.Join(err, closeAll(conns[i+1:]))
		}
		all = append(all, d)
	}
	if len(all) == n {
		return sockets{media: all}, local, nil
	}
	return sockets{media: all[:n], feedback: all[n : 2*n], control: all[2*n]}, local, nil
}

// sharePort binds n sockets to one port, or a single one if ports cannot be shared.
func sharePort(network, addr string, n int) ([]*net.UDPConn, error) {
	at, err := net.ResolveUDPAddr(network, addr)
	if err != nil {
		return nil, err
	}
	// Bind the first socket without SO_REUSEPORT, to detect another process on the port. Only then share it.
	first, err := net.ListenUDP(network, at)
	if err != nil {
		return nil, err
	}
	if err := withFD(first, checkBatchedIO); err != nil {
		return nil, errors.Join(err, first.Close())
	}
	share := func(fd uintptr) error { return unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) }
	if withFD(first, share) != nil {
		n = 1
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		return errors.Join(c.Control(func(fd uintptr) { err = share(fd) }), err)
	}}
	conns := []*net.UDPConn{first}
	for len(conns) < n {
		c, err := config.ListenPacket(context.Background(), network, first.LocalAddr().String())
		if err != nil {
			return nil, errors.Join(fmt.Errorf("share a port: %w", err), closeAll(conns))
		}
		conns = append(conns, c.(*net.UDPConn))
	}
	return conns, nil
}

// attachSteering installs steeringProgram for all sockets on the port of c. It needs no privilege.
func attachSteering(c *net.UDPConn, loops int) error {
	raw, err := bpf.Assemble(steeringProgram(uint32(loops)))
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(raw))
	for i, r := range raw {
		filter[i] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	return withFD(c, func(fd uintptr) error {
		program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		return unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &program)
	})
}
