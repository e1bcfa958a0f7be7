//go:build long && !race

package capture

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/h264/h264test"
	"dragoman/media/recorder/capture/capturetest"
)

// frameRange is the frames that a capture gets without an interruption, as indexes of Stream.Frames.
type frameRange struct{ from, to int }

// H264_SEEDS=FIRST-LAST selects other seeds.
func TestGeneratedH264(t *testing.T) {
	first, last := 1, 30
	if from, to, ok := strings.Cut(os.Getenv("H264_SEEDS"), "-"); ok {
		first, _ = strconv.Atoi(from)
		last, _ = strconv.Atoi(to)
	}
	judged, sent := 0, 0
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, interruption := h264test.Generate(t, uint64(seed)), []string{"none", "loss", "pause"}[seed%3]
			t.Logf("%v; interruption: %s", s, interruption)
			var periods []frameRange
			dir := capture(t, func(r *rig) { periods = sendInterrupted(r.newEncoder(s), interruption) })
			var want [][]int
			for _, p := range periods {
				key := p.from + slices.IndexFunc(s.Frames[p.from:], func(f h264test.Frame) bool { return f.Key }) // where a receiver starts
				want = append(want, s.Decodable(t, key, p.to))
			}
			judged, sent = judged+len(slices.Concat(want...)), sent+len(s.Frames)
			x, _ := ReadIndex(dir)
			if gaps := videoGaps(x); interruption == "loss" != (len(gaps) > 0) {
				t.Errorf("gaps: %q", gaps)
			}
			checkCapturedH264(t, s, dir, x, slices.Concat(want...))
			checkComposedH264(t, s, dir, want)
		})
	}
	if sent > 5*h264test.Length && judged < sent/2 { // a single stream may need most of its frames to recover
		t.Errorf("the judge decodes only %d of %d frames", judged, sent)
	}
}

// sendInterrupted sends a stream, of which the capture gets the periods that it returns. The source changes its
// participant every 27 frames, so that a composition has to seek.
func sendInterrupted(e *encoder, interruption string) (periods []frameRange) {
	s, state := e.stream, live
	send := func(from, to int) {
		for i := from; i < to; i++ {
			if i%27 == 26 {
				e.Participant = bridge.NewParticipantID()
				e.set(absent, state)
			}
			e.sendFrames(i, i+1)
		}
	}
	skip := func(from, to int) (next int) { // next is the first frame from which all were sampled afterwards
		state = muted
		e.set(absent, state)
		send(from, to)
		state = live
		e.set(absent, state)
		for i, f := range s.Frames {
			if i < to || time.Duration(f.Number)*h264test.Interval < time.Since(e.r.start) {
				next = i + 1
			}
		}
		return next
	}
	cut, end := 85, len(s.Frames)
	for s.Frames[cut].HasSets() && s.Frames[cut].Key || s.Frames[cut-1].Key { // new parameter sets must not be lost
		cut++
	}
	from := skip(0, s.Start)
	send(s.Start, cut)
	switch interruption { // without marker bits, the frame before an interruption is not known to be complete
	case "loss":
		e.sendDamaged(cut)
		periods = []frameRange{{from, cut - 1}, {cut + 1, end}}
		send(cut+1, end)
	case "pause":
		periods = []frameRange{{from, cut - 1}, {skip(cut, cut+15), end}}
		send(cut+15, end)
	default:
		periods = []frameRange{{from, end}}
		send(cut, end)
	}
	time.Sleep(second) // virtual time
	return periods
}

// checkCapturedH264 checks that the files have the wanted frames, bit for bit, in order and at their times.
func checkCapturedH264(t *testing.T, s *h264test.Stream, dir string, x *Index, want []int) {
	t.Helper()
	var got []int
	for _, f := range x.Files {
		for _, image := range s.DecodeFile(t, filepath.Join(dir, f.Name)) {
			got = append(got, image.Number)
			isWanted := slices.Contains(want, image.Number) && !s.Framing.DecodeOrder
			if offset := f.Start + image.At - time.Duration(image.Number)*h264test.Interval; isWanted && offset.Abs() > 5*time.Millisecond {
				t.Errorf("frame %d is off by %v", image.Number, offset)
			}
		}
	}
	if !slices.Equal(slices.DeleteFunc(slices.Clone(got), func(n int) bool { return !slices.Contains(want, n) }), want) {
		t.Errorf("the files have the frames\n%v, want\n%v", got, want)
	}
}

// checkComposedH264 checks that a composition shows the wanted frames of each period at their times, and no damaged one.
func checkComposedH264(t *testing.T, s *h264test.Stream, dir string, want [][]int) {
	t.Helper()
	shown := s.ReadNumbers(t, compose(t, dir, ComposeOptions{Format: MP4, Layout: Single, Width: 160, Height: 160, FrameRate: 25}))
	tolerance := 0
	if s.Framing.DecodeOrder {
		tolerance = 5 // the number of B-frames
	}
	var missing []int
	for i, numbers := range want {
		if i+1 < len(want) { // a short scene gives way to the next one
			numbers = numbers[:max(len(numbers)-int(minScene/h264test.Interval)-6, 0)]
		}
		for _, n := range numbers[min(tolerance, len(numbers)):] {
			if shown[n] < 0 || max(shown[n]-n, n-shown[n]) > tolerance {
				missing = append(missing, n)
			}
		}
	}
	if len(missing) > 0 || slices.Contains(shown, h264test.Damaged) {
		t.Errorf("the composition lacks the frames %v, or has damaged ones: %v", missing, shown)
	}
}

// The stream passes through package forward, shares its file with audio, and is cut off like a crash.
func TestBFramesStayInSync(t *testing.T) {
	s, audio := h264test.Generate(t, 3), capturetest.Audio(t, 1000)
	if s.Frames[0].SendAt == 0 {
		t.Fatalf("the stream has no B-frames: %v", s)
	}
	s.Packetize(plainFraming)
	dir := capture(t, func(r *rig) {
		p := r.publish("Ann", bridge.Camera, live, live)
		p.Send(clipStream("opus", audio))
		p.SendH264(s, true)
	})
	x, _ := ReadIndex(dir)
	file := filepath.Join(dir, x.Files[0].Name)
	os.Truncate(file, x.Files[0].Size*9/10)
	x, err := Repair(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := s.Decodable(t, 0, len(s.Frames))[:110]
	checkCapturedH264(t, s, dir, x, want)
	checkComposedH264(t, s, dir, [][]int{want})
	for _, path := range []string{file, filepath.Join(dir, "out-single.mp4")} {
		beeps := capturetest.Beeps(t, path, 1000, 0, 4*second)
		if len(beeps) != 2 || (beeps[1]-capturetest.Period-capturetest.SignalAt).Abs() > 40*time.Millisecond {
			t.Errorf("%s: beeps at %v", filepath.Base(path), beeps)
		}
	}
}

// The frames have 360x288 pixels, and show a circle at 16:9.
func TestAnamorphicCircleStaysRound(t *testing.T) {
	const graph = "color=s=512x288:d=0.04,geq=lum='if(lt(hypot(X-256,Y-144),100),235,100)':cb=128:cr=128,scale=360:288,setsar=64/45"
	key := capturetest.FFmpeg(t, "-filter_complex", graph, "-pix_fmt", "yuv420p", "-c:v", "libx264", "-f", "h264", "-")
	dir := capture(t, func(r *rig) {
		r.publish("Ann", bridge.Camera, absent, live).Send(clipStream("H264", capturetest.Clip{Interval: second / 5, Frames: [][]byte{key}}))
		time.Sleep(second) // virtual time
	})
	img := capturetest.Frame(t, compose(t, dir, ComposeOptions{Format: MP4, Layout: Grid, Width: 512, Height: 288}), second/2, 512, 288)
	for _, p := range [][3]int{{256 - 95, 144, 255}, {256 - 105, 144, 98}, {256, 144 - 95, 255}, {256, 144 - 105, 98}, {2, 144, 98}} {
		if got := int(img.RGBAAt(p[0], p[1]).G); max(got-p[2], p[2]-got) > 20 {
			t.Errorf("the pixel at %d, %d has the value %d, want %d", p[0], p[1], got, p[2])
		}
	}
}
