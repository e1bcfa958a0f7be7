package socket

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/media/handoff"
	"dragoman/media/port"
)

// If a client does not read its TCP connection, video is dropped first, then all packets, and Write never blocks.
func TestTCPWriteDoesNotWait(t *testing.T) {
	l, err := ListenTCP("127.0.0.1:0", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	picture, sound := make([]byte, 1200), make([]byte, 100)
	fill := func(b []byte) (n int) {
		for {
			if _, err := c.Write(b); err != nil {
				if !errors.Is(err, port.ErrFull) {
					t.Fatal(err)
				}
				return n
			}
			if n += len(b); n > 64<<20 {
				t.Fatal("the send queue is unbounded")
			}
		}
	}
	fill(picture)
	if n := fill(sound); n < (tcpQueue-videoQueue)/2 {
		t.Errorf("only %d bytes of audio fit after the video", n)
	}
	if l.full.Load() == 0 {
		t.Error("dropped packets were not counted")
	}
	// Once the client reads again, the queue drains.
	go func() { _, _ = io.Copy(io.Discard, client) }()
	for deadline := time.Now().Add(testkit.Timeout); ; {
		if _, err := c.Write(picture); err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the send queue did not drain")
		}
		<-time.After(time.Millisecond)
	}
}

func TestTCPConnectionsAreCounted(t *testing.T) {
	l, err := ListenTCP("127.0.0.1:0", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if n := l.open.Load(); n != 1 {
		t.Errorf("%d open", n)
	}
	_ = client.Close()
	_ = c.Close()
	_ = c.Close()
	if n := l.open.Load(); n != 0 {
		t.Errorf("%d open", n)
	}
	if _, err := c.Write([]byte{1}); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}

// exhaustedListener has no file descriptor for its first connection.
type exhaustedListener struct {
	*handoff.Listener
	failed bool
}

func (l *exhaustedListener) Accept() (net.Conn, error) {
	if !l.failed {
		l.failed = true
		return nil, syscall.EMFILE
	}
	return l.Listener.Accept()
}

func TestTCPAcceptsAgainAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		socket := &exhaustedListener{Listener: handoff.New(nil)}
		l := serveTCP(socket, slog.New(slog.DiscardHandler))
		defer l.Close()
		client, server := net.Pipe()
		defer client.Close()
		socket.Deliver(server)
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	})
}
