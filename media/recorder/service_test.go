package recorder

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

func (w *world) wantState(r recording.Recording, state recording.State, reason string) {
	w.Helper()
	if r.State != state || !strings.Contains(r.Reason, reason) {
		w.Fatalf("the recording is %s (%s), want %s (%s)", r.State, r.Reason, state, reason)
	}
}

func (w *world) isRecorded() bool {
	info, err := w.rooms.Lookup(w.Context(), room)
	w.ok(err)
	return info.Recording
}

func TestRecordFromAnotherNode(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b, ann := w.node("a", w.withFFmpeg(writeOutput)), w.node("b"), w.join("Ann")
	id := w.start(a, recording.Request{Path: "/x/y.webm", Key: "k"})
	if !w.isRecorded() {
		t.Error("the recording is not announced")
	}
	_, err := b.Start(t.Context(), recording.Request{Room: room, Key: "k"})
	w.wantCode(bridge.Exists, err)
	w.wantCode(bridge.BadRequest, b.Delete(t.Context(), id))
	w.talk(ann)
	w.wantState(w.control(b, id, recording.Stop), recording.Ending, "")
	r := w.finished(a, id)
	w.wantState(r, recording.Complete, "")
	if r.Location != filepath.Join(a.dir.name, "x/y.mp4") || len(r.Files) != 4 || r.Duration < 150*time.Millisecond || w.isRecorded() {
		t.Errorf("%+v", r)
	}
	if got, want := w.reported[id], []recording.State{"starting", "active", "ending", "complete"}; !slices.Equal(got, want) {
		t.Errorf("reported %v", got)
	}
	if w.read(b, id, "") != "composed\n" || !strings.Contains(w.read(b, id, "index.jsonl"), "Ann") {
		t.Error("unexpected content")
	}
	_, _, err = b.Open(t.Context(), id, "../.volume")
	w.wantCode(bridge.NotFound, err)
	_, err = b.Control(t.Context(), id, recording.Stop)
	w.wantCode(bridge.Closed, err)

	w.ok(b.Delete(t.Context(), id))
	_, err = a.Get(t.Context(), id)
	w.wantCode(bridge.NotFound, err)
	(&sweeper{Service: a}).sweep()
	if _, err := a.cfg.Store.Get(t.Context(), id); err == nil || len(filesIn(a)) > 0 {
		t.Errorf("after the deletion: %v, %v", err, filesIn(a))
	}
}

func TestRemoteFileSeeksAcrossChunks(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b, content := w.node("a"), w.node("b"), strings.Repeat("0123456", chunkSize/2)
	w.ok(a.dir.root.WriteFile("big", []byte(content), fileMode))
	f, err := b.openRemote(t.Context(), nodeRequest{Volume: a.dir.volume, Path: "big"}, int64(len(content)))
	w.ok(err)
	_, err = f.Seek(chunkSize+5, io.SeekStart)
	w.ok(err)
	if rest, err := io.ReadAll(f); err != nil || string(rest) != content[chunkSize+5:] {
		t.Errorf("read %d bytes, %v", len(rest), err)
	}
}

func TestOnlyConsentingParticipantsAreCaptured(t *testing.T) {
	w := newWorld(t, bridge.Settings{Consent: bridge.ConsentAsk})
	s, ann, ben := w.node("a"), w.join("Ann"), w.join("Ben")
	r := w.record(s, ann, recording.Request{})
	if w.wantState(r, recording.Aborted, "no audio or video"); len(filesIn(s)) > 0 {
		t.Errorf("files without consent: %v", filesIn(s))
	}
	id := w.start(s, recording.Request{})
	w.ok(ben.Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentYes}))
	w.control(s, id, recording.Resume)
	w.control(s, id, recording.Resume)
	w.talk(ann, ben)
	w.control(s, id, recording.Stop)
	r = w.finished(s, id)
	w.wantState(r, recording.Complete, "no FFmpeg")
	if index := w.read(s, id, "index.jsonl"); strings.Contains(index, "Ann") || !strings.Contains(index, "Ben") || r.Files[0].Name != "mix.ogg" {
		t.Errorf("%s%+v", index, r.Files)
	}
}

func TestPauseCapturesNothing(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a"), w.join("Ann")
	id := w.start(s, recording.Request{})
	if !w.control(s, id, recording.Pause).Paused {
		t.Error("not paused")
	}
	w.talk(ann)
	w.control(s, id, recording.Stop)
	w.wantState(w.finished(s, id), recording.Aborted, "")
	w.awaitNotice(ann, "The recording was not saved")
}

func TestRecordingEndsWithItsSubject(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann, ben := w.node("a"), w.join("Ann"), w.join("Ben")
	track := w.start(s, recording.Request{Scope: recording.Tracks, Audio: ann.pub, Format: recording.Native, Path: "track"})
	person := w.start(s, recording.Request{Scope: recording.Participant, Participant: ben.At.Self.ID, AudioOnly: true, Path: "person"})
	all := w.start(s, recording.Request{Format: recording.Ogg, Path: "room"})
	w.talk(ann, ben)
	w.ok(ann.Do(t.Context(), bridge.Unpublish{ID: ann.pub}))
	w.wantState(w.finished(s, track), recording.Complete, "has left")
	w.ok(ben.Leave(t.Context(), bridge.ByWish))
	w.wantState(w.finished(s, person), recording.Complete, "has left")
	w.ok(ann.Do(t.Context(), bridge.CloseRoom{}))
	w.wantState(w.finished(s, all), recording.Complete, "meeting has ended")
	if got := filesIn(s); !slices.Equal(got, []string{"person.ogg", "room.ogg", "track.ogg"}) {
		t.Errorf("files: %v", got)
	}
}

// A capture accepts the audio of a Muted track, because such a mute may only be inferred from silence.
func TestMutedCallerIsCapturedAsInPause(t *testing.T) {
	caller, guest := bridge.NewParticipantID(), bridge.NewParticipantID()
	f := &follower{members: map[bridge.ParticipantID]bridge.Participant{caller: {Kind: bridge.Phone}, guest: {}}}
	for owner, want := range map[bridge.ParticipantID]bridge.TrackState{caller: bridge.ForceMuted, guest: bridge.Muted} {
		if got := f.trackState(bridge.Publication{Owner: owner, Audio: bridge.Muted}, bridge.Audio); got != want {
			t.Errorf("kind %v: state %v, want %v", f.members[owner].Kind, got, want)
		}
	}
}

func TestReplacedTrackIsNotRecorded(t *testing.T) {
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}
	f := &follower{req: recording.Request{Scope: recording.Tracks, Audio: pub.ID}}
	for _, want := range []bridge.TrackState{bridge.Live, bridge.Absent} {
		pub.AudioSerial++
		if got := f.trackState(pub, bridge.Audio); got != want {
			t.Errorf("serial %d: %v, want %v", pub.AudioSerial, got, want)
		}
	}
}

func TestRecordingOutlastsBreakouts(t *testing.T) {
	t.Parallel()
	f := &follower{people: attendance{}, members: map[bridge.ParticipantID]bridge.Participant{}, empty: time.NewTimer(time.Hour)}
	ann := bridge.Participant{ID: bridge.NewParticipantID()}
	for _, e := range []bridge.Event{bridge.Joined{P: ann}, bridge.Left{P: ann, Reason: bridge.ByMove}, bridge.Elsewhere{P: ann}} {
		f.apply(e)
	}
	if f.empty.Stop() {
		t.Error("the recording would end while the meeting continues in groups")
	}
	if f.apply(bridge.Elsewhere{P: ann, Gone: true}); !f.empty.Stop() {
		t.Error("the recording would outlast the meeting")
	}
	r := recording.Recording{Request: recording.Request{Room: "breakout*secret", Group: "../main"}}
	if got := intendedPath(r); got != "___main-0001-01-01T000000.mp4" {
		t.Errorf("the file of a breakout room is named %s", got)
	}
}

func TestFileNamesKeepEveryScript(t *testing.T) {
	long := strings.Repeat("a", recording.MaxNameRunes-1)
	for room, want := range map[string]string{
		"बैठक टीम": "बैठक_टीम", "ห้องประชุม": "ห้องประชุม", "Cafe\u0301": "Cafe\u0301", "جلسه\u200cها": "جلسه\u200cها", "ג׳ון": "ג׳ון", "二〇・会": "二〇・会",
		"a/b\\c:d.e": "a_b_c_d_e", "a\u202eb／c": "a_b_c", "\u0301❤\ufe0f": "___", long + "टीम": long, long + "bc": long + "b",
	} {
		r := recording.Recording{Request: recording.Request{Room: bridge.RoomID(room), Group: room}}
		if got := intendedPath(r); got != want+"-0001-01-01T000000.mp4" {
			t.Errorf("the file of %q is named %q, want %q", room, got, want)
		}
	}
}

func TestStartRefuses(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", func(c *Config) { c.MaxActive = 1 }), w.join("Ann")
	private := bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live, Audience: &bridge.Audience{}}
	w.ok(ann.Do(t.Context(), bridge.Publish{Publication: private}))
	w.ok(os.Symlink(t.TempDir(), s.dir.absolute("outside")))
	for code, requests := range map[bridge.Code][]recording.Request{
		bridge.BadRequest: {
			{Path: "../a"},
			{Path: "a/../../b"},
			{Path: `a\b`},
			{Path: "a\x00"},
			{Path: "./Captures/a"},
			{Path: strings.Repeat("a", 300)},
			{Path: "outside/a"},
			{Layout: "x"},
			{Format: "avi"},
			{Scope: "x"},
			{Scope: recording.Tracks},
			{Format: recording.Native},
			{Format: recording.Ogg, VideoOnly: true},
		},
		bridge.NotSupported: {{Format: recording.MP4}, {Format: recording.WebM}},
		bridge.NotFound:     {{Scope: recording.Participant}, {Scope: recording.Tracks, Video: ann.pub}},
		bridge.Forbidden:    {{Scope: recording.Tracks, Audio: private.ID}, {Format: recording.Ogg, S3: &recording.S3{Endpoint: newFakeS3(t).URL}}},
	} {
		for _, req := range requests {
			req.Room = room
			if _, err := s.Start(t.Context(), req); bridge.CodeOf(err) != code {
				t.Errorf("%+v: %v, want %s", req, err, code)
			}
		}
	}
	if _, total, _ := s.List(t.Context(), recording.Filter{}); total > 0 || w.isRecorded() || !s.IsIdle() {
		t.Error("a refused request has left a trace")
	}
	w.start(s, recording.Request{})
	_, err := s.Start(t.Context(), recording.Request{Room: room})
	if w.wantCode(bridge.TooMany, err); s.Stats().Refused != 1 {
		t.Errorf("%+v", s.Stats())
	}
}

func TestNothingIsOverwritten(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a"), w.join("Ann")
	req := recording.Request{Path: "a.ogg", AudioOnly: true}
	ids := []bridge.UUID{w.start(s, req), w.start(s, req)}
	w.ok(s.dir.root.WriteFile("a.ogg", []byte("mine"), fileMode))
	w.talk(ann)
	for _, id := range ids {
		w.control(s, id, recording.Stop)
		if r := w.finished(s, id); r.Path != "a-"+id.String()+".ogg" || !strings.HasPrefix(w.read(s, id, ""), "OggS") {
			t.Errorf("%+v", r)
		}
		w.ok(s.Delete(t.Context(), id))
	}
	if data, _ := s.dir.root.ReadFile("a.ogg"); string(data) != "mine" || len(filesIn(s)) != 1 {
		t.Errorf("%q, %v", data, filesIn(s))
	}
}

func TestFailuresKeepTheCapturedFiles(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", w.withFFmpeg("echo out of luck >&2; exit 1")), w.join("Ann")
	r := w.record(s, ann, recording.Request{Format: recording.MP4})
	if w.wantState(r, recording.Failed, "out of luck"); !strings.HasPrefix(w.read(s, r.ID, ""), "OggS") {
		t.Error("the mix is lost")
	}
}

func TestMaxDurationAndExpiry(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", func(c *Config) { c.MaxDuration, c.Keep = time.Second, time.Nanosecond }), w.join("Ann")
	r, err := s.Start(t.Context(), recording.Request{Room: room, AudioOnly: true})
	for w.ok(err); !s.IsIdle(); {
		w.talk(ann)
	}
	w.wantState(w.finished(s, r.ID), recording.LimitReached, "recorder.max_duration")
	if (&sweeper{Service: s}).sweep(); len(filesIn(s)) > 0 || s.Stats().Expired != 1 {
		t.Errorf("%v, %+v", filesIn(s), s.Stats())
	}
}

// interrupt leaves a recording as a shutdown does, and then edits its entry.
func (w *world) interrupt(edit func(*recording.Entry)) (id bridge.UUID, sameDir func(*Config)) {
	s, ann := w.node("a", w.withFFmpeg("exec sleep 600")), w.join("Ann")
	id = w.start(s, recording.Request{})
	w.talk(ann)
	w.ok(s.Close())
	w.edit(id, edit)
	return id, func(c *Config) { c.Dir = s.dir.name }
}

func TestNextStartFinishesAfterShutdown(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	id, sameDir := w.interrupt(func(*recording.Entry) {})
	s := w.node("a", sameDir, w.withFFmpeg(writeOutput))
	(&sweeper{Service: s}).sweep()
	if w.wantState(w.finished(s, id), recording.Complete, "shut down"); w.read(s, id, "") != "composed\n" {
		t.Error("not composed")
	}
}

func TestRecordingOfDeadNode(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	id, sameDir := w.interrupt(func(e *recording.Entry) { e.State, e.Outcome, e.Lease = recording.Active, "", 0 })
	clear(w.reported)
	other := &sweeper{Service: w.node("b")}
	other.sweep()
	w.wantState(w.finished(other.Service, id), recording.Active, "") // the holder may be about to renew
	other.sweep()
	w.wantState(w.finished(other.Service, id), recording.Failed, "has failed")

	s := w.node("c", sameDir, w.withFFmpeg(writeOutput))
	(&sweeper{Service: s}).sweep()
	w.wantState(w.finished(s, id), recording.Failed, "has failed")
	if w.read(other.Service, id, "") != "composed\n" || !slices.Equal(w.reported[id], []recording.State{recording.Failed, recording.Failed}) { // without and with the result
		t.Errorf("reported %v", w.reported[id])
	}
}

func (w *world) awaitRunning(s *Service, key string, total int) bridge.UUID {
	w.Helper()
	var running []recording.Recording
	w.await("the recording starts", func() bool {
		running, _, _ = s.List(w.Context(), recording.Filter{Key: key})
		return len(running) == 1 && running[0].State == recording.Active
	})
	if _, n, _ := s.List(w.Context(), recording.Filter{}); n != total {
		w.Errorf("%d recordings, want %d", n, total)
	}
	return running[0].ID
}

func TestOneAutomaticRecordingPerMeeting(t *testing.T) {
	w := newWorld(t, bridge.Settings{AutoRecord: true})
	s := w.node("a")
	w.runStarter(s, nil)
	ann := w.join("Ann")
	w.control(s, w.awaitRunning(s, AutoKey, 1), recording.Stop)
	newOwner := &watch{Starter: w.starter}
	if settled, err := newOwner.ensure(&meeting{}, recording.Request{Room: room, Key: AutoKey}, time.Time{}, ann.At.Self.Joined); !settled || err != nil || w.isRecorded() {
		t.Errorf("a stopped recording starts again: %v", err)
	}
	w.ok(ann.Do(t.Context(), bridge.CloseRoom{}))
	w.join("Ben")
	w.awaitRunning(s, AutoKey, 2)
}

func TestDeletedAutomaticRecordingDoesNotStartAgain(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, m := w.node("a"), newMeeting(time.Time{})
	owner, req := &watch{Starter: &Starter{service: s, ctx: t.Context()}}, recording.Request{Room: room, Key: AutoKey}
	_, err := owner.ensure(m, req, time.Time{}, time.Time{})
	w.ok(err)
	id := w.awaitRunning(s, AutoKey, 1)
	w.control(s, id, recording.Stop)
	w.ok(s.Delete(t.Context(), w.finished(s, id).ID))
	if settled, err := owner.ensure(m, req, time.Time{}, time.Time{}); !settled || err != nil || w.isRecorded() {
		t.Errorf("settled %t, %v", settled, err)
	}
}

func TestPlanStartsRecordings(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s := w.node("a")
	w.runStarter(s, func(plan []byte, c persist.RoomChange) []recording.Request {
		if e, ok := c.Event.(bridge.Published); ok {
			return []recording.Request{{Key: string(plan) + c.Participant.Name, Scope: recording.Tracks, Audio: e.Pub.ID}}
		}
		return nil
	})
	w.wantCode(bridge.BadRequest, s.SetPlan(t.Context(), room, "d", nil, recording.Request{Path: ".."}))
	w.ok(s.SetPlan(t.Context(), room, "d", []byte("track of "), recording.Request{Scope: recording.Tracks, Format: recording.Native}))
	for i, name := range []string{"Ann", "Ben"} {
		w.join(name)
		w.awaitRunning(s, "track of "+name, i+1)
	}
}

func TestAutomaticRecordingReportsThatItCannotStart(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, m := w.node("a"), newMeeting(time.Time{})
	owner := &watch{Starter: &Starter{service: s, ctx: t.Context()}}
	w.full.Store(true)
	for i, req := range []recording.Request{{Key: "invalid", Refusal: "no such storage"}, {Key: AutoKey}} {
		req.Room = room
		for range 2 {
			_, _ = owner.ensure(m, req, time.Time{}, time.Time{})
		}
		all, _, err := s.List(t.Context(), recording.Filter{})
		if w.ok(err); len(all) != i+1 || !slices.Equal(w.reported[all[0].ID], []recording.State{recording.Failed}) {
			t.Fatalf("stored %+v, reported %v", all, w.reported)
		}
		w.wantState(all[0], recording.Failed, []string{req.Refusal, "recorder.min_free"}[i])
	}
	w.full.Store(false)
	_, err := owner.ensure(m, recording.Request{Room: room, Key: AutoKey}, time.Time{}, time.Time{})
	w.ok(err)
	w.awaitRunning(s, AutoKey, 3)
}

func TestFailingAutomaticRecordingIsNotRestartedImmediately(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, m := w.node("a"), newMeeting(time.Time{})
	owner, req := &watch{Starter: &Starter{service: s, ctx: t.Context()}}, recording.Request{Room: room, Key: AutoKey}
	last := recording.Recording{Request: req, ID: bridge.NewUUID(), State: recording.Failed, Created: time.Now().Add(time.Hour)}
	w.ok(s.cfg.Store.Create(t.Context(), recording.Entry{Recording: last, Outcome: recording.Failed, Interrupted: true}))
	m.started[AutoKey] = last.Created // recent however slow the test runs
	if settled, err := owner.ensure(m, req, time.Time{}, time.Time{}); settled || err != nil || w.isRecorded() {
		t.Errorf("settled %t, %v", settled, err)
	}
}

// Otherwise a participant could use up recorder.max_active by publishing repeatedly in a room with a plan.
func TestRecordingEndsWithTrackThatLacksConsent(t *testing.T) {
	w := newWorld(t, bridge.Settings{Consent: bridge.ConsentAsk})
	s, ann := w.node("a"), w.join("Ann")
	id := w.start(s, recording.Request{Scope: recording.Tracks, Audio: ann.pub})
	w.ok(ann.Do(t.Context(), bridge.Unpublish{ID: ann.pub}))
	w.wantState(w.finished(s, id), recording.Aborted, "has left")
}

func TestUnreadableDirectoryIsNotDeleted(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	id, sameDir := w.interrupt(func(*recording.Entry) {})
	s, dir := w.node("a", sameDir), capturePath(id, "")
	w.ok(s.dir.root.Rename(dir, "aside"))
	w.ok(s.dir.root.Symlink(id.String(), dir)) // a loop, which not even the superuser can read
	(&sweeper{Service: s}).sweep()
	w.wantState(w.finished(s, id), recording.Failed, "reading the recording failed")
	w.ok(s.dir.root.Remove(dir))
	w.ok(s.dir.root.Rename("aside", dir))
	(&sweeper{Service: s}).sweep()
	if w.finished(s, id); !strings.HasPrefix(w.read(s, id, ""), "OggS") {
		t.Error("the mix is lost")
	}
}
