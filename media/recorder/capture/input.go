package capture

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"dragoman/media"
)

// queueSize is the limit of a queue. A full queue drops new packets.
type queueSize struct{ bytes, packets int }

// The limits admit the burst that follows a stall of maxLate.
var (
	videoQueue = queueSize{8 << 20, 8192} // 4 Mbit/s
	audioQueue = queueSize{1 << 20, 2048} // 510 kbit/s, in packets of 10 ms
)

// quietLevel is the audio level from which a packet has no speech, in -dBov.
const quietLevel = 50

var errQueueFull = errors.New("the server could not write fast enough")

// packet is an RTP packet on the capture's clock.
type packet struct {
	codec            string
	rate             int
	seq              uint16
	ts               uint32
	marker           bool
	restart          bool // packets before this one were not queued
	setsOnly         bool // the track is muted, and only the packet's H.264 parameter sets may be used
	payload          []byte
	arrived, sampled time.Duration
	outdated         bool          // sampled rests on a sender report from before a break
	since            time.Duration // media from before this time must not be captured
	level            uint8         // of audio, in -dBov, or unknownLevel
	gap              error         // why packets before this one are missing; nil: none is
	missing          int           // the number of those packets
	extraWait        time.Duration // for the packets before this one; set by reorderer
	at               time.Duration // set by trackClock
}

// queue holds packets and their payloads in memory that is reused.
type queue struct {
	packets []packet
	data    []byte
}

// input passes one track's packets from the forwarding goroutine to the capture's goroutine.
type input struct {
	outlet outlet
	limit  queueSize
	start  time.Time
	counts *counters
	spare  queue // used only by take

	mu      sync.Mutex // take holds it only to swap the queues
	queue   queue
	muted   bool
	restart bool
	dropped int // packets since the last queued one
	since   time.Duration
}

func newInput(size queueSize, start time.Time, now time.Duration, counts *counters) *input {
	return &input{limit: size, start: start, counts: counts, since: now}
}

// push copies a packet into the queue. It runs in the forwarding loop, so it does not wait, and allocates only for
// a larger burst than any before.
func (in *input) push(p *media.TimedPacket) {
	in.mu.Lock()
	defer in.mu.Unlock()
	q := &in.queue
	if in.muted && !hasParameterSets(p) {
		return
	}
	if len(q.packets) == in.limit.packets || len(q.data)+len(p.Payload) > in.limit.bytes {
		in.restart = true
		in.dropped++
		in.counts.dropped.Add(1)
		return
	}
	at, level := len(q.data), uint8(unknownLevel)
	if p.HasLevel {
		level = p.Level & silentLevel // without the voice bit
	}
	q.data = append(q.data, p.Payload...)
	q.packets = append(q.packets, packet{
		codec: p.Codec, rate: p.Rate, seq: p.Seq, ts: p.Timestamp, marker: p.Marker, restart: in.restart || in.muted,
		setsOnly: in.muted, payload: q.data[at:], missing: in.dropped, level: level,
		arrived: p.Arrived.Sub(in.start), sampled: p.Sampled.Sub(in.start), outdated: p.Outdated, since: in.since,
	})
	in.restart, in.dropped = false, 0
}

// close unsubscribes. The queue can still be taken.
func (in *input) close() { in.outlet.Close() }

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
		if p.missing > 0 {
			p.gap = errQueueFull
		}
		each(p)
	}
	q.packets, q.data = q.packets[:0], q.data[:0]
}
