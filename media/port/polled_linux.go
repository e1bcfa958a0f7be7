package port

import (
	"errors"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// polled is a device that waits in Go's poller and then reads in batches. Its reads cannot block, so they are raw system
// calls. An ordinary one wakes the runtime's sysmon thread in an idle process, which costs more than handling the packet.
type polled struct {
	*portable
	reader socket // only receives
}

// newPolled takes a connection over, and closes it if it cannot.
func newPolled(c *net.UDPConn, buffer int) (*polled, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	d := &polled{}
	if d.portable, err = newPortable(c, buffer); err != nil {
		return nil, err
	}
	d.reader.raw, d.reader.in.run = raw, d.readSome
	if d.control != nil {
		d.reader.in.at = new([inboxSize][sourceSize]byte)
	}
	return d, nil
}

// receive implements device. It needs no timeout, because waiting in Go's poller yields.
func (d *polled) receive(in *inbox, _ time.Duration) error { return d.reader.receive(in, 0) }

// readSome reports false to wait for a packet.
func (d *polled) readSome(fd uintptr) bool {
	r := &d.reader.in
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.headers[0])), inboxSize, unix.MSG_DONTWAIT, 0, 0)
	if r.n, r.err = int(n), nil; errno != 0 {
		r.n, r.err = 0, errno
	}
	return errno != unix.EAGAIN
}
