package capture

import (
	"errors"
	"time"

	"dragoman/media/h264"
)

const (
	// videoWait is how long a missing video packet may take to be retransmitted.
	videoWait = 800 * time.Millisecond
	// maxPacketDistance is the time that a lost packet stands for at most. A static screen sends none for minutes.
	maxPacketDistance = 200 * time.Millisecond
	// keyInterval is the longest distance between key frames, which seeking needs. Browsers send them only on request.
	keyInterval = 20 * time.Second
	// frameDistance is the shortest time between two frames. WebM counts milliseconds.
	frameDistance = time.Millisecond
	// keyRetry is the interval between requests while frames are being skipped.
	keyRetry      = time.Second
	maxFrameBytes = h264.MaxFrameSize
)

var errPacketLoss = errors.New("packet loss")

// frame is a complete video frame in the form that its container stores.
type frame struct {
	at     time.Duration // of its decoding
	offset time.Duration // from at to its display
	codec  string
	data   []byte
	key    bool
	// Of H.264; see h264.Frame:
	timestamp             uint32
	reordered, incomplete bool
	recovery              time.Duration
	recoveryPoint         bool // it is a key frame, but no IDR frame
	resumes               bool // it is a recovery point after skipped frames
	// Of a key frame:
	width, height int
	displayWidth  int      // 0: the pixels are square
	config        [][]byte // H.264: SPS and PPS; AV1: the codec configuration record
}

// videoTrack assembles the packets of one input into decodable frames.
type videoTrack struct {
	receiver
	onGap  gapFunc
	frames []frame // not yet written

	h264   h264.Assembler
	group  frameGroup
	latest packet // the last one that h264 has got

	first    packet // of the frame being assembled
	payloads [][]byte
	size     int

	decodable   bool          // no frame is missing since the last key frame
	last        time.Duration // the latest time of a frame
	keyAt       time.Duration
	nextRequest time.Duration
	gap         error // why frames are being skipped; nil: not because of a fault
	gapFrom     time.Duration
}

func newVideoTrack(onGap gapFunc) *videoTrack {
	v := &videoTrack{onGap: onGap, last: -frameDistance}
	v.init(videoWait, v.addPacket)
	v.h264.Emit, v.group.displayed = v.addH264, v.last
	return v
}

func (v *videoTrack) addPacket(p packet) {
	if p.setsOnly {
		v.pushH264(p)
		return
	}
	if p.restart || p.gap != nil {
		v.h264.Interrupt()
		v.interrupt(p.at-time.Duration(p.missing)*maxPacketDistance, p.gap)
	}
	if len(p.payload) == 0 {
		return
	}
	if len(v.payloads) > 0 && (p.ts != v.first.ts || p.codec != v.first.codec) {
		v.endUnmarkedFrame(p.at)
	}
	if p.codec == codecH264 {
		v.pushH264(p)
		return
	}
	if len(v.payloads) == 0 {
		v.endH264()
		v.first = p
	}
	v.payloads, v.size = append(v.payloads, p.payload), v.size+len(p.payload)
	switch {
	case v.size > maxFrameBytes:
		v.interrupt(p.at, errors.New("a frame is larger than 8 MiB"))
	case p.marker:
		v.addFrame()
	}
}

// endUnmarkedFrame handles a frame that ends without a marker bit. A VP9 encoder that drops an upper spatial layer
// sends such frames; the E bit of the last packet shows that the lower layer is complete (RFC 9628, 4.2).
func (v *videoTrack) endUnmarkedFrame(at time.Duration) {
	const endOfLayer = 0x04
	if v.first.codec == codecVP9 && v.payloads[len(v.payloads)-1][0]&endOfLayer != 0 {
		v.addFrame()
		return
	}
	v.interrupt(at, errors.New("a frame has no last packet"))
}

// interrupt skips frames until the next key frame.
func (v *videoTrack) interrupt(at time.Duration, reason error) {
	v.noteFault(reason)
	if v.decodable && reason != nil && v.gap == nil {
		v.gapFrom, v.gap = max(at, v.last), reason
	}
	v.h264.SkipToKey()
	v.releaseGroup()
	v.decodable, v.payloads, v.size = false, nil, 0
}

// endGap notes a fault's gap, if there is one.
func (v *videoTrack) endGap(at time.Duration) {
	if v.gap != nil {
		v.onGap(v.gapFrom, max(at-v.gapFrom, 0), v.gap)
		v.gap = nil
	}
}

func (v *videoTrack) addFrame() {
	f, err := parseFrame(v.first.codec, v.payloads)
	v.payloads, v.size = v.payloads[:0], 0
	f.at = v.first.at
	v.acceptFrame(f, err, &v.first)
}

// acceptFrame queues a frame if it can be decoded and may be captured. p is a packet from the time of its arrival.
func (v *videoTrack) acceptFrame(f frame, err error, p *packet) {
	if err != nil || !f.key && !v.decodable || f.at < p.since-maxHistory {
		v.interrupt(f.at, err)
		v.requestKeyFrame(p.arrived, keyRetry)
		return
	}
	if len(f.data) == 0 {
		return
	}
	sampled := f.at
	if !f.reordered {
		v.releaseGroup()
		f.at = max(f.at, v.last+frameDistance)
	}
	f.at = max(f.at, p.since)
	if f.at > p.arrived+time.Second {
		v.interrupt(sampled, errors.New("more than 1000 frames per second"))
		return
	}
	if !f.incomplete {
		v.endGap(f.at)
	}
	v.last, v.decodable = max(v.last, f.at), true
	v.addToGroup(f)
	if f.key {
		v.keyAt, v.nextRequest = f.at, 0
	} else if f.at-v.keyAt >= keyInterval {
		v.requestKeyFrame(p.arrived, keyInterval)
	}
}

// requestKeyFrame requests a key frame, unless an earlier request is still pending.
func (v *videoTrack) requestKeyFrame(now, retry time.Duration) {
	if v.in != nil && (now >= v.nextRequest || v.nextRequest > now+retry) {
		v.nextRequest = now + retry
		v.in.outlet.RequestKeyFrame()
	}
}
