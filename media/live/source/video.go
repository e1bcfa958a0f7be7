package source

import (
	"cmp"
	"image"
	"math"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
)

const (
	// fitInterval is how often the layer is chosen again, because layers start, stop and change their sizes.
	fitInterval = time.Second
	// A video starts decoders at least startInterval apart. Each failure doubles that, up to maxBackoff, until a decoder has
	// worked for maxBackoff. A start costs 0.1 s of CPU time.
	startInterval = time.Second
	maxBackoff    = 30 * time.Second
	// aspectTolerance is the relative change of the aspect ratio that needs no new decoder. Simulcast layers differ by rounding.
	aspectTolerance = 0.02
	// frameLead is how long before its time a frame may be shown. The error of lip sync is then centered on 0.
	frameLead = 20 * time.Millisecond
	// maxQueued and maxQueuedBytes bound the frames that wait for their time.
	maxQueued      = 512
	maxQueuedBytes = 16 << 20
	// usualInterval stands for the time between frames where an estimate suffices.
	usualInterval = 40 * time.Millisecond
)

// video delays the encoded frames of one publication, and passes them to its decoders. The group's lock guards it.
type video struct {
	group     *Group
	id        bridge.PublicationID
	assembler *frames.Video
	lag       lagMeter
	latency   time.Duration
	newest    imageSlot

	box     image.Point
	rid     string
	nextFit time.Duration

	queue       []queuedFrame // in the order of decoding
	queuedBytes int
	recent      []time.Duration // the times of the latest frames, in that order
	reordering  int             // the frames that the decoder holds back, by the SPS or as observed
	hasBFrames  bool
	undisplayed []time.Duration // the due times of frames that a decoder has got early

	aspect    float64       // of the latest key frame
	current   *decoder      // has got the latest frame; may be nil
	target    *decoder      // gets the frames that arrive; nil: none
	skipping  bool          // target needs a key frame
	earlyAt   time.Duration // the arrival of the latest frame, if that is Early; 0: it is not
	nextStart time.Duration
	backoff   time.Duration
}

type queuedFrame struct {
	frames.Frame
	due     time.Duration // for presentation; as for audio, a later change of the latency does not move it
	decoder *decoder
}

func (g *Group) openVideo(id bridge.PublicationID, box image.Point) (*video, error) {
	in, err := g.openInput(id, bridge.Video)
	if err != nil {
		return nil, err
	}
	v := &video{group: g, id: id}
	v.assembler = frames.NewVideo(frames.VideoOptions{
		Options: g.makeOptions(g.cfg.Latency), FrameWait: g.cfg.Latency / 2, Ungrouped: true,
		OnGap: func(_, _ time.Duration, _ error) { g.stats.Gaps++ },
	})
	v.assembler.SetInput(in)
	v.setBox(box)
	return v, nil
}

func (v *video) setBox(box image.Point) {
	if box != v.box {
		v.box = box
		v.fitLayer(v.group.now())
	}
}

func (v *video) fitLayer(now time.Duration) {
	box := v.box
	if v.group.lower && v.group.pubs[v.id].Kind != bridge.Screen {
		box = box.Div(2)
	}
	v.rid, v.nextFit = v.assembler.Input().Fit(box.X, box.Y), now+fitInterval
}

func (v *video) close() {
	v.assembler.Input().Close()
	v.dropQueue()
	v.current.stop()
	v.target.stop()
}

// receive checks the decoders, and queues the frames that have arrived.
func (v *video) receive(now time.Duration) {
	if now >= v.nextFit {
		v.fitLayer(now)
	}
	v.checkDecoders(now)
	v.assembler.Receive(now)
	for i := range v.assembler.Frames {
		v.queueFrame(&v.assembler.Frames[i], now)
	}
	v.assembler.Frames = slices.Delete(v.assembler.Frames, 0, len(v.assembler.Frames))
	if v.wantsKeyFrame(now) {
		v.assembler.RequestKeyFrame(now)
	}
}

// wantsKeyFrame reports whether a key frame would be used. The assembler requests the first one, and those after a loss.
func (v *video) wantsKeyFrame(now time.Duration) bool {
	switch {
	case v.aspect == 0 || v.awaitsDecoder():
		return false
	case v.target == nil || !v.fits(v.target):
		return now >= v.nextStart
	}
	return v.skipping || v.earlyAt > 0 && now-v.earlyAt > frames.MaxHistory // a static screen sends no further frame
}

// awaitsDecoder reports whether the target is still behind. A successor would be no faster.
func (v *video) awaitsDecoder() bool {
	return v.skipping && v.target != nil && !v.target.hasCaughtUp(v.reordering)
}

// checkDecoders stops decoders that have failed, and skips frames for one that is behind. A restart would only add to its load.
func (v *video) checkDecoders(now time.Duration) {
	for _, d := range [...]*decoder{v.current, v.target} {
		if d == nil || d.stopped {
			continue
		}
		if err := d.findFailure(v.reordering); err != nil {
			v.handleFailure(d, err, now)
		} else if d == v.target && !v.skipping && d.isBehind(now, v.reordering) {
			v.skip()
		}
	}
}

func (v *video) handleFailure(d *decoder, err error, now time.Duration) {
	if now-d.started > maxBackoff {
		v.backoff = 0
	}
	v.group.stats.Failures++
	v.group.cfg.Log.Warn("video decoder failed; restarting it", "publication", v.id, "codec", d.codec, "retry_in", v.backoff, "error", err)
	v.nextStart, v.backoff = now+v.backoff, min(max(2*v.backoff, startInterval), maxBackoff)
	if d.stop(); d == v.target {
		v.target = nil
	}
}

// skip discards frames until a key frame.
func (v *video) skip() {
	v.group.stats.Skips++
	v.dropQueue()
	v.target.discardUnwritten()
	v.skipping = true
}

func (v *video) dropQueue() {
	for _, f := range v.queue {
		if f.decoder != v.current && f.decoder != v.target {
			f.decoder.stop()
		}
	}
	v.queue, v.queuedBytes = nil, 0
}

// queueFrame assigns a frame to a decoder. A successor starts when its key frame arrives, and is ready when that is due.
func (v *video) queueFrame(f *frames.Frame, now time.Duration) {
	if f.Key {
		v.chooseDecoder(f, now)
	}
	if v.target == nil || v.skipping {
		return
	}
	if len(v.queue) == maxQueued || v.queuedBytes+len(f.Data) > maxQueuedBytes {
		v.skip()
		return
	}
	if v.earlyAt = 0; f.Early {
		v.earlyAt = now
	}
	v.measureFrame(f)
	v.queue, v.queuedBytes = append(v.queue, queuedFrame{*f, f.At + v.latency, v.target}), v.queuedBytes+len(f.Data)
}

// chooseDecoder sets the target for a key frame. A decoder that continued at a recovery point would mix it with earlier frames.
func (v *video) chooseDecoder(key *frames.Frame, now time.Duration) {
	v.aspect = float64(cmp.Or(key.DisplayWidth, key.Width)) / float64(key.Height)
	if v.awaitsDecoder() {
		return
	}
	previous := v.target
	usable := previous != nil && previous.codec == key.Codec && !key.Resumes && (!v.skipping || !key.RecoveryPoint)
	switch {
	case usable && (v.fits(previous) || now < v.nextStart):
		if v.skipping {
			v.skipping = false
			previous.resetBacklog()
		}
		return
	case now < v.nextStart:
		v.target = nil
	default:
		v.target = v.group.startDecoder(decoderFormat{key.Codec, v.box, v.aspect}, &v.newest, now)
		v.skipping, v.nextStart = false, now+startInterval
		v.recent, v.reordering, v.hasBFrames = v.recent[:0], 0, false
	}
	if previous != v.current && !slices.ContainsFunc(v.queue, func(f queuedFrame) bool { return f.decoder == previous }) {
		previous.stop()
	}
}

// fits reports whether a decoder's output has the size that the box and the video need.
func (v *video) fits(d *decoder) bool {
	return math.Abs(v.aspect/d.aspect-1) <= aspectTolerance && fitSize(v.box, d.aspect) == d.size
}

// fitSize returns the largest even size with an aspect ratio inside a box.
func fitSize(box image.Point, aspect float64) image.Point {
	fit := func(limit int, wanted float64) int { return max(min(limit&^1, 2*int(math.Round(wanted/2))), 2) }
	return image.Pt(fit(box.X, float64(box.Y)*aspect), fit(box.Y, float64(box.X)/aspect))
}

// measureFrame updates the reordering and the lag. With B-frames, the last frames of a group determine the lag.
func (v *video) measureFrame(f *frames.Frame) {
	v.reordering, v.hasBFrames = max(v.reordering, f.Reordering), v.hasBFrames || f.Reordered
	if f.Reordered { // some senders stamp frames in the order of their decoding
		v.reordering = max(v.reordering, 1, countAfter(v.recent, f.At))
	}
	v.recent = append(slices.Delete(v.recent, 0, max(len(v.recent)+1-frames.MaxReordering, 0)), f.At)
	if f.Reordered || !v.hasBFrames {
		v.lag.observe(f.Arrived, f.Arrived-f.At+time.Duration(v.reordering)*usualInterval)
	}
}

func countAfter(times []time.Duration, t time.Duration) (n int) {
	for _, other := range times {
		if other > t {
			n++
		}
	}
	return n
}

// feed passes on the frames that a decoder needs to display the last frame until a presentation time. Of those, only that
// frame is scaled and copied.
func (v *video) feed(until time.Duration) {
	due := v.queue[:v.countDue(until+frameLead)]
	for i := range due {
		f := &due[i]
		if f.decoder != v.current {
			v.current.stop()
			v.current = f.decoder
		}
		isLast := i == len(due)-1
		f.decoder.addFrame(&f.Frame, !f.Incomplete && !f.Early && (isLast || v.reordering > 0))
		v.queuedBytes -= len(f.Data)
	}
	if len(due) > 0 {
		v.queue = slices.Delete(v.queue, 0, len(due))
		v.current.flush()
	}
}

// countDue returns how many queued frames are due. A decoder outputs a frame only after as many later ones as it may reorder.
func (v *video) countDue(until time.Duration) (n int) {
	for i := range v.queue {
		if v.queue[i].due <= until {
			n = i + 1
		}
	}
	for i := range v.queue {
		if i >= n && countAfter(v.undisplayed, until) >= v.reordering {
			break
		}
		v.undisplayed, n = append(v.undisplayed, v.queue[i].due), max(n, i+1)
	}
	v.undisplayed = slices.DeleteFunc(v.undisplayed, func(t time.Duration) bool { return t <= until })
	return n
}
