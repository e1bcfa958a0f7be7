package egress

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge/recording"
)

func TestDetailsNameTheLosses(t *testing.T) {
	const loss = "no screen video of Ann for 1m30s from 2026-01-01T09:00:00Z: no complete key frame arrived"
	r := recording.Recording{State: recording.Complete, Reason: recording.ReasonMediaMissing, Losses: []recording.Loss{{
		Name: "Ann", Screen: true, Track: recording.TrackVideo, Start: time.Date(2026, 1, 1, 9, 0, 0, 0, time.UTC), Length: 90 * time.Second, Cause: recording.NoKeyFrame,
	}}}
	if i := egressInfo(r); i.Status != livekit.EgressStatus_EGRESS_COMPLETE || i.Error != "" || i.Details != r.Reason+"; "+loss {
		t.Errorf("%v", i)
	}
	r.State, r.Reason = recording.Aborted, recording.ReasonEmpty
	if i := egressInfo(r); i.Error != r.Reason || i.Details != loss {
		t.Errorf("%v", i)
	}
}
