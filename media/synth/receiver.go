package synth

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
)

// Stats holds the receive counters of one track.
type Stats struct {
	Stream string // MediaStream id
	Kind   string // "audio" or "video"
	Codec  string // "VP8", "opus", …

	Packets    int
	Bytes      int
	Lost       int // never arrived
	Duplicates int
	Late       int // came after a later one: reordered, or repaired
	Backward   int // timestamps that went back

	Frames      int // complete and undamaged
	KeyFrames   int
	Broken      int // damaged, or with a part missing
	Undecodable int // complete, but its reference frame was missing
	Foreign     int // not synthetic, such as placeholders and real encoders' frames
	IDGaps      int // picture ids (RFC 7741) that do not follow each other
	Switches    int // changes of camera or layer
	Last        Frame
	First       time.Time // when the first packet came
	Latest      time.Time // when the latest packet came
	FirstFrame  time.Time // when the first decodable frame was complete
	MaxDelay    time.Duration

	Source       uint32 // of the first synthetic audio packet; Last has that of video
	Wrong        int    // audio packets whose payload or timestamp differs from the one sent
	Redundant    int    // RED audio packets (RFC 2198)
	Loud, Silent int    // audio packets, by level
	Level        uint8  // of the last audio packet, -dBov (RFC 6464); 127: silence or not known
}

// lossTimeout is how long a missing packet is waited for. It exceeds the retransmission time at any tested
// round-trip time.
const lossTimeout = 4 * time.Second

// A Receiver reorders a track's packets and checks their origin, integrity and completeness. A Peer has one per
// track; it is exported for clients built on other libraries. It is not safe for concurrent use.
type Receiver struct {
	// OnAudio is as in Config. Set it before the first packet.
	OnAudio func(source uint32)

	stats Stats
	level uint8 // header extension id of the audio level; 0: none

	spoken bool
	begin  uint32 // timestamp that the microphone's first packet had

	started bool
	next    uint64 // the lowest extended sequence number that is missing
	high    uint64
	gap     time.Time // when the wait for missing packets started
	gapTo   uint64    // the wait covers the packets before this one
	held    map[uint64]*rtp.Packet

	lastTS  uint32
	haveTS  bool
	frame   []byte
	open    bool // a frame has begun
	wide    bool // picture ids of 15 bits
	damaged bool
	pid     int // of the frame before; -1: not known
	needKey bool
	lastPID int
	delay   time.Duration // latency of the frame just completed, or of the last audio packet
	left    *Departures   // nil: video latency starts at Frame.Sent, and audio latency is not measured
}

// NewReceiver returns a Receiver for one track of a stream. kind is "audio" or "video", codec is as in Stats, and
// level is the ID of the audio level extension, or 0.
func NewReceiver(stream, kind, codec string, level uint8) *Receiver {
	return &Receiver{
		held: map[uint64]*rtp.Packet{}, lastPID: -1, needKey: true, level: level,
		stats: Stats{Stream: stream, Kind: kind, Codec: codec, Level: 127},
	}
}

// Stats returns the counters so far.
func (r *Receiver) Stats() Stats { return r.stats }

// Stuck reports whether a decoder could not go on without a key frame.
func (r *Receiver) Stuck() bool { return r.needKey && r.stats.Frames > 0 }

// Push handles an arriving packet and retains it.
func (r *Receiver) Push(p *rtp.Packet, now time.Time) {
	r.stats.Packets++
	r.stats.Latest = now
	r.stats.Bytes += len(p.Payload)
	if !r.started {
		r.started, r.stats.First = true, now
		r.next = 1<<32 | uint64(p.SequenceNumber)
		r.high = r.next - 1
	}
	seq := r.high + uint64(int64(int16(p.SequenceNumber-uint16(r.high))))
	if seq < r.next || r.held[seq] != nil {
		r.stats.Duplicates++
		return
	}
	if seq < r.high {
		r.stats.Late++
	}
	r.high = max(r.high, seq)
	r.held[seq] = p
	r.checkAudio(p, now)
	r.drain(now)
}

// checkAudio verifies an audio packet's payload and timestamp.
func (r *Receiver) checkAudio(p *rtp.Packet, now time.Time) {
	if r.stats.Kind != "audio" || silent(p.Payload) {
		return
	}
	if len(p.Payload) != audioBytes || p.Payload[0] != 0x78 || slices.Max(p.Payload[9:]) > 0 {
		r.stats.Wrong++
		return
	}
	n, source := binary.BigEndian.Uint32(p.Payload[1:]), binary.BigEndian.Uint32(p.Payload[5:])
	if r.OnAudio != nil {
		r.OnAudio(source)
	}
	begin := p.Timestamp - n*960
	if !r.spoken {
		r.spoken, r.begin, r.stats.Source = true, begin, source
	}
	if begin != r.begin || source != r.stats.Source {
		r.stats.Wrong++
		return
	}
	if left := r.left.timeOf(source, soundLayer, n); !left.IsZero() {
		r.delay = now.Sub(left)
	}
}

func (r *Receiver) drain(now time.Time) {
	for {
		if p := r.held[r.next]; p != nil {
			delete(r.held, r.next)
			r.next++
			r.ordered(p, now)
			continue
		}
		if len(r.held) == 0 {
			return
		}
		if r.next > r.gapTo {
			r.gap, r.gapTo = now, r.high
		}
		if now.Sub(r.gap) < lossTimeout {
			return
		}
		r.stats.Lost++
		r.next++
		r.damaged, r.needKey = true, true
	}
}

func (r *Receiver) ordered(p *rtp.Packet, now time.Time) {
	if len(p.Payload) == 0 {
		return
	}
	if r.haveTS && int32(p.Timestamp-r.lastTS) < 0 {
		r.stats.Backward++
	}
	r.haveTS, r.lastTS = true, p.Timestamp
	if r.stats.Kind == "audio" {
		r.audio(p)
		return
	}
	if r.stats.Codec == "VP8" {
		r.video(p, now)
	}
}

// silent reports whether a payload is Opus silence. LiveKit servers generate it, padded to 80 bytes, before a
// track's first packet and while it is muted.
func silent(payload []byte) bool {
	return len(payload) <= 3 || string(payload[:3]) == "\xf8\xff\xfe"
}

// audio classifies a packet as loud or silent by its level, or by its payload if it has no level.
func (r *Receiver) audio(p *rtp.Packet) {
	r.stats.Level = 127
	if ext := p.GetExtension(r.level); r.level != 0 && len(ext) > 0 {
		r.stats.Level = ext[0] & 0x7f
	} else if !silent(p.Payload) {
		r.stats.Level = loud
	}
	if r.stats.Level == 127 {
		r.stats.Silent++
		return
	}
	r.stats.Loud++
}

func (r *Receiver) video(p *rtp.Packet, now time.Time) {
	var d codecs.VP8Packet
	payload, err := d.Unmarshal(p.Payload)
	if err != nil {
		r.stats.Broken++
		return
	}
	if d.S == 1 && d.PID == 0 {
		if r.open {
			r.stats.Broken++
		}
		r.open, r.damaged, r.frame, r.pid = true, false, r.frame[:0], -1
		if d.I == 1 {
			r.pid, r.wide = int(d.PictureID), p.Payload[2]&0x80 != 0
		}
	}
	if !r.open {
		return
	}
	r.frame = append(r.frame, payload...)
	if p.Marker {
		r.open = false
		r.finishFrame(now)
	}
}

// finishFrame checks and counts a complete frame.
func (r *Receiver) finishFrame(now time.Time) {
	if r.damaged {
		r.stats.Broken++
		return
	}
	mask := 0x7f
	if r.wide {
		mask = 0x7fff
	}
	if r.lastPID >= 0 && r.pid >= 0 && r.pid != (r.lastPID+1)&mask {
		r.stats.IDGaps++
	}
	r.lastPID = r.pid
	if f, err := ParseFrame(r.frame); err == nil {
		r.countFrame(f, now)
	} else {
		r.countForeign()
	}
}

// countFrame counts a frame from a synthetic camera.
func (r *Receiver) countFrame(f Frame, now time.Time) {
	last := r.stats.Last
	same := f.Source == last.Source && f.Layer == last.Layer
	if !f.Key && (r.needKey || !same || f.Number != last.Number+1) {
		r.stats.Undecodable++
		r.needKey = true
		return
	}
	if r.stats.Frames == 0 {
		r.stats.FirstFrame = now
	} else if !same {
		r.stats.Switches++
	}
	left := r.left.timeOf(f.Source, f.Layer, f.Number)
	if left.IsZero() {
		left = f.Sent
	}
	r.needKey, r.delay = false, now.Sub(left)
	r.stats.Last = f
	r.stats.Frames++
	r.stats.MaxDelay = max(r.stats.MaxDelay, r.delay)
	if f.Key {
		r.stats.KeyFrames++
	}
}

// countForeign counts a frame that is not synthetic. A placeholder is a key frame with a start code and cannot be
// verified.
func (r *Receiver) countForeign() {
	if len(r.frame) > frameHeader && r.frame[0]&1 == 0 && bytes.Equal(r.frame[3:6], []byte{0x9d, 0x01, 0x2a}) {
		r.stats.Foreign++
		r.needKey = true
		return
	}
	if r.stats.Frames > 0 {
		r.stats.Broken++
		return
	}
	r.stats.Foreign++ // a real encoder's
}
