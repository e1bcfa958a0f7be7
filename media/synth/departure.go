package synth

import (
	"sync"
	"time"
)

// Departures stores the send times of recent audio packets and of each frame's last packet, so that the sender's
// own processing and scheduling delays do not count as server latency. The clients of one process share it. For a
// camera sent on several connections it stores the last send.
type Departures struct {
	mu   sync.Mutex
	last [1 << 14]departure
}

type departure struct {
	source, number uint32
	layer          uint8
	at             time.Time
}

// soundLayer is the layer index used for audio.
const soundLayer = 0xff

// slot returns the entry for a departure. Sources are random, so collisions are rare.
func (d *Departures) slot(source uint32, layer uint8, number uint32) *departure {
	return &d.last[(number*4+uint32(layer)+source)%uint32(len(d.last))]
}

// record stores the current time as the send time of a frame or audio packet.
func (d *Departures) record(source uint32, layer uint8, number uint32) {
	if d == nil {
		return
	}
	d.mu.Lock()
	*d.slot(source, layer, number) = departure{source, number, layer, time.Now()}
	d.mu.Unlock()
}

// timeOf returns the recorded send time, or zero if it is unknown.
func (d *Departures) timeOf(source uint32, layer uint8, number uint32) time.Time {
	if d == nil {
		return time.Time{}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	is := d.slot(source, layer, number)
	if is.source != source || is.number != number || is.layer != layer {
		return time.Time{}
	}
	return is.at
}
