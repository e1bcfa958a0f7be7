//go:build !race

package mix

import (
	"testing"
)

// Instrumented code allocates, so this test runs only without the race detector.
func TestNoAllocations(t *testing.T) {
	if n := testing.AllocsPerRun(50, meeting(t, Config{Rate: 8000}, 6, 6, Opus)); n != 0 {
		t.Errorf("a frame allocates %v times", n)
	}
	m, err := newMixer(Config{})
	if err != nil {
		t.Fatal(err)
	}
	in, p := m.AddInput(), Packet{Payload: make([]byte, 80)}
	if n := testing.AllocsPerRun(50, func() { in.Write(p) }); n != 0 {
		t.Errorf("Write allocates %v times", n)
	}
}
