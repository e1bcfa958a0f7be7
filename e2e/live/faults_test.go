//go:build long && !race

package live

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/media/live/output/outputtest"
	"dragoman/media/recorder/capture/capturetest"
)

// Ann's node does not stream, so that it takes nothing over and all gaps are the stream's.
func TestStreamContinues(t *testing.T) {
	s, nginx, mediamtx := newSite(t, "local"), outputtest.StartNginx(t), outputtest.StartMediamtx(t)
	front := s.start("n0", "")
	front.join("ahoy", ann)
	first, second := s.start("n1", "", streaming...), s.start("n2", "", streaming...)
	key := "abc-" + secret + "-xyz"
	id := first.startStream(&livekit.SegmentedFileOutput{FilenamePrefix: "show/part", PlaylistName: "show/all.m3u8", SegmentDuration: 2}, nginx.URL(key), mediamtx.URL(key))
	wantStream := func(after string, connections int) {
		t.Helper()
		t.Log("after", after)
		s.awaitAudience(mediamtx.URL(key), ann.name)
		s.await("nginx's connection after "+after, func() bool { return len(nginx.Recordings(key)) == connections })
		s.awaitAudience(nginx.URL(key), ann.name)
	}
	wantStream("the start", 1)

	nginx.Stop()
	s.awaitAudience(mediamtx.URL(key), ann.name)
	nginx.Start()
	wantStream("the outage of nginx", 2)

	killed := 0
	for pid, command := range first.listChildren() {
		if strings.Contains(command, "libx264") && syscall.Kill(pid, syscall.SIGKILL) == nil {
			killed++
		}
	}
	if wantStream("the encoder's death", 2); killed != 1 {
		t.Fatalf("killed %d encoders", killed)
	}

	children := first.listChildren()
	first.Signal(syscall.SIGTERM)
	s.check(first.Wait())
	s.awaitEndOf(children)
	wantStream("a drain", 3)
	s.checkSecrecy()

	third := s.start("n3", "", streaming...)
	children = second.listChildren()
	second.Kill()
	s.awaitEndOf(children)
	wantStream("a crash", 4)

	children = third.listChildren()
	info := front.stopStream(id)
	s.awaitEndOf(children)
	isFailed := func(r *livekit.StreamInfo) bool { return r.GetStatus() != livekit.StreamInfo_FINISHED }
	if info.GetStatus() != livekit.EgressStatus_EGRESS_COMPLETE || slices.ContainsFunc(info.GetStreamResults(), isFailed) || info.GetStreamResults()[0].GetRetries() == 0 {
		t.Error(info)
	}
	for i, file := range nginx.Recordings(key)[1:] { // no fault repeats the delay after the notice
		beeps := capturetest.Beeps(t, file, ann.hertz, 0, time.Hour)
		if t.Logf("connection %d has beeps at %v", i+2, beeps); len(beeps) == 0 || beeps[0] >= bridge.StreamDelay {
			t.Error("Ann's voice has returned late")
		}
	}
	s.checkPlaylist(info.GetSegmentResults()[0])
	s.await("the last webhook", func() bool { return strings.Contains(s.readWebhooks(), "egress_ended") })
	s.checkSecrecy()
}

// checkPlaylist checks the segments of a stream that has had three nodes.
func (s *site) checkPlaylist(result *livekit.SegmentsInfo) {
	data, err := os.ReadFile(result.GetPlaylistLocation())
	s.check(err)
	playlist := string(data)
	if strings.Count(playlist, "#EXT-X-DISCONTINUITY\n") != 2 || !strings.Contains(playlist, "#EXT-X-ENDLIST") || strings.Count(playlist, "#EXTINF") != int(result.GetSegmentCount()) {
		s.Errorf("%v:\n%s", result, playlist)
	}
	frames := outputtest.Decode(s, result.GetPlaylistLocation()).Video
	var gaps []time.Duration
	for i := 1; i < len(frames); i++ {
		if gap := frames[i] - frames[i-1]; gap > 300*time.Millisecond {
			gaps = append(gaps, gap.Round(10*time.Millisecond))
		}
	}
	if s.Logf("%d frames in %d segments; gaps: %v", len(frames), result.GetSegmentCount(), gaps); len(frames) < 10*int(result.GetSegmentCount()) {
		s.Error("the segments lack frames")
	}
}

// The viewer's node first mirrors the stream, and then takes it over.
func TestWatchPlaylistOutlastsDrain(t *testing.T) {
	s := newSite(t, "local")
	front := s.start("n0", "", streaming...)
	front.join("ahoy", ann)
	holder := s.start("n1", "", streaming...)
	stream, err := holder.operator().StartLiveStream(t.Context(), admin.StartLiveStream{Room: room, NewLiveOutputs: admin.NewLiveOutputs{Watch: true}})
	link, failed := front.operator().WatchLink(t.Context(), room)
	s.check(err, failed)
	s.awaitAudience(link.Playlist, ann.name)
	holder.Signal(syscall.SIGTERM)
	s.check(holder.Wait())
	s.await("the successor's playlist", func() bool { return strings.Contains(s.fetch(link.Playlist), "#EXT-X-DISCONTINUITY") })
	s.awaitAudience(link.Playlist, ann.name)
	s.check(front.operator().StopLiveStream(t.Context(), stream.ID))
	s.await("the playlist ends", func() bool { return strings.Contains(s.fetch(link.Playlist), "#EXT-X-ENDLIST") })
}

func (s *site) fetch(url string) string {
	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, url, nil)
	s.check(err)
	response, err := http.DefaultClient.Do(request)
	s.check(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	s.check(err)
	return string(body)
}

func TestPreviousReleaseLeavesStreamAlone(t *testing.T) {
	for _, fault := range []string{"drain", "crash and rollback"} {
		t.Run(fault, func(t *testing.T) {
			s, nginx := newSite(t, "local"), outputtest.StartNginx(t)
			owner := s.start("n0", "")
			owner.join("ahoy", ann)
			holder := s.start("n1", "", streaming...)
			id := holder.startStream(nil, nginx.URL(secret))
			old := s.start("n2", previousRelease)
			s.awaitAudience(nginx.URL(secret), ann.name)
			const entry = `SELECT phase || holder || body FROM recordings`
			before := s.query(entry)
			if fault == "drain" {
				s.check(holder.operator().Drain(t.Context(), "", true))
				<-time.After(5 * time.Second) // several offers
				s.awaitAudience(nginx.URL(secret), ann.name)
			} else {
				owner.Kill()
				holder.Kill()
				s.start("n1", previousRelease)
				old.join("ahoy", ben)
				<-time.After(30 * time.Second) // the lease, and two sweeps
			}
			captured, err := filepath.Glob(filepath.Join(s.dir, "recordings", "captures", "[^.]*"))
			if after := s.query(entry); err != nil || len(captured) > 0 || !slices.Equal(before, after) {
				t.Fatalf("captured %v, %v; the entry was\n%s, and is\n%s", captured, err, before, after)
			}
			if fault != "drain" { // the next upgrade
				next := s.start("n3", "")
				s.await("the stream has failed", func() bool { return next.getStream(id).GetStatus() == livekit.EgressStatus_EGRESS_FAILED })
			}
		})
	}
}
