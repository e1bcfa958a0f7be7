package load

import "dragoman/bridge"

// The estimate adds the participants whose media may not flow yet to the load. Without it, a group that joins together
// would be admitted before any of it is measured.

// estimateKind selects what an estimate assumes about such participants.
type estimateKind uint8

const (
	cautious estimateKind = iota // for a client that can wait; never refuses
	best                         // for a client whose wait is over
)

const (
	// The range of the cores that a joiner is assumed to use. The measured average is too low on an empty node, and
	// too high during other work, such as a backup.
	minJoinerCores, maxJoinerCores = 0.005, 0.02
	// With fewer participants than fewSettled, the average includes the cost of an idle node, so its limit is lower.
	fewSettled, maxCoresWithFew = 10, 0.016
	// The most that a joiner is assumed to receive, in bit/s and as a part of the uplink: clients adapt to a narrow one.
	maxJoinerBitrate, maxJoinerShare = 2.5e6, 0.1
	// tolerance is the load by which joiners of the highest cost may exceed a level. Reduced video makes up for it.
	tolerance = 0.25
	// handshakeSeconds is the CPU time of a join, which is no lasting cost.
	handshakeSeconds = 0.02
	// maxGroup is the number of a meeting's joiners that are assumed to have a cost. Further ones are likely to only listen.
	maxGroup = 30
	// minBurst is the CPU load that joiners must add for the estimate to apply. Less fits above Limits.Full.
	minBurst = 0.1
)

// estimate returns the load that is expected when the media of all participants flows, for a client of the meeting
// own. The lock is held.
func (c *Controller) estimate(own bridge.RoomID, kind estimateKind) Status {
	l, s := c.limits(), Status{Key: "load.bandwidth_mbit"}
	if l.Bandwidth > 0 {
		s.Bandwidth = c.estimateBandwidth(l.Bandwidth, own, kind)
	}
	if l.Cores > 0 {
		s.CPU = c.estimateCPU(l.Cores, own, kind)
	}
	if s.CPU > s.Bandwidth {
		s.Key = "load.cores"
	}
	s.Load = max(s.CPU, s.Bandwidth)
	s.Level = l.level(s.Load, Open)
	if c.overloaded > 0 && s.Level == Open { // it may end with the handshakes, so new meetings wait at first
		s.Level, s.Key = Busy, "load.cores"
	}
	return s
}

func (c *Controller) estimateBandwidth(capacity float64, own bridge.RoomID, kind estimateKind) float64 {
	if c.unsettled() <= 0 && len(c.queue) == 0 {
		return 0
	}
	k, others := c.bandwidth, c.otherJoiners(own)
	highest := min(maxJoinerBitrate/capacity, maxJoinerShare)
	lowest := highest * minJoinerCores / maxJoinerCores
	if k.before < noise { // almost no media flows, so the average says nothing
		lowest = highest * maxCoresWithFew / maxJoinerCores
	}
	each := k.correct(k.average * c.discount(kind))
	added := max(each*float64(c.unsettled()), k.correct(lowest*c.discount(kind))*others)
	if kind == cautious {
		added = max(added, k.average*others, c.worstCase(highest, others))
	}
	return k.before + each*c.settledJoiners() + added
}

func (c *Controller) estimateCPU(cores float64, own bridge.RoomID, kind estimateKind) float64 {
	k, others := c.cpu, c.otherJoiners(own)
	lowest, highest := minJoinerCores/cores, maxJoinerCores/cores
	assumed := min(max(k.average, lowest), highest)
	if c.sampleAt(c.burstAge).participants < fewSettled {
		assumed = min(assumed, maxCoresWithFew/cores)
	} else {
		lowest = assumed // the first joiners cost less while their meetings are incomplete
	}
	each := k.correct(assumed * c.discount(kind))
	added := min(each, highest) * others
	if kind == cautious {
		added = max(added, lowest*others, c.worstCase(highest, others))
	} else { // the client has waited already, so the joiners of its own meeting count too, with their measured cost
		added = max(added, min(k.likely, highest)*float64(min(c.recent.capped, c.unsettled())))
	}
	if c.hasMeasuredGroup(own) {
		added = max(added, min(k.likely, highest)*float64(c.unsettled()))
	}
	if added < minBurst && len(c.queue) == 0 {
		return 0
	}
	return k.before + max(k.rise, each*c.settledJoiners()+added)
}

// worstCase returns the load that unsettled joiners add if they have the highest cost, less the tolerance. Two settled
// joiners of the burst exempt one of them, so the admitted groups grow.
func (c *Controller) worstCase(highest, unsettled float64) float64 {
	return highest*(unsettled-c.settledJoiners()/2) - tolerance
}

// otherJoiners returns the number of unsettled participants that are assumed to have a cost. Those of the meeting own
// are not, so that a class or a webinar does not wait for itself.
func (c *Controller) otherJoiners(own bridge.RoomID) float64 {
	return float64(min(c.recent.cappedWithout(own), c.unsettled()))
}

// settledJoiners returns the number of the burst's joiners whose media flows.
func (c *Controller) settledJoiners() float64 { return min(c.joinersAt(rampSamples), c.joinersAt(0)) }

// hasMeasuredGroup reports whether enough of a meeting's joiners have settled to show the cost of its further ones.
func (c *Controller) hasMeasuredGroup(room bridge.RoomID) bool {
	growth := c.sampleAt(rampSamples).rooms[room] - c.sampleAt(c.burstAge).rooms[room]
	return c.burstAge > rampSamples && growth >= maxGroup
}

// discount returns the factor for an assumed cost. It leaves room for clients that cannot wait for the whole ramp.
func (c *Controller) discount(kind estimateKind) float64 {
	if kind == best && c.joinersAt(earlySamples) > 0 {
		return 1 - earlyDiscount
	}
	return 1
}
