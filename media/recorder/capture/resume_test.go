package capture

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

var testEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// writePart writes a capture of one camera. Its times are seconds, and each audio packet has its second since testEpoch.
func writePart(t *testing.T, start, length int, events ...Event) string {
	d := &disk{dir: t.TempDir(), create: createFile, counts: &counters{}}
	s, mix := &session{index: d.open(IndexFile)}, newOggMuxer(d.open(MixFile), 2, 0)
	s.note(0, Event{Type: EventStart, Version: indexVersion, Time: testEpoch.Add(time.Duration(start) * time.Second)})
	x, _ := meetingIndex(1, time.Duration(length)*time.Second)
	x.Events[0].Name = ""
	for _, e := range append(x.Events, events...) {
		s.note(e.at(), e)
	}
	s.note(x.Duration, Event{Type: EventEnd})
	for at := time.Duration(0); at < x.Duration; at += audioFrame {
		mix.writeAudio(at, audioFrame, []byte{0xf8, byte(start + int(at/time.Second))})
	}
	mix.flush()
	mix.out.close()
	s.index.close()
	if err := errors.Join(d.err, os.WriteFile(filepath.Join(d.dir, x.Files[0].Name), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return d.dir
}

func TestPartsAndPauses(t *testing.T) {
	ann := bridge.NewParticipantID()
	hung := writePart(t, 0, 60, Event{Millis: 2000, Type: EventPause}, Event{Millis: 4000, Type: EventResume})
	next := writePart(t, 5, 7, Event{Type: EventSource, Source: 2, Participant: ann, Name: "Ann"},
		Event{Millis: 4000, Type: EventSpeaker, Participant: ann}, Event{Millis: 6000, Type: EventPause})
	last, out := writePart(t, 20, 2), filepath.Join(t.TempDir(), "out.ogg")
	result, err := Compose(t.Context(), next, out, ComposeOptions{Format: Ogg, Parts: []string{last, t.TempDir(), hung}})
	if err != nil || result.Duration != 11*time.Second || len(result.Warnings) != 2 {
		t.Fatal(result, err)
	}
	var heard []byte
	readAll(out, func(_ time.Duration, packet []byte) { heard = append(heard, packet[1]) })
	if n, got := len(heard), fmt.Sprintf("%d", slices.Compact(heard)); n != 550 || got != "[0 1 4 5 6 7 8 9 10 20 21]" {
		t.Errorf("%d packets from the seconds %s", n, got)
	}
	l, err := ReadTimeline(last, next, hung)
	if err != nil || !slices.Equal(l.Spans, result.Timeline.Spans) || !slices.Equal(l.Speakers, []Turn{{7 * time.Second, ann, "Ann"}}) {
		t.Fatal(l, err)
	}
	for at, want := range map[time.Duration]string{-1: "0s false", 1: "1s true", 3: "2s false", 8: "6s true", 15: "9s false", 21: "10s true", 22: "11s false"} {
		if got := fmt.Sprint(l.Position(testEpoch.Add(at * time.Second))); got != want {
			t.Errorf("second %d is at %s, want %s", at, got, want)
		}
	}
}

func TestUnrepairedPartIsComposed(t *testing.T) {
	crashed, dir := writePart(t, 0, 5), writePart(t, 10, 2)
	index, _ := os.Stat(filepath.Join(crashed, IndexFile))
	os.Truncate(filepath.Join(crashed, IndexFile), index.Size()-5)
	result, err := Compose(t.Context(), dir, filepath.Join(dir, "out.ogg"), ComposeOptions{Format: Ogg, Parts: []string{crashed}})
	if err != nil || result.Duration != 7*time.Second || len(result.Warnings) != 1 {
		t.Error(result, err)
	}
}

func TestDamagedAudioKeepsItsLength(t *testing.T) {
	dir := writePart(t, 0, 20)
	path, out := filepath.Join(dir, MixFile), filepath.Join(dir, "out.ogg")
	data, _ := os.ReadFile(path)
	data[len(data)/3]++
	os.WriteFile(path, data, 0o600)
	result, err := Compose(t.Context(), dir, out, ComposeOptions{Format: Ogg})
	var last string
	readAll(out, func(at time.Duration, packet []byte) { last = fmt.Sprintf("%v %d", at, packet) })
	if err != nil || len(result.Warnings) != 1 || last != "19.98s [248 19]" {
		t.Error(result, err, last)
	}
}

// The second of three pieces fails once. No fault may cost the first piece, its warning, or any video.
func TestCompositionResumes(t *testing.T) {
	for name, fault := range map[string]string{
		"killed": "kill -KILL $$", "terminated": "exit 255", "broken": "exit 127", "disk": "echo No space left on device >&2; exit 0",
	} {
		t.Run(name, func(t *testing.T) {
			dir := writePart(t, 0, 150)
			var reports []Progress
			opts := ComposeOptions{Progress: func(p Progress) error { reports = append(reports, p); return nil }}
			opts.FFmpeg = fakeFFmpeg(t, `case "$*" in *empty_output*) exit;; esac; `+
				writeOutput+`; echo >> ../calls; case $(($(wc -l < ../calls))) in 1) echo decoding >&2;; 2) `+fault+";; esac")
			out := filepath.Join(dir, "out.mp4")
			_, err := Compose(t.Context(), dir, out, opts)
			if err == nil || IsPermanent(err) || errors.Is(err, syscall.ENOSPC) != (name == "disk") {
				t.Fatal(err)
			}
			if left, _ := os.ReadDir(filepath.Join(dir, workDir)); len(left) != 2 {
				t.Errorf("the working directory has %v", left)
			}
			result, err := Compose(t.Context(), dir, out, opts)
			if err != nil || len(result.Warnings) != 1 || !strings.HasPrefix(result.Warnings[0], "some frames") {
				t.Fatal(result, err)
			}
			if r := reports; len(r) != 5 || r[0].Done != 0 || r[2].Done != r[1].Done || r[4].Done < 0.8 || r[4].Remaining >= r[0].Remaining {
				t.Errorf("%+v", r)
			}
			if _, err := os.Stat(filepath.Join(dir, workDir)); err == nil {
				t.Error("the working directory stays")
			}
		})
	}
}

func TestOnlyValidPiecesAreReused(t *testing.T) {
	dir, yield, first := writePart(t, 0, 150), errors.New("yield"), 0
	opts := ComposeOptions{FFmpeg: fakeFFmpeg(t, writeOutput), Progress: func(p Progress) error {
		if p.Done > 0 {
			return yield
		}
		first++
		return nil
	}}
	for _, change := range []func(){
		func() {},
		func() {}, // the only attempt that reuses the piece
		func() { opts.Light = true },
		func() { opts.FFmpeg = fakeFFmpeg(t, writeOutput+" # upgraded") },
		func() {
			pieces, _ := filepath.Glob(filepath.Join(dir, workDir, "*.mp4"))
			os.Truncate(pieces[0], 1)
		},
	} {
		change()
		if _, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), opts); !errors.Is(err, yield) {
			t.Fatal(err)
		}
	}
	if left, _ := os.ReadDir(filepath.Join(dir, workDir)); first != 4 || len(left) != 2 {
		t.Errorf("the first piece was encoded %d times; the working directory has %v", first, left)
	}
}

func TestFrameRateFollowsTheScreen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		screen := r.publish("Ann", bridge.Screen, absent, live)
		s := screen.FakeVP8()
		frame := s.Frame
		s.Frame = func(at time.Duration) []byte {
			if at < 130*time.Second && at%time.Second != 0 {
				return nil
			}
			return frame(at)
		}
		screen.Send(s)
		time.Sleep(50 * time.Second) // virtual time
		camera := r.publish("Ann", bridge.Camera, absent, live)
		camera.Send(camera.FakeVP8())
		time.Sleep(83 * time.Second) // virtual time
		r.finish()
		for requested, want := range map[int][]int{0: {5, 15, 30}, 30: {30, 30, 30}} {
			c := &composer{opts: ComposeOptions{FrameRate: requested}}
			err := c.plan(t.Context(), []string{r.dir})
			var rates []int
			for _, p := range c.pieces {
				rates = append(rates, p.rate)
			}
			if err != nil || !slices.Equal(rates, want) {
				t.Errorf("for %d: %v, %v", requested, rates, err)
			}
		}
	})
}

func readAll(path string, each func(time.Duration, []byte)) error {
	return readAudioFile(path, func(at time.Duration, packet []byte) bool {
		each(at, packet)
		return true
	})
}

// The second node takes over at 18 s, and the third after an outage from 28 to 40 s.
func TestNodesWithDifferentClocks(t *testing.T) {
	for _, skew := range []int{-25, -7, 0, 7} {
		var dirs []string
		for _, p := range [][3]int{{0, 20, 0}, {18, 10, skew}, {40, 5, -skew}} {
			dir := writePart(t, p[0]+p[2], p[1])
			index, _ := os.ReadFile(filepath.Join(dir, IndexFile))
			stored := testEpoch.Add(time.Hour + time.Duration(p[0])*time.Second).Format(time.RFC3339)
			os.WriteFile(filepath.Join(dir, IndexFile), fmt.Appendf(nil, `{"store_time":%q,%s`, stored, index[1:]), 0o600)
			dirs = append(dirs, dir)
		}
		l, err := ReadTimeline(dirs...)
		if err != nil || l.Duration() != 33*time.Second || len(l.Gaps) != 1 || l.Gaps[0].Length != 12*time.Second {
			t.Errorf("a skew of %d s: %+v, %v", skew, l, err)
		}
	}
}
