package dialects

import (
	"net"
	"slices"
	"testing"
)

type writeLog struct {
	net.Conn
	writes []string
}

func (w *writeLog) Write(b []byte) (int, error) {
	w.writes = append(w.writes, string(b))
	return len(b), nil
}

func TestCorkCombinesWrites(t *testing.T) {
	log := &writeLog{}
	c := &corkConn{Conn: log, lock: make(chan struct{}, 1)}
	for i, corked := range []bool{false, true, true, true, false, true, false} {
		if err := c.setCorked(corked); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write([]byte{'a' + byte(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"a", "bcd", "e", "f", "g"}; !slices.Equal(log.writes, want) {
		t.Errorf("writes %q, want %q", log.writes, want)
	}
}
