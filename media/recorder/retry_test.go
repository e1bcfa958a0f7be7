package recorder

import (
	"os"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/recording"
)

// sweepAndWait runs the first sweep of a process, and returns the recording after its job.
func (w *world) sweepAndWait(s *Service, id bridge.UUID) recording.Recording {
	w.Helper()
	(&sweeper{Service: s}).sweep()
	return w.finished(s, id)
}

func (w *world) wantResult(s *Service, r recording.Recording) {
	w.Helper()
	if r.State != recording.Complete || r.Reason != "" || r.Retryable || r.Progress.Step != "" || r.Path != "x.mp4" || w.read(s, r.ID, "") != "composed\n" {
		w.Fatalf("no result: %+v", r)
	}
}

// notices drains a participant's events.
func (w *world) notices(p *speaker) (text string) {
	events, err := p.Drain(w.Context())
	w.ok(err)
	for _, e := range events {
		if d, ok := e.(bridge.Data); ok && d.Topic == bridge.TopicNotice {
			text += catalog.English().Format(d.AsNotice())
		}
	}
	return text
}

func (w *world) awaitNotice(p *speaker, text string) {
	w.Helper()
	w.await("the notice "+text, func() bool { return strings.Contains(w.notices(p), text) })
}

// whileBroken is an FFmpeg that fails until the file ffmpeg.fixed exists.
const whileBroken = `[ -e "$0.fixed" ] || { echo out of luck >&2; exit 1; }; ` + writeOutput

func TestBriefFaultIsNotReported(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", w.withFFmpeg(whileBroken)), w.join("Ann")
	s.quickRetries = quickRetries
	id := w.start(s, recording.Request{Path: "x"})
	w.talk(ann)
	w.control(s, id, recording.Stop)
	w.await("an attempt fails", func() bool { return s.Stats().Faults > 0 })
	w.ok(os.WriteFile(s.cfg.FFmpeg+".fixed", nil, 0o600))
	if w.wantResult(s, w.finished(s, id)); slices.Contains(w.reported[id], recording.Failed) {
		t.Errorf("reported %v", w.reported[id])
	}
}

func TestRetryThroughAnotherNode(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b, ann, ben := w.node("a", w.withFFmpeg(whileBroken)), w.node("b"), w.join("Ann"), w.join("Ben")
	w.ok(ann.Do(t.Context(), bridge.SetRole{Target: ben.At.Self.ID, Role: bridge.Speaker}))
	r := w.record(a, ann, recording.Request{Path: "x"})
	w.awaitNotice(ann, "out of luck")
	w.control(a, r.ID, recording.Retry)
	if again := w.finished(a, r.ID); again.Reason != r.Reason || !again.Updated.Equal(r.Updated) || a.Stats().Faults != 2 || w.notices(ben) != "" {
		t.Errorf("after another failure: %+v", again)
	}
	w.ok(os.WriteFile(a.cfg.FFmpeg+".fixed", nil, 0o600))
	w.control(b, r.ID, recording.Retry)
	(&sweeper{Service: a, hasResumed: true}).sweep()
	w.wantResult(b, w.finished(a, r.ID))
	_, err := b.Control(t.Context(), r.ID, recording.Retry)
	if w.wantCode(bridge.BadRequest, err); !slices.Equal(w.reported[r.ID][3:], []recording.State{recording.Failed, recording.Complete}) {
		t.Errorf("reported %v", w.reported[r.ID])
	}
}

func TestRetryOfFailureFromOlderVersion(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s := w.node("a", w.withFFmpeg(whileBroken))
	r := w.record(s, w.join("Ann"), recording.Request{})
	w.edit(r.ID, func(e *recording.Entry) {
		*e = recording.Entry{Recording: e.Recording, Volume: e.Volume, Outcome: e.Outcome}
		e.RetryAt = recording.Recording{}.RetryAt
	})
	w.ok(os.WriteFile(s.cfg.FFmpeg+".fixed", nil, 0o600))
	w.control(s, r.ID, recording.Retry)
	if r = w.finished(s, r.ID); r.State != recording.Complete || r.Reason != "" || !strings.HasPrefix(r.Path, room) {
		t.Errorf("%+v", r)
	}
}

func TestFFmpegInstalledLater(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	ann := w.join("Ann")
	for name, bucket := range map[string]recording.S3{"directory": {}, "bucket": *s3.bucket("good")} {
		s := w.node(name, w.withFFmpeg(whileBroken), func(c *Config) { c.S3, c.DiscardTracks = bucket, true })
		w.ok(os.Chmod(s.cfg.FFmpeg, 0o600))
		id := w.record(s, ann, recording.Request{Path: "x"}).ID
		w.wantState(w.sweepAndWait(s, id), recording.Complete, "no FFmpeg")
		w.ok(os.Chmod(s.cfg.FFmpeg, 0o700))
		if w.wantState(w.sweepAndWait(s, id), recording.Complete, "out of luck"); !strings.HasPrefix(w.read(s, id, ""), "OggS") {
			t.Errorf("%s: the mix is lost", name)
		}
		w.ok(os.WriteFile(s.cfg.FFmpeg+".fixed", nil, 0o600))
		if w.wantResult(s, w.sweepAndWait(s, id)); len(filesIn(s))+s3.count() != 1 {
			t.Errorf("%s: %d objects, files %v", name, s3.count(), filesIn(s))
		}
		if got := w.reported[id][3:]; !slices.Equal(got, []recording.State{recording.Complete, recording.Complete}) {
			t.Errorf("%s: reported %v", name, got)
		}
		w.ok(s.Delete(t.Context(), id))
	}
}

func TestUploadIsRetriedAfterRestart(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	first := w.node("a", w.withFFmpeg(writeOutput), func(c *Config) { c.S3 = *s3.bucket("old") })
	r := w.record(first, w.join("Ann"), recording.Request{Path: "x"})
	w.wantState(r, recording.Failed, "InvalidAccessKeyId")
	w.ok(first.Close())
	s := w.node("a", func(c *Config) { c.Dir, c.S3 = first.dir.name, *s3.bucket("good") }) // it needs no FFmpeg
	if w.wantResult(s, w.sweepAndWait(s, r.ID)); s3.count() != 4 || len(filesIn(s)) > 0 {
		t.Errorf("%d objects, files %v", s3.count(), filesIn(s))
	}
}

func TestFullDiskSuspendsTheRecording(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", w.withFFmpeg(writeOutput)), w.join("Ann")
	s.tasks.Go(s.watchDisk)
	id := w.start(s, recording.Request{})
	w.talk(ann)
	w.full.Store(true)
	w.awaitNotice(ann, "recorder.min_free")
	ben := w.join("Ben")
	w.full.Store(false)
	w.awaitNotice(ann, "The recording continues.")
	w.talk(ben)
	w.full.Store(true)
	w.control(s, id, recording.Stop)
	w.wantState(w.finished(s, id), recording.Failed, "recorder.min_free")
	_, err := s.Start(t.Context(), recording.Request{Room: room})
	w.wantCode(bridge.Unavailable, err)
	w.full.Store(false)
	r := w.sweepAndWait(s, id)
	if w.wantState(r, recording.Complete, "while the disk was full"); countSources(r) != 2 || w.read(s, id, "") != "composed\n" {
		t.Errorf("%+v", r)
	}
}

func TestCompositionLeavesSpaceToCaptures(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s := w.node("a", w.withFFmpeg(writeOutput), func(c *Config) { c.DiskFree = func(string) (uint64, bool) { return captureReserve / 2, true } })
	live := w.start(s, recording.Request{})
	r := w.record(s, w.join("Ann"), recording.Request{Path: "x"})
	w.wantState(r, recording.Failed, "recorder.min_free")
	w.control(s, live, recording.Stop)
	w.wantResult(s, w.sweepAndWait(s, r.ID))
}

func TestMixWaitsForSpace(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", w.withFFmpeg(writeOutput)), w.join("Ann")
	id := w.start(s, recording.Request{})
	w.talk(ann)
	w.full.Store(true)
	w.control(s, id, recording.Stop)
	r := w.finished(s, id)
	if w.wantState(r, recording.Failed, "recorder.min_free"); slices.ContainsFunc(r.Files, isMix) || countSources(r) != 1 {
		t.Errorf("files on a full disk: %+v", r.Files)
	}
	w.full.Store(false)
	if r = w.sweepAndWait(s, id); r.State != recording.Complete || !slices.ContainsFunc(r.Files, isMix) {
		t.Errorf("with free space: %+v", r)
	}
}

func TestDeletionDuringRetry(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, other := w.node("a", w.withFFmpeg(whileBroken)), &turn{}
	id := w.record(s, w.join("Ann"), recording.Request{}).ID
	w.ok(os.WriteFile(s.cfg.FFmpeg+".fixed", nil, 0o600))
	w.ok(s.queue.await(t.Context(), other, 0))
	w.control(s, id, recording.Retry)
	w.ok(s.Delete(t.Context(), id))
	s.queue.leave(other)
	if w.await("the job ends", s.IsIdle); len(filesIn(s)) > 0 {
		t.Errorf("files: %v", filesIn(s))
	}
}

func TestProgressIsStored(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann, other := w.node("a", w.withFFmpeg(`case "$*" in *libx264*) exec sleep 600;; esac`)), w.join("Ann"), &turn{}
	w.ok(s.queue.await(t.Context(), other, 0))
	id := w.start(s, recording.Request{})
	w.talk(ann)
	w.control(s, id, recording.Stop)
	for _, step := range []recording.Step{recording.Queued, recording.Composing} {
		w.await(string(step), func() bool {
			r, _ := s.Get(t.Context(), id)
			return r.Progress.Step == step && r.Progress.Remaining > 0
		})
		s.queue.leave(other)
	}
}

func TestModeratorInBreakoutRoomIsNotified(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a"), w.join("Ann")
	w.ok(ann.Do(t.Context(), bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{ann.At.Self.ID}}}}))
	w.await("Ann moves", func() bool { return w.notices(ann) == "" && ann.Room() != room })
	s.notifyModerators(room, ann.At.Room.Created, bridge.Verbatim("bad news"))
	w.awaitNotice(ann, "bad news")
}

func TestUploadWithoutFFmpegFreesAFullDisk(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	s, ann := w.node("a", func(c *Config) { c.S3 = *s3.bucket("good") }), w.join("Ann")
	id := w.start(s, recording.Request{})
	w.talk(ann)
	w.full.Store(true)
	w.control(s, id, recording.Stop)
	w.wantState(w.finished(s, id), recording.Complete, "no FFmpeg")
	if s3.count() == 0 || len(filesIn(s)) > 0 {
		t.Errorf("%d objects, files %v", s3.count(), filesIn(s))
	}
}

func TestMixWaitsInTheQueue(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann, other := w.node("a", w.withFFmpeg("exec sleep 600"), func(c *Config) { c.MixProgram = c.FFmpeg }), w.join("Ann"), &turn{}
	w.ok(s.queue.await(t.Context(), other, 0))
	id := w.start(s, recording.Request{})
	w.talk(ann)
	w.control(s, id, recording.Stop)
	for _, step := range []recording.Step{recording.Queued, recording.Mixing} {
		w.await(string(step), func() bool {
			r, _ := s.Get(t.Context(), id)
			return r.Progress.Step == step && r.Progress.Remaining > 0
		})
		s.queue.leave(other)
	}
}
