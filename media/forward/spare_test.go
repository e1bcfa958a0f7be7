package forward

import (
	"strings"
	"testing"
)

// spareRig is a camera with a listed spare of the same size, a fast viewer and a slow one.
type spareRig struct {
	t          *testing.T
	track      *Track
	main, low  *Layer
	fast, slow record
	seq        uint16
}

func newSpareRig(t *testing.T) *spareRig {
	r := &spareRig{t: t, track: NewTrack()}
	r.main, r.low = video(NewSource(newSink(), &Clock{}), ""), video(NewSource(newSink(), &Clock{}), "")
	r.track.Feed(r.main.source, 0)
	r.track.SetSpare(r.low.source)
	subscribed(r.track, &r.fast, 0)
	subscribed(r.track, &r.slow, 0).SetTarget(SpareRID, false)
	r.expect(true, "main", "main")
	r.track.ListSpare(true, r.now())
	r.expect(true, "main", "spare")
	return r
}

func (r *spareRig) now() int64 { return int64(r.seq) * 50 * ms }

// expect sends a frame on both connections, and checks which one each viewer got last; "" stands for none.
func (r *spareRig) expect(key bool, fast, slow string) {
	r.t.Helper()
	r.seq++
	r.fast.packets, r.slow.packets = nil, nil
	for body, l := range map[string]*Layer{"main": r.main, "spare": r.low} {
		frame := vp8Frame{begins: true, key: key, pid: r.seq, body: body}
		l.Push(rtp{seq: r.seq, ts: uint32(r.seq) * 4500, marker: true, payload: frame.payload()}.header(r.t), Arrival{At: r.now()})
	}
	for viewer, want := range map[*record]string{&r.fast: fast, &r.slow: slow} {
		got := ""
		if n := len(viewer.packets); n > 0 {
			got = show(r.t, viewer.packets[n-1], 0, 0)
		}
		if got[strings.LastIndex(got, " ")+1:] != want {
			r.t.Fatalf("a viewer got %q, want %q", got, want)
		}
	}
}

func TestUnlistedSpareContinuesUntilAKeyFrame(t *testing.T) {
	r := newSpareRig(t)
	r.track.ListSpare(false, r.now())
	r.expect(false, "main", "spare")
	r.expect(true, "main", "main")
}

func TestSpareTakesOver(t *testing.T) {
	r := newSpareRig(t)
	r.track.Feed(r.low.source, r.now())
	r.expect(false, "main", "spare")
	r.expect(true, "spare", "spare")
	if all := r.track.Choices(nil, r.now()); len(all) != 1 || all[0].RID != "" {
		t.Errorf("the choices are %+v", all)
	}
}

func TestRemovedSpareIsReplacedByTheMainLayer(t *testing.T) {
	r := newSpareRig(t)
	r.track.RemoveSource(r.low.source, r.now())
	r.expect(true, "main", "main")
}

func TestGateAppliesToTheSpare(t *testing.T) {
	r := newSpareRig(t)
	r.track.Gate(false, r.now())
	r.expect(true, "", "")
	r.track.Gate(true, r.now())
	r.expect(false, "", "")
	r.expect(true, "main", "spare")
}

func TestRelayedSpareIsLowestAndNotRecorded(t *testing.T) {
	s := NewSource(newSink(), &Clock{})
	for _, rid := range []string{"", SpareRID} {
		video(s, rid).Push(rtp{marker: true, payload: vp8Frame{begins: true, key: true}.payload()}.header(t), Arrival{At: ms})
	}
	s.Offer([]Offer{{RID: SpareRID, Width: 640, Height: 360}, {Width: 640, Height: 360}})
	if rid := s.Layers()[0].RID; rid != SpareRID {
		t.Errorf("the lowest layer is %q", rid)
	}
	for _, s := range []*Source{s, newSpareRig(t).main.source} {
		if rid := s.FindFilling(160, 90); rid != "" {
			t.Errorf("a small tile is recorded from layer %q", rid)
		}
	}
}

func TestNoPlaceholderDuringATakeover(t *testing.T) {
	r := newSpareRig(t)
	d := subscribed(r.track, &record{}, r.now())
	d.blank.frame = Black(16, 16)
	r.low.source.Forget()
	r.track.Feed(r.low.source, r.now())
	r.track.RemoveSource(r.main.source, r.now())
	for want, wait := range []int64{500 * ms, stillHold} {
		if d.Blank(r.now()+wait, r.main.Format); d.Stats().Blanks != uint64(want) {
			t.Errorf("%d placeholders after %d ms, want %d", d.Stats().Blanks, wait/ms, want)
		}
	}
}
