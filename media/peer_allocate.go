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
	choices := make([]forward.Choice, 0, 4) // scratch buffer, reused for each line
	spare := p.flow.history(false) != nil
	for _, l := range p.lines {
		snd := l.out
		if snd == nil {
			continue
		}
		snd.noPlaceholder.Store(l.refusesPlaceholder())
		if !l.outgoing {
			p.reportRejected(l)
			continue
		}
		c := snd.down.Stats()
		sent += c.Bytes - c.RepeatedBytes // excluding retransmissions
		if l.send == nil || snd.track == nil {
			continue
		}
		if !p.awaitsBackup(l, now) {
			p.reportMismatch(snd, l.send)
		}
		p.reportStarved(snd, l.send)
		p.updateSelective(snd, now)
		snd.announce(l.send, now)
		snd.sub.Audio, snd.sub.Wish, snd.sub.Spare = l.kind == audio, l.send.wish, spare
		snd.applyStills()
		choices = snd.updateLayers(choices, now)
		subs, outs = append(subs, &snd.sub), append(outs, snd)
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
	p.engine.allocator.Allocate(time.Duration(now), rate+aside, known, subs)
	if want := p.engine.allocator.Wanted(subs) - aside; known && want > 0 {
		p.probeFor(want, now)
	}
	for _, snd := range outs {
		snd.down.SetLossy(lossy)
		snd.reportDemand()
		snd.down.SetPace(rate, int64(tick))
		snd.applyAllocation(now)
	}
}

// updateLayers copies the track's layers to the subscription. choices is a scratch buffer.
func (snd *sender) updateLayers(choices []forward.Choice, now int64) []forward.Choice {
	if snd.sub.Starved() || snd.sub.TemporalLayers() > 0 {
		snd.sub.Fixed = snd.track.Floor() == 0
	}
	snd.sub.Layers = snd.sub.Layers[:0]
	choices = snd.track.Choices(choices[:0], now)
	for _, c := range choices {
		snd.sub.Layers = append(snd.sub.Layers, layer.Layer{
			RID: c.RID, Bitrate: c.Bitrate, Base: c.Base, Middle: c.Middle, Last: time.Duration(c.Last),
		})
	}
	if snd.track.Withheld() && !snd.exempt && len(snd.sub.Layers) > 0 {
		snd.sub.Layers[0].Bitrate = 0 // the bandwidth is free for video
	}
	snd.applySpatial(choices)
	return choices
}

// countSiblings sets Siblings to the number of the participant's other connections that carry video. The lock is
// held.
func (p *peer) countSiblings(subs []*layer.Subscription) {
	if !slices.ContainsFunc(subs, func(s *layer.Subscription) bool { return !s.Audio }) {
		if p.viewer != nil {
			p.engine.viewers.release(p.cfg.Owner)
			p.viewer = nil
		}
		return
	}
	if p.viewer == nil {
		p.viewer = p.engine.viewers.acquire(p.cfg.Owner)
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
func (p *peer) reportStarved(snd *sender, s *sendClaim) {
	if snd.starved != snd.sub.Starved() {
		snd.starved = !snd.starved
		p.events.enqueue(bridge.PeerStarved{Peer: p.cfg.ID, Pub: s.id, Paused: snd.starved})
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
	for _, snd := range outs {
		if !snd.sub.Audio {
			continue
		}
		times := snd.down.AllowRedundancy(room && !snd.encrypted, now)
		for i := range snd.sub.Layers {
			snd.sub.Layers[i].Bitrate *= times
		}
	}
}

// allocateLayers implements flowOwner.
func (p *peer) allocateLayers(now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cfg.Mix {
		p.sharing.audio.pub.tracks[bridge.Audio].Tick(now)
		p.chooseAudioTrack(now)
	}
	for _, s := range p.sends {
		if s.mix != nil {
			s.mix.pub.tracks[bridge.Audio].Tick(now)
		}
	}
	if p.cfg.SwitchVideo && p.cfg.Placeholder && !p.closed {
		p.sendPlaceholder(now)
	}
	p.allocate(now)
}

// reportMismatch reports, once, that the client has no codec for a track. The lock is held.
func (p *peer) reportMismatch(snd *sender, s *sendClaim) {
	mismatch := snd.down.Mismatch()
	if mismatch == snd.missed {
		return
	}
	if snd.missed = mismatch; mismatch {
		p.log.Warn("track not forwarded: the client does not support its codec", "publication", s.id, "kind", snd.kind)
		for _, n := range snd.track.Formats() {
			p.events.enqueue(bridge.PeerUndecodable{Pub: s.id, Track: trackOf(snd.kind), Codec: codec.Formats[n].Name})
		}
	}
}

func (l *line) refusesPlaceholder() bool { return l.send != nil && l.send.wish.NoPlaceholder }
