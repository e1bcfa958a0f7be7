package memnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"
)

const pipeSize = 64 << 10

func loopback(port int) net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port} }

func pipe(client, server net.Addr) (near, far net.Conn) {
	return Pipe(client, server, pipeSize, func() bool { return true })
}

// The pipe passes the standard conformance test for net.Conn.
func TestPipeIsAConn(t *testing.T) {
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		c1, c2 = pipe(loopback(1), loopback(2))
		return c1, c2, func() {
			_ = c1.Close()
			_ = c2.Close()
		}, nil
	})
}

func TestPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pipe(loopback(1), loopback(2))
		if a.LocalAddr().String() != "127.0.0.1:1" || a.RemoteAddr() != b.LocalAddr() {
			t.Error("wrong addresses")
		}
		// A writer blocks only when the buffer is full, and returns at its deadline.
		big := make([]byte, pipeSize)
		if n, err := a.Write(big); n != pipeSize || err != nil {
			t.Fatal(n, err)
		}
		if err := a.SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		if n, err := a.Write([]byte("x")); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(start) != time.Minute {
			t.Error(n, err, time.Since(start))
		}
		// Data written before Close can be read after it.
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(b); err != nil || !bytes.Equal(got, big) {
			t.Error(len(got), err)
		}
		if _, err := b.Write([]byte("x")); err == nil {
			t.Error("write to a closed peer succeeded")
		}
		if _, err := a.Read(nil); !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
		_ = b.Close()
	})
}

func TestListener(t *testing.T) {
	l := NewListener(loopback(80), 0)
	_, far := pipe(loopback(1), l.Addr())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.Offer(ctx, far); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	_ = l.Close()
	_ = l.Close()
	if err := l.Offer(t.Context(), far); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}
