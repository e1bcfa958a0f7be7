//go:build long && !race

package capture

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/recorder/capture/capturetest"
)

// Three talkers start at different times, with one container each. One pauses with DTX, and a camera has no audio.
func TestChangelogScriptMixesCapturedFiles(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(changelog), "### Clean audio for earlier recordings")
	_, script, _ = strings.Cut(script, "```sh\n")
	script, _, _ = strings.Cut(script, "```")
	tones := []int{500, 1200, 2500}
	audio := []capturetest.Clip{capturetest.Audio(t, 500), capturetest.Audio(t, 1200), capturetest.Audio(t, 2500)}
	vp8, h264 := capturetest.Video(t, "VP8", "blue", 160, 90), capturetest.Video(t, "H264", "red", 160, 90)
	dir := capture(t, func(r *rig) {
		r.publish("Dan", bridge.Camera, bridge.Absent, live).Send(clipStream("VP8", vp8))
		time.Sleep(1100 * time.Millisecond) // virtual time
		pausing := clipStream("opus", audio[0])
		pausing.Frame = func(at time.Duration) []byte {
			if at > 4*second && at < 8*second {
				return []byte{0x78} // DTX
			}
			return audio[0].At(at)
		}
		r.publish("Ann", bridge.Camera, live, bridge.Absent).Send(pausing)
		time.Sleep(3 * second) // virtual time
		ben := r.publish("Ben", bridge.Camera, live, live)
		ben.Send(clipStream("VP8", vp8))
		ben.Send(clipStream("opus", audio[1]))
		time.Sleep(2200 * time.Millisecond) // virtual time
		cem := r.publish("Cem", bridge.Camera, live, live)
		cem.Send(clipStream("H264", h264))
		cem.Send(clipStream("opus", audio[2]))
		time.Sleep(2 * second) // virtual time
		ben.set(muted, live)
		time.Sleep(2 * second) // virtual time
		ben.set(live, live)
		time.Sleep(5 * second) // virtual time
	})
	if err := appendEvent(dir, Event{Type: EventFile, Source: 9, File: "source-9-1.ogg", Audio: "opus"}); err != nil { // Repair deletes an empty file
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	composed := compose(t, dir, ComposeOptions{Format: MP4, Layout: Grid, Width: 160, Height: 160})
	for _, tone := range tones {
		got, want := capturetest.Beeps(t, filepath.Join(dir, "clean.m4a"), tone, 0, 16*second), capturetest.Beeps(t, composed, tone, 0, 16*second)
		t.Logf("%d Hz: beeps at %v; in the composition at %v", tone, got, want)
		if len(want) < 2 || !slices.EqualFunc(got, want, func(a, b time.Duration) bool { return (a - b).Abs() < 30*time.Millisecond }) {
			t.Errorf("the beeps of %d Hz differ", tone)
		}
	}
}
