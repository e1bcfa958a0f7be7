// Package vacant finds unused ports, for programs that a test starts later or for addresses that must stay closed.
//
// Listening on port 0 and closing the listener is not enough: the kernel may assign that port to the next listener
// or connection.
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

// The ports are below the ephemeral range (from 32768) and below LiveKit's relay ports.
const first, count = 10_000, 10_000

var (
	start = rand.IntN(count) // so that concurrent processes probe different ports
	tried atomic.Int64
)

// Port returns a port of 127.0.0.1 that is free for TCP and UDP, and a different one on each call.
func Port() (port int, err error) {
	// On first use, package os probes the kernel with a child process that ignores the lock in probePort. Trigger
	// that now.
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release() // the process was only looked up
	}
	for range count {
		port = first + (start+int(tried.Add(1)))%count
		if err = probePort(port); err == nil {
			break
		}
	}
	return port, err
}

// Addr returns an address on 127.0.0.1 with a port from Port.
func Addr(t testing.TB) string {
	t.Helper()
	port, err := Port()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// probePort returns an error if a port cannot be bound. It blocks forks meanwhile: a child process would hold a
// copy of the socket until its exec, and so keep the port occupied.
func probePort(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, kind := range []int{syscall.SOCK_STREAM, syscall.SOCK_DGRAM} {
		s, err := syscall.Socket(syscall.AF_INET, kind, 0) // not package net, which may take ForkLock too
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
