package frames

import (
	"errors"
	"time"

	"dragoman/media/h264"
)

const (
	// VideoRate is the rate of the RTP clock of video, in Hz.
	VideoRate = 90000
	// maxPacketDistance is the time that a lost packet stands for at most. A static screen sends none for minutes.
	maxPacketDistance = 200 * time.Millisecond
	// MinDistance is the shortest time between two frames. WebM counts milliseconds.
	MinDistance = time.Millisecond
	// keyRetry is the interval between requests while frames are being skipped.
	keyRetry      = time.Second
	maxFrameBytes = h264.MaxFrameSize
)

// ErrPacketLoss is the Gap of packets that did not arrive in time.
var ErrPacketLoss = errors.New("packet loss")

// Frame is a complete video frame in the form that WebM or MP4 stores.
type Frame struct {
	At      time.Duration // of its decoding
	Offset  time.Duration // from At to its display
	Arrived time.Duration // without the wait for earlier packets
	Codec   string
	Data    []byte
	Key     bool
	Early   bool // it was sampled up to MaxHistory before Packet.Since
	// Layers has the sizes of the spatial layers with which a VP9 superframe starts, or is nil.
	Layers []uint32
	// Of H.264; see h264.Frame:
	timestamp             uint32
	Reordered, Incomplete bool
	Recovery              time.Duration
	RecoveryPoint         bool // it is a key frame, but no IDR frame
	Resumes               bool // it is a recovery point after skipped frames
	// Of a key frame:
	Width, Height int
	Reordering    int      // H.264: max_num_reorder_frames, if the SPS has it
	DisplayWidth  int      // 0: the pixels are square
	Config        [][]byte // H.264: SPS and PPS; AV1: the codec configuration record
}

// GapFunc notes that media is missing.
type GapFunc func(at, length time.Duration, reason error)

// VideoOptions configures a Video.
type VideoOptions struct {
	Options
	// KeyInterval is the longest distance between key frames. Browsers send them only on request. 0: no limit.
	KeyInterval time.Duration
	// FrameWait is the silence after which the newest H.264 frame counts as complete.
	FrameWait time.Duration
	// Ungrouped passes H.264 frames on without waiting for their decoding times. Frame.At is then the time of the display.
	Ungrouped bool

	OnGap    GapFunc      // called at the end of each period in which a fault made the Video skip frames
	OnFault  func(error)  // called for each fault; may be nil
	OnPacket func(Packet) // called for each packet, in order; may be nil
}

// Video assembles the packets of one input into decodable frames. It is not safe for concurrent use.
type Video struct {
	Receiver
	// Frames are in the order of their decoding. The caller removes those that it has used.
	Frames  []Frame
	options VideoOptions

	h264   h264.Assembler
	group  frameGroup
	latest Packet // the last one that h264 has got

	first    Packet // of the frame being assembled
	payloads [][]byte
	size     int

	decodable   bool          // no frame is missing since the last key frame
	last        time.Duration // the latest time of a frame
	keyAt       time.Duration
	nextRequest time.Duration
	gap         error // why frames are being skipped; nil: not because of a fault
	gapFrom     time.Duration
}

// NewVideo creates a Video without an input.
func NewVideo(o VideoOptions) *Video {
	v := &Video{options: o, last: -MinDistance}
	v.init(o.Options, func(p Packet) {
		if o.OnPacket != nil {
			o.OnPacket(p)
		}
		v.addPacket(p)
	})
	v.h264.Emit, v.group.displayed = v.addH264, v.last
	return v
}

func (v *Video) addPacket(p Packet) {
	if p.setsOnly {
		v.pushH264(p)
		return
	}
	if p.Restart || p.Gap != nil {
		v.h264.Interrupt()
		v.interrupt(p.At-time.Duration(p.Missing)*maxPacketDistance, p.Gap)
	}
	if len(p.Payload) == 0 {
		return
	}
	if len(v.payloads) > 0 && (p.Timestamp != v.first.Timestamp || p.Codec != v.first.Codec) {
		v.endUnmarkedFrame(p.At)
	}
	if p.Codec == H264 {
		v.pushH264(p)
		return
	}
	if len(v.payloads) == 0 {
		v.endH264()
		v.first = p
	}
	v.payloads, v.size = append(v.payloads, p.Payload), v.size+len(p.Payload)
	switch {
	case v.size > maxFrameBytes:
		v.interrupt(p.At, errors.New("a frame is larger than 8 MiB"))
	case p.Marker:
		v.addFrame()
	}
}

// endUnmarkedFrame handles a frame that ends without a marker bit. A VP9 encoder that drops an upper spatial layer
// sends such frames; the E bit of the last packet shows that the lower layer is complete (RFC 9628, 4.2).
func (v *Video) endUnmarkedFrame(at time.Duration) {
	const endOfLayer = 0x04
	if v.first.Codec == VP9 && v.payloads[len(v.payloads)-1][0]&endOfLayer != 0 {
		v.addFrame()
		return
	}
	v.interrupt(at, errors.New("a frame has no last packet"))
}

// interrupt skips frames until the next key frame.
func (v *Video) interrupt(at time.Duration, reason error) {
	if reason != nil && v.options.OnFault != nil {
		v.options.OnFault(reason)
	}
	if v.decodable && reason != nil && v.gap == nil {
		v.gapFrom, v.gap = max(at, v.last), reason
	}
	v.h264.SkipToKey()
	v.releaseGroup()
	v.decodable, v.payloads, v.size = false, nil, 0
}

// EndGap notes a fault's gap, if there is one.
func (v *Video) EndGap(at time.Duration) {
	if v.gap != nil {
		v.options.OnGap(v.gapFrom, max(at-v.gapFrom, 0), v.gap)
		v.gap = nil
	}
}

func (v *Video) addFrame() {
	f, err := parseFrame(v.first.Codec, v.payloads)
	v.payloads, v.size = v.payloads[:0], 0
	f.At = v.first.At
	v.acceptFrame(f, err, &v.first)
}

// acceptFrame queues a frame if it can be decoded and may be used. p is a packet from the time of its arrival.
func (v *Video) acceptFrame(f Frame, err error, p *Packet) {
	if err != nil || !f.Key && !v.decodable || f.At < p.Since-MaxHistory {
		v.interrupt(f.At, err)
		v.RequestKeyFrame(p.Arrived)
		return
	}
	if len(f.Data) == 0 {
		return
	}
	sampled := f.At
	f.Arrived, f.Early = p.Arrived, sampled < p.Since
	if !f.Reordered {
		v.releaseGroup()
		f.At = max(f.At, v.last+MinDistance)
	}
	f.At = max(f.At, p.Since)
	if f.At > p.Arrived+time.Second {
		v.interrupt(sampled, errors.New("more than 1000 frames per second"))
		return
	}
	if !f.Incomplete {
		v.EndGap(f.At)
	}
	v.last, v.decodable = max(v.last, f.At), true
	v.addToGroup(f)
	if f.Key {
		v.keyAt, v.nextRequest = f.At, 0
	} else if interval := v.options.KeyInterval; interval > 0 && f.At-v.keyAt >= interval {
		v.requestKeyFrame(p.Arrived, interval)
	}
}

// KeyAt returns the time of the latest key frame.
func (v *Video) KeyAt() time.Duration { return v.keyAt }

// RequestKeyFrame requests a key frame, unless an earlier request is still pending.
func (v *Video) RequestKeyFrame(now time.Duration) { v.requestKeyFrame(now, keyRetry) }

func (v *Video) requestKeyFrame(now, retry time.Duration) {
	if v.in != nil && (now >= v.nextRequest || v.nextRequest > now+retry) {
		v.nextRequest = now + retry
		v.in.RequestKeyFrame()
	}
}
