package forward

import (
	"encoding/binary"
	"slices"
	"testing"
)

// watching is one layer with one subscription.
type watching struct {
	*testing.T
	up    *sink
	track *Track
	layer *Layer
	down  *Down
	out   record
	now   int64
}

func newWatching(t *testing.T) *watching {
	w := &watching{T: t, up: newSink(), track: NewTrack(), now: ms}
	s := NewSource(w.up, &Clock{})
	w.layer = video(s, "")
	w.track.Feed(s, w.now)
	w.down = subscribed(w.track, &w.out, w.now)
	w.push(0, true, vp8Frame{begins: true, key: true, body: "first"})
	return w
}

func (w *watching) push(seq uint16, last bool, f vp8Frame) {
	w.layer.Push(rtp{seq: seq, ts: uint32(f.pid), marker: last, payload: f.payload()}.header(w), Arrival{At: w.now})
}

// sent shows all packets but the first.
func (w *watching) sent() (all []string) {
	first := w.out.packets[0]
	for _, b := range w.out.packets[1:] {
		all = append(all, show(w, b, binary.BigEndian.Uint16(first[2:]), binary.BigEndian.Uint32(first[4:])))
	}
	return all
}

func TestBaseOnly(t *testing.T) {
	w := newWatching(t)
	w.push(1, false, vp8Frame{begins: true, pid: 1, tid: 1, body: "begun"})
	w.down.SetLimit(Limit{Temporal: 1}, w.now)
	w.push(2, true, vp8Frame{pid: 1, tid: 1, body: "ended"})
	w.push(3, false, vp8Frame{begins: true, pid: 2, tid: 2, body: "upper"})
	w.push(5, true, vp8Frame{begins: true, pid: 3, tl0: 1, body: "base"})
	w.push(4, true, vp8Frame{pid: 2, tid: 2, body: "late"})
	w.now += 1000 * ms
	asked := w.up.keys[""]
	w.down.SetLimit(Limit{}, w.now)
	w.push(6, true, vp8Frame{begins: true, pid: 4, tl0: 1, tid: 1, body: "refers to what is missing"})
	w.push(7, true, vp8Frame{begins: true, key: true, pid: 5, tl0: 2, body: "again"})
	w.push(8, true, vp8Frame{begins: true, pid: 6, tl0: 2, tid: 2, body: "upper"})
	first := binary.BigEndian.Uint16(w.out.packets[0][2:])
	w.down.Repeat([]uint16{first + 2, first + 3, first + 4}, w.now, nil)
	want := []string{
		"seq 1 ts 1 pid 1 tl0 0 idx 0 begun", "seq 2 ts 1 marker pid 1 tl0 0 idx 0 ended",
		"seq 4 ts 3 marker pid 2 tl0 1 idx 0 base", "seq 3 ts 2 padding 1",
		"seq 5 ts 5 marker pid 3 tl0 2 idx 0 key again", "seq 6 ts 6 marker pid 4 tl0 2 idx 0 upper",
	}
	if got := w.sent(); !slices.Equal(got, append(want, want[1], want[3], want[2])) {
		t.Errorf("sent %q", got)
	}
	if w.up.keys[""] != asked+1 || w.down.Stats().Thinned != 2 {
		t.Errorf("%d key frames were requested; %+v", w.up.keys[""]-asked, w.down.Stats())
	}
}

func TestBaseBitrate(t *testing.T) {
	w := newWatching(t)
	w.track.Tick(w.now)
	for i, tid := range []uint8{2, 1, 2, 0} {
		w.push(uint16(i+1), true, vp8Frame{begins: true, tid: tid})
	}
	if w.track.Tick(w.now + 1000*ms); w.layer.Bitrate() == 0 || 4*w.layer.BaseBitrate() != w.layer.Bitrate() {
		t.Errorf("%d of %d bit/s", w.layer.BaseBitrate(), w.layer.Bitrate())
	}
}

// starve pauses the subscription for d, with stills at 100 bytes a second.
func (w *watching) starve(d int64) {
	w.down.SetTarget("", true)
	w.track.Update(w.now)
	for end := w.now + d; w.now < end; {
		w.now += 20 * ms
		w.track.Still(w.down, 800, w.now)
		w.down.Tick(w.now)
	}
}

func TestStills(t *testing.T) {
	for name, tt := range map[string]struct {
		then    func(w *watching)
		packets int
	}{
		"whole":           {func(*watching) {}, 2},
		"the gate closes": {func(w *watching) { w.track.Gate(false, w.now) }, 1},
		"unsubscribed":    {func(w *watching) { w.track.Remove(w.down) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWatching(t)
			asked := w.up.keys[""]
			if w.starve(stillGap + 2000*ms); w.up.keys[""] != asked+1 || len(w.sent()) > 0 {
				t.Fatalf("%d key frames were requested; sent %q", w.up.keys[""]-asked, w.sent())
			}
			w.push(1, true, vp8Frame{begins: true, pid: 1})
			w.push(2, false, vp8Frame{begins: true, key: true, pid: 2, body: "top"})
			w.push(3, true, vp8Frame{pid: 2, body: "bottom"})
			w.push(4, true, vp8Frame{begins: true, pid: 3})
			if w.starve(100 * ms); len(w.sent()) != 1 {
				t.Fatalf("the still is not paced: %q", w.sent())
			}
			tt.then(w)
			w.starve(3 * stillGap)
			// The timestamp is that of the last packet, 7.21 s, because browsers delay the audio to match a late frame.
			want := []string{"seq 1 ts 648900 pid 1 tl0 1 idx 1 key top", "seq 2 ts 648900 marker pid 1 tl0 1 idx 1 bottom"}
			if got := w.sent(); !slices.Equal(got, want[:tt.packets]) {
				t.Errorf("sent %q", got)
			}
		})
	}
}

func TestLossyPathsGetRepairsTwice(t *testing.T) {
	w := newWatching(t)
	w.down.repair, w.down.repairs[4] = 0xf00e, 101
	w.down.SetLossy(true)
	w.down.Repeat([]uint16{binary.BigEndian.Uint16(w.out.packets[0][2:])}, w.now, nil)
	if c := w.down.Stats(); len(w.out.packets) != 3 || c.Repeated != 2 || c.Retransmitted != 2 {
		t.Errorf("%d packets; %+v", len(w.out.packets), c)
	}
}

// A stalled layer is replaced by its neighbour, since the best layer may be far too large.
func TestStalledLayerIsReplacedByTheNearest(t *testing.T) {
	const now = 10_000 * ms
	for target, want := range map[string]string{"q": "h", "h": "q", "f": "h"} {
		var layers []*Layer
		for _, rid := range []string{"q", "h", "f"} {
			l := &Layer{Spec: Spec{RID: rid}}
			if layers = append(layers, l); rid != target {
				l.lastAt.Store(now)
			}
		}
		if got := (&Down{target: target}).pickLayer(layers, now).RID; got != want {
			t.Errorf("%s in the place of %s, want %s", got, target, want)
		}
	}
}

// The peak of a key frame and the dip after it stay within the margin of package layer.
func TestKeyFrameHardlyMovesTheBitrate(t *testing.T) {
	l, now := &Layer{Spec: Spec{RID: "h"}}, ms
	for i, bytes := range append(slices.Repeat([]uint64{25_000}, 40), 45_000, 5_000, 20_000) {
		now += int64(measureGap)
		l.counts.bytes += bytes
		if l.measure(now); i > 0 && (l.Bitrate() < 360_000 || l.Bitrate() > 440_000) {
			t.Errorf("measurement %d: %d bit/s", i, l.Bitrate())
		}
	}
}

// A layer that was stopped for a while must not seem cheap for long when it is back.
func TestBitrateOfAResumedLayer(t *testing.T) {
	l, now := &Layer{Spec: Spec{RID: "h"}}, ms
	sending := slices.Repeat([]uint64{25_000}, 40)
	for _, bytes := range slices.Concat(sending, make([]uint64, 20), sending[:4]) {
		if now += int64(measureGap); bytes > 0 {
			l.lastAt.Store(now)
		}
		l.counts.bytes += bytes
		l.measure(now)
	}
	if l.Bitrate() < 360_000 {
		t.Errorf("%d of 400 000 bit/s after two seconds", l.Bitrate())
	}
}
