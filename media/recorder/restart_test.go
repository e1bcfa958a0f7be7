package recorder

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// restart replaces the rooms, none of which runs afterwards, and the only node, which may be nil.
func (w *world) restart(old *Service) *Service {
	dir := w.TempDir()
	if old != nil {
		dir = old.dir.name
		w.ok(old.Close())
	}
	w.ok(w.rooms.Close(w.Context()))
	w.rooms = bridge.NewLocal(bridge.LocalConfig{Checkpoints: w.db.Checkpoints()})
	s := w.node("a", func(c *Config) { c.Dir, c.Cluster = dir, nil })
	s.restartWait = restartWait
	(&sweeper{Service: s}).sweep()
	return s
}

func (w *world) openRoom() {
	w.ok(w.rooms.Create(w.Context(), bridge.Spec{ID: room, Settings: bridge.Settings{Consent: bridge.ConsentAsk}}))
}

// recordUntilRestart records Ann. Cem has consented too, and Ben has not.
func (w *world) recordUntilRestart() (*Service, bridge.UUID) {
	s := w.restart(nil)
	w.openRoom()
	ann, ben, cem := w.join("Ann"), w.join("Ben"), w.join("Cem")
	id := w.start(s, recording.Request{})
	for _, p := range []*speaker{ann, cem} {
		w.ok(p.Do(w.Context(), bridge.SetConsent{Consent: bridge.ConsentYes}))
	}
	w.control(s, id, recording.Resume)
	w.control(s, id, recording.Resume)
	w.talk(ann, ben)
	w.control(s, id, recording.Pause)
	return w.restart(s), id
}

func TestRestartKeepsConsentAndPause(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, id := w.recordUntilRestart()
	w.openRoom()
	ann, ben, cem := w.join("Ann"), w.join("Ben"), w.join("Cem")
	s.rescue()
	w.talk(cem) // only during the pause
	w.control(s, id, recording.Resume)
	w.talk(ann, ben)
	w.control(s, id, recording.Stop)
	r := w.finished(s, id)
	if countSources(r) != 2 || !slices.Equal(w.reported[id], []recording.State{"starting", "active", "ending", "complete"}) {
		t.Errorf("%+v, reported %v", r, w.reported[id])
	}
	for _, f := range r.Files {
		if isIndex(f) && strings.Contains(w.read(s, id, f.Name), "Ben") {
			t.Errorf("%s has Ben", f.Name)
		}
	}
}

func TestMeetingDoesNotReturnAfterRestart(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*world, *Service, bridge.UUID){
		"timeout": func(_ *world, s *Service, _ bridge.UUID) { s.restartWait = 0 },
		"stopped": func(w *world, s *Service, id bridge.UUID) { w.control(s, id, recording.Stop) },
		"another recorded room has the name": func(w *world, s *Service, _ bridge.UUID) {
			w.ok(w.db.Checkpoints().Delete(w.Context(), room))
			w.openRoom()
			w.start(s, recording.Request{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, bridge.Settings{})
			s, id := w.recordUntilRestart()
			if r := w.control(s, id, recording.Resume); r.State != recording.Active || r.Paused {
				t.Errorf("%+v", r)
			}
			event(w, s, id)
			(&sweeper{Service: s}).sweep()
			w.wantState(w.finished(s, id), recording.Complete, "shut down")
		})
	}
}

func TestNewRecordingAfterRestartAsksAgain(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, id := w.recordUntilRestart()
	w.control(s, id, recording.Stop)
	w.openRoom()
	w.wantState(w.record(s, w.join("Ann"), recording.Request{}), recording.Aborted, "no audio")
}

func TestRecordingThatDoesNotContinueEndsAtTheShutdown(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, id := w.recordUntilRestart()
	restarted := time.Now()
	s.restartWait = 0
	(&sweeper{Service: s}).sweep()
	if r := w.finished(s, id); r.Ended.IsZero() || r.Ended.After(restarted) {
		t.Errorf("ended at %v, restarted at %v", r.Ended, restarted)
	}
}
