package meeting

import (
	"testing"

	"dragoman/bridge"
)

func TestKnockReportsMissingNotices(t *testing.T) {
	for name, c := range map[string]struct {
		shows     bridge.Features
		noNotices bool
	}{
		"without the feature":      {bridge.ShowsWaiting, true},
		"with the view's features": {shows, false},
	} {
		got := new(membership).describeKnock(t.Context(), bridge.Participant{Shows: c.shows})
		if got.NoNotices != c.noNotices {
			t.Errorf("%s: noNotices is %t, want %t", name, got.NoNotices, c.noNotices)
		}
	}
}
