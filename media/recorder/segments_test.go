package recorder

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func TestCompleteNames(t *testing.T) {
	type names = recording.HLS
	for given, want := range map[names]names{
		{}:                                   {Prefix: "base/stream", Playlist: "base/stream.m3u8"},
		{Prefix: "a/b"}:                      {Prefix: "a/b", Playlist: "a/b.m3u8"},
		{Playlist: "a/", LivePlaylist: "a/"}: {Prefix: "a/base", Playlist: "a/base.m3u8", LivePlaylist: "a/base-live.m3u8"},
		{Prefix: "a/s/", Playlist: "a/p.m3u8", LivePlaylist: "l"}: {Prefix: "a/s/base", Playlist: "a/p.m3u8", LivePlaylist: "l.m3u8"},
	} {
		if got := completeNames(given, "base"); got != want || completeNames(got, "other") != want {
			t.Errorf("%+v: got %+v", given, got)
		}
	}
}

func TestSegmentsKeepOtherFilesAndAreDeleted(t *testing.T) {
	t.Parallel()
	for _, place := range []recording.Place{recording.InDirectory, recording.InBucket, recording.InOwnBucket} {
		t.Run(string(place), func(t *testing.T) {
			w, s3, o := newStudio(t), newFakeS3(t), segmentsAt("show/all.m3u8")
			o.HLS.LivePlaylist = "show/live.m3u8"
			s := w.streamer("a", func(c *Config) {
				switch c.Keep = time.Nanosecond; place {
				case recording.InBucket:
					c.S3 = *s3.bucket("good")
				case recording.InOwnBucket:
					c.S3Endpoints, o.HLS.S3 = []string{s3.URL}, s3.bucket("good")
				default:
				}
			})
			count := func() int { return s3.count() + len(filesIn(s)) }
			run := func() recording.Recording {
				id := w.goLive(s, streamOf(o))
				w.control(s, id, recording.Stop)
				return w.finished(s, id)
			}
			first := run()
			kept := count()
			if got := first.Outputs[0]; got.SegmentCount == 0 || got.Size == 0 || !strings.HasSuffix(got.LivePlaylistLocation, "/show/live.m3u8") || got.HLS.Place != place {
				t.Errorf("%+v", got)
			}
			second := run()
			if h, id := second.Outputs[0].HLS, second.ID.String(); h.Playlist != "show/all-"+id+".m3u8" || h.Prefix != "show/all-"+id || count() < kept+3 {
				t.Errorf("%+v, %d files", h, count())
			}
			if place == recording.InOwnBucket {
				kept = count()
			}
			if w.ok(s.Delete(t.Context(), second.ID)); count() != kept {
				t.Errorf("%d files after the deletion, want %d", count(), kept)
			}
			(&sweeper{Service: s}).sweep()
			if _, n, _ := s.List(t.Context(), recording.Filter{}); n > 0 || place != recording.InOwnBucket && count() > 0 {
				t.Errorf("%d entries and %d files after the expiry", n, count())
			}
		})
	}
}

func TestSegmentOfAnotherStreamIsNotReplaced(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	w.ok(s.dir.root.WriteFile("x_00001.ts", []byte("foreign"), fileMode))
	id := w.goLive(s, streamOf(segmentsAt("x"), rtmpTo("one")))
	if o := w.awaitOutput(id, "hls", bridge.OutputFailed); !strings.Contains(o.Reason, "already exists") {
		t.Errorf("%+v", o)
	}
	w.awaitVideo("one", 1)
	w.control(s, id, recording.Stop)
	w.finished(s, id)
	w.ok(s.Delete(t.Context(), id))
	if names, _ := fs.Glob(s.dir.root.FS(), "x*"); len(names) != 1 || w.readFile(s, "x_00001.ts") != "foreign" {
		t.Error(names)
	}
}

func TestRefusedBucketFailsTheStream(t *testing.T) {
	w, s3, o := newStudio(t), newFakeS3(t), segmentsAt("x")
	s := w.streamer("a", func(c *Config) { c.S3Endpoints, o.HLS.S3 = []string{s3.URL}, s3.bucket("bad"+keySuffix) })
	r, err := s.Start(t.Context(), streamOf(o))
	w.ok(err)
	r = w.finished(s, r.ID)
	if w.wantState(r, recording.Failed, "InvalidAccessKeyId"); strings.Contains(r.Reason, keySuffix) || w.storedKeys(s, r.ID) != "" {
		t.Errorf("%+v", r)
	}
}

func TestDeletionSparesLaterStreamWithTheSameNames(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	run := func(playlist string) recording.Recording {
		o := segmentsAt(playlist)
		o.HLS.Prefix, o.HLS.LivePlaylist, o.HLS.FMP4 = "show/part", "show/live.m3u8", true
		id := w.goLive(s, streamOf(o))
		w.control(s, id, recording.Stop)
		return w.finished(s, id)
	}
	first := run("show/monday.m3u8")
	w.ok(s.dir.root.RemoveAll("show")) // an application has archived the files
	run("show/tuesday.m3u8")
	before := filesIn(s)
	if w.ok(s.Delete(t.Context(), first.ID)); len(filesIn(s)) != len(before)-1 { // its journal
		t.Errorf("the deletion has left %v of %v", filesIn(s), before)
	}
	if h := run("show/monday.m3u8").Outputs[0].HLS; h.Prefix != "show/part" {
		t.Errorf("the deleted stream still has its names: %+v", h)
	}
}
