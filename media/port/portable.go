package port

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"dragoman/bridge/udpsource"
)

// portable is a device for all systems, with one system call per packet.
type portable struct {
	conn    *net.UDPConn
	sender  Sender
	packet  [1 << 16]byte // fits any datagram, because systems report truncation in different ways
	control []byte        // nil: the socket has one address, or cannot report destinations
}

func listenPortable(network, addr string, buffer int) (sockets, *net.UDPAddr, error) {
	at, err := net.ResolveUDPAddr(network, addr)
	if err != nil {
		return sockets{}, nil, err
	}
	c, err := net.ListenUDP(network, at)
	if err != nil {
		return sockets{}, nil, err
	}
	d, err := newPortable(c, buffer)
	local, _ := c.LocalAddr().(*net.UDPAddr)
	return sockets{media: []device{d}}, local, err
}

// newPortable takes a connection over, and closes it if it cannot.
func newPortable(c *net.UDPConn, buffer int) (d *portable, err error) {
	d = &portable{conn: c}
	if d.sender, err = NewSender(c); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	if buffer > 0 {
		setBuffers(d.conn, buffer)
	}
	d.control = udpsource.ReportDestinations(c)
	return d, nil
}

// receive implements device. It needs no timeout, because waiting in Go's poller yields.
func (d *portable) receive(in *inbox, _ time.Duration) error {
	n, m, _, from, err := d.conn.ReadMsgUDPAddrPort(d.packet[:], d.control)
	if err != nil {
		return err
	}
	if n > bufferSize {
		n = 0
	}
	in.n, in.size[0] = 1, copy(in.bufs[0][:], d.packet[:n])
	in.from[0] = netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port())
	if d.control != nil && kindOf(d.packet[:n]) == request {
		in.at[0] = udpsource.ParseDestination(d.control[:m])
	}
	return nil
}

// send implements device.
func (d *portable) send(messages []message, pieces [][]byte) (int, error) {
	for i, m := range messages {
		if err := d.write(pieces[m.first], m.to, false); err != nil {
			return i, err
		}
	}
	return len(messages), nil
}

// write implements device.
func (d *portable) write(b []byte, to *Target, wait bool) error {
	if !wait {
		return d.sender.Send(b, to.controlMessage(), to.to)
	}
	_, _, err := d.conn.WriteMsgUDPAddrPort(b, to.controlMessage(), to.to)
	return err
}

func (*portable) segments() bool { return false }

func (d *portable) close() error { return d.conn.Close() }

// sourceControl is the control message that selects a source address.
type sourceControl struct {
	from    netip.Addr
	message []byte
}

// controlMessage returns the control message for the target's source address, or nil if the system chooses.
func (t *Target) controlMessage() []byte {
	from := t.source()
	if !from.IsValid() {
		return nil
	}
	c := t.control.Load()
	if c == nil || c.from != from {
		c = &sourceControl{from: from, message: udpsource.SourceMessage(from)}
		t.control.Store(c)
	}
	return c.message
}
