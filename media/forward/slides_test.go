package forward

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"
)

// pushFrame pushes a frame with packets of about 1000 bytes, stamped with the current time.
func (w *watching) pushFrame(packets int, key bool) {
	for i := range packets {
		payload := vp8Frame{begins: i == 0, key: key, body: strings.Repeat("x", 1000)}.payload()
		p := rtp{seq: uint16(w.layer.high + 1), ts: ticks(w.now, 90000), marker: i == packets-1, payload: payload}
		w.layer.Push(p.header(w), Arrival{At: w.now})
	}
}

// pace lets d pass with a pacing rate of bps.
func (w *watching) pace(bps int, d int64) {
	for end := w.now + d; w.now < end; {
		w.now += 20 * ms
		w.down.PaceSlides(bps)
		w.down.Tick(w.now)
		w.layer.Tick(w.now, nil)
	}
}

// newPacedSlide returns a subscription that has sent one second of a slide of four seconds.
func newPacedSlide(t *testing.T) *watching {
	w := newWatching(t)
	w.pace(400_000, 10_000*ms)
	clear(w.up.keys)
	w.pushFrame(200, false)
	w.pace(400_000, 1000*ms)
	if n := len(w.out.packets); n < 45 || n > 55 {
		t.Fatalf("%d packets were sent in a second", n)
	}
	return w
}

func TestPacedSlideHasTheTimestampOfItsEnd(t *testing.T) {
	w := newPacedSlide(t)
	w.pace(400_000, 3200*ms)
	reported, _, _, _ := w.down.Report(w.now)
	age := int32(reported-binary.BigEndian.Uint32(w.out.packets[200][4:])) / 90
	if age < 0 || age > 200 {
		t.Errorf("by the sender report, the slide is %d ms old", age)
	}
}

func TestPLIIsIgnoredOnlyDuringASlide(t *testing.T) {
	w := newPacedSlide(t)
	for want := range 2 {
		w.down.WantKey(w.now)
		if got := w.up.keys[""]; got != want {
			t.Fatalf("%d key frames were requested, want %d", got, want)
		}
		w.pace(400_000, 4000*ms)
	}
}

func TestRequestForALargeKeyFrameIsRepeatedLate(t *testing.T) {
	w := newPacedSlide(t)
	w.layer.WantKey(w.now)
	for want := 1; want <= 2; want++ {
		w.pace(400_000, 1500*ms)
		if got := w.up.keys[""]; got != want {
			t.Fatalf("%d key frames were requested, want %d", got, want)
		}
	}
}

func TestPacingEndsWithoutAKeyFrame(t *testing.T) {
	w := newPacedSlide(t)
	for range 5 {
		w.pace(0, 1000*ms)
		w.pushFrame(1, false)
	}
	if n := len(w.out.packets); n != 206 || w.up.keys[""] > 0 {
		t.Errorf("%d packets were sent, and %d key frames requested", n, w.up.keys[""])
	}
}

func TestPacedSlideEndsWithThePermission(t *testing.T) {
	for name, revoke := range map[string]func(w *watching){
		"unsubscribed": func(w *watching) { w.track.Remove(w.down) },
		"gate": func(w *watching) {
			w.track.Gate(false, w.now)
			w.pushFrame(1, true)
			w.track.Gate(true, w.now)
		},
	} {
		w := newPacedSlide(t)
		before := len(w.out.packets)
		revoke(w)
		w.pace(400_000, 5000*ms)
		if n := len(w.out.packets) - before; n > 0 {
			t.Errorf("%s: %d more packets were sent", name, n)
		}
	}
}

func TestPacedSubscriptionRecoversFromAnOverrun(t *testing.T) {
	w := newPacedSlide(t)
	w.pushFrame(ringDeep+1, false)
	w.pace(400_000, 3000*ms)
	before := len(w.out.packets)
	w.pushFrame(10, true)
	w.pace(400_000, 1000*ms)
	if n := len(w.out.packets) - before; n != 10 || w.up.keys[""] == 0 {
		t.Errorf("%d packets were sent after %d key frame requests", n, w.up.keys[""])
	}
}

func TestPacingDoesNotAllocate(t *testing.T) {
	w := newPacedSlide(t)
	w.down.writer = discard{}
	if n := testing.AllocsPerRun(100, func() { w.pace(400_000, 20*ms) }); n > 0 {
		t.Errorf("%v allocations per tick", n)
	}
}

// Two different packets with one sequence number would be encrypted with the same nonce.
func TestPacedRetransmissionsAreIdentical(t *testing.T) {
	w, random := newWatching(t), rand.New(rand.NewPCG(1, 2))
	w.down.SetRepairs(w.down.repairs, true)
	for seq := uint16(1); seq < 10_000; seq++ {
		frame := vp8Frame{begins: true, key: random.IntN(30) == 0, pid: seq, tid: uint8(random.IntN(2))}
		w.push(seq+uint16(random.IntN(12)/10*3), random.IntN(2) == 0, frame)
		w.push(max(seq, 5)-4, true, vp8Frame{pid: seq}) // late, or a duplicate
		if seq%250 == 0 {
			w.down.SetLimit(Limit{Temporal: uint8(random.IntN(2))}, w.now)
		}
		w.pace(int(seq/70%3)*20_000, 20*ms)
		w.down.Pad(w.now, random.IntN(2)*padSize)
		w.down.Repeat([]uint16{w.down.HighestSeq() - uint16(random.IntN(20))}, w.now, nil)
	}
	seen := map[uint16][]byte{}
	for _, p := range w.out.packets {
		seq := binary.BigEndian.Uint16(p[2:])
		if first := seen[seq]; first != nil && !bytes.Equal(first, p) {
			t.Fatalf("packet %d was sent as %x and as %x", seq, first, p)
		}
		seen[seq] = p
	}
	if c := w.down.Stats(); c.Repeated < 1000 {
		t.Errorf("too few retransmissions: %+v", c)
	}
}

func TestLargeStillIsShared(t *testing.T) {
	w := newWatching(t)
	downs := []*Down{w.down, subscribed(w.track, discard{}, w.now)}
	for _, d := range downs {
		d.SetTarget("", true)
	}
	w.track.Update(w.now)
	w.pushFrame(900, true)
	for _, d := range downs {
		w.track.SendStills(d, w.now)
	}
	if &downs[0].still.packets[0] != &downs[1].still.packets[0] {
		t.Error("each subscription has its own copy")
	}
	w.pace(0, 3000*ms)
	if n := len(w.out.packets) - 1; n != 900 {
		t.Errorf("%d packets were sent", n)
	}
}

func TestAnotherSourceInterruptsAPacedSlide(t *testing.T) {
	w := newPacedSlide(t)
	before := len(w.out.packets)
	clock, _, _, _ := w.down.Report(w.now)
	s := NewSource(w.up, &Clock{})
	w.layer = video(s, "")
	w.track.Feed(s, w.now)
	w.pushFrame(200, true)
	if n := len(w.out.packets) - before; n > 0 {
		t.Fatalf("%d packets were not paced", n)
	}
	w.pace(400_000, 5000*ms)
	later, _, _, _ := w.down.Report(w.now)
	passed := int32(later-clock) / 90
	if n := len(w.out.packets) - before; n != 200 || passed < 4900 || passed > 5100 {
		t.Errorf("%d packets were sent, and the RTP clock has advanced by %d ms", n, passed)
	}
}
