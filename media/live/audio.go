package live

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/ffmpeg"
	"dragoman/media/live/source"
)

const (
	aacFrame = 1024 // samples
	// audioQueue is the number of frames of the mix, of 20 ms each, that may wait for the encoder. Further ones become silence.
	audioQueue = 25
	// maxSilence is the longest gap in the mix that is filled. The timestamps jump over a longer one.
	maxSilence = 10 * time.Second
)

// audioStream passes the mix through an AAC encoder.
type audioStream struct {
	picture *Picture
	queue   chan pcmFrame
	next    time.Duration // the end of the latest emitted frame

	mu    sync.Mutex
	jumps []jump // in the input that the encoder has not yet answered, which its pipe bounds
}

// jump is a gap that was not filled.
type jump struct {
	at     time.Duration // in the process's input
	length time.Duration
}

type pcmFrame struct {
	at      time.Duration
	samples []byte
}

func newAudioStream(p *Picture) *audioStream {
	return &audioStream{picture: p, queue: make(chan pcmFrame, audioQueue)}
}

// push is source.Config.WriteAudio.
func (a *audioStream) push(at time.Time, pcm []int16) {
	f := pcmFrame{at: at.Sub(a.picture.start), samples: make([]byte, 2*len(pcm))}
	for i, sample := range pcm {
		binary.LittleEndian.PutUint16(f.samples[2*i:], uint16(sample))
	}
	select {
	case a.queue <- f:
	default:
		a.picture.dropped.Add(1)
	}
}

func (a *audioStream) discardQueue() {
	for len(a.queue) > 0 {
		<-a.queue
	}
	a.jumps = nil
}

func (a *audioStream) describeJob() ffmpeg.Job {
	input := []string{"-f", "s16le", "-ar", strconv.Itoa(source.SampleRate), "-ac", "1", "-i", "pipe:0"}
	return ffmpeg.Job{Priority: ffmpeg.Encoder, Args: slices.Concat(directInput, input, aacArgs(a.picture.cfg.Encoding), flvOutput)}
}

func aacArgs(e ffmpeg.Encoding) []string {
	return []string{"-c:a", "aac", "-aac_coder", "fast", "-b:a", fmt.Sprint(e.AudioBitrate, "k"), "-ar", strconv.Itoa(e.SampleRate)}
}

// measureSamples returns the duration of samples, without an overflow after days.
func measureSamples(n int64, rate int) time.Duration {
	return time.Duration(n/int64(rate))*time.Second + time.Duration(n%int64(rate))*time.Second/time.Duration(rate)
}

// feed writes contiguous samples, so that their count gives the time. origin is the time of the first one.
func (a *audioStream) feed(ctx context.Context, w io.Writer, origin *atomic.Int64) error {
	var skipped time.Duration
	for written := int64(0); ; {
		var f pcmFrame
		select {
		case <-ctx.Done():
			return nil
		case f = <-a.queue:
		}
		if written == 0 {
			origin.Store(int64(a.chooseOrigin(f.at)))
		}
		position := measureSamples(written, source.SampleRate)
		gap := f.at - time.Duration(origin.Load()) - skipped - position
		switch length := measureSamples(int64(len(f.samples)/2), source.SampleRate); {
		case gap > maxSilence:
			skipped += gap
			a.addJump(jump{position, gap})
		case gap > length/2:
			f.samples = append(make([]byte, 2*(gap*source.SampleRate/time.Second)), f.samples...)
		case gap < -length/2:
			continue
		}
		if _, err := w.Write(f.samples); err != nil {
			return err
		}
		written += int64(len(f.samples) / 2)
	}
}

func (a *audioStream) addJump(j jump) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.jumps = append(a.jumps, j)
}

// takeJumps removes the jumps up to a position in the input, and returns their length.
func (a *audioStream) takeJumps(until time.Duration) (length time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.jumps) > 0 && a.jumps[0].at <= until {
		length, a.jumps = length+a.jumps[0].length, a.jumps[1:]
	}
	return length
}

// chooseOrigin lets a successor continue at the end of its predecessor's output. Some players ignore a hole in the audio,
// and would then lose the lip sync.
func (a *audioStream) chooseOrigin(first time.Duration) time.Duration {
	if a.next > 0 && first-a.next <= maxSilence {
		return a.next
	}
	return max(first, 0)
}

// receive omits a process's first frame, which has only the encoder's delay, and so keeps the lip sync.
func (a *audioStream) receive(output io.Reader, origin *atomic.Int64) error {
	r := flvReader{r: output}
	rate := a.picture.cfg.Encoding.SampleRate
	var skipped time.Duration
	for samples := int64(-aacFrame); ; {
		tag, err := r.next(flvAudio)
		if err != nil {
			return err
		}
		if tag[1] != flvFrame {
			continue
		}
		position := measureSamples(samples, rate)
		if samples += aacFrame; position < 0 {
			continue
		}
		skipped += a.takeJumps(position)
		start := time.Duration(origin.Load()) + skipped
		a.next = start + measureSamples(samples, rate)
		if at := start + position; time.Since(a.picture.start)-at <= maxSilence {
			a.picture.emit(Frame{Time: at, AAC: tag[2:]})
		} else { // it would land in a much later segment
			a.picture.dropped.Add(1)
		}
	}
}
