package forward

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// sound creates an Opus layer with format 0, and a subscription with payload type 111 for Opus and 63 for RED.
func sound(w Writer) (*Layer, *Down) {
	s, track := NewSource(newSink(), &Clock{}), NewTrack()
	track.Feed(s, 0)
	l := s.Add(Spec{Rate: 48000, SSRC: 0xcafe, Repair: true})
	d := NewDown(DownConfig{SSRC: 0xf00d, Rate: 48000, Sound: true, Writer: w})
	f := d.formats
	f[0] = 111
	d.SetFormats(f)
	d.SetRedundant(63, 0)
	d.SetLive(true)
	track.Add(d, 0)
	return l, d
}

func word(i int) []byte { return fmt.Appendf(nil, "word %d", i) }

// words returns the written payloads, and checks that they are in order.
func words(t *testing.T, w *record) (all []string) {
	t.Helper()
	var last Header
	for i, b := range w.packets {
		var h Header
		if err := h.Parse(b); err != nil || i > 0 && (h.Seq != last.Seq+1 || h.TS != last.TS+960) {
			t.Errorf("packet %d after %d, of %d after %d: %v", h.Seq, last.Seq, h.TS, last.TS, err)
		}
		last = h
		all = append(all, string(h.Payload))
	}
	return all
}

// A subscriber with loss gets RED and recovers from two consecutive losses. One without loss gets plain audio.
func TestRED(t *testing.T) {
	w := &record{}
	l, d := sound(w)
	now := 1000 * ms
	for i := range uint16(3) {
		l.Push(rtp{seq: i - 1000, payload: word(0)}.header(t), Arrival{At: now})
	}
	var begin Header
	if err := begin.Parse(w.packets[2]); err != nil || begin.PT != 63 {
		t.Errorf("a new subscription gets payload type %d, want RED: %v", begin.PT, err)
	}
	w.packets = nil
	now += redBegin
	for i := range 60 {
		if i == 20 {
			d.NoteLoss(now)
		}
		l.Push(rtp{seq: uint16(i), ts: uint32(960 * i), payload: word(i)}.header(t), Arrival{At: now})
		now += 20 * ms
	}
	if len(w.packets) != 60 {
		t.Fatalf("%d packets", len(w.packets))
	}
	// Two of three packets are lost on the way to the RED decoder.
	to := &record{}
	far, plain := sound(to)
	plain.SetRedundant(NoFormat, 0)
	for i, b := range w.packets {
		var h Header
		if err := h.Parse(b); err != nil {
			t.Fatal(err)
		}
		if (h.PT == 63) != (i >= 20) {
			t.Errorf("packet %d has type %d", i, h.PT)
		}
		if i >= 20 && i%3 != 0 {
			continue
		}
		if h.PT == 63 && !far.Restore(&h, Arrival{At: now}) || h.PT != 111 {
			t.Fatalf("packet %d is not valid RED", i)
		}
		far.Push(&h, Arrival{At: now})
	}
	if heard := words(t, to); len(heard) != 58 || heard[57] != "word 57" {
		t.Errorf("heard %q", heard)
	}
	// Retransmissions must be bit-identical, so RED packets are not retransmitted.
	before := len(w.packets)
	var last Header
	if err := last.Parse(w.packets[59]); err != nil {
		t.Fatal(err)
	}
	if d.Repeat([]uint16{last.Seq, last.Seq - 50}, now, nil); len(w.packets) > before+1 {
		t.Errorf("%d repeated", len(w.packets)-before)
	}
	for _, b := range w.packets[before:] {
		var h Header
		if err := h.Parse(b); err != nil || h.PT != 111 {
			t.Errorf("repeated as type %d: %v", h.PT, err)
		}
	}
	now += redFor + ms
	l.Push(rtp{seq: 60, ts: 960 * 60, payload: word(60)}.header(t), Arrival{At: now})
	if err := last.Parse(w.packets[len(w.packets)-1]); err != nil || last.PT != 111 {
		t.Errorf("RED did not stop: payload type %d, %v", last.PT, err)
	}
}

// The publisher's encoder adds FEC only if the reports show loss.
func TestAudioReportCountsRestoredPacketsAsLost(t *testing.T) {
	l, _ := sound(nothing{})
	push := func(now int64, seqs ...uint16) {
		for _, seq := range seqs {
			h := rtp{seq: seq, ts: 960 * uint32(seq), payload: []byte{0x80 | 111, 960 >> 6, 0, 1, 111, 'a', 'b'}}.header(t)
			if h.PT = 63; !l.Restore(h, Arrival{At: now}) {
				t.Fatal("malformed")
			}
			l.Push(h, Arrival{At: now})
		}
	}
	push(100*ms, 1, 2, 3, 6, 7, 8)
	push(200*ms, l.Tick(120*ms, nil)...)
	if r, _ := l.Report(300 * ms); r.Fraction != 2*256/8 || r.Lost != 0 {
		t.Errorf("after one restored and one retransmitted packet of eight: %+v", r)
	}
	push(400*ms, 9, 10)
	if r, _ := l.Report(500 * ms); r.Fraction != 0 {
		t.Errorf("without further loss: %+v", r)
	}
}

// Nothing is allocated for a packet, with redundancy or without.
func TestRedundancyAllocatesNothing(t *testing.T) {
	l, d := sound(nothing{})
	now, seq := 1000*ms, uint16(0)
	h := rtp{payload: word(1)}.header(t)
	push := func() {
		seq, now = seq+1, now+20*ms
		h.Seq, h.TS = seq, uint32(seq)*960
		l.Push(h, Arrival{At: now})
	}
	for range 100 {
		d.NoteLoss(now)
		push()
	}
	if n := testing.AllocsPerRun(1000, func() { d.NoteLoss(now); push() }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

type nothing struct{}

func (nothing) Write(*Packet) error { return nil }

func FuzzRedundancy(f *testing.F) {
	f.Add([]byte{0x80 | 111, 0x0f, 0x00, 2, 111, 'a', 'b', 'c'})
	f.Add([]byte{0x80 | 111, 0xff, 0xff, 0xff, 111})
	f.Add([]byte{63})
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		l, _ := sound(nothing{})
		l.Push(&Header{PT: 111, Seq: 1, Payload: []byte("a")}, Arrival{At: 1})
		h := Header{PT: 63, Seq: 7, TS: 1 << 20, Payload: b}
		if l.Restore(&h, Arrival{At: 2}) && (h.PT == 63 || len(h.Payload) >= len(b)) {
			t.Errorf("%x becomes %x of type %d", b, h.Payload, h.PT)
		}
	})
}

// With 5 % loss on both hops and retransmissions too slow to help (300 ms), less than 0.5 % of the audio is
// missing at playout.
func TestREDOnLongLossyPath(t *testing.T) {
	const (
		packets = 3000
		playout = 60 * ms // after capture
		gap     = 20 * ms
	)
	rnd := rand.New(rand.NewPCG(3, 4))
	lost := func() bool { return rnd.IntN(20) == 0 }
	var now int64
	heard, missing := map[string]bool{}, 0
	w := &record{}
	l, d := sound(w)
	far, decoder := sound(&record{err: func(p *Packet) error {
		heard[string(p.Body)] = true
		return nil
	}})
	decoder.SetRedundant(NoFormat, 0)
	for i := range packets {
		now = 1000*ms + int64(i)*gap
		h := rtp{seq: uint16(i), ts: uint32(960 * i), payload: word(i)}.header(t)
		if i > 0 { // with one redundant block, as browsers send it
			h.PT, h.Payload = 63, slices.Concat([]byte{0x80 | 111, 960 >> 6, 960 << 2 & 0xff, byte(len(word(i - 1))), 111}, word(i-1), word(i))
		} else {
			h.PT = 111
		}
		if i == 0 || !lost() {
			if h.PT == 63 && !l.Restore(h, Arrival{At: now}) {
				t.Fatal("malformed")
			}
			l.Push(h, Arrival{At: now})
		}
		for _, b := range w.packets {
			var h Header
			if err := h.Parse(b); err != nil {
				t.Fatal(err)
			}
			if i > 0 && lost() {
				d.NoteLoss(now)
				continue
			}
			if h.PT == 63 && !far.Restore(&h, Arrival{At: now}) {
				t.Fatal("malformed")
			}
			far.Push(&h, Arrival{At: now})
		}
		w.packets = w.packets[:0]
		if due := i - int(playout/gap); due >= 0 && !heard[string(word(due))] {
			missing++
		}
	}
	if missing*200 > packets {
		t.Errorf("%d of %d packets were not there in time", missing, packets)
	}
}
