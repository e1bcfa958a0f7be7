package meeting

import (
	"testing"

	"dragoman/bridge"
)

func TestKnockReportsMissingNotices(t *testing.T) {
	for name, c := range map[string]struct {
		dialect   string
		shows     bridge.Features
		noNotices bool
	}{
		"a new dialect":            {"new", bridge.ShowsWaiting, true},
		"with the view's features": {"new", shows, false},
		"asn on 0.7.0":             {"asn", 0, false},
		"LiveKit on 0.7.0":         {"livekit", 0, false},
		"the view on 0.7.0":        {Name, 0, false},
		"k3k on 0.7.0":             {"k3k", bridge.ShowsWaiting, true},
	} {
		got := new(membership).describeKnock(t.Context(), bridge.Participant{Dialect: c.dialect, Shows: c.shows})
		if got.NoNotices != c.noNotices {
			t.Errorf("%s: noNotices is %t, want %t", name, got.NoNotices, c.noNotices)
		}
	}
}
