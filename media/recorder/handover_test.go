package recorder

import (
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func countSources(r recording.Recording) (n int) {
	for _, f := range r.Files {
		n += strings.Count(f.Name, "source-")
	}
	return n
}

func (w *world) edit(id bridge.UUID, change func(*recording.Entry)) recording.Entry {
	w.Helper()
	e, err := w.db.Recordings().Change(w.Context(), id, func(e *recording.Entry) error {
		change(e)
		return nil
	})
	w.ok(err)
	return e
}

func TestHandoverKeepsConsentAndPause(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"separate", "shared"} {
		t.Run(storage, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{Consent: bridge.ConsentAsk})
			a, ann, ben, cem := w.node("a"), w.join("Ann"), w.join("Ben"), w.join("Cem")
			b := w.node("b", w.withFFmpeg(writeOutput), func(c *Config) {
				if storage == "shared" {
					c.Dir = a.dir.name
				}
			})
			id := w.start(a, recording.Request{Path: "x"})
			for p, answer := range map[*speaker]bridge.Consent{ann: bridge.ConsentYes, ben: bridge.ConsentNo, cem: bridge.ConsentYes} {
				w.ok(p.Do(t.Context(), bridge.SetConsent{Consent: answer}))
			}
			w.control(a, id, recording.Resume)
			w.control(a, id, recording.Resume)
			w.talk(ann, ben)
			w.control(a, id, recording.Pause)
			a.HandOver(t.Context())
			w.talk(cem) // only during the pause
			w.control(a, id, recording.Resume)
			w.talk(ann, ben)
			if w.await("the drain ends", a.IsIdle); storage == "separate" && len(filesIn(a)) > 0 {
				t.Errorf("the drained node has %v", filesIn(a))
			}
			w.control(a, id, recording.Stop)
			r := w.finished(b, id)
			if w.wantResult(a, r); countSources(r) != 2 || r.Node != "b" || !slices.Equal(w.reported[id], []recording.State{"starting", "active", "ending", "complete"}) {
				t.Errorf("%+v, reported %v", r, w.reported[id])
			}
			for _, f := range r.Files {
				if content := w.read(a, id, f.Name); isIndex(f) && strings.Contains(content, "Ben") {
					t.Errorf("%s has Ben", f.Name)
				}
			}
		})
	}
}

// loseRecorder records a part on a, which then becomes unreachable, and another one on b.
func (w *world) loseRecorder(a, b *Service, req recording.Request) bridge.UUID {
	ann := w.join("Ann")
	id := w.start(a, req)
	w.talk(ann)
	w.edit(id, func(e *recording.Entry) { e.Lease = 0 })
	if b.rescue(); b.findJob(id) != nil {
		w.Fatal("a reachable node has lost its recording")
	}
	w.setReachable(a, false)
	b.rescue()
	a.findJob(id).cancel(errLost)
	w.await("the first node stops", a.IsIdle)
	w.control(b, id, recording.Resume)
	w.talk(ann)
	w.control(b, id, recording.Stop)
	w.wantState(w.finished(b, id), recording.Complete, "is missing")
	return id
}

func TestMissingPartIsAddedLater(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"directory", "bucket", "requester's bucket"} {
		t.Run(storage, func(t *testing.T) {
			w, s3, req := newWorld(t, bridge.Settings{}), newFakeS3(t), recording.Request{Path: "x", Format: recording.Ogg}
			configure := func(c *Config) {
				switch storage {
				case "bucket":
					c.S3 = *s3.bucket("good")
				case "requester's bucket":
					c.S3Endpoints, req.S3 = []string{s3.URL}, s3.bucket("good")
				}
			}
			a, b := w.node("a", configure), w.node("b", configure)
			id := w.loseRecorder(a, b, req)
			before := w.sweepAndWait(b, id)
			w.setReachable(a, true)
			r := w.sweepAndWait(b, id)
			if r.Reason != "" || r.Retryable || r.Path != "x.ogg" || r.Duration <= before.Duration || r.Files[0].Size <= before.Files[0].Size {
				t.Errorf("before: %+v\nafter: %+v", before, r)
			}
			if len(filesIn(a))+len(filesIn(b))+s3.count() != 1 || req.S3 == nil && !strings.HasPrefix(w.read(a, id, ""), "OggS") {
				t.Errorf("%d objects, files %v and %v", s3.count(), filesIn(a), filesIn(b))
			}
		})
	}
}

func TestMissingPartIsGivenUp(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b := w.node("a"), w.node("b")
	id := w.loseRecorder(a, b, recording.Request{Format: recording.Ogg})
	w.edit(id, func(e *recording.Entry) { e.Ended = e.Ended.Add(-partsWait) })
	r := w.sweepAndWait(b, id)
	if w.wantState(r, recording.Complete, "was lost"); r.Retryable || len(filesIn(b)) != 1 {
		t.Errorf("%+v, files %v", r, filesIn(b))
	}
}

func TestDeletionReachesTheLostNode(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b := w.node("a"), w.node("b")
	id := w.loseRecorder(a, b, recording.Request{})
	_, err := a.serveDiscard(t.Context(), id, "")
	w.wantCode(bridge.Unavailable, err)
	w.ok(b.Delete(t.Context(), id))
	(&sweeper{Service: a}).sweep()
	if _, err := a.cfg.Store.Get(t.Context(), id); err == nil || len(filesIn(a))+len(filesIn(b)) > 0 {
		t.Errorf("after the deletion: %v, files %v and %v", err, filesIn(a), filesIn(b))
	}
}

// The first node renews no lease, like a node that cannot reach the store.
func TestSuccessorStopsHolderWithoutStore(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"separate", "shared"} {
		t.Run(storage, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{})
			a, ann := w.node("a"), w.join("Ann")
			b := w.node("b", func(c *Config) {
				if storage == "shared" {
					c.Dir = a.dir.name
				}
			})
			id := w.start(a, recording.Request{})
			w.talk(ann)
			expired := w.edit(id, func(e *recording.Entry) { e.Lease = 0 })
			if b.takeOver(expired); !b.IsIdle() {
				t.Fatal("a holder that responds has lost its capture, which may be paused")
			}
			w.setReachable(a, false)
			b.takeOver(expired)
			w.setReachable(a, true)
			w.await("the first node stops writing", a.IsIdle)
			w.talk(ann)
			w.control(b, id, recording.Stop)
			if r := w.finished(b, id); r.State != recording.Complete || countSources(r) != 2 {
				t.Errorf("%+v", r)
			}
		})
	}
}

func TestRecordingDoesNotContinueInAnotherRoomOfItsName(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b := w.node("a"), w.node("b")
	e := w.edit(w.start(a, recording.Request{}), func(e *recording.Entry) { e.RoomCreated = e.RoomCreated.AddDate(0, 0, -1) })
	w.wantCode(bridge.Closed, b.continueCapture(t.Context(), e))
}
