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
	"dragoman/media/scene"
)

const (
	// maxCanvases is the number of raw frames that may wait for the encoder. The clock drops further ones.
	maxCanvases    = 3
	ivfFrameHeader = 12 // bytes
)

// videoStream passes canvases through an H.264 encoder.
type videoStream struct {
	picture   *Picture
	rate      frameRate
	queue     chan *canvas // composed
	free      chan *canvas // written
	isRunning atomic.Bool  // the present process has delivered a frame

	// Only the clock uses these.
	spare    []*canvas
	canvases int
}

func newVideoStream(p *Picture) *videoStream {
	return &videoStream{
		picture: p, rate: frameRate(p.cfg.Encoding.FrameRate), queue: make(chan *canvas, maxCanvases), free: make(chan *canvas, maxCanvases),
	}
}

// takeCanvas returns nil if all canvases wait for the encoder. It prefers the most recent one, which needs the fewest changes.
func (v *videoStream) takeCanvas() (c *canvas) {
	for len(v.free) > 0 {
		v.spare = append(v.spare, <-v.free)
	}
	if n := len(v.spare); n > 0 {
		c, v.spare = v.spare[n-1], v.spare[:n-1]
	} else if cfg := &v.picture.cfg; v.canvases < maxCanvases {
		c = newCanvas(scene.Look{Width: cfg.Encoding.Width, Height: cfg.Encoding.Height, Light: cfg.Light})
		v.canvases++
	}
	return c
}

func (v *videoStream) discardQueue() {
	for len(v.queue) > 0 {
		v.free <- <-v.queue
	}
}

// describeJob returns an encoder whose key frames are the first frame and those with odd timestamps.
func (v *videoStream) describeJob() ffmpeg.Job {
	e := v.picture.cfg.Encoding
	return ffmpeg.Job{Priority: ffmpeg.Encoder, InputBuffer: e.Width * e.Height * 3 / 2, Args: slices.Concat(directInput, []string{
		"-f", "ivf", "-i", "pipe:0", "-fps_mode", "passthrough", "-enc_time_base", "1/1000",
		"-forced-idr", "1", "-force_key_frames", "expr:mod(round(t*1000),2)",
	}, x264Args(e), flvOutput)}
}

func x264Args(e ffmpeg.Encoding) []string {
	rate := fmt.Sprint(e.VideoBitrate, "k")
	params := fmt.Sprintf("%s:subme=1:keyint=infinite:fps=%d:force-cfr=1:colormatrix=bt470bg", ffmpeg.X264Tools(e.Profile), e.FrameRate)
	return []string{
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-profile:v", e.Profile, "-x264-params", params,
		"-crf", "25", "-maxrate", rate, "-bufsize", rate,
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
		var c *canvas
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
		binary.LittleEndian.PutUint32(c.packet, uint32(len(c.packet)-ivfFrameHeader))
		binary.LittleEndian.PutUint64(c.packet[4:], uint64(millis))
		_, err = w.Write(c.packet)
		v.free <- c
	}
	return err
}

func (v *videoStream) receive(r *flvReader, origin *atomic.Int64) error {
	defer v.isRunning.Store(false)
	var sets [][]byte
	for {
		tag, err := r.next(flvVideo)
		switch {
		case err != nil:
		case tag[1] == flvConfig:
			sets, err = parseParameterSets(tag[5:])
		case tag[1] == flvFrame:
			err = v.emitFrame(v.rate.time(origin.Load()+v.rate.nearest(r.elapsed)), tag[5:], sets)
		}
		if err != nil {
			return err
		}
	}
}

func (v *videoStream) emitFrame(at time.Duration, sample []byte, sets [][]byte) error {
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
	v.isRunning.Store(true)
	v.picture.frames.Add(1)
	v.picture.emit(f)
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
