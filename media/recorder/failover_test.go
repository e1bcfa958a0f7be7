package recorder

import (
	"context"
	"slices"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func (w *world) entry(id bridge.UUID) recording.Entry {
	w.Helper()
	e, err := w.db.Recordings().Get(w.Context(), id)
	w.ok(err)
	return e
}

// failOver leaves the entries of a recording as a lagging standby has them: one, or none.
func (w *world) failOver(id bridge.UUID, standby ...recording.Entry) {
	w.Helper()
	w.ok(w.db.Recordings().Remove(w.Context(), id))
	for _, e := range standby {
		w.ok(w.db.Recordings().Create(w.Context(), e))
	}
}

func (w *world) wantRoomRecorded(want bool) {
	w.Helper()
	info, err := w.rooms.Lookup(w.Context(), room)
	if w.ok(err); info.Recording != want {
		w.Errorf("the room is being recorded: %v, want %v", info.Recording, want)
	}
}

func TestLostEntryIsStoredAgain(t *testing.T) {
	t.Parallel()
	for _, noticed := range []string{"by the renewal", "by the stop"} {
		t.Run(noticed, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{})
			a, ann := w.node("a"), w.join("Ann")
			id := w.start(a, recording.Request{Key: "k"})
			if w.failOver(id); noticed == "by the renewal" {
				a.renew()
				w.wantState(w.entry(id).Recording, recording.Active, "")
			}
			w.talk(ann)
			w.control(a, id, recording.Stop)
			r := w.finished(a, id)
			if r.Key != "k" || countSources(r) != 1 || !slices.Equal(w.reported[id], []recording.State{"starting", "active", "ending", "complete"}) {
				t.Errorf("%+v, reported %v", r, w.reported[id])
			}
		})
	}
}

func TestLostEntryYieldsItsKey(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a := w.node("a")
	id := w.start(a, recording.Request{Key: "k", Path: "x"})
	w.failOver(id)
	w.start(w.node("b"), recording.Request{Key: "k", Path: "x"})
	for range maxConflicts + 1 {
		a.renew()
	}
	w.wantState(w.entry(id).Recording, recording.Active, "")
}

func TestOutdatedEntryIsUpdated(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b := w.node("a"), w.node("b")
	id := w.start(a, recording.Request{})
	first := w.entry(id)
	w.control(a, id, recording.Pause)
	w.failOver(id, first)
	if (&sweeper{Service: a}).sweep(); !w.entry(id).Paused {
		t.Error("the pause was not stored again")
	}
	w.ok(b.continueCapture(t.Context(), w.entry(id)))
	a.renew()
	w.await("the first node stops", a.IsIdle)
	w.failOver(id, first)
	if b.renew(); w.entry(id).Holder != b.holder || b.findJob(id).isLost() {
		t.Errorf("the takeover was not stored again: %+v", w.entry(id))
	}
}

func TestLostEndAndDeletionAreStoredAgain(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, ann := w.node("a"), w.join("Ann")
	b := w.node("b", func(c *Config) { c.Dir = a.dir.name })
	id := w.start(a, recording.Request{Format: recording.Ogg})
	running := w.entry(id)
	w.talk(ann)
	w.control(a, id, recording.Stop)
	w.finished(a, id)
	final := w.entry(id)
	for _, standby := range [][]recording.Entry{nil, {running}} {
		w.failOver(id, standby...)
		if r := w.sweepAndWait(a, id); r.State != recording.Complete || !slices.Equal(r.Files, final.Files) {
			t.Errorf("with %d entries on the standby: %+v", len(standby), r)
		}
	}
	w.ok(b.Delete(t.Context(), id))
	for _, standby := range [][]recording.Entry{nil, {running}, {final}} {
		w.failOver(id, standby...)
		for _, s := range []*Service{a, b, a, b} {
			(&sweeper{Service: s}).sweep()
		}
		_, err := w.db.Recordings().Get(t.Context(), id)
		w.wantCode(bridge.NotFound, err)
	}
}

// Another node has finished the recording during the pause, and a user has deleted it.
func TestPausedJobDoesNotRestoreDeletedRecording(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a := w.node("a")
	b := w.node("b", func(c *Config) { c.Dir = a.dir.name })
	id := w.start(a, recording.Request{})
	w.edit(id, func(e *recording.Entry) { e.State, e.Holder = recording.Complete, "" })
	w.ok(b.Delete(t.Context(), id))
	a.renew()
	w.await("the job ends", a.IsIdle)
	_, err := w.db.Recordings().Get(t.Context(), id)
	if w.wantCode(bridge.NotFound, err); len(filesIn(a)) > 0 {
		t.Errorf("files remain: %v", filesIn(a))
	}
}

// The successor records in another copy of the room, so the first job is the last recorder in this one.
func TestReplacedJobLeavesTheRoomRecorded(t *testing.T) {
	t.Parallel()
	for name, notice := range map[string]func(*Service, bridge.UUID){
		"renewal": func(s *Service, _ bridge.UUID) { s.renew() },
		"own end": func(s *Service, id bridge.UUID) { s.findJob(id).stop <- subjectLeft },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{})
			a := w.node("a")
			id := w.start(a, recording.Request{})
			w.edit(id, func(e *recording.Entry) { e.Holder, e.Epoch = "another", 1 })
			notice(a, id)
			w.await("the job ends", a.IsIdle)
			w.wantRoomRecorded(true)
		})
	}
}

// A user deletes a recording, and records again under the same path. The standby has missed both.
func TestRestoredDeletionKeepsTheNextFile(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, ann := w.node("a"), w.join("Ann")
	req := recording.Request{Format: recording.Ogg, Path: "lecture.ogg"}
	first := w.record(a, ann, req)
	standby := w.entry(first.ID)
	w.ok(a.Delete(t.Context(), first.ID))
	second := w.record(a, ann, req)
	w.failOver(second.ID)
	w.failOver(first.ID, standby)
	for range 4 {
		(&sweeper{Service: a}).sweep()
	}
	if r, err := a.Get(t.Context(), second.ID); err != nil || len(filesIn(a)) == 0 {
		t.Errorf("the second recording: %v, %v; files: %v", r.State, err, filesIn(a))
	}
}

// A client starts the next recording when it is notified of the end of the first.
func TestStartOnEndingAsksAgain(t *testing.T) {
	w := newWorld(t, bridge.Settings{Consent: bridge.ConsentAsk})
	b := w.node("b")
	a := w.node("a", func(c *Config) {
		c.Notify = func(_ context.Context, r recording.Recording) {
			if r.State == recording.Ending {
				w.start(b, recording.Request{Key: "k"})
			}
		}
	})
	ann := w.join("Ann")
	id := w.start(a, recording.Request{Key: "k"})
	w.ok(ann.Do(t.Context(), bridge.SetConsent{Consent: bridge.ConsentYes}))
	w.control(a, id, recording.Stop)
	at, err := bridge.ReadRoom(t.Context(), w.rooms, room, Dialect)
	if w.ok(err); at.Room.Records(at.Participants[0]) {
		t.Error("the next recording includes Ann")
	}
}

// hangingStore calls beforeEnd before it stores the end of a capture.
type hangingStore struct {
	recording.Store
	beforeEnd func()
}

func (s hangingStore) Change(ctx context.Context, id bridge.UUID, f func(*recording.Entry) error) (recording.Entry, error) {
	return s.Store.Change(ctx, id, func(e *recording.Entry) error {
		err := f(e)
		if e.State == recording.Ending {
			s.beforeEnd()
		}
		return err
	})
}

func TestStopDoesNotWaitForTheStore(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	hangs, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	hang := sync.OnceFunc(func() {
		close(hangs)
		<-release
	})
	a := w.node("a", func(c *Config) { c.Store = hangingStore{c.Store, hang} })
	a.findJob(w.start(a, recording.Request{})).stop <- stopped
	<-hangs
	w.wantRoomRecorded(false)
}
