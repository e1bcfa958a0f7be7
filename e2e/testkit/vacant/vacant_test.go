package vacant

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"
)

func TestTakenPortIsLeftOut(t *testing.T) {
	at := Addr(t)
	if again := Addr(t); again == at {
		t.Errorf("%s twice", at)
	}
	c, err := net.ListenPacket("udp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	tried.Store(0)
	if again := Addr(t); again == at {
		t.Errorf("%s is taken", at)
	}
}

// A process that is started during a probe must not inherit the port.
func TestBesideNewProcesses(t *testing.T) {
	port, err := Port()
	if err != nil {
		t.Fatal(err)
	}
	var starting sync.WaitGroup
	defer starting.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	starting.Go(func() {
		defer stop()
		for i := 0; i < 200 && ctx.Err() == nil; i++ {
			if err := exec.Command("/bin/sh", "-c", ":").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for ctx.Err() == nil {
		if err := probePort(port); err != nil {
			t.Fatal(err)
		}
	}
}
