package live

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"dragoman/media/ffmpeg"
)

const (
	// maxCanvases is the number of raw frames that may wait for an encoder. The clock drops further ones.
	maxCanvases = 3
	// These sizes are in bytes.
	ivfHeader, ivfFrameHeader = 32, 12
	maxFrameSize              = 1 << 24
)

// videoStream passes canvases through a video encoder.
type videoStream struct {
	picture      *Picture
	cfg          RenditionConfig
	rate         frameRate
	queue        chan queuedCanvas
	pending      atomic.Int32 // canvases that are queued or being written
	isRunning    atomic.Bool  // the present process has delivered a frame
	keyRequested atomic.Bool

	// The picture's lock guards these.
	lastKey  time.Duration
	needsKey bool  // regardless of minKeyDistance
	next     int64 // the number of the earliest frame that the stream takes
}

type queuedCanvas struct {
	*canvas
	frame int64
	key   bool
}

func newVideoStream(p *Picture, cfg RenditionConfig) *videoStream {
	return &videoStream{picture: p, cfg: cfg, rate: frameRate(p.cfg.Encoding.FrameRate), queue: make(chan queuedCanvas, maxCanvases)}
}

// enqueue needs the picture's lock, and a free place in the queue.
func (v *videoStream) enqueue(c queuedCanvas) {
	c.users.Add(1)
	v.pending.Add(1)
	v.next = c.frame + int64(max(v.cfg.FrameStep, 1))
	v.queue <- c
}

func (v *videoStream) release(c queuedCanvas) {
	c.users.Add(-1)
	v.pending.Add(-1)
}

func (v *videoStream) discardQueue() {
	for len(v.queue) > 0 {
		v.release(<-v.queue)
	}
}

// describeJob returns an encoder whose key frames are the first frame and those with odd timestamps.
func (v *videoStream) describeJob() ffmpeg.Job {
	canvas := v.picture.cfg.Encoding
	args := slices.Concat(directInput, []string{
		"-f", "ivf", "-i", "pipe:0", "-fps_mode", "passthrough", "-enc_time_base", "1/1000", "-force_key_frames", "expr:mod(round(t*1000),2)",
	})
	if v.cfg.Width != canvas.Width || v.cfg.Height != canvas.Height {
		args = append(args, "-vf", fmt.Sprintf("scale=%d:%d:flags=area", v.cfg.Width, v.cfg.Height))
	}
	e := canvas
	e.VideoBitrate, e.FrameRate = v.cfg.Bitrate, max(canvas.FrameRate/max(v.cfg.FrameStep, 1), 1)
	switch {
	case v.cfg.Codec == VP8:
		args = slices.Concat(args, vp8Args(e), ivfOutput)
	case v.picture.cfg.Interactive:
		args = slices.Concat(args, x264Args(e), []string{"-bufsize", formatShortBuffer(e)}, flvOutput)
	default:
		args = slices.Concat(args, x264Args(e), flvOutput)
	}
	return ffmpeg.Job{Priority: ffmpeg.Encoder, InputBuffer: canvas.Width * canvas.Height * 3 / 2, Args: args}
}

// formatShortBuffer returns a buffer size with which no frame takes more than 0.3 s on a line of the encoding's bitrate.
func formatShortBuffer(e ffmpeg.Encoding) string { return fmt.Sprint(e.VideoBitrate*3/10, "k") }

func vp8Args(e ffmpeg.Encoding) []string {
	return []string{
		"-c:v", "libvpx", "-deadline", "realtime", "-cpu-used", "-12", "-lag-in-frames", "0", "-g", "1000000", "-static-thresh", "1",
		"-b:v", fmt.Sprint(e.VideoBitrate, "k"), "-bufsize", formatShortBuffer(e), "-qmin", "10", "-qmax", "60", "-max-intra-rate", "600",
	}
}

func x264Args(e ffmpeg.Encoding) []string {
	rate := fmt.Sprint(e.VideoBitrate, "k")
	params := fmt.Sprintf("%s:subme=1:keyint=infinite:fps=%d:force-cfr=1:colormatrix=bt470bg", ffmpeg.X264Tools(e.Profile), e.FrameRate)
	return []string{
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-profile:v", e.Profile, "-x264-params", params,
		"-forced-idr", "1", "-crf", "25", "-maxrate", rate, "-bufsize", rate,
	}
}

// feed writes IVF with raw frames and timestamps in milliseconds. origin is the number of the first frame.
func (v *videoStream) feed(ctx context.Context, w io.Writer, origin *atomic.Int64) error {
	e := v.picture.cfg.Encoding
	header := []byte("DKIF\x00\x00\x20\x00I420")
	for _, field := range []int{e.Width | e.Height<<16, 1000, 1, 0, 0} {
		header = binary.LittleEndian.AppendUint32(header, uint32(field))
	}
	_, err := w.Write(header)
	for first := true; err == nil; first = false {
		var c queuedCanvas
		select {
		case <-ctx.Done():
			return nil
		case c = <-v.queue:
		}
		if first {
			origin.Store(c.frame)
		}
		millis := v.rate.time(c.frame-origin.Load()).Milliseconds() &^ 1
		if c.key && !first {
			millis++
		}
		header = binary.LittleEndian.AppendUint32(header[:0], uint32(len(c.pixels)))
		if _, err = w.Write(binary.LittleEndian.AppendUint64(header, uint64(millis))); err == nil {
			_, err = w.Write(c.pixels)
		}
		v.release(c)
	}
	return err
}

func (v *videoStream) receive(output io.Reader, origin *atomic.Int64) error {
	defer v.isRunning.Store(false)
	if v.cfg.Codec == VP8 {
		return v.receiveVP8(output, origin)
	}
	r := flvReader{r: output}
	var sets [][]byte
	for {
		tag, err := r.next(flvVideo)
		switch {
		case err != nil:
		case tag[1] == flvConfig:
			sets, err = parseParameterSets(tag[5:])
		case tag[1] == flvFrame:
			err = v.emitH264(v.rate.time(origin.Load()+v.rate.nearest(r.elapsed)), tag[5:], sets)
		}
		if err != nil {
			return err
		}
	}
}

// receiveVP8 reads IVF with timestamps in milliseconds.
func (v *videoStream) receiveVP8(r io.Reader, origin *atomic.Int64) error {
	var h [ivfHeader]byte
	_, err := io.ReadFull(r, h[:])
	for err == nil {
		if _, err = io.ReadFull(r, h[:ivfFrameHeader]); err != nil {
			break
		}
		size, elapsed := binary.LittleEndian.Uint32(h[:]), time.Duration(binary.LittleEndian.Uint64(h[4:]))*time.Millisecond
		if size == 0 || size > maxFrameSize {
			return fmt.Errorf("invalid frame size %d from FFmpeg", size)
		}
		data := make([]byte, size)
		if _, err = io.ReadFull(r, data); err == nil {
			v.emit(Frame{Time: v.rate.time(origin.Load() + v.rate.nearest(elapsed)), VP8: data, Key: data[0]&1 == 0})
		}
	}
	return fmt.Errorf("cannot read FFmpeg's output: %w", err)
}

func (v *videoStream) emit(f Frame) {
	v.isRunning.Store(true)
	v.picture.frames.Add(1)
	v.cfg.Sink(f)
}

func (v *videoStream) emitH264(at time.Duration, sample []byte, sets [][]byte) error {
	var units h264.AVCC
	if err := units.Unmarshal(sample); err != nil {
		return fmt.Errorf("invalid frame from FFmpeg: %w", err)
	}
	// Only slices remain, and not x264's SEI with its version and options.
	f := Frame{Time: at, Key: h264.IsRandomAccess(units), NALUs: slices.DeleteFunc(units, func(u []byte) bool {
		return len(u) == 0 || h264.NALUType(u[0]&0x1f) > h264.NALUTypeIDR
	})}
	if f.Key {
		f.NALUs = slices.Concat(sets, f.NALUs)
	}
	v.emit(f)
	return nil
}

// parseParameterSets returns the SPS and the PPS of an AVCDecoderConfigurationRecord that has one of each.
func parseParameterSets(record []byte) (sets [][]byte, err error) {
	rest := record[min(5, len(record)):]
	for range 2 {
		if len(rest) < 3 || rest[0]&0x1f != 1 || len(rest) < 3+int(binary.BigEndian.Uint16(rest[1:])) {
			return nil, errors.New("invalid parameter sets from FFmpeg")
		}
		end := 3 + int(binary.BigEndian.Uint16(rest[1:]))
		sets, rest = append(sets, rest[3:end:end]), rest[end:]
	}
	return sets, nil
}
