//go:build long && linux

package output_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/e2e/testkit"
	"dragoman/media/live"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testkit.Timeout); !condition(); <-time.After(10 * time.Millisecond) { // polls
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func publishTo(t *testing.T, r *outputtest.Receiver, url string, o output.Options) *output.RTMP {
	t.Helper()
	o.Format = outputtest.Format
	out := output.StartRTMP(output.RTMPConfig{Options: o, Destination: parseURL(t, url), Policy: parsePolicy(t, "127.0.0.1"), RootCAs: r.RootCAs})
	t.Cleanup(func() { out.Close(context.Background()) })
	await(t, "the first attempt", func() bool { s := out.Status(); return s.State != bridge.OutputStarting || s.Retries > 0 })
	return out
}

// loop plays two seconds of frames repeatedly, until the end of the test.
func loop(t *testing.T, kbits int, outputs ...output.Output) {
	frames := between(outputtest.Encode(t, 2*time.Second, kbits), 0, 1990*time.Millisecond)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for offset := time.Duration(0); t.Context().Err() == nil; offset += 2 * time.Second {
			outputtest.Play(frames, func(f live.Frame) {
				f.Time += offset
				for _, o := range outputs {
					o.Write(f)
				}
			})
		}
	})
}

func between(frames []live.Frame, from, to time.Duration) []live.Frame {
	return slices.DeleteFunc(slices.Clone(frames), func(f live.Frame) bool { return f.Time < from || f.Time >= to })
}

func checkPlays(t *testing.T, url string) {
	t.Helper()
	if d := outputtest.Decode(t, url, "-analyzeduration", "3000000", "-t", "4"); len(d.Video) < 40 || len(d.Audio) < 80 {
		t.Errorf("FFmpeg decoded %d video and %d audio frames in 4 s", len(d.Video), len(d.Audio))
	}
}

func TestNginxReceivesEveryFrame(t *testing.T) {
	t.Parallel()
	nginx, frames := outputtest.StartNginx(t), outputtest.Encode(t, 3*time.Second, 200)
	out := publishTo(t, nginx, nginx.URL("key?token=a/b"), output.Options{})
	second := publishTo(t, nginx, nginx.URL("key"), output.Options{})
	checkStatus(t, second, bridge.OutputFailed, "no other encoder uses it")
	checkStatus(t, publishTo(t, nginx, "rtmp://"+nginx.Addr+"/unknown/key", output.Options{}), bridge.OutputFailed, "check the path")

	outputtest.Play(frames, out.Write)
	successor := publishTo(t, nginx, nginx.URL("key"), output.Options{Generation: 1})
	out.HandOver(t.Context())
	await(t, "the successor", func() bool { return successor.Status().State == bridge.OutputActive })
	if d := outputtest.Decode(t, nginx.Recordings("key")[0]); len(d.Video) != 75 || len(d.Audio) != len(frames)-75 {
		t.Errorf("FFmpeg decoded %d video and %d audio frames of %d", len(d.Video), len(d.Audio), len(frames))
	}
}

func TestMediamtxReceivesRTMPAndRTMPS(t *testing.T) {
	t.Parallel()
	m := outputtest.StartMediamtx(t)
	refused := publishTo(t, m, m.URL(outputtest.RefusedKey), output.Options{})
	loop(t, 200, refused, publishTo(t, m, "rtmp://"+m.Addr+"/plain", output.Options{}), publishTo(t, m, "rtmps://"+m.SecureAddr+"/live/secure?a=b", output.Options{}))
	await(t, "both streams", func() bool {
		return strings.Contains(m.Log(), "is publishing to path 'plain'") && strings.Contains(m.Log(), "is publishing to path 'live/secure'")
	})
	checkPlays(t, "rtmp://"+m.Addr+"/plain")
	checkPlays(t, m.URL("secure"))
	await(t, "the refusal", func() bool { return !refused.Status().State.Running() })
	checkStatus(t, refused, bridge.OutputFailed, "check the stream key")
	checkStatus(t, publishTo(t, new(outputtest.Receiver), "rtmps://"+m.SecureAddr+"/live/key", output.Options{}), bridge.OutputFailed, "certificate")
}

func TestOutageAndStallSpareOtherDestination(t *testing.T) {
	t.Parallel()
	faulty, healthy := outputtest.StartNginx(t), outputtest.StartNginx(t)
	out, other := publishTo(t, faulty, faulty.URL("key"), output.Options{}), publishTo(t, healthy, healthy.URL("key"), output.Options{})
	loop(t, 8000, out, other)

	await(t, "frames", func() bool { return out.Status().Bytes > 0 })
	faulty.Stop()
	await(t, "retries", func() bool { return out.Status().Retries >= 3 })
	faulty.Start()
	await(t, "the reconnection", func() bool { return out.Status().Reason == "" })
	checkPlays(t, faulty.URL("key"))

	faulty.SetFrozen(true)
	await(t, "dropped frames", func() bool { return out.Status().Dropped > 0 })
	faulty.SetFrozen(false)
	checkPlays(t, faulty.URL("key"))
	out.Close(t.Context())
	other.Close(t.Context())
	await(t, "the files", func() bool {
		return strings.Contains(faulty.Log(), "deleteStream") && strings.Contains(healthy.Log(), "deleteStream")
	})

	// Decode fails at a frame whose reference was skipped.
	if gap := findLongestGap(outputtest.Decode(t, slices.Max(faulty.Recordings("key"))).Video); gap < time.Second {
		t.Errorf("the stalled destination has a gap of only %v", gap)
	}
	if gap := findLongestGap(outputtest.Decode(t, healthy.Recordings("key")[0]).Video); gap != outputtest.FrameInterval {
		t.Errorf("the other destination has a gap of %v", gap)
	}
}

// copyFiles writes files into a new directory.
func copyFiles(t *testing.T, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, data := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func checkDecoded(t *testing.T, d outputtest.Decoded, format live.Format, frames []live.Frame) {
	t.Helper()
	var video, audio int
	for _, f := range frames {
		if f.NALUs != nil && format.Video {
			video++
		} else if f.NALUs == nil && format.SampleRate > 0 {
			audio++
		}
	}
	if len(d.Video) != video || len(d.Audio) != audio {
		t.Fatalf("FFmpeg decoded %d video and %d audio frames, want %d and %d", len(d.Video), len(d.Audio), video, audio)
	}
	if video > 0 && audio > 0 && (d.Video[video-1]-d.Audio[audio-1]).Abs() > 80*time.Millisecond {
		t.Errorf("the video ends at %v, and the audio at %v", d.Video[video-1], d.Audio[audio-1])
	}
}

func TestFFmpegPlaysSegments(t *testing.T) {
	t.Parallel()
	frames := between(outputtest.Encode(t, 6*time.Second, 100), 0, 5900*time.Millisecond)
	for name, format := range formats {
		for container, isFMP4 := range map[string]bool{"ts": false, "fmp4": true} {
			t.Run(name+"/"+container, func(t *testing.T) {
				cfg := output.SegmentsConfig{
					Options: output.Options{Format: format, Epoch: time.Now()}, Storage: newStorage(),
					HLS: recording.HLS{Prefix: "media/part", Playlist: "lists/all.m3u8", LivePlaylist: "live.m3u8", Seconds: 2, FMP4: isFMP4},
				}
				first := output.StartSegments(cfg)
				writeAll(first, frames)
				first.HandOver(t.Context())
				cfg.Generation, cfg.Epoch = 1, cfg.Epoch.Add(-7*time.Second)
				second := output.StartSegments(cfg)
				writeAll(second, between(frames, 0, 3900*time.Millisecond))
				second.Close(t.Context())

				dir := copyFiles(t, cfg.Storage.(*storage).files)
				for _, playlist := range []string{"lists/all.m3u8", "live.m3u8"} {
					checkDecoded(t, outputtest.Decode(t, filepath.Join(dir, playlist)), format, slices.Concat(frames, between(frames, 0, 3900*time.Millisecond)))
				}
			})
		}
	}
}

func TestFFmpegPlaysWatch(t *testing.T) {
	t.Parallel()
	frames := between(outputtest.Encode(t, 6*time.Second, 100), 0, 5900*time.Millisecond)
	for name, format := range formats {
		t.Run(name, func(t *testing.T) {
			w := output.StartWatch(output.Options{Format: format})
			writeAll(w, frames)
			w.Close(t.Context())
			checkDecoded(t, outputtest.Decode(t, filepath.Join(copyFiles(t, readWatchFiles(t, w)), recording.WatchPlaylist)), format, frames)
		})
	}
}
