package forward

import (
	"strings"
	"testing"
)

// The size of a layer is unknown while its first key frame is lost, and always with H.264.
func TestLayersOfUnknownSizeAreOrderedByName(t *testing.T) {
	for arrival, want := range map[string]string{
		"h f q":           "q h f",
		"f q":             "q f",
		"h m l":           "l m h",
		"high low medium": "low medium high",
		"b f a":           "b f a",
	} {
		src := NewSource(newSink(), &Clock{})
		for rid := range strings.FieldsSeq(arrival) {
			video(src, rid).Push(rtp{payload: vp8Frame{begins: true}.payload()}.header(t), Arrival{At: ms})
		}
		var rids []string
		for _, l := range src.Layers() {
			rids = append(rids, l.RID)
		}
		if got := strings.Join(rids, " "); got != want {
			t.Errorf("layers that begin as %q are ordered %q, want %q", arrival, got, want)
		}
	}
}
