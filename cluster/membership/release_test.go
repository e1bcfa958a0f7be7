package membership

import "testing"

func TestOnlyConsecutiveReleasesAreCompatible(t *testing.T) {
	running := Capacity{Known: true, URL: "https://a.example.org"}
	for name, c := range map[string]struct {
		node Node
		want bool
	}{
		"0.2.0":                    {Node{}, false},
		"0.5.0 under another name": {Node{Version: "0.6.0", Capacity: running}, false},
		"the previous":             {Node{Release: Release - 1, Capacity: running}, true},
		"this one, starting":       {Node{Release: Release}, true},
		"the next":                 {Node{Release: Release + 1, Links: 2, Capacity: running}, true},
		"the one after the next":   {Node{Release: Release + 2, Capacity: running}, false},
	} {
		c.node.Proto = Proto
		meta, err := appendMeta(nil, c.node)
		var got Node
		if err != nil || parseMeta(meta, &got) != nil || got != c.node || got.Compatible() != c.want {
			t.Errorf("%s: decoded as %+v, compatible: %t, error: %v", name, got, got.Compatible(), err)
		}
	}
}
