// Package livetest has a fake FFmpeg for the tests of live pictures. It works in virtual time.
package livetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"io"
	"slices"
	"strconv"
	"sync"

	"dragoman/media/ffmpeg"
)

// The parameter sets of the fake video, which has 1280x720 pixels whatever the picture's size. Its slices cannot be decoded.
var (
	SPS = []byte{
		0x67, 0x42, 0xc0, 0x1f, 0xda, 0x01, 0x40, 0x16, 0xe8, 0x40, 0x00, 0x00, 0x03, 0x00, 0x40, 0x00, 0x00, 0x0c, 0xa3, 0xc6, 0x0c, 0xa8,
	}
	PPS = []byte{0x68, 0xce, 0x0f, 0xc8}
)

// Kind is the task of a process.
type Kind int

// The kinds. A decoder reads its input and writes nothing.
const (
	VideoEncoder Kind = iota
	AudioEncoder
	Decoder
)

// FFmpeg starts fake processes. Its zero value is ready, and its methods are safe for concurrent use.
type FFmpeg struct {
	// OnImage and OnAudio, if set, get the encoders' input, which is valid only during the call.
	OnImage func(*image.YCbCr)
	OnAudio func(pcm []byte)

	mu      sync.Mutex
	running []*process
	starved chan struct{} // closed at the end of the starvation; nil: none
}

// Start is an ffmpeg.StartFunc for a test that needs no control over the processes.
func Start(job ffmpeg.Job) (ffmpeg.Process, error) { return new(FFmpeg).Start(job) }

// Start is an ffmpeg.StartFunc.
func (f *FFmpeg) Start(job ffmpeg.Job) (ffmpeg.Process, error) {
	p := &process{parent: f, kind: Decoder, ended: make(chan struct{}), hung: make(chan struct{})}
	p.output, p.sink = io.Pipe()
	switch {
	case slices.Contains(job.Args, "libx264"), slices.Contains(job.Args, "libvpx"):
		p.kind, p.isVP8 = VideoEncoder, slices.Contains(job.Args, "libvpx")
	case slices.Contains(job.Args, "aac"):
		p.kind = AudioEncoder
		p.rate, _ = strconv.Atoi(job.Args[slices.Index(job.Args, "-b:a")+3])
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = append(f.running, p)
	return p, nil
}

func (f *FFmpeg) find(kind Kind) []*process {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.running), func(p *process) bool { return p.kind != kind })
}

// Count returns the number of processes of a kind that have not been closed.
func (f *FFmpeg) Count(kind Kind) int { return len(f.find(kind)) }

// Kill makes the processes of a kind die.
func (f *FFmpeg) Kill(kind Kind) {
	for _, p := range f.find(kind) {
		p.end(errors.New("FFmpeg failed: signal: killed"))
	}
}

// Hang makes the processes of a kind stop reading.
func (f *FFmpeg) Hang(kind Kind) {
	for _, p := range f.find(kind) {
		p.hanging.Do(func() { close(p.hung) })
	}
}

// Starve makes all processes, also later ones, wait for a CPU until end is called.
func (f *FFmpeg) Starve() (end func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.starved = make(chan struct{})
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		close(f.starved)
		f.starved = nil
	}
}

func (f *FFmpeg) findStarvation() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.starved
}

type process struct {
	parent          *FFmpeg
	kind            Kind
	output          *io.PipeReader
	sink            *io.PipeWriter
	ended, hung     chan struct{}
	ending, hanging sync.Once
	err             error

	isVP8                 bool
	size                  image.Point
	millis                uint32 // of the next frame
	rate, samples, frames int
}

func (p *process) Read(b []byte) (int, error) { return p.output.Read(b) }

func (p *process) Activity() ffmpeg.Activity {
	return ffmpeg.Activity{Busy: p.parent.findStarvation() != nil}
}

// Write expects a video encoder's IVF header, each frame header and each frame in a call of its own.
func (p *process) Write(b []byte) (int, error) {
	if starved := p.parent.findStarvation(); starved != nil {
		select {
		case <-starved:
		case <-p.ended:
		}
	}
	select {
	case <-p.hung:
		<-p.ended
		return 0, io.ErrClosedPipe
	case <-p.ended:
		return 0, io.ErrClosedPipe
	default:
	}
	var out []byte
	switch p.kind {
	case VideoEncoder:
		if out = p.encodeVideo(b); out == nil {
			return len(b), nil
		}
	case AudioEncoder:
		out = p.encodeAudio(b)
	case Decoder:
		return len(b), nil
	}
	_, err := p.sink.Write(out)
	return len(b), err
}

const flvHeader = "FLV\x01\x05\x00\x00\x00\x09"

func appendTag(out []byte, kind byte, millis uint32, body []byte) []byte {
	out = binary.BigEndian.AppendUint32(append(out, 0, 0, 0, 0), uint32(kind)<<24|uint32(len(body)))
	return append(append(binary.BigEndian.AppendUint32(out, millis<<8|millis>>24), 0, 0, 0), body...)
}

func (p *process) encodeVideo(b []byte) []byte {
	const frameHeader = 12
	switch {
	case p.size.X == 0:
		p.size = image.Pt(int(binary.LittleEndian.Uint16(b[12:])), int(binary.LittleEndian.Uint16(b[14:])))
		if p.isVP8 {
			return bytes.Replace(b, []byte("I420"), []byte("VP80"), 1)
		}
		start := []byte{0x17, 0, 0, 0, 0, 1, 0x42, 0xc0, 0x1f, 0xff, 0xe1, 0, byte(len(SPS))}
		return appendTag([]byte(flvHeader), 9, 0, slices.Concat(start, SPS, []byte{1, 0, byte(len(PPS))}, PPS))
	case len(b) == frameHeader:
		p.millis = binary.LittleEndian.Uint32(b[4:])
		return nil
	}
	if luma := p.size.X * p.size.Y; p.parent.OnImage != nil {
		p.parent.OnImage(&image.YCbCr{
			Y: b[:luma], Cb: b[luma : luma*5/4], Cr: b[luma*5/4:], YStride: p.size.X, CStride: p.size.X / 2,
			SubsampleRatio: image.YCbCrSubsampleRatio420, Rect: image.Rectangle{Max: p.size},
		})
	}
	p.frames++
	isKey := p.frames == 1 || p.millis%2 == 1
	if p.isVP8 {
		return p.encodeVP8(isKey)
	}
	body := []byte{0x27, 1, 0, 0, 0, 0, 0, 0, 16, 0x41, 0x9a}
	if isKey {
		body[0], body[9], body[10] = 0x17, 0x65, 0x88
	}
	return appendTag(nil, 9, p.millis, append(body, bytes.Repeat([]byte{0x84}, 14)...))
}

// encodeVP8 returns an IVF frame with the header of a VP8 frame (RFC 6386, 9.1), and no valid data.
func (p *process) encodeVP8(isKey bool) []byte {
	frame := binary.LittleEndian.AppendUint32([]byte{0x11, 0, 0, 0x9d, 0x01, 0x2a}, uint32(p.size.X|p.size.Y<<16))
	frame = append(frame, make([]byte, 14)...)
	if isKey {
		frame[0] = 0x10
	}
	return append(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, uint32(len(frame))), uint64(p.millis)), frame...)
}

func (p *process) encodeAudio(pcm []byte) (out []byte) {
	if p.parent.OnAudio != nil {
		p.parent.OnAudio(pcm)
	}
	if p.samples == 0 {
		out = []byte(flvHeader)
	}
	for p.samples += len(pcm) / 2; (p.frames+1)*1024 <= p.samples*p.rate/48000; p.frames++ {
		out = appendTag(out, 8, uint32(p.frames*1024_000/p.rate), []byte{0xaf, 1, 0x01, 0x18, 0x20, 0x07}) // mono silence
	}
	return out
}

func (p *process) end(err error) {
	p.ending.Do(func() {
		p.err = err
		close(p.ended)
		_ = p.sink.Close() // it cannot fail
	})
}

func (p *process) Close() error {
	p.end(nil)
	p.parent.mu.Lock()
	defer p.parent.mu.Unlock()
	p.parent.running = slices.DeleteFunc(p.parent.running, func(o *process) bool { return o == p })
	return p.err
}
