package h264test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Damaged is the Number of an image that equals no frame of the stream.
const Damaged = -1

// Image is a decoded frame.
type Image struct {
	Number int // of the Frame, or Damaged
	At     time.Duration
}

// AppendAnnexB appends NAL units as a byte stream.
func AppendAnnexB(b []byte, units ...[]byte) []byte {
	for _, nal := range units {
		b = append(append(b, 0, 0, 0, 1), nal...)
	}
	return b
}

// Decodable returns the Numbers of the frames that FFmpeg decodes in full from Frames[from:to], if it also has the
// parameter sets of the earlier frames.
func (s *Stream) Decodable(tb testing.TB, from, to int) (numbers []int) {
	tb.Helper()
	if from == 0 { // identify checks that FFmpeg decodes the whole stream
		for _, f := range s.Frames[:to] {
			numbers = append(numbers, f.Number)
		}
		return slices.Sorted(slices.Values(numbers))
	}
	for _, image := range s.DecodeAnnexB(tb, s.excerpt(from, to)) {
		if image.Number != Damaged {
			numbers = append(numbers, image.Number)
		}
	}
	return numbers
}

func (s *Stream) excerpt(from, to int) (b []byte) {
	for i, f := range s.Frames[:to] {
		for _, nal := range f.Units {
			if i >= from || isSet(nal) {
				b = AppendAnnexB(b, nal)
			}
		}
	}
	return b
}

// DecodeAnnexB returns the images that FFmpeg decodes from a byte stream, and identifies them by their checksums.
func (s *Stream) DecodeAnnexB(tb testing.TB, b []byte) []Image {
	tb.Helper()
	return s.identify(tb, b, "-f", "h264", "-i", "-")
}

// DecodeFile is like DecodeAnnexB for a container, whose times it keeps.
func (s *Stream) DecodeFile(tb testing.TB, path string) []Image {
	tb.Helper()
	return s.identify(tb, nil, "-copyts", "-i", path)
}

func (s *Stream) identify(tb testing.TB, input []byte, args ...string) (images []Image) {
	tb.Helper()
	if s.truth == nil {
		sums, _ := decodeChecksums(tb, s.excerpt(0, len(s.Frames)), "-f", "h264", "-i", "-")
		s.truth = map[string]int{}
		for number, sum := range sums {
			s.truth[sum] = number
		}
		if len(s.truth) != len(s.Frames) {
			tb.Fatalf("FFmpeg decodes %d different frames of %d: %v", len(s.truth), len(s.Frames), s)
		}
	}
	sums, times := decodeChecksums(tb, input, args...)
	for i, sum := range sums {
		number, ok := s.truth[sum]
		if !ok {
			number = Damaged
		}
		images = append(images, Image{number, times[i]})
	}
	return images
}

func decodeChecksums(tb testing.TB, input []byte, args ...string) (sums []string, times []time.Duration) {
	tb.Helper()
	output := strings.Fields("-an -autoscale 0 -fps_mode passthrough -enc_time_base 1/1000 -f framemd5 -")
	for line := range strings.Lines(string(runFFmpeg(tb, input, slices.Concat([]string{"-threads", "1"}, args, output)...))) {
		if fields := strings.Fields(strings.ReplaceAll(line, ",", " ")); fields[0] == "0" {
			millis, _ := strconv.Atoi(fields[2]) // FFmpeg writes a number
			sums, times = append(sums, fields[5]), append(times, time.Duration(millis)*time.Millisecond)
		}
	}
	return sums, times
}

// Blank is the result of ReadNumbers for an image without light bars.
const Blank = -2

// ReadNumbers returns the Number that each frame of a transcoded file shows, or Damaged or Blank. The stream's video
// must be centered in the file's, have its full width, and have the height that follows from Aspect.
func (s *Stream) ReadNumbers(tb testing.TB, path string) (numbers []int) {
	tb.Helper()
	const rows, samples, tolerance = 16, 4, 50 // samples per bar
	filter := fmt.Sprintf("crop=iw:iw/%f,scale=%d:%d:flags=area,format=gray", s.Aspect, bars*samples, rows)
	pixels := runFFmpeg(tb, nil, "-i", path, "-an", "-vf", filter, "-fps_mode", "passthrough", "-f", "rawvideo", "-")
	readRow := func(row []byte) (code int) {
		for bar := range bars {
			switch value := row[bar*samples+samples/2]; {
			case value > light-tolerance:
				code |= 1 << bar
			case value > dark+tolerance:
				return -1
			}
		}
		return code
	}
	for image := range slices.Chunk(pixels, bars*samples*rows) {
		switch top, bottom := readRow(image[bars*samples:]), readRow(image[bars*samples*(rows-2):]); {
		case top != bottom || top < 0:
			numbers = append(numbers, Damaged)
		case top == 0:
			numbers = append(numbers, Blank)
		default:
			numbers = append(numbers, top-1)
		}
	}
	return numbers
}
