package recorder

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func (w *world) wantUnshared(s *Service, node string, want int) {
	w.Helper()
	if page, total, err := s.ListUnshared(w.Context(), node); err != nil || total != want || len(page) != want {
		w.Errorf("only node %q has %d recordings, want %d: %v", node, total, want, err)
	}
}

func TestMoveToAnotherNode(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b, ann := w.node("a", w.withFFmpeg(writeOutput)), w.node("b"), w.join("Ann")
	all := []recording.Recording{w.record(a, ann, recording.Request{Path: "dir/x"}), w.record(a, ann, recording.Request{Path: "taken"})}
	a.cfg.FFmpeg = ""
	all = append(all, w.record(a, ann, recording.Request{}))
	w.ok(b.dir.root.WriteFile("taken.mp4", []byte("another"), fileMode))
	w.wantUnshared(a, "", 3)
	w.wantUnshared(b, "a", 3)
	w.wantUnshared(a, "b", 0)
	for _, r := range all {
		content := w.read(a, r.ID, "")
		moved, err := b.MoveHere(t.Context(), r.ID)
		if w.ok(err); w.read(a, r.ID, "") != content || !moved.Updated.Equal(r.Updated) {
			t.Errorf("%+v has become %+v", r, moved)
		}
	}
	w.wantUnshared(b, "a", 0)
	w.setReachable(a, false)
	for _, r := range all {
		for _, f := range r.Files {
			w.read(b, r.ID, f.Name)
		}
		w.ok(b.Delete(t.Context(), r.ID))
	}
	if other, _ := b.dir.root.ReadFile("taken.mp4"); len(filesIn(a)) != 0 || len(filesIn(b)) != 1 || string(other) != "another" {
		t.Errorf("files: %v and %v", filesIn(a), filesIn(b))
	}
}

func TestFailedMoveLosesNothing(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	a, b := w.node("a", w.withFFmpeg(writeOutput)), w.node("b")
	id := w.record(a, w.join("Ann"), recording.Request{}).ID
	fails := func(s *Service, id bridge.UUID, code bridge.Code) {
		t.Helper()
		_, err := s.MoveHere(t.Context(), id)
		w.wantCode(code, err)
	}
	fails(a, id, bridge.BadRequest)
	w.full.Store(true)
	fails(b, id, bridge.Unavailable)
	w.full.Store(false)
	w.setReachable(a, false)
	fails(b, id, bridge.Unavailable)
	_, _, err := b.ListUnshared(t.Context(), "a")
	w.wantCode(bridge.Unavailable, err)
	w.setReachable(a, true)
	fails(b, w.start(a, recording.Request{}), bridge.BadRequest)
	if w.wantUnshared(b, "a", 1); w.read(b, id, "") != "composed\n" {
		t.Error("the result has changed")
	}
	w.node("c", func(c *Config) { c.Dir = a.dir.name })
	w.wantUnshared(a, "", 0)
	w.wantUnshared(b, "a", 0)

	deleting := w.node("d")
	deleting.cfg.DiskFree = func(string) (uint64, bool) { // called before each file
		w.edit(id, func(e *recording.Entry) { e.Deleted = true })
		return 0, false
	}
	if fails(deleting, id, bridge.NotFound); len(filesIn(deleting)) > 0 {
		t.Errorf("files of a deleted recording: %v", filesIn(deleting))
	}
}
