package forward

import (
	"bytes"
	"testing"
	"time"
)

// The slots of small packets overlap, and a position alternates between small and large packets.
func TestAudioRingStoresPacketsOfAnySize(t *testing.T) {
	sizes := []int{smallSize, smallSize, 0, smallSize + 1, 1, slotSize, smallSize}
	payload := func(seq uint64) []byte { return bytes.Repeat([]byte{byte(seq)}, sizes[int(seq)%len(sizes)]) }
	var r ring
	r.init(ringSound)
	for newest := range uint64(len(sizes) * ringSound) {
		r.put(newest, payload(newest), 0)
		for seq := newest - min(newest, ringSound-1); seq <= newest; seq++ {
			if !bytes.Equal(r.get(seq).payload(), payload(seq)) {
				t.Fatalf("packet %d has changed packet %d", newest, seq)
			}
		}
	}
}

func TestVideoRingFollowsThePacketRate(t *testing.T) {
	payload := func(seq uint64) []byte { return []byte{byte(seq >> 8), byte(seq)} }
	for rate, want := range map[uint64]int{5: 3, 10: 5, 200: ringVideo / slabSize} {
		var r ring
		r.init(ringVideo)
		for newest := range uint64(3 * ringVideo) {
			r.put(newest, payload(newest), int64(newest*uint64(time.Second)/rate))
			for seq := newest - min(newest, ringVideo-1); seq <= newest; seq++ {
				switch p := r.get(seq); {
				case !r.hasSeen(seq):
					t.Fatalf("%d packets a second: a duplicate of packet %d would be forwarded after %d", rate, seq, newest)
				case p == nil && newest-seq < 10*rate, p != nil && !bytes.Equal(p.payload(), payload(seq)):
					t.Fatalf("%d packets a second: packet %d has replaced packet %d", rate, newest, seq)
				}
			}
		}
		slabs := 0
		for _, slab := range r.slabs {
			if slab != nil {
				slabs++
			}
		}
		if slabs != want {
			t.Errorf("%d packets a second take %d slabs, want %d", rate, slabs, want)
		}
	}
}

func TestRingGrowsOnlyWhileItIsNeeded(t *testing.T) {
	w := newWatching(t)
	run := func(bps, packetsPerFrame int, d int64) (entries int) {
		for end := w.now + d; w.now < end; {
			w.pushFrame(packetsPerFrame, false)
			w.pace(bps, 100*ms)
		}
		return len(w.layer.ring.slots)
	}
	if n := run(700_000, 10, 5000*ms); n != ringVideo {
		t.Errorf("a camera that lags by a second has %d entries", n)
	}
	if n := run(700_000, 100, 700*ms); n <= ringVideo || n == ringDeep {
		t.Errorf("a backlog of 700 packets has %d entries", n)
	}
	if n := run(5_000_000, 10, 25_000*ms); n != ringVideo {
		t.Errorf("%d entries remain after the backlog", n)
	}
	if s := w.down.Stats(); s.Outrun > 0 || s.Packets != w.layer.Stats().Packets {
		t.Errorf("%d of %d packets were sent, and %d were evicted", s.Packets, w.layer.Stats().Packets, s.Outrun)
	}
}

func TestResizedRingKeepsItsNewestPackets(t *testing.T) {
	for _, usual := range []int{ringSound, ringVideo} {
		var r ring
		r.init(usual)
		payload := func(seq uint64) []byte { return bytes.Repeat([]byte{byte(seq)}, 1+int(seq%300)) }
		r.reserve(2*usual, 0)
		for newest := range uint64(3000) {
			now := int64(newest) * 10 * ms
			r.fit(usual, newest-min(newest, 1), now)
			r.put(newest, payload(newest), now)
			for seq := newest - min(newest, uint64(usual-1)); seq <= newest; seq++ {
				if !bytes.Equal(r.get(seq).payload(), payload(seq)) {
					t.Fatalf("packet %d has changed at packet %d", seq, newest)
				}
			}
		}
		if len(r.slots) != usual {
			t.Errorf("%d entries remain, want %d", len(r.slots), usual)
		}
	}
}

// A ring that is not deep reuses the memory of packets that are older than minRetention.
func TestRingKeepsAnOldBacklog(t *testing.T) {
	w := newWatching(t)
	w.pace(50_000, 100*ms)
	w.pushFrame(200, false)
	w.pace(50_000, 12_000*ms)
	w.pushFrame(150, false)
	w.pace(50_000, 10_000*ms)
	if s := w.down.Stats(); s.Outrun > 0 || s.Packets < 120 {
		t.Errorf("%d packets were sent, and %d were evicted", s.Packets, s.Outrun)
	}
}
