package livekit

import (
	"encoding/hex"
	"testing"

	"github.com/pion/rtp"
)

func TestVP9LayersAreJoined(t *testing.T) {
	var j vp9Joiner
	for _, c := range []struct {
		name      string
		seq       uint16
		timestamp uint32
		marker    bool
		in, want  string
	}{
		{"lowest layer", 1, 1, false, "bc800110aa", "b8800110aa"},
		{"middle layer", 2, 1, false, "bc800113aa", "b0800110aa"},
		{"highest layer", 3, 1, true, "bc800115aa", "b4800110aa"},
		{"lower layers skipped", 4, 2, true, "fc023402", "fc023002"},
		{"lower layer lost", 6, 3, true, "7c1202", "741002"},
		{"retransmission", 5, 3, false, "7c1002", "781002"},
		{"lower layers skipped, retransmitted", 4, 2, true, "fc023402", "fc023002"},
		{"no layers", 7, 4, true, "8c8004ff", "8c8004ff"},
		{"truncated", 8, 5, true, "bc8005", "bc8005"},
		{"padding", 9, 5, false, "", ""},
	} {
		in, _ := hex.DecodeString(c.in)
		got := j.join(&rtp.Header{SequenceNumber: c.seq, Timestamp: c.timestamp, Marker: c.marker}, in)
		if hex.EncodeToString(got) != c.want || hex.EncodeToString(in) != c.in {
			t.Errorf("%s: got %x, want %s; the shared payload is %x", c.name, got, c.want, in)
		}
	}
}
