package vacant

import (
	"net"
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
