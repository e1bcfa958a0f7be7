package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/layer"
)

// lineState is an estimator's view of a client's line, or of the link to another server.
type lineState struct {
	layer.Budget
	congested, lossy bool
	repairLimit      int // see forward.Down.LimitRepairs
}

// readLine reads an estimator, whose lock is held.
func readLine(e *estimate.Bandwidth, now int64) lineState {
	at := time.Duration(now)
	s := lineState{congested: e.Congested(at), lossy: e.Lossy()}
	s.Budget = layer.Budget{
		Confirmed: e.Confirmed(), Tentative: e.Tentative(), Overflowing: e.Overflowing(at), Losing: e.Numbered(at) && e.Losing(),
	}
	s.Estimate, _ = e.Estimate()
	if s.Overflowing && s.congested {
		s.repairLimit = int(maxRepairTime.Seconds() * float64(s.Estimate) / 8)
	}
	return s
}

// linkPriority returns the priority of a video on a link, which carries the speakers of many rooms. The allocator's sort is
// stable, so in a list that is reused, the latest speakers stay ahead of the other cameras.
func linkPriority(pub *publication, now int64) layer.Priority {
	switch at := pub.talkedAt.Load(); {
	case pub.tracks[bridge.Video].IsScreen():
		return layer.Screen
	case at != 0 && now-at < speakerHold:
		return layer.Speaker
	}
	return layer.Camera
}
