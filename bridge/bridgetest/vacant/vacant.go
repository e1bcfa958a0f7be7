// Package vacant finds ports for programs that tests start later, or for nobody to listen on.
//
// A port that was got by listening on 0 and closing will not do: the kernel gives it to the next
// listener or connection that asks for any.
package vacant

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
)

// The ports are below those that systems hand out (from 32768), and below LiveKit's relays.
const first, count = 10_000, 10_000

//nolint:gochecknoglobals // ports are the machine's
var (
	start = rand.IntN(count) // so that processes side by side are far apart
	tried atomic.Int64
)

// Port returns a port of 127.0.0.1 that nobody has, by TCP or UDP, and another one each time.
func Port() (port int, err error) {
	// Once, package os tries the kernel out with a process that ignores the lock of free.
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release() // it was only looked up
	}
	for range count {
		port = first + (start+int(tried.Add(1)))%count
		if err = free(port); err == nil {
			break
		}
	}
	return port, err
}

// Addr returns 127.0.0.1 with such a port.
func Addr(t testing.TB) string {
	t.Helper()
	port, err := Port()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// free reports why a port cannot be had. No process is started meanwhile: it would hold a copy of
// the socket until its program is loaded, and so keep the port from whom it is meant for.
func free(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, kind := range []int{syscall.SOCK_STREAM, syscall.SOCK_DGRAM} {
		s, err := syscall.Socket(syscall.AF_INET, kind, 0) // package net may take the lock, too
		if err != nil {
			return err
		}
		err = syscall.Bind(s, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port})
		if err = errors.Join(err, syscall.Close(s)); err != nil {
			return err
		}
	}
	return nil
}
