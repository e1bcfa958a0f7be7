package media

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

const (
	// suspectChecks is the number of consecutive checks, 200 ms apart, in which loss starts a measurement.
	suspectChecks = 3
	// A check suspects congestion if more than one of suspectRepairs audio or video packets was a retransmission.
	suspectRepairs = 10
	// Stills that the other node has requested get a tenth of the estimate, within these bit/s for each video.
	minTileRate, maxTileRate = 8000, 50_000
)

// relayBudget is the linkBudget of a Relay. The relay's mu guards it.
type relayBudget struct {
	linkBudget
	layers []*sentLayer // oldest first
	videos int

	lossyChecks int  // consecutive checks with many retransmissions
	measuring   bool // video has transport-wide sequence numbers
}

// addToBudget adds a layer that is not yet live. The lock is held.
func (r *Relay) addToBudget(s *sentLayer) {
	b, m := &r.budget, r.meter.Load()
	b.layers = append(b.layers, s)
	b.subs = append(b.subs, &s.sub)
	if s.kind == audio {
		s.writer.SetExtensions(forward.Extensions{Level: relayLevel}, nil)
		return
	}
	b.videos++
	if m == nil {
		return
	}
	s.writer.SetExtensions(forward.Extensions{Number: relayNumber, RepeatNumbers: true}, &m.shardOf(s.down.SSRC()).history)
	s.down.OmitNumbers(!b.measuring)
	if b.videos == 1 {
		m.sendHeartbeats(len(m.shards), r.engine.now()) // before the video can fill a queue
	}
}

func (b *relayBudget) removeLayer(s *sentLayer) {
	b.layers = deleteItem(b.layers, s)
	b.subs = deleteItem(b.subs, &s.sub)
	if s.kind == video {
		b.videos--
	}
}

// controls reports whether the allocator decides what a layer carries.
func (b *relayBudget) controls(s *sentLayer) bool {
	return b.estimate > 0 && s.kind == video && !s.stills
}

// tickTracks implements flowOwner.
func (r *Relay) tickTracks(now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.meter.Load(); m != nil {
		r.checkLink(m, now)
	}
	for _, s := range r.budget.layers {
		if s.stills && r.budget.estimate == 0 {
			s.track.SendStills(s.down, now)
		}
	}
}

// checkLink starts or ends a measurement, and divides the estimate if there is one. The lock is held.
func (r *Relay) checkLink(m *relayMeter, now int64) {
	b := &r.budget
	m.sendHeartbeats(min(b.videos, 1), now)
	line, queued := m.read(now)
	traffic := b.countPackets()
	isSuspect := !b.measuring && queued || b.lossyChecks >= suspectChecks
	needed := b.isNeeded(line, isSuspect, now)
	b.setMeasuring(m, needed, now)
	if !b.measuring {
		return
	}
	b.limitRepairs(traffic, minRepairs, time.Duration(r.flow.roundTrip.Load()))
	audioRate := b.updateSubscriptions(now)
	wanted := 0
	if line.Estimate > 0 {
		wanted = b.divide(line.Budget, now)
	} else {
		b.restoreLayers(now)
	}
	m.reportDemand(audioRate+b.repairRate, wanted, now)
	r.flow.capacity.probing.Store(true)
	r.flow.due.Mark()
}

// sendProbe continues a probe, if one is running.
func (r *Relay) sendProbe(now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	probing := r.meter.Load().sendProbe(now)
	r.flow.capacity.probing.Store(probing)
	if probing {
		r.flow.due.Mark()
	}
}

// countPackets returns the traffic since the last call, and updates lossyChecks.
func (b *relayBudget) countPackets() (c linkTraffic) {
	for _, s := range b.layers {
		c.add(trackOf(s.kind), s.down, &s.counted)
	}
	isLossy := func(t bridge.Track) bool { return c.repeated[t]*suspectRepairs > c.first[t]+c.repeated[t] }
	b.lossyChecks++
	if !isLossy(bridge.Audio) && !isLossy(bridge.Video) {
		b.lossyChecks = 0
	}
	return c
}

func (b *relayBudget) setMeasuring(m *relayMeter, on bool, now int64) {
	if b.measuring == on {
		return
	}
	b.measuring = on
	if on {
		m.resume(now)
	} else {
		m.suspend()
		b.repairs[bridge.Audio].AllowAll()
		b.repairs[bridge.Video].AllowAll()
		b.restoreLayers(now)
	}
	for _, s := range b.layers {
		if s.kind == video {
			s.down.OmitNumbers(!on)
		}
	}
}

// updateSubscriptions prepares the layers for an allocation, and returns the bitrate of the audio.
func (b *relayBudget) updateSubscriptions(now int64) (audioRate int) {
	choices := make([]forward.Choice, 0, 4)
	for _, s := range b.layers {
		if s.kind == audio {
			audioRate += s.budgetLinkAudio(now)
			continue
		}
		sub := &s.sub
		sub.Floor, sub.Wish.NoMore, sub.Priority = s.track.Floor(), s.stills || !s.track.Open(), linkPriority(s.of, now)
		choices = s.updateLayers(choices, now)
		for len(choices) > 0 && choices[len(choices)-1].RID != s.rid { // above the requested layer
			choices = choices[:len(choices)-1]
		}
		sub.Layers = sub.Layers[:len(choices)]
	}
	return audioRate
}

// divide allocates the estimate, and returns the bandwidth to probe for, or 0.
func (b *relayBudget) divide(line layer.Budget, now int64) (wanted int) {
	b.estimate = line.Estimate
	reserved := b.sendTiles(now)
	b.demoteSecondLayers()
	wanted = b.allocate(line, reserved, now)
	moving := map[*publication]bool{}
	for _, s := range b.layers {
		if b.controls(s) && s.sub.Target() != layer.Paused {
			moving[s.of] = true
		}
	}
	for _, s := range b.layers {
		if b.controls(s) {
			s.limitLinkVideo(s.down, line.Estimate/b.videos, s.sub.PaceRate(), now)
			s.applyBudget(!moving[s.of], now)
		}
	}
	return wanted
}

// demoteSecondLayers puts the further layers of a camera behind all other video. Without them, the other node's viewers use the
// highest requested layer, which on such a link carries the lowest one.
func (b *relayBudget) demoteSecondLayers() {
	highest := map[*publication]int{}
	for _, s := range b.layers {
		if b.controls(s) {
			highest[s.of] = max(highest[s.of], len(s.sub.Layers))
		}
	}
	rank := map[*layer.Subscription]int{}
	for _, s := range b.layers {
		isSecond := b.controls(s) && len(s.sub.Layers) < highest[s.of]
		if isSecond && s.sub.Priority != layer.Screen {
			s.sub.Priority = layer.Camera
			rank[&s.sub] = 1
		}
	}
	slices.SortStableFunc(b.subs, func(x, y *layer.Subscription) int { return rank[x] - rank[y] })
}

// sendTiles sends the stills that the other node has requested, and returns the bitrate to reserve for them.
func (b *relayBudget) sendTiles(now int64) (reserved int) {
	tiles := 0
	for _, s := range b.layers {
		if s.stills {
			tiles++
		}
	}
	reserved = min(b.estimate/10, tiles*maxTileRate)
	for _, s := range b.layers {
		if s.stills {
			s.track.Still(s.down, max(reserved/tiles, minTileRate), now)
		}
	}
	return reserved
}

// restoreLayers undoes divide. Each call speeds up the slides that are still behind.
func (b *relayBudget) restoreLayers(now int64) {
	b.estimate, b.limited = 0, false
	for _, s := range b.layers {
		s.sendAsRequested(now)
	}
}

// sendAsRequested removes the effects of the budget.
func (s *sentLayer) sendAsRequested(now int64) {
	s.freeLinkVideo(s.down, now)
	s.selectLayer(s.rid, s.stills, now)
}

// applyBudget sends the allocated layer in place of the requested one. Stills are not allowed beside another layer that
// moves, because the other node would switch to each of them.
func (s *sentLayer) applyBudget(allowStills bool, now int64) {
	rid, ok := s.neededRID()
	if !ok {
		rid = s.rid
	}
	s.selectLayer(rid, s.sub.Target() == layer.Paused, now)
	stillRate := 0
	if allowStills {
		stillRate = s.sub.StillRate()
	}
	s.track.Still(s.down, stillRate, now)
}

func (s *sentLayer) selectLayer(rid string, paused bool, now int64) {
	changed := s.down.SetTarget(rid, paused)
	if changed {
		s.reportAhead(now)
		s.track.Update(now)
	}
}

// reportAhead sends the layer's timing before its first packet, at which the other node's subscribers may switch.
func (s *sentLayer) reportAhead(now int64) {
	if ts, ok := s.track.ReportAhead(s.down, now); ok {
		s.writeReport(now, ts, 0, 0)
	}
}
