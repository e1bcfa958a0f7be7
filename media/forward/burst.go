package forward

import "slices"

// A Burst holds a connection's packets from one batched read that are not forwarded yet. They are forwarded per
// subscription, not per packet, so that each subscription's state is loaded once per read and packets to one
// address are adjacent. Audio and out-of-order packets are never held. Order is kept within a layer, but not
// across layers.
//
// The zero value is empty. Only the goroutine that calls Push may use it.
type Burst struct {
	n      int
	layers [burstLayers]*Layer
}

const (
	// burstLayers is the maximum number of layers in a burst. Packets of further layers are forwarded immediately.
	burstLayers = 8
	// maxRun is the maximum number of held packets per layer. It is much smaller than the ring.
	maxRun = 64
)

// run is a range of consecutive packets of a layer that are not forwarded yet.
type run struct {
	from uint64
	n    int
}

// Empty reports whether the burst holds no packets.
func (b *Burst) Empty() bool { return b.n == 0 }

// Forward forwards the held packets. out replaces Arrival.Out.
func (b *Burst) Forward(out any) {
	for _, l := range b.layers[:b.n] {
		l.flushRun(out)
	}
	b.clear()
}

// Drop discards the held packets.
func (b *Burst) Drop() {
	for _, l := range b.layers[:b.n] {
		l.run = run{}
	}
	b.clear()
}

func (b *Burst) clear() {
	clear(b.layers[:b.n])
	b.n = 0
}

// addLayer adds a layer to the burst. It reports false if the burst is full.
func (b *Burst) addLayer(l *Layer) bool {
	if slices.Contains(b.layers[:b.n], l) {
		return true
	}
	if b.n == burstLayers {
		return false
	}
	b.layers[b.n] = l
	b.n++
	return true
}

// hold appends the layer's newest packet to its run, and reports false if the packet must not be held. Packets
// that arrive at a closed gate are not held, because the gate might open meanwhile.
func (l *Layer) hold(p *packet, b *Burst, out any) bool {
	r := &l.run
	if b == nil || p.seq != l.high || l.open() == nil || !b.addLayer(l) {
		return false
	}
	if r.n == maxRun {
		l.flushRun(out)
	}
	if r.n == 0 {
		r.from = p.seq
	}
	r.n++
	return true
}

// flushRun forwards the layer's held packets.
func (l *Layer) flushRun(out any) {
	r := &l.run
	if r.n == 0 {
		return
	}
	from, n := r.from, r.n
	r.n = 0
	l.fanOut(from, n, false, out)
}

// fanOut forwards n packets, starting at from, to all subscriptions. late means that newer packets have already
// been forwarded.
//
// It starts with a different subscription each time, because the last ones lose packets when the socket is full.
func (l *Layer) fanOut(from uint64, n int, late bool, out any) {
	t := l.open()
	if t == nil {
		return
	}
	const golden = 0x9e3779b9 // 2^32 divided by the golden ratio: steps that cover the circle evenly
	all := *l.downs.Load()
	begin := int(uint64(uint32(from)*golden) * uint64(len(all)) >> 32)
	switched := false
	if len(all) >= 2*downsPerCore && l.Spreader != nil {
		switched = l.spread(all, begin, run{from, n}, late, out)
	} else {
		for _, part := range [2][]*Down{all[begin:], all[:begin]} {
			for _, d := range part {
				switched = d.push(l, from, n, late, out) || switched
			}
		}
	}
	if switched {
		t.relist()
	}
}

// open returns the track that the layer feeds, nil if there is none or its gate is closed.
func (l *Layer) open() *Track {
	if t := l.source.track.Load(); t != nil && !t.closed.Load() {
		return t
	}
	return nil
}
