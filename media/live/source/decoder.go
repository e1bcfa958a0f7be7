package source

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io"
	"strings"
	"sync"
	"time"

	"dragoman/media/ffmpeg"
	"dragoman/media/frames"
)

const (
	// maxBacklog is the number of missing images from which a decoder is behind, and maxUnwritten the same in bytes of input.
	maxBacklog   = 12
	maxUnwritten = 16 << 20
	// maxStartBacklog replaces maxBacklog until catchUpTime after the first image, for the frames that have waited for the start.
	maxStartBacklog = 250
	catchUpTime     = time.Second
	// idleAfter is the silence after which missing images count as frames that the decoder has rejected.
	idleAfter = 500 * time.Millisecond
)

var errSilent = errors.New("FFmpeg has stopped decoding")

// decoderFormat is fixed for the life of a decoder. The size of its input may change.
type decoderFormat struct {
	codec  string
	box    image.Point
	aspect float64
}

// decoder is one FFmpeg process, with a goroutine that writes IVF to it and one that reads I420. No method waits for it.
// The group's lock guards the methods.
type decoder struct {
	decoderFormat
	size    image.Point
	group   *Group
	slot    *imageSlot
	started time.Duration
	wake    chan struct{}
	quit    chan struct{}
	stopped bool // written with the slot's lock held too

	mu              sync.Mutex
	unwritten       []byte // whole frames
	unwrittenImages int
	isWriting       bool
	backlog         int           // images that are expected
	unanswered      int           // images that were requested since the latest output
	progress        uint64        // counts the images, and the first request after each
	silence         time.Duration // since progress has changed; see ffmpeg.SilenceMeter
	silenceAtWrite  time.Duration // the part of silence from before the present write
	firstOutput     time.Duration // 0: no image yet
	err             error
}

func (g *Group) startDecoder(format decoderFormat, slot *imageSlot, now time.Duration) *decoder {
	d := &decoder{
		decoderFormat: format, size: fitSize(format.box, format.aspect), group: g, slot: slot, started: now,
		wake: make(chan struct{}, 1), quit: make(chan struct{}),
	}
	g.running.Go(d.run)
	return d
}

// makeJob returns FFmpeg's arguments. Without the limits on probing, it would wait for seconds of input. An odd timestamp
// marks a frame that is only decoded.
func (d *decoder) makeJob() ffmpeg.Job {
	input := "-f ivf -i pipe:0"
	filters := fmt.Sprintf("select='not(mod(pts,2))',scale=%d:%d:flags=bilinear:out_range=tv:out_color_matrix=bt601,format=yuv420p", d.size.X, d.size.Y)
	if d.codec == frames.VP9 { // its spatial layers have different sizes, each of which would rebuild the filters
		input = "-reinit_filter 0 " + input
	}
	args := "-filter_threads 1 -protocol_whitelist pipe -probesize 32 -analyzeduration 1 -fpsprobesize 0 -threads 1 -flags low_delay " +
		"-max_pixels " + ffmpeg.MaxPixels + " -copyts " + input + " -vf " + filters +
		" -fps_mode passthrough -threads 1 -avioflags direct -f rawvideo pipe:1"
	return ffmpeg.Job{Args: strings.Fields(args), Priority: ffmpeg.Decoder, OutputBuffer: d.size.X * d.size.Y * 3 / 2}
}

func (d *decoder) run() {
	process, err := d.group.cfg.Start(d.makeJob())
	if err != nil {
		d.fail(err)
		return
	}
	var pipes sync.WaitGroup
	ended := make(chan struct{})
	pipes.Go(func() { d.writeFrames(process, ended) })
	pipes.Go(func() {
		defer close(ended)
		d.readImages(process)
	})
	d.measureSilence(process, ended)
	d.fail(cmp.Or(process.Close(), errors.New("FFmpeg has exited")))
	pipes.Wait()
}

// measureSilence runs until the decoder is stopped or its output has ended.
func (d *decoder) measureSilence(process ffmpeg.Process, ended <-chan struct{}) {
	ticker := time.NewTicker(ffmpeg.CheckInterval)
	defer ticker.Stop()
	var meter ffmpeg.SilenceMeter
	for {
		select {
		case <-d.quit:
			return
		case <-ended:
			return
		case <-ticker.C:
		}
		d.mu.Lock()
		progress := d.progress
		d.mu.Unlock()
		silence := meter.Measure(process, progress) // it reads files, for which the picture's clock must not wait
		d.mu.Lock()
		if progress == d.progress {
			d.silence = silence
		}
		d.mu.Unlock()
	}
}

// noteProgress needs d.mu.
func (d *decoder) noteProgress() { d.progress, d.silence, d.silenceAtWrite = d.progress+1, 0, 0 }

func (d *decoder) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err, d.unwritten = err, nil
}

func (d *decoder) writeFrames(w io.Writer, ended <-chan struct{}) {
	for batch := appendIVFHeader(nil, d.codec, d.size); ; {
		if _, err := w.Write(batch); err != nil {
			return
		}
		for batch = d.takeUnwritten(batch); len(batch) == 0; batch = d.takeUnwritten(batch) {
			select {
			case <-d.wake:
			case <-ended:
				return
			}
		}
	}
}

// takeUnwritten exchanges the written batch for the next one.
func (d *decoder) takeUnwritten(written []byte) (batch []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	batch, d.unwritten, d.unwrittenImages = d.unwritten, written[:0], 0
	d.isWriting, d.silenceAtWrite = len(batch) > 0, d.silence
	return batch
}

// discardUnwritten saves a decoder that is behind the work for frames that are already late. A key frame must follow.
func (d *decoder) discardUnwritten() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.backlog = max(d.backlog-d.unwrittenImages, 0)
	d.unwritten, d.unwrittenImages, d.unanswered = nil, 0, min(d.unanswered, d.backlog)
}

func (d *decoder) readImages(r io.Reader) {
	var spare *image.YCbCr
	for {
		if spare == nil || spare.Rect.Size() != d.size {
			spare = newI420(d.size)
		}
		if _, err := io.ReadFull(r, spare.Y[:cap(spare.Y)]); err != nil {
			return
		}
		d.mu.Lock()
		d.backlog, d.unanswered, d.firstOutput = max(d.backlog-1, 0), 0, cmp.Or(d.firstOutput, d.group.now())
		d.noteProgress()
		d.mu.Unlock()
		spare = d.slot.swap(d, spare)
	}
}

// newI420 returns an image whose planes follow each other within the capacity of Y.
func newI420(size image.Point) *image.YCbCr {
	luma := size.X * size.Y
	data := make([]byte, luma*3/2)
	return &image.YCbCr{
		Y: data[:luma], Cb: data[luma : luma*5/4], Cr: data[luma*5/4:], YStride: size.X, CStride: size.X / 2,
		SubsampleRatio: image.YCbCrSubsampleRatio420, Rect: image.Rectangle{Max: size},
	}
}

// addFrame adds a frame to the input. A frame that is not shown is only decoded.
func (d *decoder) addFrame(f *frames.Frame, shown bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped || d.err != nil {
		return
	}
	timestamp := 2*f.At.Milliseconds() + 1
	if shown {
		if d.unanswered == 0 {
			d.noteProgress()
		}
		timestamp, d.backlog, d.unanswered, d.unwrittenImages = timestamp-1, d.backlog+1, d.unanswered+1, d.unwrittenImages+1
	}
	data := f.Data
	for i, size := range f.Layers { // FFmpeg would show each layer of a superframe
		if i == len(f.Layers)-1 {
			data = data[:size]
			break
		}
		d.unwritten, data = appendIVFFrame(d.unwritten, f.Codec, data[:size], timestamp|1), data[size:]
	}
	d.unwritten = appendIVFFrame(d.unwritten, f.Codec, data, timestamp)
}

// flush writes the added frames.
func (d *decoder) flush() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// findFailure returns an error if the process has ended or hangs. reordering is the number of frames that it may hold.
func (d *decoder) findFailure(reordering int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasWritten := d.firstOutput > 0
	withholdsOutput := d.unanswered > reordering+2 && ffmpeg.IsHang(d.silence, hasWritten)
	refusesInput := d.isWriting && ffmpeg.IsHang(d.silence-d.silenceAtWrite, hasWritten)
	if d.err == nil && (withholdsOutput || refusesInput) {
		return errSilent
	}
	return d.err
}

// isBehind reports whether the decoder cannot keep up.
func (d *decoder) isBehind(now time.Duration, reordering int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	limit := maxBacklog
	if d.firstOutput == 0 || now-d.firstOutput < catchUpTime {
		limit = maxStartBacklog
	}
	return d.backlog > limit+reordering || len(d.unwritten) > maxUnwritten
}

func (d *decoder) hasCaughtUp(reordering int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.isWriting && len(d.unwritten) == 0 && (d.backlog <= reordering || d.silence >= idleAfter)
}

func (d *decoder) resetBacklog() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.backlog = 0
}

// stop kills the process. The decoder delivers no image afterwards. It may be nil, or have stopped before.
func (d *decoder) stop() {
	if d == nil || d.stopped {
		return
	}
	d.slot.mu.Lock()
	defer d.slot.mu.Unlock()
	d.stopped = true
	close(d.quit)
}

// imageSlot holds the newest image of a video.
type imageSlot struct {
	mu    sync.Mutex
	image Image
}

// swap stores a decoder's image, and returns one that the decoder may overwrite, or nil.
func (s *imageSlot) swap(from *decoder, next *image.YCbCr) (spare *image.YCbCr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from.stopped {
		return next
	}
	spare, s.image = s.image.YCbCr, Image{YCbCr: next, Serial: from.group.serial.Add(1), Decoded: time.Now()}
	return spare
}

func (s *imageSlot) view(use func(Image)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.image.YCbCr != nil {
		use(s.image)
	}
	return s.image.YCbCr != nil
}

// ivfRate is the rate of the timestamps, in Hz: twice the milliseconds.
const ivfRate = 2000

var fourCCs = map[string]string{frames.VP8: "VP80", frames.VP9: "VP90", frames.AV1: "AV01", frames.H264: "H264"}

func appendIVFHeader(b []byte, codec string, size image.Point) []byte {
	b = append(append(b, "DKIF\x00\x00\x20\x00"...), fourCCs[codec]...)
	for _, field := range [...]int{size.X | size.Y<<16, ivfRate, 1, 0, 0} {
		b = binary.LittleEndian.AppendUint32(b, uint32(field))
	}
	return b
}

// appendIVFFrame also converts H.264 to a byte stream, by replacing the length of each NAL unit with a start code.
func appendIVFFrame(b []byte, codec string, data []byte, timestamp int64) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(data)))
	b = binary.LittleEndian.AppendUint64(b, uint64(timestamp))
	at := len(b)
	b = append(b, data...)
	for codec == frames.H264 && at < len(b) {
		size := binary.BigEndian.Uint32(b[at:])
		binary.BigEndian.PutUint32(b[at:], 1)
		at += 4 + int(size)
	}
	return b
}
