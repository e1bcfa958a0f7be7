package capture

import (
	"bytes"
	"sync"
	"time"

	"dragoman/media"
	"dragoman/media/mix"
)

// queueSize is the capacity of a queue. A full queue drops new packets.
type queueSize struct{ bytes, packets int }

var (
	videoQueue = queueSize{1 << 20, 1024}   // 3 s at 2.5 Mbit/s
	audioQueue = queueSize{64 << 10, 256}   // 5 s
	mixQueue   = queueSize{512 << 10, 3000} // a minute
)

// packet is an RTP packet on the capture's clock.
type packet struct {
	codec            string
	rate             int
	seq              uint16
	ts               uint32
	marker           bool
	restart          bool // packets before this one were not queued
	payload          []byte
	arrived, sampled time.Duration
	since            time.Duration // media from before this time must not be captured
}

// queue holds packets and their payloads in preallocated memory.
type queue struct {
	packets []packet
	data    []byte
}

// input passes one track's packets from the forwarding goroutine to the capture's goroutine.
type input struct {
	outlet outlet
	voice  *mix.Input // nil: not mixed
	start  time.Time
	counts *counters
	spare  queue // used only by take

	mu      sync.Mutex // take holds it only to swap the queues
	queue   queue
	muted   bool
	restart bool
	since   time.Duration
}

func newInput(size queueSize, start time.Time, now time.Duration, counts *counters) *input {
	in := &input{start: start, counts: counts, since: now}
	for _, q := range []*queue{&in.queue, &in.spare} {
		q.packets, q.data = make([]packet, 0, size.packets), make([]byte, 0, size.bytes)
	}
	return in
}

// push copies a packet into the queue. It runs in the forwarding loop, so it neither allocates nor waits.
func (in *input) push(p *media.TimedPacket) {
	in.mu.Lock()
	defer in.mu.Unlock()
	q := &in.queue
	if in.muted {
		return
	}
	if in.voice != nil {
		in.voice.Write(mixPacket(p))
	}
	if len(q.packets) == cap(q.packets) || len(q.data)+len(p.Payload) > cap(q.data) {
		in.restart = true
		in.counts.dropped.Add(1)
		return
	}
	at := len(q.data)
	q.data = append(q.data, p.Payload...)
	q.packets = append(q.packets, packet{
		codec: p.Codec, rate: p.Rate, seq: p.Seq, ts: p.Timestamp, marker: p.Marker, restart: in.restart,
		payload: q.data[at:],
		arrived: p.Arrived.Sub(in.start), sampled: p.Sampled.Sub(in.start), since: in.since,
	})
	in.restart = false
}

// close unsubscribes. The queue can still be taken.
func (in *input) close() {
	if in.outlet != nil {
		in.outlet.Close()
	}
	if in.voice != nil {
		in.voice.Close()
	}
}

// setMuted drops or accepts further packets.
func (in *input) setMuted(muted bool, now time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.muted && !muted {
		in.restart, in.since = true, now
	}
	in.muted = muted
}

// take empties the queue. The packets own their payloads.
func (in *input) take(each func(packet)) {
	in.mu.Lock()
	in.queue, in.spare = in.spare, in.queue
	in.mu.Unlock()
	q := &in.spare
	for _, p := range q.packets {
		p.payload = bytes.Clone(p.payload)
		each(p)
	}
	q.packets, q.data = q.packets[:0], q.data[:0]
}
