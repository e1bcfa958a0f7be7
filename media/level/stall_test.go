package level

import (
	"testing"
	"time"
)

func TestStallIsNotDigitalSilence(t *testing.T) {
	m := New(Config{})
	m.Packet(0, 10, true, 90)
	if !m.Tick(2*time.Second).Has(Muted) || !m.Packet(3*time.Second, 10, true, 90).Has(Unmuted) || !m.Stalled() {
		t.Error("an outage does not count as a stall")
	}
	m.Tick(5 * time.Second)
	for now := 6 * time.Second; now < 8*time.Second; now += 20 * time.Millisecond {
		m.Packet(now, Silence, false, 3)
	}
	if m.Stalled() {
		t.Error("a microphone that was turned off during an outage counts as a stall")
	}
}
