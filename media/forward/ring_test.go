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
