package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	// linkCalmTime is how long an estimate is kept that limits no video. No probe verifies such an estimate.
	linkCalmTime = int64(20 * time.Second)
	// A check permits one retransmission for repairRatio video packets, and one for audioRepairRatio audio packets, each plus
	// minRepairs.
	repairRatio, audioRepairRatio, minRepairs = 6, 2, 8
	// maxRepairGap bounds the round trip for which a retransmission is awaited. A queue may have inflated it.
	maxRepairGap = 300 * time.Millisecond
)

// linkBudget divides the bandwidth towards another server among the tracks of all rooms. A Relay and an Uplink each check theirs
// every 200 ms, with their lock held.
type linkBudget struct {
	subs       []*layer.Subscription   // in the order of the last allocation
	repairs    [2]forward.RepairBudget // by bridge.Track
	repairRate int                     // recent bitrate of the retransmissions, in bit/s
	neededAt   int64                   // when there was last a reason for an estimate
	estimate   int                     // of the last allocation, in bit/s; 0: the layers are sent as requested
	limited    bool                    // a higher estimate would improve a video
}

// linkTraffic counts the packets between two checks, by bridge.Track.
type linkTraffic struct {
	first, repeated [2]int
	repeatedBytes   int
}

// add counts a stream's packets since the counters in last, and updates those.
func (t *linkTraffic) add(track bridge.Track, down *forward.Down, last *forward.DownStats) {
	c := down.Stats()
	again := int(c.Repeated - last.Repeated)
	t.repeated[track] += again
	t.first[track] += max(int(c.Packets-last.Packets)-again, 0)
	t.repeatedBytes += int(c.RepeatedBytes-last.RepeatedBytes) + again*forward.HeaderSize
	*last = c
}

// isNeeded reports whether the link has recently been congested, limited, paced or suspect.
func (b *linkBudget) isNeeded(line estimate.State, suspect bool, now int64) bool {
	isPaced := line.Queued && b.estimate > 0
	if suspect || b.limited || line.Congested || isPaced {
		b.neededAt = now
	}
	return b.neededAt != 0 && now-b.neededAt < linkCalmTime
}

// limitRepairs sets the retransmissions until the next check. extra replaces minRepairs for video.
func (b *linkBudget) limitRepairs(t linkTraffic, extra int, roundTrip time.Duration) {
	b.repairRate += (8*t.repeatedBytes*everySecond/everyTenth - b.repairRate) / 2
	gap := min(roundTrip, maxRepairGap)
	b.repairs[bridge.Audio].Allow(t.first[bridge.Audio]/audioRepairRatio+minRepairs, gap)
	b.repairs[bridge.Video].Allow(t.first[bridge.Video]/repairRatio+extra, gap)
}

// allocate divides the estimate, less reserved and the retransmissions. It returns the bandwidth to probe for, or 0.
func (b *linkBudget) allocate(line layer.Budget, reserved int, now int64) (wanted int) {
	b.estimate = line.Estimate
	reserved += min(b.repairRate, line.Estimate/repairRatio)
	line.Estimate -= reserved
	layer.Allocate(time.Duration(now), line, b.subs)
	wanted = layer.Wanted(line, b.subs)
	b.limited = wanted > 0
	if !b.limited || layer.IsDraining(line, b.subs) {
		return 0
	}
	return wanted + reserved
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

// budgetLinkAudio prepares audio for an allocation, and returns its bitrate.
func (snd *sender) budgetLinkAudio(now int64) int {
	snd.sub.Audio = true
	snd.updateLayers(make([]forward.Choice, 0, 1), now)
	if len(snd.sub.Layers) == 0 {
		return 0
	}
	l := &snd.sub.Layers[0]
	l.Bitrate += min(l.Bitrate, audioHeaders)
	return l.Bitrate
}

// limitLinkVideo applies the allocation to a stream of the track. The rates are those of SetPace and PaceSlides.
func (snd *sender) limitLinkVideo(down *forward.Down, catchUpRate, paceRate int, now int64) {
	var share forward.Share
	share.Fair, share.Granted = snd.sub.Shares()
	urgent := down.SetShare(share)
	if urgent {
		notifyPublisher(snd.track)
	}
	down.SetPace(catchUpRate, int64(tick))
	down.PaceSlides(paceRate)
	down.SetLimit(snd.limit(), now)
}

// freeLinkVideo undoes limitLinkVideo.
func (snd *sender) freeLinkVideo(down *forward.Down, now int64) {
	snd.sub, snd.spatial = layer.Subscription{}, spatial{}
	snd.limitLinkVideo(down, 0, 0, now)
}
