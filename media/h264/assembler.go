package h264

import (
	"errors"
	"slices"
	"time"
)

// MaxFrameSize bounds the memory of an Assembler, in bytes.
const MaxFrameSize = 8 << 20

// sliceOverhead is the size that a slice counts in addition to its data. It covers the slice's bookkeeping.
const sliceOverhead = 128

// ErrNoKeyFrame is the error for a frame that is skipped because decoding has not started.
var ErrNoKeyFrame = errors.New("no IDR frame or recovery point has arrived")

var (
	errNoStart     = errors.New("the start of a frame is missing")
	errTooLarge    = errors.New("a frame is larger than 8 MiB")
	errPartitioned = errors.New("slice data partitions are not supported")
)

// Packet is an RTP packet for an Assembler.
type Packet struct {
	Payload   []byte // not retained; empty for padding
	Timestamp uint32
	Marker    bool
	At        time.Duration // of Timestamp, on any clock
	// SetsOnly interrupts the stream, and discards all of the packet but its parameter sets.
	SetsOnly bool
}

// Assembler turns the packets of a stream into frames that a decoder can decode in their order.
//
// A frame ends where the next one starts (H.264, 7.4.1.2.3 and 7.4.1.2.4). The marker bit is only a hint (RFC 6184, 5.1).
// The Assembler has no timer, so its caller decides how long the newest frame waits: to avoid latency, it calls Flush
// whenever IsMarked reports true, and in any case once the sender has been silent for a while.
//
// Set Emit before the first call. An Assembler is not safe for concurrent use.
type Assembler struct {
	// Emit receives each frame, and may retain it. With an error, only Timestamp and At are set, and frames are skipped
	// until the next key frame. Emit may call SkipToKey, but no other method.
	Emit func(Frame, error)

	sets    ParameterSets
	lastSPS *parsedSPS
	decoder decoderState

	fragments     []byte // of an unfinished FU-A
	fragmentsFrom Packet
	recoveryPoint []byte // the SEI for the next frame
	unit          accessUnit
	previous      pictureID // of the last frame that has ended
	setsOnly      bool      // of the last packet

	hasMarkers     bool // the sender has set the marker bit
	earlyMarkers   bool // within a picture
	missingMarkers bool // a frame has ended without one
}

// accessUnit is the frame that is being assembled.
type accessUnit struct {
	timestamp     uint32
	at            time.Duration
	slices        []slice
	size          int
	recoveryPoint []byte
	hasFirst      bool // the newest picture has its first macroblock
	paired        bool // the second field has started
	marked        bool // a marker bit has followed the newest slice
}

// Push takes the next packet in the order of the sequence numbers.
func (a *Assembler) Push(p Packet) {
	if len(p.Payload) == 0 {
		return
	}
	if p.SetsOnly != a.setsOnly {
		a.setsOnly = p.SetsOnly
		a.Interrupt()
	}
	a.depacketize(&p)
	if p.Marker && a.fragments == nil && len(a.unit.slices) > 0 {
		a.unit.marked, a.hasMarkers = true, true
	}
}

// IsMarked reports whether the marker bit says that the pending frame is complete, and has been right so far.
func (a *Assembler) IsMarked() bool { return a.unit.marked && !a.earlyMarkers && !a.unit.awaitsField() }

// Flush emits the pending frame, unless the sender's packets show that it is unfinished. If more of the frame follows
// nevertheless, that is an error.
func (a *Assembler) Flush() {
	if a.IsMarked() || !a.awaitsMarker() && a.fragments == nil && !a.unit.awaitsField() {
		a.endFrame()
	}
}

// awaitsMarker reports whether the pending frame lacks the marker bit with which the sender has ended all earlier frames.
func (a *Assembler) awaitsMarker() bool { return !a.unit.marked && a.hasMarkers && !a.missingMarkers }

// Interrupt notes that packets are missing, or that the stream has ended. It emits the pending frame if IsMarked reports
// true, and then skips to the next key frame. The parameter sets stay valid.
func (a *Assembler) Interrupt() {
	if a.IsMarked() {
		a.endFrame()
	}
	a.discard()
}

// SkipToKey skips frames until the next key frame, for a caller that has dropped one.
func (a *Assembler) SkipToKey() { a.decoder = decoderState{} }

func (a *Assembler) discard() {
	a.unit, a.fragments, a.recoveryPoint = accessUnit{}, nil, nil
	a.SkipToKey()
}

// fail reports an error in a packet. The pending frame is lost with it, unless it is known to be complete.
func (a *Assembler) fail(p *Packet, err error) {
	if a.IsMarked() || len(a.unit.slices) > 0 && a.unit.timestamp != p.Timestamp {
		a.endFrame()
	}
	a.discard()
	if !p.SetsOnly {
		a.Emit(Frame{Timestamp: p.Timestamp, At: p.At}, err)
	}
}

func (a *Assembler) addUnit(p *Packet, nal []byte) {
	const typeEndOfSequence, typeEndOfStream = 10, 11
	u := NewUnit(nal)
	a.sets.Put(u) // a set may also stand between two slices of a picture, so it ends none
	switch kind := u.Type(); {
	case p.SetsOnly:
	case kind == TypeSlice || kind == TypeIDR:
		a.addSlice(p, nal)
	case u.IsSlice():
		a.fail(p, errPartitioned)
	case kind == typeEndOfSequence || kind == typeEndOfStream:
		a.endFrame()
	case kind == TypeAUD && !a.unit.awaitsField() && !a.awaitsMarker(): // otherwise the next slice decides
		a.endFrameAtSuccessor()
	case kind == TypeSEI:
		if _, ok := u.RecoveryPoint(); ok {
			a.recoveryPoint = nal
		}
	}
}

func (a *Assembler) addSlice(p *Packet, nal []byte) {
	s, err := a.parseSlice(nal)
	if err != nil {
		a.fail(p, err)
		return
	}
	u := &a.unit
	switch {
	case len(u.slices) == 0:
		a.earlyMarkers = a.earlyMarkers || a.decoder.started && !s.first && s.pictureID == a.previous // Flush was too early
	case u.continuesPicture(&s):
		a.earlyMarkers = a.earlyMarkers || u.marked
	case u.isSecondField(&s):
		u.paired, u.hasFirst, a.recoveryPoint = true, false, nil
	case s.idr && a.awaitsMarker(): // a switch to another stream has cut the pending frame, which no later one needs
		*u = accessUnit{}
	default:
		a.endFrameAtSuccessor()
	}
	if len(u.slices) == 0 {
		u.timestamp, u.at, u.recoveryPoint, a.recoveryPoint = p.Timestamp, p.At, a.recoveryPoint, nil
	}
	u.slices, u.hasFirst, u.marked = append(u.slices, s), u.hasFirst || s.first, false
	if u.size += len(nal) + sliceOverhead; u.size > MaxFrameSize {
		a.discard()
		a.fail(p, errTooLarge)
	}
}

func (a *Assembler) endFrameAtSuccessor() {
	a.missingMarkers = a.missingMarkers || len(a.unit.slices) > 0 && !a.unit.marked
	a.endFrame()
}

// endFrame emits the pending frame, if there is one.
func (a *Assembler) endFrame() {
	u := a.unit
	if len(u.slices) == 0 {
		return
	}
	a.unit, a.previous = accessUnit{}, u.newest().pictureID
	f := Frame{Timestamp: u.timestamp, At: u.at}
	switch {
	case !u.hasFirst && a.decoder.started:
		a.SkipToKey()
		a.Emit(f, errNoStart)
	case u.hasFirst && a.decoder.classify(&f, &u):
		f.Format, f.Units = u.slices[0].format(), u.listUnits(&a.decoder.sent)
		a.Emit(f, nil)
	case !a.decoder.started:
		a.Emit(f, ErrNoKeyFrame)
	}
}

func (u *accessUnit) newest() *slice { return &u.slices[len(u.slices)-1] }

// continuesPicture reports whether a slice belongs to the newest picture. Timestamps do not decide that: some senders
// stamp each slice with the time of its sending, and others give several frames one timestamp.
func (u *accessUnit) continuesPicture(s *slice) bool {
	return s.pictureID == u.newest().pictureID && (!s.first || !u.hasFirst)
}

func (u *accessUnit) awaitsField() bool { return len(u.slices) > 0 && u.newest().field && !u.paired }

func (u *accessUnit) isSecondField(s *slice) bool {
	first := u.newest()
	return u.awaitsField() && u.hasFirst && s.field && !s.idr && s.bottom != first.bottom && s.frameNum == first.frameNum
}

// recoveryFrames reports whether a decoder can start at the frame, and by how much frame_num increases until the image is
// complete. An intra frame needs no recovery point if it is the only reference that later frames can have.
func (u *accessUnit) recoveryFrames() (frames int, ok bool) {
	s := &u.slices[0]
	if s.idr {
		return 0, true
	}
	if u.recoveryPoint != nil {
		return NewUnit(u.recoveryPoint).RecoveryPoint()
	}
	return 0, u.isIntra() && s.reference && s.sps.MaxNumRefFrames <= 1
}

// isIntra reports whether the frame, or its first field, needs no reference.
func (u *accessUnit) isIntra() bool {
	return !slices.ContainsFunc(u.slices, func(s slice) bool { return !s.intra && s.bottom == u.slices[0].bottom })
}

func (u *accessUnit) listUnits(sent *sentSets) (units [][]byte) {
	for i := range u.slices {
		units = sent.appendSets(units, &u.slices[i])
		if i == 0 && u.recoveryPoint != nil {
			units = append(units, u.recoveryPoint)
		}
		units = append(units, u.slices[i].nal)
	}
	return units
}
