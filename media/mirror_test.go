package media

import "testing"

func TestMirrorQueueDoesNotAllocate(t *testing.T) {
	m, p := newMirrorTrack(), &TimedPacket{Payload: make([]byte, 1200)}
	allocations := testing.AllocsPerRun(100, func() {
		m.enqueue(p)
		m.recycle(<-m.queue)
	})
	if allocations > 0 {
		t.Errorf("a packet costs %v allocations", allocations)
	}
}
