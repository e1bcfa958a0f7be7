package media

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/layer"
)

// allocate divides the client's estimated bandwidth among its subscriptions. The lock is held.
func (p *peer) allocate(now int64) {
	subs, outs := make([]*layer.Subscription, 0, 4), make([]*sender, 0, 4) // usually stack-allocated
	var sent uint64
	var choices []forward.Choice // scratch buffer, reused for each line
	spare := p.flow.history(false) != nil
	for _, l := range p.lines {
		o := l.out
		if o == nil {
			continue
		}
		if !l.outgoing {
			p.reportRejected(l)
			continue
		}
		c := o.down.Stats()
		sent += c.Bytes - c.RepeatedBytes // excluding retransmissions
		if l.send == nil || o.track == nil {
			continue
		}
		if !p.awaitsBackup(l, now) {
			p.reportMismatch(o, l.send)
		}
		p.reportStarved(o, l.send)
		p.updateSelective(o, now)
		o.announce(l.send, now)
		o.sub.Audio, o.sub.Wish, o.sub.Spare = l.kind == audio, l.send.wish, spare
		choices = o.updateLayers(choices, now)
		subs, outs = append(subs, &o.sub), append(outs, o)
	}
	p.countSiblings(subs)
	f := &p.flow
	f.capacity.Lock()
	if sent > f.capacity.sentTo {
		f.capacity.estimator.Sent(time.Duration(now), int(sent-f.capacity.sentTo))
	}
	f.capacity.sentTo = sent
	f.capacity.estimator.SetSound(totalAudioBitrate(subs) * 3 / 2) // audio packets are small: a third is headers
	rate, known := f.capacity.estimator.Estimate()
	numbered, lossy := f.capacity.estimator.Numbered(time.Duration(now)), f.capacity.estimator.Lossy()
	for _, s := range subs {
		s.Losing = numbered && f.capacity.estimator.Losing()
	}
	f.capacity.Unlock()
	allowRedundancy(now, rate, totalAudioBitrate(subs), outs)
	aside := 0 // bitrate that the estimate does not cover
	if numbered {
		aside = totalAudioBitrate(subs)
	}
	p.e.allocator.Allocate(time.Duration(now), rate+aside, known, subs)
	if want := p.e.allocator.Wanted(subs) - aside; known && want > 0 {
		p.probeFor(want, now)
	}
	for _, o := range outs {
		o.down.SetLossy(lossy)
		o.down.SetDemand(o.sub.Wish.RID)
		o.down.SetPace(rate, int64(tick))
		if o.down.SetBudget(o.sub.Budget()); o.sub.Wish.NoMore {
			o.down.SetBudget(forward.Unwatched)
		}
		o.applyAllocation(now)
	}
}

// updateLayers copies the track's layers to the subscription. choices is a scratch buffer.
func (o *sender) updateLayers(choices []forward.Choice, now int64) []forward.Choice {
	if o.sub.Starved() || o.sub.TemporalLayers() > 0 {
		source := o.track.Source()
		o.sub.Fixed = source == nil || source.Budget() == 0
	}
	o.sub.Layers = o.sub.Layers[:0]
	choices = o.track.Choices(choices[:0], now)
	for _, c := range choices {
		o.sub.Layers = append(o.sub.Layers, layer.Layer{
			RID: c.RID, Bitrate: c.Bitrate, Base: c.Base, Middle: c.Middle, Last: time.Duration(c.Last),
		})
	}
	if o.track.Withheld() && !o.exempt && len(o.sub.Layers) > 0 {
		o.sub.Layers[0].Bitrate = 0 // the bandwidth is free for video
	}
	o.applySpatial(choices)
	return choices
}

// countSiblings sets Siblings to the number of the participant's other connections that carry video. The lock is
// held.
func (p *peer) countSiblings(subs []*layer.Subscription) {
	if !slices.ContainsFunc(subs, func(s *layer.Subscription) bool { return !s.Audio }) {
		if p.viewer != nil {
			p.e.viewers.release(p.cfg.Owner)
			p.viewer = nil
		}
		return
	}
	if p.viewer == nil {
		p.viewer = p.e.viewers.acquire(p.cfg.Owner)
	}
	for _, s := range subs {
		s.Siblings = int(p.viewer.peers.Load()) - 1
	}
}

// probeTurn is how long a probe blocks the participant's other connections from probing, so that the queue it
// caused can drain.
const probeTurn = int64(350 * time.Millisecond)

// probeFor starts a bandwidth probe for bps, in bit/s. The lock is held.
func (p *peer) probeFor(bps int, now int64) {
	if p.viewer == nil || now < p.viewer.nextProbe.Load() {
		return
	}
	c := &p.flow.capacity
	c.Lock()
	defer c.Unlock()
	if c.estimator.Probe(time.Duration(now), bps); c.estimator.Probing(time.Duration(now)) {
		p.viewer.nextProbe.Store(now + probeTurn)
		p.flow.due.Mark()
	}
}

// reportStarved reports when video is paused for lack of bandwidth, and when it resumes. The lock is held.
func (p *peer) reportStarved(o *sender, s *sendClaim) {
	if o.starved != o.sub.Starved() {
		o.starved = !o.starved
		p.events.enqueue(bridge.PeerStarved{Peer: p.cfg.ID, Pub: s.id, Paused: o.starved})
	}
}

// totalAudioBitrate returns the summed bitrate of the audio subscriptions.
func totalAudioBitrate(subs []*layer.Subscription) (sum int) {
	for _, s := range subs {
		if s.Audio && len(s.Layers) > 0 {
			sum += s.Layers[0].Bitrate
		}
	}
	return sum
}

// allowRedundancy permits RED while all audio then fits into half of the client's bandwidth,
// and adds its cost to the layers. rate is that bandwidth (0: unknown), sound the audio
// without RED, both in bit/s.
func allowRedundancy(now int64, rate, sound int, outs []*sender) {
	room := rate == 0 || forward.RedundantCost*sound <= rate/2
	for _, o := range outs {
		if !o.sub.Audio {
			continue
		}
		times := o.down.AllowRedundancy(room && !o.encrypted, now)
		for i := range o.sub.Layers {
			o.sub.Layers[i].Bitrate *= times
		}
	}
}

// allocateLayers implements flowOwner.
func (p *peer) allocateLayers(now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cfg.Mix {
		p.sharing.audio.pub.tracks[bridge.Audio].Tick(now)
	}
	p.allocate(now)
}

// reportMismatch reports, once, that the client has no codec for a track. The lock is held.
func (p *peer) reportMismatch(o *sender, s *sendClaim) {
	mismatch := o.down.Mismatch()
	if mismatch == o.missed {
		return
	}
	if o.missed = mismatch; mismatch {
		p.log.Warn("track not forwarded: the client does not support its codec", "publication", s.id, "kind", o.kind)
		for _, n := range o.track.Formats() {
			p.events.enqueue(bridge.PeerUndecodable{Pub: s.id, Track: trackOf(o.kind), Codec: codec.Formats[n].Name})
		}
	}
}
