package capture

import (
	"context"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/frames/framestest"
	"dragoman/media/scene"
)

// meetingIndex has n cameras from the start, named by their numbers.
func meetingIndex(n int, duration time.Duration) (*Index, []bridge.ParticipantID) {
	x, ids := &Index{Duration: duration}, make([]bridge.ParticipantID, n)
	for i := range ids {
		ids[i] = bridge.NewParticipantID()
		name := fmt.Sprintf("source-%d-1.webm", i+1)
		x.Files = append(x.Files, File{Name: name})
		x.Events = append(x.Events,
			Event{Type: EventSource, Source: i + 1, Participant: ids[i], Name: fmt.Sprint(i), Video: stateLive},
			Event{Type: EventFile, Source: i + 1, File: name, Video: frames.VP8},
			Event{Type: EventSize, Source: i + 1, Width: 640, Height: 480})
	}
	return x, ids
}

func TestTilesFit(t *testing.T) {
	for _, size := range []image.Point{{1280, 720}, {720, 1280}, {160, 160}, {3840, 160}, {160, 3840}} {
		for _, layout := range []Layout{Grid, Speaker, SingleSpeaker, Single} {
			for n := 1; n <= scene.MaxGridTiles+2; n++ {
				x, _ := meetingIndex(n, time.Second)
				tiles := newStage(x, &ComposeOptions{Layout: layout, Width: size.X, Height: size.Y}).planScenes(0, x.Duration)[0].tiles
				if want := min(n, map[Layout]int{Grid: scene.MaxGridTiles, Speaker: scene.MaxSideTiles + 1, SingleSpeaker: 1, Single: 1}[layout]); len(tiles) != want {
					t.Fatalf("%s of %d has %d tiles", layout, n, len(tiles))
				}
				var placed []image.Rectangle
				for _, tile := range tiles {
					b := tile.Box.Fit(tile.Video.aspect)
					r := image.Rect(b.X, b.Y, b.X+b.W, b.Y+b.H)
					bad := b.W < 2 || b.H < 2 || (b.X|b.Y|b.W|b.H)&1 != 0 || !r.In(image.Rectangle{Max: size})
					for _, other := range placed {
						bad = bad || r.Overlaps(other)
					}
					if placed = append(placed, r); bad {
						t.Fatalf("%s of %d in %v: %v", layout, n, size, placed)
					}
				}
			}
		}
	}
}

func TestScenesFollowSpeakers(t *testing.T) {
	x, ids := meetingIndex(30, 3*time.Minute)
	x.Events = append(x.Events,
		Event{Millis: 10_000, Type: EventSpeaker, Participant: ids[20]},
		Event{Millis: 20_000, Type: EventSpeaker, Participant: ids[21]}, // an interjection
		Event{Millis: 20_700, Type: EventSpeaker, Participant: ids[20]},
		Event{Millis: 30_000, Type: EventSpeaker, Participant: ids[29]})
	for _, layout := range []Layout{Grid, Speaker} {
		var got []string
		for _, s := range newStage(x, &ComposeOptions{Layout: layout, Width: 1280, Height: 720}).planScenes(0, x.Duration) {
			n := len(s.tiles)
			got = append(got, fmt.Sprintf("%v:%s,%s", s.to, s.tiles[n-2].Name, s.tiles[n-1].Name))
		}
		want := map[Layout]string{
			Grid: "10s:14,15 30s:14,20 1m30s:29,20 2m30s:29,20 3m0s:29,20", Speaker: "10s:5,0 30s:0,20 1m30s:0,29 2m30s:0,29 3m0s:0,29",
		}[layout]
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", layout, got, want)
		}
	}
}

// placeholderCapture returns the directory of a capture of one participant without video.
func placeholderCapture(t *testing.T, name string) string {
	dir := filepath.Join(t.TempDir(), "capture")
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		r.publish(name, bridge.Camera, live, muted).Send(framestest.FakeOpus())
		time.Sleep(time.Second) // virtual time
		r.finish()
		os.CopyFS(dir, os.DirFS(r.dir))
	})
	return dir
}

// writeOutput is the script of an FFmpeg that succeeds.
const writeOutput = `for last; do :; done; echo data > "$last"`

func fakeFFmpeg(t *testing.T, script string) string {
	if runtime.GOOS == "windows" {
		t.Skip("needs a shell")
	}
	path := filepath.Join(t.TempDir(), "ffmpeg")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFFmpegSeesNoNamesAndNoEnvironment(t *testing.T) {
	t.Setenv("DRAGOMAN_SECRET", "Mallory")
	dir := placeholderCapture(t, "Mallory'\n;")
	ffmpeg := fakeFFmpeg(t, `echo "$@ $DRAGOMAN_SECRET" >> ../calls; cat label-0-0.rgba > ../label; `+writeOutput)
	result, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), ComposeOptions{FFmpeg: ffmpeg})
	if err != nil || result.Size != 5 || result.Duration != time.Second {
		t.Fatal(result, err)
	}
	calls, _ := os.ReadFile(filepath.Join(dir, "calls"))
	label, _ := os.ReadFile(filepath.Join(dir, "label"))
	if s := string(calls); strings.Contains(s, "Mallory") || strings.Contains(s, dir) || len(label) == 0 ||
		strings.Count(s, " -i ") != strings.Count(s, "-protocol_whitelist file") {
		t.Errorf("a label of %d bytes; calls:\n%s", len(label), calls)
	}
}

func TestComposeFailures(t *testing.T) {
	dir := placeholderCapture(t, "Ann")
	out := filepath.Join(dir, "out.mp4")
	for want, opts := range map[string]ComposeOptions{
		"FFmpeg failed: exit status 3: no encoder": {FFmpeg: fakeFFmpeg(t, "echo no encoder >&2; echo > result.mp4; exit 3")},
		"cannot compose without FFmpeg":            {FFmpeg: filepath.Join(dir, "missing")},
		`invalid layout "mosaic"`:                  {Layout: "mosaic"},
		"invalid size":                             {Width: 1 << 20},
	} {
		if _, err := Compose(t.Context(), dir, out, opts); err == nil || !strings.HasPrefix(err.Error(), want) || IsPermanent(err) != strings.HasPrefix(want, "invalid") {
			t.Errorf("%v, want %s", err, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Compose(ctx, dir, out, ComposeOptions{FFmpeg: fakeFFmpeg(t, "exec sleep 1000")}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	if entries, _ := os.ReadDir(filepath.Join(dir, workDir)); len(entries) != 0 {
		t.Errorf("the directory has %v", entries)
	}
	if _, err := Compose(t.Context(), dir, out, ComposeOptions{Format: Ogg, FFmpeg: "missing"}); err != nil {
		t.Errorf("Ogg without FFmpeg: %v", err)
	}
}
