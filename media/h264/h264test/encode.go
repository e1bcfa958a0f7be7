package h264test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Length is the number of frames that Generate encodes.
const Length = 175

// The frames have 128x64 pixels before they are scaled. Their top and bottom quarters show the frame's number in bars.
const (
	width, height = 128, 64
	bars          = 8
	dark, light   = 32, 224
)

// Generate encodes a stream of tiny frames. The seed chooses the encoder's settings, up to one change of them, the
// parameter sets, the framing and the start. Key frames are at most 20 frames apart.
func Generate(tb testing.TB, seed uint64) *Stream {
	tb.Helper()
	r := rand.New(rand.NewPCG(seed, 0))
	sar := choose(r, [2]int{1, 1}, [2]int{1, 1}, [2]int{64, 45}, [2]int{10, 11}, [2]int{3, 4})
	s := &Stream{Aspect: float64(width*sar[0]) / float64(height*sar[1])}
	for _, end := range choose(r, []int{Length}, []int{Length}, []int{40 + r.IntN(100), Length}) {
		var raw []byte
		for n := len(s.Frames); n < end; n++ {
			raw = appendImage(raw, n)
		}
		filter := fmt.Sprintf("scale=%s,setsar=%d/%d,format=yuv420p", choose(r, "128:64", "128:64", "144:72"), sar[0], sar[1])
		params := drawParams(r)
		s.Coding += fmt.Sprintf("until %d: %s, %s", end, filter, params)
		frames, sps, pps := splitFLV(runFFmpeg(tb, raw, "-f", "rawvideo", "-pixel_format", "gray", "-video_size", "128x64", "-i", "-",
			"-vf", filter, "-c:v", "libx264", "-preset", "veryfast", "-threads", "1", "-x264-params", params, "-f", "flv", "-"))
		s.addSegment(r, frames, sps, pps)
	}
	s.finish(r)
	return s
}

func drawParams(r *rand.Rand) string {
	bFrames := choose(r, 0, 0, 1, 2, 3, 5)
	return strings.Join([]string{
		fmt.Sprintf("qp=24:scenecut=0:keyint=%d:bframes=%d:b-adapt=0:sps-id=%d", 10+r.IntN(11), bFrames, choose(r, 0, 0, 3, 14)),
		choose(r, "b-pyramid=none", "b-pyramid=normal"),
		choose(r, "ref=1", "ref=3"),
		choose(r, "open-gop=0", "open-gop=1", "intra-refresh=1"),
		choose(r, "slices=1", "slices=1", "slices=2", "slices=4", "slice-max-size=150"),
		choose(r, "cabac=1", "cabac=0:8x8dct=0:weightp=0"),
		choose(r, "interlaced=0", "interlaced=0", "interlaced=0", "tff=1", "fake-interlaced=1"),
	}, ":")
}

func appendImage(raw []byte, number int) []byte {
	for y := range height {
		for x := range width {
			switch {
			case y >= height/4 && y < height*3/4:
				raw = append(raw, byte((x+2*number)*(y+3)/4))
			case (number+1)>>(x*bars/width)&1 == 1:
				raw = append(raw, light)
			default:
				raw = append(raw, dark)
			}
		}
	}
	return raw
}

// splitFLV returns the frames of an FLV file that has only H.264, and its parameter sets.
func splitFLV(flv []byte) (frames []Frame, sps, pps []byte) {
	const fileHeader, tagHeader, tagTrailer, videoTag, videoHeader = 13, 11, 4, 9, 5
	read24 := func(b []byte) int { return int(b[0])<<16 | int(b[1])<<8 | int(b[2]) }
	first := 0 // the time of the first frame, in milliseconds
	for flv = flv[fileHeader:]; len(flv) > 0; flv = flv[tagHeader+read24(flv[1:])+tagTrailer:] {
		tag := flv[tagHeader:][:read24(flv[1:])]
		switch data := tag[videoHeader:]; {
		case flv[0] != videoTag:
		case tag[1] == 0: // AVCDecoderConfigurationRecord
			sps = data[8:][:binary.BigEndian.Uint16(data[6:])]
			data = data[8+len(sps)+1:]
			pps = data[2:][:binary.BigEndian.Uint16(data)]
		case tag[1] == 1:
			millis := read24(flv[4:]) + read24(tag[2:])
			if len(frames) == 0 {
				first = millis
			}
			f := Frame{Number: (millis - first) / int(Interval.Milliseconds()), Key: tag[0]>>4 == 1}
			for ; len(data) > 0; data = data[4+binary.BigEndian.Uint32(data):] {
				f.Units = append(f.Units, slices.Clone(data[4:][:binary.BigEndian.Uint32(data)]))
			}
			frames = append(frames, f)
		}
	}
	return frames, sps, pps
}

// runFFmpeg returns FFmpeg's output. Messages about frames that cannot be decoded are no failure.
func runFFmpeg(tb testing.TB, input []byte, args ...string) []byte {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), "ffmpeg", append([]string{"-loglevel", "error", "-max_error_rate", "1"}, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("ffmpeg %s (install it with `make ffmpeg`): %v: %.2000s", strings.Join(args, " "), err, &stderr)
	}
	return out
}
