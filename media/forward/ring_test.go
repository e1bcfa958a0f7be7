package forward

import (
	"bytes"
	"testing"
)

// The slots of small packets overlap, and a position alternates between small and large packets.
func TestAudioRingStoresPacketsOfAnySize(t *testing.T) {
	sizes := []int{smallSize, smallSize, 0, smallSize + 1, 1, slotSize, smallSize}
	payload := func(seq uint64) []byte { return bytes.Repeat([]byte{byte(seq)}, sizes[int(seq)%len(sizes)]) }
	var r ring
	r.init(ringSound)
	for newest := range uint64(len(sizes) * ringSound) {
		r.put(newest, payload(newest))
		for seq := newest - min(newest, ringSound-1); seq <= newest; seq++ {
			if !bytes.Equal(r.get(seq).payload(), payload(seq)) {
				t.Fatalf("packet %d has changed packet %d", newest, seq)
			}
		}
	}
}

func TestAudioIsRecoveredAfterALongLoss(t *testing.T) {
	const before, lost, after = 10, 150, 50
	track, src := NewTrack(), NewSource(newSink(), &Clock{})
	track.Feed(src, 0)
	l := src.Add(Spec{Codec: Sound, Format: 4, Rate: 48000, Repair: true})
	var out record
	subscribed(track, &out, 0)
	now := int64(0)
	push := func(from, count uint16) {
		for seq := from; seq < from+count; seq++ {
			now += ms
			l.Push(rtp{seq: seq, ts: uint32(seq) * 960, payload: []byte{1, byte(seq)}}.header(t), Arrival{At: now})
		}
	}
	push(0, before)
	push(before+lost, after)
	if nack := l.Tick(now, nil); len(nack) != lost {
		t.Errorf("%d of %d packets were requested", len(nack), lost)
	}
	push(0, before+lost) // the first ones are duplicates
	if len(out.packets) != before+lost+after {
		t.Errorf("%d of %d packets were forwarded", len(out.packets), before+lost+after)
	}
}
