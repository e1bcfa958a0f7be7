package forward

import "testing"

// A layer marks its connection as due exactly while it has a NACK or key frame request pending.
func TestDue(t *testing.T) {
	var due Due
	up := newSink()
	l := newWatchedSource(up).Add(Spec{RID: "a", Codec: VP8, Format: 4, Rate: 90000, SSRC: 0xcafe, Repair: true, Due: &due})
	in := func(seq uint16, payload []byte) {
		l.Push(rtp{seq: seq, payload: payload}.header(t), Arrival{At: int64(seq) * ms})
	}
	is := func(what string, want bool) {
		t.Helper()
		if got := due.Take(); got != want {
			t.Errorf("%s: due is %v", what, got)
		}
		if due.Take() {
			t.Errorf("%s: due twice", what)
		}
	}
	key := vp8Frame{begins: true, key: true, body: "x"}.payload()
	in(1, key)
	in(2, []byte{0, 1})
	is("all there", false)
	in(4, []byte{0, 1})
	is("a gap", true)
	l.Tick(10*ms, nil)
	is("asked for", true)
	in(3, []byte{0, 1})
	l.Tick(30*ms, nil)
	is("repaired", false)

	l.WantKey(1000 * ms)
	l.Tick(1010*ms, nil)
	due.Take()
	l.WantKey(1100 * ms) // too early, so it is deferred
	is("a key frame request", true)
	l.Tick(1200*ms, nil)
	is("a deferred request", true)
	l.Push(rtp{seq: 5, ts: 9, payload: key}.header(t), Arrival{At: 1210 * ms})
	l.Tick(1220*ms, nil)
	is("an answered request", false)
	if up.keys["a"] != 1 {
		t.Errorf("%d key frames were requested, want 1", up.keys["a"])
	}
}
