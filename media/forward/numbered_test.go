package forward

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

// With RTX, packets with transport-wide numbers are retransmitted only there, including padding.
func TestRTXCarriesRetransmissionsAndProbes(t *testing.T) {
	track, src, r := NewTrack(), NewSource(&sink{}, &Clock{}), &sent{}
	track.Feed(src, 1)
	l := video(src, "")
	d := subscribed(track, r, 1)
	f := d.repairs
	d.repair, f[4] = 0xf00e, 101
	d.SetRepairs(f, true)
	key := vp8Frame{begins: true, key: true}.payload()
	l.Push(&Header{Marker: true, PT: 96, Seq: 10, TS: 3000, SSRC: 0xcafe, Payload: key}, Arrival{At: 5})
	l.Push(&Header{Marker: true, PT: 96, Seq: 12, TS: 6000, SSRC: 0xcafe, Payload: vp8Frame{begins: true}.payload()}, Arrival{At: 6})
	l.Push(&Header{PT: 96, Seq: 11, TS: 3000, SSRC: 0xcafe, Padding: 50}, Arrival{At: 7})
	if len(r.all) != 3 || r.all[2].At != 7 {
		t.Fatalf("sent %+v", r.all)
	}
	seqs := []uint16{r.all[0].Seq, r.all[2].Seq}
	n := d.Repeat(seqs, 9, nil)
	if n != 2 || len(r.all) != 5 {
		t.Fatalf("%d are repeated, sent %+v", n, r.all)
	}
	for i, p := range r.all[3:] {
		again := uint16(p.Head[0])<<8 | uint16(p.Head[1])
		if p.SSRC != 0xf00e || p.PT != 101 || again != seqs[i] || p.At != 9 || p.Padding != 0 {
			t.Errorf("repeated %+v", p)
		}
	}
	if sent := d.Pad(10, 500); sent == 0 {
		t.Errorf("%d bytes of padding", sent)
	}
	pad := r.all[5:]
	if len(pad) != 3 || pad[0].Padding != padSize || pad[0].Size() != padSize || pad[2].Seq != pad[0].Seq+2 || pad[0].Seq != r.all[4].Seq+1 {
		t.Errorf("padding %+v", pad)
	}
	if c := d.Stats(); c.Padding != 3 || c.Packets != 5 || c.Retransmitted != 2 {
		t.Errorf("%+v", c)
	}
	d.SetLive(false)
	if d.Pad(11, 500) != 0 {
		t.Error("padding was sent to a subscription that is not live")
	}
}

func TestPaddingWithoutRTXWaitsForEndOfFrame(t *testing.T) {
	w := newWatching(t)
	w.down.SetRepairs(w.down.repairs, true)
	w.push(1, false, vp8Frame{begins: true, pid: 1})
	within := w.down.Pad(w.now, padSize)
	w.push(2, true, vp8Frame{pid: 1})
	between := w.down.Pad(w.now, padSize)
	w.push(3, true, vp8Frame{begins: true, pid: 2})
	last := w.down.HighestSeq()
	if n := w.down.Repeat([]uint16{last - 2, last - 1, last}, w.now, nil); within != 0 || between != padSize || n != 3 {
		t.Errorf("%d bytes of padding within a frame, %d after it; %d of 3 packets were retransmitted", within, between, n)
	}
}

// Two different packets with one sequence number would reuse a GCM nonce.
func TestPaddingNeverReusesSequenceNumbers(t *testing.T) {
	w, random := newWatching(t), rand.New(rand.NewPCG(1, 2))
	w.down.SetRepairs(w.down.repairs, true)
	w.down.blank.frame = NoCamera()
	for seq := uint16(1); seq < 5000; seq++ {
		w.now += 50 * ms
		frame := vp8Frame{begins: true, key: random.IntN(10) == 0, pid: seq, tid: uint8(random.IntN(2))}
		w.push(seq+uint16(random.IntN(12)/10*3), random.IntN(2) == 0, frame)
		w.push(max(seq, 5)-4, true, vp8Frame{pid: seq}) // late, or a duplicate
		if seq%250 == 0 {
			w.down.SetLimit(Limit{Temporal: uint8(random.IntN(2))}, w.now)
			w.down.SetTarget("", seq%500 == 0)
			w.track.Update(w.now)
		}
		w.track.Still(w.down, 800, w.now)
		w.down.Tick(w.now)
		w.down.Blank(w.now, w.layer.Format)
		w.down.Pad(w.now, random.IntN(3)*padSize)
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
	if c := w.down.Stats(); c.Padding < 1000 || c.Repeated < 100 {
		t.Errorf("too little padding or too few retransmissions: %+v", c)
	}
}

// sent is a Writer that stores the packets.
type sent struct{ all []Packet }

// Write implements Writer.
func (s *sent) Write(p *Packet) error {
	c := *p
	c.Head = append([]byte(nil), p.Head...)
	s.all = append(s.all, c)
	return nil
}

func TestLargeLossInFullQueueIsRepairedByKeyFrame(t *testing.T) {
	w := newWatching(t)
	var lost []uint16
	for seq := range uint16(10) {
		w.push(seq+1, true, vp8Frame{begins: true, pid: seq + 1})
		lost = append(lost, w.down.HighestSeq())
	}
	w.now += 2 * keyGap
	w.down.LimitRepairs(3 * pacedSize)
	requests, repeated := w.up.keys[""], w.down.Repeat(lost, w.now, nil)
	w.down.Tick(w.now)
	w.layer.Tick(w.now, nil)
	if repeated != 3 || w.up.keys[""] != requests+1 {
		t.Errorf("%d retransmissions and %d key frame requests, want 3 and 1", repeated, w.up.keys[""]-requests)
	}
}
