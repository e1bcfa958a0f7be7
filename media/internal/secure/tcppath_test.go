package secure

import (
	"net"
	"slices"
	"testing"
)

type closeCounter struct {
	net.PacketConn
	closed int
}

func (c *closeCounter) Close() error {
	c.closed++
	return nil
}

func TestCloseUnusedTCP(t *testing.T) {
	l, conn := &Link{}, &closeCounter{}
	newPath := func(created int64) *tcpPath { return &tcpPath{PacketConn: conn, link: l, created: created} }
	connected, afterRestart := newPath(1), newPath(3)
	connected.addRemote(&net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9})
	l.paths = []*tcpPath{newPath(1), connected, afterRestart}
	if l.CloseUnusedTCP(2); conn.closed != 1 || !slices.Equal(l.paths, []*tcpPath{connected, afterRestart}) {
		t.Errorf("%d candidates were closed and %d remain, want 1 and 2", conn.closed, len(l.paths))
	}
}
