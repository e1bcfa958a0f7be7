package forward

import (
	"slices"
	"sync/atomic"

	"dragoman/media/h264"
)

// An H.264 decoder needs parameter sets, which an encoder may send only once, or only in its SDP. A layer stores them, and
// marks the first packet after each key frame or recovery point that depends on earlier ones. A subscription that may
// lack the sets inserts them before that packet.

// H264Spec holds the negotiated properties of an H.264 layer.
type H264Spec struct {
	Sprop     string // sprop-parameter-sets (RFC 6184, 8.1); may be empty
	SingleNAL bool   // packetization mode 0
	// FormatOf returns the simplest format that decodes an SPS's profile_idc and constraint flags. It may be nil.
	FormatOf func(profile, constraints byte) (format int, ok bool)
}

// h264Marks are the results of a layer's inspection of an H.264 packet.
type h264Marks uint8

const (
	markRecovery    h264Marks = 1 << iota // the packet starts a recovery point
	markLacksSets                         // it refers to a set that was not sent since the latest start
	markMayLackSets                       // it needs the sets if a subscription starts with it
	markSameKey                           // it starts a key frame whose sets had an earlier timestamp
)

const (
	// maxSetFragments is the number of packets that a fragmented set may have.
	maxSetFragments = 64
	// maxEndedLayers is the number of removed layers whose sets a source retains.
	maxEndedLayers = 8
)

// h264Stream is the state of an H.264 layer. The layer's lock guards the fields that are not atomic.
type h264Stream struct {
	spec H264Spec
	knownSets
	// The packets that last had each set, by ID; 0: none.
	spsSeq [32]uint64
	ppsSeq [256]uint64

	payloads [][]byte // the sets as RTP payloads, never modified; nil: outdated
	marked   [8]markedPacket
	marks    int           // packets marked so far
	revision atomic.Uint32 // from 1; it increases when sets change in a way that a subscription can miss

	start    h264Start
	recovery keyFrame // the latest recovery point without an SPS
	repeats  bool     // the latest start that arrived in order had its sets
	answered uint64   // the layer's key frame requests up to its latest IDR frame

	newest      uint64 // sequence number
	last        h264Packet
	hasGap      bool        // a packet was missing since the previous frame's slices
	marksSlices bool        // the marker bit does not always end a frame
	reorders    atomic.Bool // timestamps have run backwards, as those of B-frames do

	profile       [2]byte      // profile_idc and constraint flags of the active SPS
	format        atomic.Int32 // the result of H264Spec.FormatOf, plus 1; 0: not known
	formatChanged bool         // used only by the goroutine that calls Push
}

// knownSets is the part of h264Stream that a layer passes on to the next one with its RID.
type knownSets struct {
	sets  h264.ParameterSets
	sprop string // the latest H264Spec.Sprop that was not empty
}

// endedLayer holds the sets of a removed layer.
type endedLayer struct {
	rid string
	knownSets
}

// h264Packet describes the newest packet with a payload.
type h264Packet struct {
	known, marker, hasSlice bool
	ts                      uint32
}

// inspectH264 looks for a sequence parameter set or the start of an IDR slice.
func inspectH264(b []byte) (p picture) {
	if len(b) < 2 {
		return p
	}
	for u := range h264.Units(b) {
		if u.Type() == h264.TypeIDR || u.Type() == h264.TypeSPS {
			p.begins = true
			p.width, p.height = u.FrameSize()
			break
		}
	}
	return p
}

// SetEncrypted marks the payloads as end-to-end encrypted, so that nothing is derived from H.264's parameter sets. It must
// precede any other use of the track.
func (t *Track) SetEncrypted() { t.encrypted = true }

// readsH264 reports whether the layer has H.264 that is not known to be encrypted.
func (l *Layer) readsH264() bool {
	if l.h264 == nil {
		return false
	}
	t := l.source.track.Load()
	return t == nil || !t.encrypted
}

// DeclareH264 applies the publisher's SDP to an H.264 layer, before its first packet and after each negotiation. An
// unchanged Sprop is ignored, because the stream may have replaced those sets.
func (l *Layer) DeclareH264(spec H264Spec) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.h264
	s.spec = spec
	if spec.Sprop != "" && spec.Sprop != s.sprop {
		s.sets.PutSprop(spec.Sprop)
		s.sprop, s.payloads = spec.Sprop, nil
		s.revision.Add(1)
	}
}

// retainSets stores the sets of a layer that is removed or replaced. Its encoder may continue without repeating them. Sets
// that it repeats are not stored, because they may have changed when the layer returns. The source's lock is held.
func (s *Source) retainSets(l *Layer) {
	if l.h264 == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.h264.repeats {
		return
	}
	e := endedLayer{rid: l.RID, knownSets: knownSets{sprop: l.h264.sprop}}
	for nal := range l.h264.sets.All() {
		e.sets.Put(h264.NewUnit(nal))
	}
	if len(s.ended) == maxEndedLayers {
		s.ended = slices.Delete(s.ended, 0, 1)
	}
	s.ended = append(s.ended, e)
}

// initH264 gives a new H.264 layer its state, with the sets of its predecessor. The source's lock is held.
func (s *Source) initH264(l *Layer) {
	if l.Codec != H264 {
		return
	}
	l.h264 = &h264Stream{}
	l.h264.revision.Store(1)
	if at := slices.IndexFunc(s.ended, func(e endedLayer) bool { return e.rid == l.RID }); at >= 0 {
		l.h264.knownSets = s.ended[at].knownSets
		s.ended = slices.Delete(s.ended, at, at+1)
	}
}

// followH264 inspects a stored packet after the layer has looked for a key frame in it. The lock is held.
func (l *Layer) followH264(p *packet) {
	if !l.readsH264() {
		return
	}
	s := l.h264
	s.recordOrder(p)
	if p.n == 0 {
		return
	}
	l.findStart(p)
	if h264.IsSetFragment(p.payload()) {
		l.joinSetFragments(p.seq)
		return
	}
	for u := range h264.Units(p.payload()) {
		if u.IsSlice() {
			l.inspectSlice(p, u)
		} else {
			l.storeSet(u, p.seq)
		}
	}
}

// recordOrder detects the gaps in which sets may be missing.
func (s *h264Stream) recordOrder(p *packet) {
	if p.late {
		return
	}
	isNewFrame := p.n > 0 && (!s.last.known || p.ts != s.last.ts)
	isAfterGap := p.seq != s.newest+1
	if isNewFrame && s.last.hasSlice {
		s.hasGap = false
	}
	s.hasGap, s.newest = s.hasGap || isAfterGap, p.seq
	if p.n > 0 {
		s.recordFraming(p, isNewFrame, isAfterGap)
	}
}

// recordFraming detects reordered frames, and marker bits within a frame.
func (s *h264Stream) recordFraming(p *packet, isNewFrame, isAfterGap bool) {
	switch {
	case isNewFrame:
		if !isAfterGap && s.last.hasSlice && int32(p.ts-s.last.ts) < 0 {
			s.reorders.Store(true)
		}
		s.last = h264Packet{known: true, ts: p.ts}
	case s.last.marker && hasSlice(p.payload()):
		s.marksSlices = true
	}
	s.last.marker = p.marker
	s.last.hasSlice = s.last.hasSlice || hasSlice(p.payload())
}

func hasSlice(payload []byte) bool {
	for u := range h264.Units(payload) {
		if u.IsSlice() {
			return true
		}
	}
	return false
}

// reordersFrames reports whether the layer's frames are not in the order of their timestamps.
func (l *Layer) reordersFrames() bool { return l.h264 != nil && l.h264.reorders.Load() }

// endsFrame reports whether a packet is known to be the last of its frame. The lock is held.
func (l *Layer) endsFrame(p *packet) bool {
	if !p.marker || l.h264 == nil || !l.h264.marksSlices {
		return p.marker
	}
	for next := l.ring.get(p.seq + 1); next != nil; next = l.ring.get(next.seq + 1) {
		if next.ts != p.ts || hasSlice(next.payload()) {
			return next.ts != p.ts
		}
	}
	return false
}

// joinSetFragments stores the set of which a packet is a fragment, if the ring has all of its fragments.
func (l *Layer) joinSetFragments(seq uint64) {
	first := l.ring.get(seq)
	for first != nil && seq-first.seq < maxSetFragments && isContinuation(first) {
		first = l.ring.get(first.seq - 1)
	}
	if first == nil || !h264.IsSetFragment(first.payload()) {
		return
	}
	var buf [h264.MaxSetSize]byte
	var set h264.Unit
	for u := range h264.Units(first.payload()) {
		set = h264.Unit{Header: u.Header, Body: buf[:copy(buf[:], u.Body)], Partial: u.Partial}
	}
	for next := first.seq + 1; set.Partial && next-first.seq < maxSetFragments; next++ {
		p := l.ring.get(next)
		if p == nil || !isContinuation(p) {
			return
		}
		data, last, _ := h264.Continuation(p.payload())
		n := len(set.Body)
		set.Body, set.Partial = buf[:n+copy(buf[n:], data)], !last // Put refuses a set that fills the buffer
	}
	l.storeSet(set, first.seq)
}

func isContinuation(p *packet) bool {
	_, _, ok := h264.Continuation(p.payload())
	return ok
}

// storeSet stores a unit if it is a parameter set, unless a later packet had a set with its ID.
func (l *Layer) storeSet(u h264.Unit, seq uint64) {
	s := l.h264
	var latest *uint64
	spsID, isSPS := u.SPSID()
	ppsID, _, isPPS := u.PPSID()
	switch {
	case isSPS:
		latest = &s.spsSeq[spsID]
	case isPPS:
		latest = &s.ppsSeq[ppsID]
	default:
		return
	}
	if u.Partial || seq < *latest {
		return
	}
	*latest = seq
	changed := s.sets.Put(u)
	if changed {
		s.payloads = nil
		l.correctMarks(seq)
	}
	if isSPS && s.profile == [2]byte{} { // the next slice shows which SPS is active
		l.setProfile(u.Body)
	}
}

// setProfile derives the layer's format from the body of a valid SPS.
func (l *Layer) setProfile(sps []byte) {
	s := l.h264
	if s.profile == [2]byte(sps) || s.spec.FormatOf == nil {
		return
	}
	s.profile = [2]byte(sps)
	format, ok := s.spec.FormatOf(sps[0], sps[1])
	if !ok {
		format = -1
	}
	was := s.format.Swap(int32(format + 1))
	s.formatChanged = s.formatChanged || was != int32(format+1)
}

// applyFormatChange lets the subscriptions choose again if an SPS has changed the layer's format. Only Push calls it.
func (l *Layer) applyFormatChange(now int64) {
	if l.h264 == nil || !l.h264.formatChanged {
		return
	}
	l.h264.formatChanged = false
	if t := l.source.track.Load(); t != nil {
		t.Update(now)
	}
}

// formatFor returns the format in which a layer is sent: the publisher's if the client has it, or else that of the SPS. The
// lock is held.
func (d *Down) formatFor(l *Layer) int {
	if d.formats[l.Format] == NoFormat && l.readsH264() {
		if format := int(l.h264.format.Load()) - 1; format >= 0 {
			return format
		}
	}
	return l.Format
}

// payloadType returns the payload type with which a layer is sent, or NoFormat. The lock is held.
func (d *Down) payloadType(l *Layer) uint8 { return d.formats[d.formatFor(l)] }

// dropOutdatedFormat stops a layer whose new SPS needs another payload type, or one that the client lacks. The lock is held.
func (d *Down) dropOutdatedFormat() {
	if l := d.current; l != nil && l.h264 != nil && d.formats[l.Format] == NoFormat && d.payloadType(l) != d.now.pt {
		d.stop()
	}
	if l := d.wanted; l != nil && l.h264 != nil && d.payloadType(l) == NoFormat {
		d.wanted, d.held = nil, 0
	}
}

// CanDecode reports whether the client has a format for one of a track's layers, or the track has none yet.
func (d *Down) CanDecode(t *Track) bool {
	s := t.Source()
	if s == nil {
		return true
	}
	layers := s.Layers()
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(layers) == 0 || slices.ContainsFunc(layers, func(l *Layer) bool { return d.payloadType(l) != NoFormat })
}
