package recorder

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/media/live"
	"dragoman/media/live/livetest"
	"dragoman/media/live/output/outputtest"
)

func TestStreamNeedsNoDiskAndEndsComplete(t *testing.T) {
	w := newStudio(t)
	var mu sync.Mutex
	var reports []string
	s := w.streamer("a", func(c *Config) {
		c.Notify = func(_ context.Context, r recording.Recording) {
			mu.Lock()
			defer mu.Unlock()
			reports = append(reports, fmt.Sprint(r.State, "/", r.Outputs[0].State, r.Outputs[0].URL != ""))
		}
	})
	w.full.Store(true)
	req := streamOf(rtmpTo("one"))
	req.By = "ann"
	id := w.goLive(s, req)
	w.awaitVideo("one", 1)
	w.await("the room shows the output", func() bool {
		info, _ := w.rooms.Lookup(t.Context(), room)
		return info.IsStreamed() && !info.IsRecorded() && slices.Equal(info.Stream.Outputs, []bridge.StreamOutput{{ID: "one", State: bridge.OutputActive}})
	})
	if body, _ := json.Marshal(w.entry(id)); strings.Contains(string(body), keySuffix) || !strings.Contains(w.storedKeys(s, id), keySuffix) {
		t.Errorf("the key is not only in the encrypted ticket: %s", body)
	}
	if stats := s.StreamStats(); stats.Streams != 1 || stats.Outputs != 1 || stats.SentBytes == 0 {
		t.Errorf("%+v", stats)
	}
	w.control(s, id, recording.Stop)
	r := w.finished(s, id)
	if r.State != recording.Complete || r.Reason != "" || r.Retryable || len(r.Files)+len(filesIn(s)) > 0 || w.storedKeys(s, id) != "" {
		t.Errorf("%+v, files %v", r, filesIn(s))
	}
	want := []string{"starting/startingfalse", "active/startingfalse", "active/activefalse", "ending/finishedfalse", "complete/finishedfalse"}
	if !slices.Equal(reports, want) {
		t.Errorf("reported %v", reports)
	}
	for f, want := range map[recording.Filter]int{{}: 1, {Streams: true}: 1, {Recorded: true}: 0, {WithFiles: true}: 0, {Account: "ann"}: 0} {
		if _, n, err := s.List(t.Context(), f); n != want {
			t.Errorf("%+v lists %d: %v", f, n, err)
		}
	}
	w.wantNoChildren()
	w.wantRoomRecorded(false)
	w.ok(s.Delete(t.Context(), id))
}

func TestStreamRefusals(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	withURL := func(url bridge.Secret) recording.Request {
		return streamOf(recording.Output{Kind: recording.RTMP, URL: url})
	}
	withHLS := func(h recording.HLS) recording.Request {
		return streamOf(recording.Output{Kind: recording.Segments, HLS: h})
	}
	renamed := rtmpTo("one")
	renamed.ID = "two"
	slow := streamOf(watchOutput)
	slow.Encoding.KeyFrameSeconds = 45
	for name, c := range map[string]struct {
		s    *Service
		req  recording.Request
		want bridge.Code
	}{
		"off":             {w.streamer("off", func(c *Config) { c.Streaming = false }), streamOf(watchOutput), bridge.NotSupported},
		"no FFmpeg":       {w.streamer("bare", func(c *Config) { c.FFmpeg = "" }), streamOf(watchOutput), bridge.NotSupported},
		"no hosts":        {w.streamer("closed", func(c *Config) { c.Destinations = nil }), streamOf(rtmpTo("one")), bridge.Forbidden},
		"busy":            {w.streamer("busy", func(c *Config) { c.AdmitPicture = func(int, bool) bool { return false } }), streamOf(watchOutput), bridge.Unavailable},
		"full":            {w.streamer("full", func(c *Config) { c.DiskFree = func(string) (uint64, bool) { return 0, true } }), withHLS(recording.HLS{}), bridge.Unavailable},
		"unlisted host":   {s, withURL("rtmp://other.example.org/app/key" + keySuffix), bridge.Forbidden},
		"scheme":          {s, withURL("srt://live.example.org/app/key" + keySuffix), bridge.BadRequest},
		"kind":            {s, streamOf(recording.Output{Kind: "fax"}), bridge.BadRequest},
		"reserved ID":     {s, streamOf(rtmpTo("watch")), bridge.BadRequest},
		"six":             {s, streamOf(rtmpTo("1"), rtmpTo("2"), rtmpTo("3"), rtmpTo("4"), rtmpTo("5"), rtmpTo("6")), bridge.TooMany},
		"one URL twice":   {s, streamOf(rtmpTo("one"), renamed), bridge.Exists},
		"two playlists":   {s, streamOf(segmentsAt("a"), segmentsAt("b")), bridge.BadRequest},
		"escaping path":   {s, withHLS(recording.HLS{Prefix: "../x"}), bridge.BadRequest},
		"reserved path":   {s, withHLS(recording.HLS{LivePlaylist: "captures/x"}), bridge.BadRequest},
		"same playlists":  {s, withHLS(recording.HLS{Playlist: "x.m3u8", LivePlaylist: "x"}), bridge.BadRequest},
		"long segments":   {s, withHLS(recording.HLS{Seconds: 61}), bridge.BadRequest},
		"unlisted bucket": {s, withHLS(recording.HLS{S3: newFakeS3(t).bucket("good")}), bridge.Forbidden},
		"encoding":        {s, slow, bridge.BadRequest},
	} {
		if _, err := c.s.Start(t.Context(), c.req); bridge.CodeOf(err) != c.want || strings.Contains(fmt.Sprint(err), keySuffix) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
	if _, n, _ := s.List(t.Context(), recording.Filter{}); n > 0 || len(w.rtmp.Dialed()) > 0 {
		t.Errorf("%d entries, dialed %v", n, w.rtmp.Dialed())
	}
	w.ok(s.CanStream(recording.RTMP))
	w.ok(w.nodes["closed"].CanStream(recording.Watch))
	w.wantCode(bridge.NotSupported, w.nodes["closed"].CanStream(recording.RTMP))
	_, err := s.ChangeStream(t.Context(), w.start(s, recording.Request{}), recording.Change{Layout: recording.Speaker})
	w.wantCode(bridge.BadRequest, err)
}

func TestChangeStreamFromAnotherNode(t *testing.T) {
	w := newStudio(t)
	a, b := w.streamer("a"), w.node("b")
	id := w.goLive(a, streamOf(rtmpTo("one")))
	for want, c := range map[bridge.Code]recording.Change{
		bridge.NotFound:   {Add: []recording.Output{rtmpTo("two")}, Remove: []string{"unknown"}},
		bridge.BadRequest: {Remove: []string{"one"}, Layout: "round"},
		bridge.TooMany:    {Add: []recording.Output{rtmpTo("2"), rtmpTo("3"), rtmpTo("4"), rtmpTo("5"), rtmpTo("6")}},
	} {
		_, err := b.ChangeStream(t.Context(), id, c)
		w.wantCode(want, err)
	}
	r := w.change(b, id, recording.Change{Add: []recording.Output{rtmpTo("two")}, Pause: []string{"one"}, Layout: recording.Speaker})
	if len(r.Outputs) != 2 || r.Outputs[0].State != bridge.OutputPaused || r.Layout != recording.Speaker {
		t.Errorf("%+v", r)
	}
	w.awaitVideo("two", 1)
	w.change(b, id, recording.Change{Resume: []string{"one"}, RemoveURLs: []bridge.Secret{rtmpTo("two").URL}})
	w.awaitVideo("one", 2)
	w.await("the key of the removed output is deleted", func() bool { return !strings.Contains(w.storedKeys(a, id), "two"+keySuffix) })
	w.change(b, id, recording.Change{Add: []recording.Output{rtmpTo("two")}, Remove: []string{"one"}})
	w.awaitVideo("two", 2)
	w.change(b, id, recording.Change{Add: []recording.Output{rtmpTo("two")}, Remove: []string{"two"}}) // the key is still in use
	w.awaitVideo("two", 3)
	if r = w.change(b, id, recording.Change{Remove: []string{"two"}}); r.State != recording.Ending {
		t.Errorf("after the last output: %+v", r)
	}
	w.wantState(w.finished(a, id), recording.Complete, "")
	_, err := b.ChangeStream(t.Context(), id, recording.Change{Add: []recording.Output{rtmpTo("one")}})
	w.wantCode(bridge.Closed, err)
}

func TestJoinStreamStartsOneStream(t *testing.T) {
	w := newStudio(t)
	admitOne := func(c *Config) { c.AdmitPicture = func(starting int, _ bool) bool { return starting == 0 } }
	nodes := []*Service{w.streamer("a", admitOne), w.streamer("b", admitOne)}
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			if _, err := nodes[i%2].JoinStream(t.Context(), streamOf(rtmpTo(fmt.Sprint(i/2)))); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	streams, _, err := nodes[0].List(t.Context(), recording.Filter{})
	if len(streams) != 1 || len(streams[0].Outputs) != 4 || streams[0].Key != recording.SharedStream {
		t.Fatalf("%+v, %v", streams, err)
	}
	all.Go(func() { _, _ = nodes[0].Control(t.Context(), streams[0].ID, recording.Stop) })
	w.await("the stream ends", func() bool { return w.output(streams[0].ID, "0").State == bridge.OutputFinished })
	r, err := nodes[1].JoinStream(t.Context(), streamOf(rtmpTo("0")))
	if all.Wait(); err != nil || r.ID == streams[0].ID {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestNewStreamsCountTowardsTheLoad(t *testing.T) {
	w := newStudio(t)
	var counted []int
	s := w.streamer("a", func(c *Config) {
		c.AdmitPicture = func(starting int, _ bool) bool {
			counted = append(counted, starting)
			return len(counted) == 1
		}
	})
	first := time.Now()
	w.goLive(s, streamOf(rtmpTo("one")))
	_, err := s.Start(t.Context(), streamOf(rtmpTo("two")))
	if w.wantCode(bridge.Unavailable, err); s.StreamStats().Refused != 1 || counted[1] != 1 && time.Since(first) < live.LoadRamp {
		t.Errorf("counted %v, %+v", counted, s.StreamStats())
	}
	w.start(s, recording.Request{})
}

func TestStreamOfParticipantPausesAndEndsWithIt(t *testing.T) {
	t.Parallel()
	for _, scope := range []recording.Scope{recording.Participant, recording.Tracks} {
		t.Run(string(scope), func(t *testing.T) {
			w := newStudio(t)
			s, ann, ben, req := w.streamer("a"), w.join("Ann"), w.join("Ben"), streamOf(rtmpTo("one"))
			req.Scope, req.Participant, req.Audio = scope, ann.At.Self.ID, ann.pub
			id := w.goLive(s, req)
			for _, p := range []*speaker{ben, ann} {
				w.ok(p.Do(t.Context(), bridge.Publish{Publication: bridge.Publication{ID: p.pub, Audio: bridge.Live, Video: bridge.Live}}))
			}
			w.admit(ben, ann)
			_, err := s.ChangeStream(t.Context(), id, recording.Change{Layout: recording.Grid})
			w.wantCode(bridge.BadRequest, err)
			if picture := s.findJob(id).stream.picture.Load(); scope == recording.Participant {
				w.await("only Ann is shown", func() bool {
					_, hasAnn := picture.Layer(ann.pub)
					_, hasBen := picture.Layer(ben.pub)
					return hasAnn && !hasBen
				})
				w.control(s, id, recording.Pause)
				w.await("the pause shows no tile", func() bool { return picture.Stats().Tiles == 0 })
				w.awaitVideo("one", 1)
			} else if picture.Format().Video {
				t.Error("the stream of an audio track has video")
			}
			w.ok(ann.Leave(t.Context(), bridge.ByWish))
			w.wantState(w.finished(s, id), recording.Complete, recording.ReasonSubjectLeft)
		})
	}
}

func TestRefusedKeyFailsOnlyItsOutput(t *testing.T) {
	w := newStudio(t)
	s, moderator := w.streamer("a"), w.joinAsModerator()
	w.rtmp.Set(outputtest.Behavior{RefusedKey: "bad" + keySuffix})
	id := w.goLive(s, streamOf(rtmpTo("good")))
	w.change(s, id, recording.Change{Add: []recording.Output{rtmpTo("bad")}})
	if o := w.awaitOutput(id, "bad", bridge.OutputFailed); o.Reason == "" || o.Ended.IsZero() || strings.Contains(o.Reason, keySuffix) {
		t.Errorf("%+v", o)
	}
	w.awaitNotice(moderator, "A live stream has failed")
	w.awaitVideo("good", 1)
	w.control(s, id, recording.Stop)
	w.wantState(w.finished(s, id), recording.Complete, "")

	r, err := s.Start(t.Context(), streamOf(rtmpTo("bad")))
	w.ok(err)
	if r = w.finished(s, r.ID); r.State != recording.Failed || r.Reason != r.Outputs[0].Reason || s.StreamStats().FailedOutputs != 2 {
		t.Errorf("%+v, %+v", r, s.StreamStats())
	}
	events, err := moderator.Drain(t.Context())
	if !slices.ContainsFunc(events, func(e bridge.Event) bool {
		changed, _ := e.(bridge.RoomChanged)
		return changed.Room.Stream != nil && slices.Equal(changed.Room.Stream.Outputs, []bridge.StreamOutput{{ID: "bad", State: bridge.OutputFailed, Reason: r.Reason}})
	}) {
		t.Errorf("the room has not shown the failure: %v, %v", events, err)
	}
	w.wantNoChildren()
}

// killEncoders kills the video encoders until the picture gives up.
func (w *studio) killEncoders(id bridge.UUID, outputID string) {
	w.await("the output fails", func() bool {
		w.children.Kill(livetest.VideoEncoder)
		return w.output(id, outputID).State == bridge.OutputFailed
	})
}

func TestFailedPictureEndsTheStream(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	id := w.goLive(s, streamOf(rtmpTo("one")))
	w.killEncoders(id, "one")
	w.wantState(w.finished(s, id), recording.Failed, recording.ReasonPicture)
	if stats := s.StreamStats(); stats.EncoderRestarts == 0 || stats.FailedOutputs != 1 {
		t.Errorf("%+v", stats)
	}
	w.wantNoChildren()
}

// admit makes participants part of the room's stream.
func (w *studio) admit(people ...*speaker) {
	info, err := w.rooms.Lookup(w.Context(), room)
	w.ok(err)
	for _, p := range people {
		w.ok(p.Do(w.Context(), bridge.ConfirmStreamNotice{Stream: info.StreamID()}))
	}
	w.await("the delay after the notice has passed", func() bool {
		at, err := bridge.ReadRoom(w.Context(), w.rooms, room, Dialect)
		return err == nil && !slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.Stream.Cleared != p.Stream.Notified })
	})
}

func TestFileOutlastsTheOutputsAndHasWhatIsStreamed(t *testing.T) {
	w := newStudio(t)
	s, ann, ben := w.streamer("a"), w.join("Ann"), w.join("Ben")
	req := streamOf(rtmpTo("one"))
	req.WithFile, req.Path = true, "x"
	id := w.goLive(s, req)
	w.admit(ann) // Ben's client does not show the notice
	w.killEncoders(id, "one")
	w.wantNoChildren()
	w.control(s, id, recording.Resume)
	w.talk(ann, ben)
	w.change(s, id, recording.Change{Add: []recording.Output{rtmpTo("one")}})
	w.awaitVideo("one", 2)
	w.control(s, id, recording.Stop)
	r := w.finished(s, id)
	if w.wantResult(s, r); countSources(r) != 1 || r.Outputs[0].State != bridge.OutputFinished {
		t.Errorf("%+v", r)
	}
}

// stalledStore blocks changes while it is stalled.
type stalledStore struct {
	recording.Store
	stalled *atomic.Bool
}

func (s stalledStore) Change(ctx context.Context, id bridge.UUID, f func(*recording.Entry) error) (recording.Entry, error) {
	for s.stalled.Load() && bridge.Sleep(ctx, time.Millisecond) {
	}
	return s.Store.Change(ctx, id, f)
}

// slowRooms gives sessions whose subscriptions and attributes get no response.
type slowRooms struct {
	bridge.Host
	waiting *atomic.Int64
}

func (h slowRooms) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	s, err := h.Host.Join(ctx, req)
	if err == nil {
		s.Link = slowLink{s.Link, h.waiting}
	}
	return s, err
}

type slowLink struct {
	bridge.Link
	waiting *atomic.Int64
}

func (l slowLink) Do(ctx context.Context, c bridge.Command) error {
	if _, ok := c.(bridge.Want); ok {
		l.waiting.Add(1)
		for l.waiting.Load() > 0 { // beyond the command's timeout, so that the test needs no deadline
			<-time.After(time.Millisecond)
		}
	}
	return l.Link.Do(ctx, c)
}

func TestObjectionWaitsForNothing(t *testing.T) {
	w := newStudio(t)
	var stalled atomic.Bool
	var waiting atomic.Int64
	s := w.streamer("a", func(c *Config) { c.Store, c.Rooms = stalledStore{c.Store, &stalled}, slowRooms{c.Rooms, &waiting} })
	defer waiting.Store(-1 << 20)
	defer stalled.Store(false)
	ann := w.join("Ann")
	id := w.goLive(s, streamOf(rtmpTo("one")))
	picture := s.findJob(id).stream.picture.Load()
	w.admit(ann)
	w.await("Ann is shown, and her subscription hangs", func() bool { return picture.Stats().Tiles == 1 && waiting.Load() > 0 })
	stalled.Store(true)
	w.rtmp.Set(outputtest.Behavior{IsDown: true})
	w.await("the output's retry waits for the store", func() bool { return s.StreamStats().Retries > 0 })
	w.ok(ann.Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentNo}))
	w.await("Ann is not shown", func() bool { return picture.Stats().Tiles == 0 })
}

func TestStreamAndAutomaticRecordingAreIndependent(t *testing.T) {
	w := newStudio(t)
	s := w.streamer("a")
	w.runStarter(s, func([]byte, persist.RoomChange) []recording.Request {
		return []recording.Request{{Key: "file"}, {Key: "refused", Outputs: []recording.Output{{Kind: recording.RTMP, URL: "key" + keySuffix}}}}
	})
	w.wantCode(bridge.BadRequest, s.SetPlan(t.Context(), room, "test", []byte("plan"), streamOf(recording.Output{Kind: recording.RTMP})))
	w.ok(s.SetPlan(t.Context(), room, "test", []byte("plan")))
	id := w.goLive(s, streamOf(rtmpTo("one")))
	w.join("Ann")
	w.await("the plan is carried out", func() bool {
		file, _ := w.db.Recordings().Latest(t.Context(), room, "file")
		refused, _ := w.db.Recordings().Latest(t.Context(), room, "refused")
		return file.State == recording.Active && refused.State == recording.Failed && refused.Outputs[0].State == bridge.OutputFailed
	})
	w.control(s, id, recording.Stop)
	w.finished(s, id)
	if info, err := w.rooms.Lookup(t.Context(), room); !info.IsRecorded() || info.IsStreamed() {
		t.Errorf("%+v, %v", info, err)
	}
}
