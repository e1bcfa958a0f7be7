package forward

import (
	"bytes"
	"sync/atomic"
	"time"
)

// A track with a Voice is forwarded to selective subscriptions only while that voice is among the loudest.
// Otherwise its packets are withheld: they reach the ring and the other subscriptions, and cost nothing per
// selective subscription. Outgoing sequence numbers stay continuous and timestamps advance, as with DTX.

const (
	// silenceTail is how long withheld packets are replaced by silence when a voice loses its slot. A
	// decoder conceals a stream that just ends by continuing its last audio or its background noise.
	silenceTail = int64(200 * time.Millisecond)
	// silentLevel is the audio level of digital silence (RFC 6464).
	silentLevel = 127
	// silenceGap is the interval of further silence. Many clients report a track only at its first packet.
	silenceGap = int64(time.Second)
	// preroll is the age of the oldest withheld packet that is sent when a voice is selected. A word starts more
	// softly than the packet that wins a slot. The margin of 10 ms is for jitter.
	preroll = int64(70 * time.Millisecond)
)

// A Voice decides whether a track is among the loudest. It is safe for concurrent use.
type Voice interface {
	// Packet records a packet's level, in -dBov, and reports whether the track is selected.
	Packet(now time.Duration, level uint8) bool
	// Release gives up the selection.
	Release()
}

// Silence is the encoding of silence in an audio codec.
type Silence uint8

// The encodings.
const (
	OpusSilence Silence = iota
	G722Silence
	PCMUSilence
	PCMASilence
)

// silentPayloads is indexed by Silence. The Opus frame is a CELT frame of 20 ms with the silence flag (RFC 6716,
// 4.3). The other codecs repeat one byte.
var silentPayloads = [...][]byte{
	OpusSilence: {0xf8, 0xff, 0xfe},
	G722Silence: bytes.Repeat([]byte{0xfa}, slotSize),
	PCMUSilence: bytes.Repeat([]byte{0xff}, slotSize),
	PCMASilence: bytes.Repeat([]byte{0xd5}, slotSize),
}

// replace returns the silence that takes the place of a packet's payload.
func (s Silence) replace(p *packet) []byte {
	if s == OpusSilence {
		return silentPayloads[s]
	}
	return silentPayloads[s][:p.n]
}

// trackVoice is a track's part in the selection of voices.
type trackVoice struct {
	voice    atomic.Pointer[Voice] // nil: never withheld
	withheld atomic.Bool
	complete atomic.Pointer[[]*Down] // the subscriptions that are not selective; nil: none
}

// layerVoice is the state of an audio layer. Except for count, only the goroutine that calls Push uses it.
type layerVoice struct {
	withheld  bool
	gated     bool   // the previous packet arrived at a closed gate
	level     uint8  // of the previous withheld packet
	first     uint64 // the oldest packet that the preroll may include
	tailEnd   int64  // until when every packet is replaced by silence
	silenceAt int64  // when silence was last sent
	count     atomic.Uint64
}

// SetVoice makes the track compete for selection as v. nil exempts it.
func (t *Track) SetVoice(v Voice) {
	next := &v
	if v == nil {
		next = nil
	}
	if was := t.voice.voice.Swap(next); was != nil {
		(*was).Release()
	}
}

// ReleaseVoice frees the track's slot among the loudest voices, because the track was muted.
func (t *Track) ReleaseVoice() {
	if v := t.voice.voice.Load(); v != nil {
		(*v).Release()
	}
}

// Withheld reports whether the track is being withheld from selective subscriptions.
func (t *Track) Withheld() bool { return t.voice.withheld.Load() }

// listComplete rebuilds the list of subscriptions that get withheld packets. The lock is held.
func (t *Track) listComplete() {
	var all []*Down
	for _, d := range t.downs {
		if d.sound && !d.selective.Load() {
			all = append(all, d)
		}
	}
	if all == nil {
		t.voice.complete.Store(nil)
		return
	}
	t.voice.complete.Store(new(all))
}

// SetSelective sets whether audio is sent only while it is among the loudest voices. Track.Update must follow.
func (d *Down) SetSelective(on bool) { d.selective.Store(on) }

// Withheld returns the number of packets that arrived while the layer was not among the loudest voices.
func (l *Layer) Withheld() uint64 { return l.voice.count.Load() }

// pushAudio forwards or withholds an audio packet.
func (l *Layer) pushAudio(p *packet, a Arrival) {
	v, t := &l.voice, l.open()
	switch {
	case t == nil:
		v.gated = true
		return
	case p.seq != l.high || a.restored || p.n == 0:
		playable := !l.isTooLateToPlay(p, p.at)
		for _, d := range *l.downs.Load() {
			if playable || d.recordable {
				d.pushIfCurrent(l, p, a.Out)
			}
		}
		return
	case v.gated:
		v.gated, v.withheld, v.tailEnd, v.first, v.silenceAt = false, true, 0, p.seq, p.at
	}
	voice := t.voice.voice.Load()
	switch {
	case voice != nil && p.heard && !(*voice).Packet(time.Duration(p.at), p.level&0x7f):
		l.withhold(t, p, a.Out)
	case v.withheld:
		l.resume(t, p, a.Out)
	default:
		if t.voice.withheld.Load() { // set by the previous source
			t.voice.withheld.Store(false)
		}
		l.fanOut(p.seq, 1, false, a.Out)
	}
}

// withhold sends a packet to the subscriptions that are not selective, and silence to the others if it is due.
func (l *Layer) withhold(t *Track, p *packet, out any) {
	v := &l.voice
	v.count.Add(1)
	if !v.withheld {
		v.withheld, v.tailEnd = true, p.at+silenceTail
	}
	if !t.voice.withheld.Load() {
		t.voice.withheld.Store(true)
	}
	switched := false
	if all := t.voice.complete.Load(); all != nil {
		for _, d := range *all {
			switched = d.pushAfterGap(l, p.seq, p.seq, out) || switched
		}
	}
	if v.silenceDue(p) {
		for _, d := range *l.downs.Load() {
			switched = d.selective.Load() && d.sendSilence(l, p, out) || switched
		}
	}
	if switched {
		t.relist()
	}
}

// silenceDue reports whether a withheld packet is to be replaced by silence, and records that. Periodic silence
// waits while the level rises, because the preroll cannot include a replaced packet.
func (v *layerVoice) silenceDue(p *packet) bool {
	rising := p.level&0x7f < v.level
	v.level = p.level & 0x7f
	if p.at >= v.tailEnd && (rising || p.at-v.silenceAt < silenceGap) {
		return false
	}
	v.first, v.silenceAt = p.seq+1, p.at
	return true
}

// resume sends the packet with which a voice was selected, after the preroll.
func (l *Layer) resume(t *Track, p *packet, out any) {
	v := &l.voice
	v.withheld = false
	t.voice.withheld.Store(false)
	from := p.seq
	for ; from > v.first; from-- {
		if q := l.ring.get(from - 1); q == nil || p.at-q.at > preroll {
			break
		}
	}
	switched := false
	for _, d := range *l.downs.Load() {
		switched = d.pushAfterGap(l, from, p.seq, out) || switched
	}
	if switched {
		t.relist()
	}
}

// pushIfCurrent forwards a packet that says nothing about the current level: a late or restored packet, or
// padding. It never starts a segment, because it may predate an unmute.
func (d *Down) pushIfCurrent(l *Layer, p *packet, out any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l != d.current || p.seq > d.lastIn+jump || p.seq > d.lastIn && l.voice.withheld && d.selective.Load() {
		return
	}
	d.out.Out, d.out.At = out, p.at
	d.forwardPacket(l, p)
	d.out.Out = nil
}

// pushAfterGap forwards the packets from from to to, except those already sent. Withheld packets before them leave
// no gap in the sequence numbers. It reports whether the subscription switched to l.
func (d *Down) pushAfterGap(l *Layer, from, to uint64, out any) (switched bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l == d.current && from <= d.lastIn+jump {
		from = max(from, d.lastIn+1)
		if from > d.lastIn+1 && (d.silenced || d.selective.Load()) {
			d.continueAt(from)
		}
	}
	d.silenced, d.out.Out = false, out
	for seq := from; seq <= to; seq++ {
		p := l.ring.slot(seq)
		d.out.At = p.at
		switched = d.pushOne(l, p) || switched
	}
	d.out.Out = nil
	return switched
}

// sendSilence sends silence with the timestamp of p. The packet belongs to no segment, so it is never
// retransmitted. It reports whether the subscription switched to l.
func (d *Down) sendSilence(l *Layer, p *packet, out any) (switched bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l == d.current && p.seq > d.lastIn+jump {
		d.stop() // the sender restarted
	}
	if switched = l != d.current; switched {
		if l != d.wanted || !d.live {
			return false
		}
		d.startSegment(l, p)
	}
	d.continueAt(p.seq)
	o := &d.out
	number := d.compose(&d.now, p, p.sent)
	o.Out, o.At, o.Marker, o.Level, o.Body = out, p.at, false, silentLevel, l.Silence.replace(p)
	d.recordSent(&d.now, p, number)
	d.write(false)
	o.Out, d.lastAt, d.silenced = nil, p.at, true
	d.continueAt(p.seq + 1)
	return switched
}

// continueAt gives an incoming packet the next outgoing sequence number. The timestamp offset stays.
func (d *Down) continueAt(seq uint64) {
	if d.lastIn >= d.now.from {
		d.archive(d.lastIn)
	}
	d.now.from, d.now.delta, d.lastIn = seq, int64(d.lastOut+1)-int64(seq), seq-1
}
