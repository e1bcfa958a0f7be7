package port

import (
	"net"
	"sync"
)

// NewTunnelSocket enlarges the buffers of a TURN server's socket, which the server still reads and closes. It returns nil
// if the system cannot send batches.
func NewTunnelSocket(c *net.UDPConn, buffer int) *TunnelSocket {
	raw, err := c.SyscallConn()
	if err != nil || withFD(c, checkBatchedIO) != nil {
		return nil
	}
	s := &sharedSocket{socket: socket{raw: raw}}
	s.initSending(c, buffer)
	s.senders.New = func() any {
		o := &sender{}
		o.init()
		return o
	}
	return &TunnelSocket{s}
}

// sharedSocket is a socket on which all loops send. Its writes never wait.
type sharedSocket struct {
	socket
	senders sync.Pool // of *sender
}

// send implements output.
func (s *sharedSocket) send(messages []message, pieces [][]byte) (int, error) {
	o := s.senders.Get().(*sender)
	defer s.senders.Put(o)
	return s.sendWith(o, messages, pieces)
}
