package membership

import (
	"strings"
	"testing"
)

func TestCapacityIsOptionalInTheMetadata(t *testing.T) {
	n := Node{Link: strings.Repeat("l", maxAddress), Media: strings.Repeat("m", maxAddress), Version: strings.Repeat("v", maxVersion)}
	old, err := appendMeta(nil, n)
	if err != nil {
		t.Fatal(err)
	}
	n.Capacity = Capacity{Known: true, NoStore: true, Level: 1, Percent: 80, URL: strings.Repeat("u", MaxURL)}
	n.Capacity.Timeline, n.Release = strings.Repeat("t", maxTimeline), 1
	meta, err := appendMeta(nil, n)
	if err != nil || len(meta)+len([]byte{linksTag, 1}) > maxMeta || !strings.HasPrefix(string(meta), string(old)) {
		t.Fatalf("%d bytes, %v", len(meta), err)
	}
	for end := len(old); end <= len(meta); end++ {
		var got Node
		if err := parseMeta(meta[:end], &got); err != nil || got.Link != n.Link || (got.Capacity == n.Capacity) != (end == len(meta)) {
			t.Errorf("%d of %d bytes: %+v, %v", end, len(meta), got.Capacity, err)
		}
	}
}
