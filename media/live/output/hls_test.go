package output_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

func startSegments(t *testing.T, s *storage, files recording.HLS, o output.Options) *output.Segments {
	if o.Format == (live.Format{}) {
		o.Format = outputtest.Format
	}
	out := output.StartSegments(output.SegmentsConfig{Options: o, HLS: files, Storage: s})
	t.Cleanup(func() { out.Close(t.Context()) })
	return out
}

var plainFiles = recording.HLS{Prefix: "s", Playlist: "all.m3u8"}

func findDurations(playlist []byte) string {
	var all []string
	for _, m := range regexp.MustCompile(`#EXTINF:(.*),|#EXT-X-(DISCONTINUITY|ENDLIST)\n`).FindAllSubmatch(playlist, -1) {
		all = append(all, string(m[1])+string(m[2]))
	}
	return strings.Join(all, " ")
}

func TestSuccessorContinuesPlaylists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, epoch := newStorage(), time.Now()
		files := recording.HLS{Prefix: "talk/media/a b+c", Playlist: "talk/all.m3u8", LivePlaylist: "talk/live/now.m3u8", FMP4: true}
		first := startSegments(t, s, files, output.Options{Epoch: epoch})
		play(first, 0, 14)
		first.HandOver(t.Context())
		s.files["talk/media/a b+c_00004.m4s"] = []byte("stored before a crash")
		time.Sleep(time.Until(epoch.Add(20 * time.Second))) // virtual time
		second := startSegments(t, s, files, output.Options{Epoch: epoch, Generation: 1, Previous: checkStatus(t, first, bridge.OutputActive, "")})
		play(second, 0, 5)
		second.Close(t.Context())

		if got, want := string(s.files[files.Playlist]), `#EXTM3U
#EXT-X-VERSION:6
#EXT-X-TARGETDURATION:4
#EXT-X-MEDIA-SEQUENCE:0
#EXT-X-PLAYLIST-TYPE:EVENT
#EXT-X-MAP:URI="media/a%20b%2Bc_init.mp4"
#EXT-X-PROGRAM-DATE-TIME:2000-01-01T00:00:00.000Z
#EXTINF:4.000,
media/a%20b%2Bc_00000.m4s
#EXTINF:4.000,
media/a%20b%2Bc_00001.m4s
#EXTINF:4.000,
media/a%20b%2Bc_00002.m4s
#EXTINF:2.000,
media/a%20b%2Bc_00003.m4s
#EXT-X-DISCONTINUITY
#EXT-X-MAP:URI="media/a%20b%2Bc_r1_init.mp4"
#EXT-X-PROGRAM-DATE-TIME:2000-01-01T00:00:20.000Z
#EXTINF:4.000,
media/a%20b%2Bc_r1_00004.m4s
#EXTINF:1.000,
media/a%20b%2Bc_r1_00005.m4s
#EXT-X-ENDLIST
`; got != want {
			t.Errorf("the playlist is\n%s", got)
		}
		if got := s.files[files.LivePlaylist]; findDurations(got) != "4.000 4.000 2.000 DISCONTINUITY 4.000 1.000 ENDLIST" ||
			!bytes.Contains(got, []byte("MEDIA-SEQUENCE:1\n")) || !bytes.Contains(got, []byte("00:00:04.000Z\n#EXTINF:4.000,\n../media/a%20b%2Bc_00001.m4s")) {
			t.Errorf("the live playlist is\n%s", got)
		}
		names, err := output.ListFiles(files.Playlist, s.files[files.Playlist])
		size := 0
		for _, name := range names {
			size += len(s.files[name])
		}
		if status := checkStatus(t, second, bridge.OutputFinished, ""); err != nil || len(names) != 8 || status.Segments != 6 || status.Bytes != int64(size) {
			t.Errorf("%+v for %d bytes in %v (%v)", status, size, names, err)
		}
	})
}

func TestSuccessorEndsPlaylistWithoutFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		first := startSegments(t, s, recording.HLS{Prefix: "s", Playlist: "all.m3u8", TimestampSuffix: true}, output.Options{})
		play(first, 0, 5)
		first.HandOver(t.Context())
		startSegments(t, s, plainFiles, output.Options{Generation: 1}).Close(t.Context())
		if got := findDurations(s.files["all.m3u8"]); got != "4.000 1.000 ENDLIST" || s.files["s_20000101000004000.ts"] == nil {
			t.Errorf("%s in %v", got, slices.Collect(maps.Keys(s.files)))
		}
	})
}

func TestSegmentBoundaries(t *testing.T) {
	for _, c := range []struct {
		name      string
		seconds   int
		from, to  time.Duration
		extraKey  time.Duration
		isObeying bool
		want      string
	}{
		{name: "an additional key frame", seconds: 2, to: 6 * time.Second, extraKey: 2600 * time.Millisecond, want: "2.000 2.000 2.000"},
		{name: "a start just before a boundary", seconds: 2, from: time.Second, to: 6 * time.Second, extraKey: 1800 * time.Millisecond, want: "2.200 2.000"},
		{name: "key frames on request", seconds: 3, to: 12 * time.Second, isObeying: true, want: "3.040 2.960 3.040 2.960"},
		{name: "only regular key frames", seconds: 3, to: 12 * time.Second, want: "4.000 2.000 4.000 2.000"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, isRequested := newStorage(), false
			out := startSegments(t, s, recording.HLS{Prefix: "s", Playlist: "all.m3u8", Seconds: c.seconds}, output.Options{RequestKeyFrame: func() { isRequested = c.isObeying }})
			for _, f := range outputtest.Frames(outputtest.Format, c.from, c.to) {
				if f.NALUs != nil && (isRequested || f.Time == c.extraKey) {
					f, isRequested = outputtest.VideoFrame(f.Time, true), false
				}
				out.Write(f)
			}
			out.HandOver(t.Context())
			if got := findDurations(s.files["all.m3u8"]); got != c.want {
				t.Errorf("%s: %s, want %s", c.name, got, c.want)
			}
		})
	}
}

func TestSegmentIsBoundedWithoutKeyFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		out := startSegments(t, s, plainFiles, output.Options{})
		play(out, 0, 1)
		writeAll(out, outputtest.Frames(formats["audio"], time.Second, time.Minute))
		play(out, 60, 62)
		out.Close(t.Context())
		if got := findDurations(s.files["all.m3u8"]); got != "1.000 DISCONTINUITY 2.000 ENDLIST" || out.Status().Dropped < 2000 {
			t.Errorf("%s with %+v", got, out.Status())
		}
	})
}

func TestStorageFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		out := startSegments(t, s, plainFiles, output.Options{})
		s.set(errors.New("planted"), 0)
		play(out, 0, 25)
		checkStatus(t, out, bridge.OutputStarting, "cannot store")
		s.set(nil, 0)
		play(out, 25, 30)
		if status := checkStatus(t, out, bridge.OutputActive, ""); status.Segments != 7 || status.Retries == 0 || status.Dropped != 0 {
			t.Errorf("after the outage: %+v", status)
		}
		s.set(errors.New("planted"), 0)
		play(out, 30, 70)
		if checkStatus(t, out, bridge.OutputFailed, "cannot store").Cause == nil {
			t.Error("the failure has no cause for the log")
		}

		s = newStorage()
		s.set(bridge.Errorf(bridge.Forbidden, "access denied"), 0)
		out = startSegments(t, s, plainFiles, output.Options{})
		play(out, 0, 5)
		checkStatus(t, out, bridge.OutputFailed, "access denied")
	})
}

func TestFailedOutputEndsItsPlaylist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		s.files["taken_00002.ts"] = []byte("foreign")
		out := startSegments(t, s, recording.HLS{Prefix: "taken", Playlist: "all.m3u8", LivePlaylist: "live.m3u8"}, output.Options{})
		play(out, 0, 13)
		checkStatus(t, out, bridge.OutputFailed, "exists")
		for _, name := range []string{"all.m3u8", "live.m3u8"} {
			if !bytes.HasSuffix(s.files[name], []byte("taken_00001.ts\n#EXT-X-ENDLIST\n")) {
				t.Errorf("players wait for more segments of %s:\n%s", name, s.files[name])
			}
		}
	})
}

func TestSlowStorageDropsSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		s.set(nil, 20*time.Second)
		out := startSegments(t, s, plainFiles, output.Options{})
		play(out, 0, 100)
		s.set(nil, 0)
		play(out, 100, 140)
		out.Close(t.Context())
		if got := findDurations(s.files["all.m3u8"]); !strings.Contains(got, "DISCONTINUITY") || checkStatus(t, out, bridge.OutputFinished, "").Dropped == 0 {
			t.Errorf("%s with %+v", got, out.Status())
		}
	})
}

func TestCloseEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStorage()
		s.set(nil, time.Hour)
		closed, handedOver := startSegments(t, s, plainFiles, output.Options{}), startSegments(t, s, plainFiles, output.Options{})
		play(closed, 0, 1)
		play(handedOver, 0, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		closed.Close(ctx)
		handedOver.HandOver(ctx)
		checkStatus(t, closed, bridge.OutputFailed, "cannot store")
		checkStatus(t, handedOver, bridge.OutputStarting, "")
	})
}

func TestPlaylistCostIsLinear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segments = 200
		s := newStorage()
		out := startSegments(t, s, recording.HLS{Prefix: strings.Repeat("s", 8000), Playlist: "all.m3u8"}, output.Options{})
		for i := range segments {
			out.Write(outputtest.VideoFrame(time.Duration(i)*4*time.Second, true))
			synctest.Wait()
		}
		out.HandOver(t.Context())
		if n := bytes.Count(s.files["all.m3u8"], []byte("EXTINF")); n != segments || s.written["all.m3u8"] > segments*300<<10 {
			t.Errorf("the playlist of %d segments has cost %d bytes", n, s.written["all.m3u8"])
		}
	})
}

func findNumber(t *testing.T, playlist []byte, tag string) int {
	t.Helper()
	_, rest, _ := strings.Cut(string(playlist), "#EXT-X-"+tag+":")
	n, err := strconv.Atoi(rest[:max(strings.Index(rest, "\n"), 0)])
	if err != nil {
		t.Fatalf("no %s in\n%s", tag, playlist)
	}
	return n
}

// checkTimeline checks that each track of the segments is contiguous, and returns the end of the video.
func checkTimeline(t *testing.T, files map[string][]byte) uint64 {
	t.Helper()
	names, _ := output.ListFiles(recording.WatchPlaylist, files[recording.WatchPlaylist]) // readWatchFiles has checked
	ends := map[int]uint64{}
	for _, name := range names[1:] {
		var parts fmp4.Parts
		if err := parts.Unmarshal(files[name]); err != nil {
			t.Fatal(err)
		}
		for _, track := range parts[0].Tracks {
			if end := ends[track.ID]; end != 0 && end != track.BaseTime || track.Samples[0].IsNonSyncSample {
				t.Errorf("track %d of %s starts at %d, after %d", track.ID, name, track.BaseTime, end)
			}
			ends[track.ID] = track.BaseTime
			for _, sample := range track.Samples {
				ends[track.ID] += uint64(sample.Duration)
			}
		}
	}
	return ends[1]
}

func TestWatchWindowAndSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := output.Options{Format: outputtest.Format, Epoch: time.Now()}
		first := output.StartWatch(o)
		if _, ok := first.ReadFile(recording.WatchPlaylist); ok {
			t.Error("a playlist exists before its first segment")
		}
		play(first, 0, 3)
		early := readWatchFiles(t, first)
		play(first, 3, 61)
		first.HandOver(t.Context())
		before := readWatchFiles(t, first)
		for name := range early {
			if _, ok := first.ReadFile(name); ok == strings.HasSuffix(name, ".m4s") {
				t.Errorf("%s exists: %v", name, ok)
			}
		}
		if got := findDurations(before[recording.WatchPlaylist]); got != "2.000 2.000 2.000 2.000 2.000 1.000" {
			t.Errorf("before the handover: %s", got)
		}

		o.Generation = 1
		second := output.StartWatch(o)
		play(second, 0, 3)
		after := readWatchFiles(t, second)
		list := after[recording.WatchPlaylist]
		if findDurations(list) != "DISCONTINUITY 2.000" || findNumber(t, list, "DISCONTINUITY-SEQUENCE") != 0 ||
			findNumber(t, list, "MEDIA-SEQUENCE") < findNumber(t, before[recording.WatchPlaylist], "MEDIA-SEQUENCE")+6 {
			t.Errorf("after\n%s\nfollows\n%s", before[recording.WatchPlaylist], list)
		}
		for name := range after {
			if _, ok := first.ReadFile(name); ok && name != recording.WatchPlaylist {
				t.Errorf("%s is reused", name)
			}
		}
		if checkTimeline(t, after) <= checkTimeline(t, before) {
			t.Error("the timestamps do not increase")
		}

		play(second, 3, 14)
		second.Close(t.Context())
		list = readWatchFiles(t, second)[recording.WatchPlaylist]
		if findDurations(list) != strings.Repeat("2.000 ", 6)+"ENDLIST" || findNumber(t, list, "DISCONTINUITY-SEQUENCE") != 1 {
			t.Errorf("at the end:\n%s", list)
		}
	})
}
