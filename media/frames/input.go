package frames

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media"
)

// queueSize is the limit of a queue. A full queue drops new packets.
type queueSize struct{ bytes, packets int }

// The limits admit the burst that follows a stall of MaxLate.
var (
	videoQueue = queueSize{8 << 20, 8192} // 4 Mbit/s
	audioQueue = queueSize{1 << 20, 2048} // 510 kbit/s, in packets of 10 ms
)

// ErrQueueFull is the Gap of packets that did not fit into the queue of an Input.
var ErrQueueFull = errors.New("the server could not write fast enough")

// Packet is an RTP packet on the clock of its Input.
type Packet struct {
	Codec     string
	Rate      int
	Seq       uint16
	Timestamp uint32
	Marker    bool
	Restart   bool // packets before this one were not queued
	Payload   []byte
	Level     uint8 // of audio, in -dBov; 0: unknown
	Arrived   time.Duration
	At        time.Duration // of Timestamp
	Since     time.Duration // media from before this time must not be used
	Gap       error         // why packets before this one are missing; nil: none is
	Missing   int           // the number of those packets

	setsOnly  bool // the track is muted, and only the packet's H.264 parameter sets may be used
	sampled   time.Duration
	outdated  bool          // sampled rests on a sender report from before a break
	extraWait time.Duration // for the packets before this one; set by reorderer
}

// Outlet is the part of *media.Outlet that the consumer of an Input uses.
type Outlet interface {
	RequestKeyFrame()
	Received() uint64
	Fit(width, height int) (rid string)
	Close()
}

// SubscribeFunc creates an outlet.
type SubscribeFunc func(media.OutletConfig) (Outlet, error)

// queue holds packets and their payloads in memory that is reused.
type queue struct {
	packets []Packet
	data    []byte
}

// Input passes one track's packets from the forwarding goroutine to a Receiver. Its methods are safe for concurrent use.
type Input struct {
	Outlet
	limit    queueSize
	start    time.Time
	overflow *atomic.Uint64
	spare    queue // used only by take

	mu      sync.Mutex // take holds it only to swap the queues
	queue   queue
	muted   bool
	restart bool
	dropped int // packets since the last queued one
	since   time.Duration
}

// InputConfig configures an Input.
type InputConfig struct {
	Room        bridge.RoomID
	Publication bridge.PublicationID
	Track       bridge.Track
	Start       time.Time      // all times are durations since Start
	Since       time.Duration  // media from before this time is not used
	Dropped     *atomic.Uint64 // counts the packets that do not fit into the queue
}

// OpenInput subscribes to the best layer of a track. After Close, the queue can still be read.
func OpenInput(subscribe SubscribeFunc, cfg InputConfig) (*Input, error) {
	limit := [...]queueSize{bridge.Audio: audioQueue, bridge.Video: videoQueue}[cfg.Track]
	in := &Input{limit: limit, start: cfg.Start, overflow: cfg.Dropped, since: cfg.Since}
	out, err := subscribe(media.OutletConfig{
		Publication: cfg.Publication, Track: cfg.Track, Room: cfg.Room, Best: true, Passive: true, WriteTimed: in.push,
	})
	if err != nil {
		return nil, fmt.Errorf("cannot subscribe to publication %s: %w", cfg.Publication, err)
	}
	in.Outlet = out
	return in, nil
}

// push copies a packet into the queue. It runs in the forwarding loop, so it does not wait, and allocates only for
// a larger burst than any before.
func (in *Input) push(p *media.TimedPacket) {
	in.mu.Lock()
	defer in.mu.Unlock()
	q := &in.queue
	if in.muted && !hasParameterSets(p) {
		return
	}
	if len(q.packets) == in.limit.packets || len(q.data)+len(p.Payload) > in.limit.bytes {
		in.restart = true
		in.dropped++
		in.overflow.Add(1)
		return
	}
	at, level := len(q.data), uint8(0)
	if p.HasLevel {
		level = p.Level & 0x7f // without the voice bit
	}
	q.data = append(q.data, p.Payload...)
	q.packets = append(q.packets, Packet{
		Codec: p.Codec, Rate: p.Rate, Seq: p.Seq, Timestamp: p.Timestamp, Marker: p.Marker, Restart: in.restart || in.muted,
		setsOnly: in.muted, Payload: q.data[at:], Missing: in.dropped, Level: level,
		Arrived: p.Arrived.Sub(in.start), sampled: p.Sampled.Sub(in.start), outdated: p.Outdated, Since: in.since,
	})
	in.restart, in.dropped = false, 0
}

// SetMuted drops or accepts further packets.
func (in *Input) SetMuted(muted bool, now time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.muted && !muted {
		in.restart, in.since = true, now
	}
	in.muted = muted
}

// take empties the queue. The packets own their payloads.
func (in *Input) take(each func(Packet)) {
	in.mu.Lock()
	in.queue, in.spare = in.spare, in.queue
	in.mu.Unlock()
	q := &in.spare
	for _, p := range q.packets {
		p.Payload = bytes.Clone(p.Payload)
		if p.Missing > 0 {
			p.Gap = ErrQueueFull
		}
		each(p)
	}
	q.packets, q.data = q.packets[:0], q.data[:0]
}
