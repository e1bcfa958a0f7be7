package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"dragoman/media/port"
)

// connectQueued returns the two ends of a TCP connection.
func connectQueued(t testing.TB) (*tcpConn, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c := &tcpConn{QueuedConn: NewQueuedConn(accepted, new(atomic.Uint64)), l: &TCP{}}
	t.Cleanup(func() { client.Close(); c.Close() })
	return c, client
}

// Direct writes, partial writes and those of the goroutine alternate while the socket fills and empties.
func TestQueuedPacketsStayWholeAndInOrder(t *testing.T) {
	c, client := connectQueued(t)
	for range 3 {
		var want []byte
		for i := 0; ; i++ {
			packet := bytes.Repeat([]byte{byte(i)}, 1001)
			if _, err := c.Queue(packet); errors.Is(err, port.ErrFull) {
				break
			}
			want = append(append(want, 1001>>8, 1001&255), packet...)
			if i%100 == 99 {
				c.Flush()
			}
		}
		c.Flush()
		got := make([]byte, len(want))
		if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the %d bytes differ: %v", len(want), err)
		}
	}
}

// BenchmarkFrameOverTCP sends frames of six packets. It includes the client's reads.
func BenchmarkFrameOverTCP(b *testing.B) {
	c, client := connectQueued(b)
	packet, frame := make([]byte, 1200), make([]byte, 6*1202)
	b.ReportAllocs()
	for b.Loop() {
		for range 6 {
			_, _ = c.Queue(packet)
		}
		c.Flush()
		if _, err := io.ReadFull(client, frame); err != nil {
			b.Fatal(err)
		}
	}
}
