package recorder

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func TestStreamIsHandedOver(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"shared", "separate"} {
		t.Run(storage, func(t *testing.T) {
			w := newStudio(t)
			a, viewer := w.streamer("a"), w.streamer("off", func(c *Config) { c.Streaming = false })
			w.streamer("bare", func(c *Config) { c.FFmpeg = "" })
			id := w.goLive(a, streamOf(rtmpTo("one"), rtmpTo("paused"), segmentsAt("show/all"), watchOutput))
			w.change(a, id, recording.Change{Pause: []string{"paused"}})
			if a.HandOver(t.Context()); a.findJob(id) == nil || w.entry(id).Node != "a" {
				t.Fatal("a node that cannot stream has taken the stream")
			}
			b := w.streamer("b", func(c *Config) {
				if storage == "shared" {
					c.Dir = a.dir.name
				}
				begin := time.Now()
				c.Destinations.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					if a.findJob(id) != nil && time.Since(begin) < overlap+2*releaseTimeout {
						t.Error("the successor connects before its predecessor has closed")
					}
					return w.rtmp.Dial(ctx, network, address)
				}
			})
			a.HandOver(t.Context())
			w.await("the drain ends", a.IsIdle)
			w.awaitVideo("one", 2)
			w.awaitPlaylist(viewer, id, "#EXT-X-DISCONTINUITY\n")
			w.awaitPlaylist(a, id, "#EXT-X-DISCONTINUITY\n")
			w.await("the successor stores segments", func() bool { return strings.Contains(w.readFile(b, "show/all.m3u8"), "all_r1_") })
			if len(w.published("paused")) != 1 || w.output(id, "paused").State != bridge.OutputPaused {
				t.Errorf("%+v", w.entry(id).Outputs)
			}
			w.control(a, id, recording.Stop)
			w.wantState(w.finished(b, id), recording.Complete, "")
			playlist := w.readFile(b, "show/all.m3u8")
			hasBothParts := strings.Contains(playlist, "all_00000.ts") && strings.Contains(playlist, "#EXT-X-DISCONTINUITY\n")
			if !strings.Contains(playlist, "#EXT-X-ENDLIST") || hasBothParts != (storage == "shared") {
				t.Error(playlist)
			}
			if w.ok(viewer.Delete(t.Context(), id)); len(filesIn(a))+len(filesIn(b)) > 0 {
				t.Errorf("left after the deletion: %v, %v", filesIn(a), filesIn(b))
			}
			w.wantNoChildren()
		})
	}
}

// crash stops a node's stream as if its process had died, except that its connections close in good order.
func (w *studio) crash(s *Service, id bridge.UUID) {
	w.setReachable(s, false)
	s.findJob(id).cancel(errLost)
	w.await("the node stops", s.IsIdle)
	w.edit(id, func(e *recording.Entry) { e.Lease = 0 })
}

func TestStreamContinuesAfterCrash(t *testing.T) {
	w := newStudio(t)
	a, b := w.streamer("a"), w.streamer("b")
	id := w.goLive(a, streamOf(rtmpTo("one")))
	w.crash(a, id)
	b.rescue()
	w.awaitVideo("one", 2)
	w.change(b, id, recording.Change{Remove: []string{"one"}})
	w.wantState(w.finished(b, id), recording.Complete, "")
}

func TestStreamWithoutSuccessorFails(t *testing.T) {
	w := newStudio(t)
	a, moderator := w.streamer("a"), w.joinAsModerator()
	b := w.node("b", func(c *Config) { c.Dir = a.dir.name })
	id := w.goLive(a, streamOf(rtmpTo("one"), segmentsAt("x")))
	w.crash(a, id)
	sweeper := &sweeper{Service: b}
	sweeper.sweep()
	sweeper.sweep()
	r := w.finished(b, id)
	w.wantState(r, recording.Failed, recording.ReasonNodeFailed)
	w.awaitNotice(moderator, "A live stream has failed")
	if slices.ContainsFunc(r.Outputs, func(o recording.Output) bool { return o.State != bridge.OutputFailed }) || w.storedKeys(b, id) != "" {
		t.Errorf("%+v", r.Outputs)
	}
	if playlist := w.readFile(b, "x.m3u8"); !strings.Contains(playlist, "#EXT-X-ENDLIST") {
		t.Error(playlist)
	}
}

func TestStreamContinuesAfterRestart(t *testing.T) {
	w := newStudio(t)
	dir := w.TempDir()
	start := func() *Service {
		w.ok(w.rooms.Close(t.Context()))
		w.rooms = bridge.NewLocal(bridge.LocalConfig{Checkpoints: w.db.Checkpoints()})
		s := w.streamer("a", func(c *Config) { c.Dir, c.Cluster = dir, nil })
		s.restartWait = restartWait
		(&sweeper{Service: s}).sweep()
		w.openRoom()
		w.join("Ann")
		return s
	}
	s := start()
	w.goLive(s, streamOf(rtmpTo("one"), segmentsAt("x")))
	w.ok(s.Close())
	w.wantNoChildren()
	s = start()
	if playlist := w.readFile(s, "x.m3u8"); strings.Contains(playlist, "#EXT-X-ENDLIST") {
		t.Error(playlist)
	}
	s.rescue()
	w.awaitVideo("one", 2)
	w.await("the playlist continues", func() bool { return strings.Contains(w.readFile(s, "x.m3u8"), "#EXT-X-DISCONTINUITY\n") })
}

func TestStreamIsStoredAgainAfterFailover(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	id := w.goLive(s, streamOf(rtmpTo("one")))
	s.deleteSecrets(id)
	w.failOver(id)
	s.renew()
	w.await("the key is stored again", func() bool { return strings.Contains(w.storedKeys(s, id), keySuffix) })
	w.awaitOutput(id, "one", bridge.OutputActive)
}

// offers notes the requests of a node.
type offers struct {
	links
	seen *[]nodeRequest
}

// A node of 0.11.0 records whatever opContinue offers.
func TestStreamIsNotOfferedAsRecording(t *testing.T) {
	w := newStudio(t)
	var seen []nodeRequest
	a := w.streamer("a", func(c *Config) { c.Cluster = offers{c.Cluster.(links), &seen} })
	w.node("b")
	w.goLive(a, streamOf(rtmpTo("one")))
	if a.HandOver(t.Context()); len(seen) != 1 || seen[0].Op == opContinue || seen[0].Action != "" || seen[0].Volume != "" {
		t.Errorf("%+v", seen)
	}
}

func (o offers) Request(_ context.Context, _ bridge.NodeID, request []byte) ([]byte, error) {
	var r nodeRequest
	err := json.Unmarshal(request, &r)
	*o.seen = append(*o.seen, r)
	return nil, err
}
