package port

import (
	"bytes"
	"crypto/rand"
	"net"
	"slices"
	"testing"
	"time"

	"dragoman/e2e/testkit"
)

func TestSendSegments(t *testing.T) {
	forBothDevices(t, func(t *testing.T, portable bool) {
		p, c := open(t, Config{Addr: "127.0.0.1:0", Portable: portable}), client(t, "udp4")
		to, buf := NewTarget(c.LocalAddr().(*net.UDPAddr).AddrPort()), make([]byte, 2*bufferSize)
		_ = c.SetReadDeadline(time.Now().Add(testkit.Timeout))
		for _, tt := range [][2]int{{100, 100}, {100, 1225}, {2450, 1225}, {14000, 1225}, {(maxSegments + 1) * 10, 10}} {
			b, size := make([]byte, tt[0]), tt[1]
			_, _ = rand.Read(b)
			p.SendSegments(b, size, to)
			for want := range slices.Chunk(b, size) {
				if n, err := c.Read(buf); err != nil || !bytes.Equal(buf[:n], want) {
					t.Fatalf("%d bytes in packets of %d: read %d, want %d: %v", len(b), size, n, len(want), err)
				}
			}
		}
	})
}
