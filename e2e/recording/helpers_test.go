//go:build long && !race

package recording

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit/quiet"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

const room = "recorded"

func TestMain(m *testing.M) {
	capture.ServeMix()
	quiet.SDK()
	os.Exit(m.Run())
}

func check(tb testing.TB, errs ...error) {
	tb.Helper()
	if err := errors.Join(errs...); err != nil {
		tb.Fatal(err)
	}
}

// clips implements synth.RealMedia.
type clips struct {
	audio  capturetest.Clip
	layers [4]capturetest.Clip
}

func (c clips) Audio(at time.Duration) []byte            { return c.audio.At(at) }
func (c clips) Video(layer int, at time.Duration) []byte { return c.layers[layer].At(at) }

// newClips returns a camera of a color, and a microphone that beeps at a frequency.
func newClips(tb testing.TB, color string, frequency float64) clips {
	return clips{audio: capturetest.Audio(tb, frequency), layers: [4]capturetest.Clip{capturetest.Video(tb, "VP8", color, 320, 180)}}
}

// join connects a client to the shared listener at addr, and publishes its camera and microphone.
func join(tb testing.TB, dialect, addr, name string, media synth.Config) driver.Driver {
	tb.Helper()
	d, _ := driver.Lookup(dialect)
	media.FewCodecs, media.FPS = true, cmp.Or(media.FPS, int(time.Second/capturetest.VideoInterval))
	client := d.New(driver.Options{Addr: addr, Path: "/" + dialect, Name: name, Media: media})
	tb.Cleanup(sync.OnceFunc(client.Close))
	ctx, cancel := context.WithTimeout(tb.Context(), testkit.Timeout)
	defer cancel()
	check(tb, client.Join(ctx, room, bridge.NoRole))
	check(tb, client.Publish(ctx, bridge.Camera))
	return client
}

// waitFor polls a recording until a condition holds.
func waitFor(tb testing.TB, operator *ctl.Client, id string, done func(admin.MediaRecording) bool) admin.MediaRecording {
	tb.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(5 * time.Minute); ; <-tick.C { // FFmpeg has the lowest priority
		r, err := operator.Recording(tb.Context(), id)
		if err == nil && done(r) {
			return r
		}
		if err != nil || r.State.Finished() || time.Now().After(deadline) {
			tb.Fatalf("%+v, %v", r, err)
		}
	}
}

// startRecording returns when the capture runs.
func startRecording(tb testing.TB, operator *ctl.Client) string {
	tb.Helper()
	r, err := operator.StartRecording(tb.Context(), admin.StartRecording{Room: room})
	check(tb, err)
	return waitFor(tb, operator, r.ID, func(r admin.MediaRecording) bool { return r.State == "active" }).ID
}

// download waits until a recording has finished and stores its files in a directory. RECORD_KEEP names a directory
// that outlasts the test.
func download(tb testing.TB, operator *ctl.Client, id string) (r admin.MediaRecording, dir string) {
	tb.Helper()
	r = waitFor(tb, operator, id, func(r admin.MediaRecording) bool { return r.State.Finished() })
	if len(r.Files) == 0 {
		tb.Fatalf("no files: %+v", r)
	}
	dir = filepath.Join(cmp.Or(os.Getenv("RECORD_KEEP"), tb.TempDir()), tb.Name())
	check(tb, os.MkdirAll(dir, 0o700))
	for _, file := range r.Files {
		f, err := os.Create(filepath.Join(dir, file.Name))
		check(tb, err)
		check(tb, operator.DownloadRecording(tb.Context(), id, file.Name, f), f.Close())
	}
	return r, dir
}
