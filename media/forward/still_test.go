package forward

import "testing"

// The placeholder continues until the first still, and does not flash between the last still and the video.
func TestPlaceholderAroundStills(t *testing.T) {
	w := newWatching(t)
	w.down.blank.frame = NoCamera()
	w.down.SetTarget("", true)
	w.track.Update(w.now)
	expectBlanks := func(when string, after int64, stills bool, want uint64) {
		t.Helper()
		if w.now += after; stills {
			w.track.SendStills(w.down, w.now)
		}
		w.down.Tick(w.now)
		if w.down.Blank(w.now, w.layer.Format); w.down.Stats().Blanks != want {
			t.Fatalf("%s: %d placeholders, want %d", when, w.down.Stats().Blanks, want)
		}
	}
	expectBlanks("paused", stillGap, false, 1)
	expectBlanks("without a key frame", blankGap, true, 2)
	w.push(1, true, vp8Frame{begins: true, key: true, pid: 1})
	expectBlanks("with a still", blankGap, true, 2)
	w.down.SetTarget("", false)
	expectBlanks("before the video", blankGap, false, 2)
	expectBlanks("without video", stillHold, false, 3)
}
