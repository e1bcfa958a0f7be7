package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/layer"
)

// allocate divides the participant's budget immediately. The lock is not held.
func (p *peer) allocate() { p.flow.viewer.allocate(p.engine.now()) }

// updateSubscriptions prepares the lines that carry a track for an allocation, and appends them to all. The lock is held.
func (p *peer) updateSubscriptions(all []*line, now int64) []*line {
	choices := make([]forward.Choice, 0, 4) // scratch buffer, reused for each line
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
		if l.send == nil || snd.track == nil {
			continue
		}
		waiting := p.awaitsBackup(l, now)
		if !waiting {
			p.reportMismatch(snd, l.send)
		}
		p.reportStarved(snd, l.send)
		p.updateSelective(snd, now)
		snd.announce(l.send, now)
		snd.sub.Audio, snd.sub.Wish, snd.sub.Floor = l.kind == audio, l.send.wish, snd.track.Floor()
		snd.applyStills()
		choices = snd.updateLayers(choices, now)
		hasTimer := waiting || snd.stills || l.send.wish.Announce[trackOf(l.kind)] != ""
		if hasTimer || l.send.wish.RID != "" { // spatial layers appear without an update of the track
			p.flow.viewer.markChanged()
		}
		all = append(all, l)
	}
	return all
}

// updateLayers copies the track's layers to the subscription. choices is a scratch buffer.
func (snd *sender) updateLayers(choices []forward.Choice, now int64) []forward.Choice {
	snd.sub.Layers = snd.sub.Layers[:0]
	choices = snd.track.Choices(choices[:0], now)
	for _, c := range choices {
		snd.sub.Layers = append(snd.sub.Layers, layer.Layer{
			RID: c.RID, Bitrate: c.Bitrate, Base: c.Base, Middle: c.Middle, Last: time.Duration(c.Last),
			Bursts: layer.Bursts(c.Bursts),
		})
	}
	isSilent := snd.kind == audio && (!snd.isWanted() || snd.track.Withheld() && !snd.exempt)
	if isSilent && len(snd.sub.Layers) > 0 {
		snd.sub.Layers[0].Bitrate = 0 // the bandwidth is free for video
	}
	if snd.kind == video && snd.down != nil {
		snd.sub.Backlog = snd.down.Backlog()
	}
	snd.applySpatial(choices)
	return choices
}

// reportStarved reports when video is paused for lack of bandwidth, and when it resumes. The lock is held.
func (p *peer) reportStarved(snd *sender, s *sendClaim) {
	if snd.starved != snd.sub.Starved() {
		snd.starved = !snd.starved
		p.events.enqueue(bridge.PeerStarved{Peer: p.cfg.ID, Pub: s.id, Paused: snd.starved})
		p.flow.due.Mark()
	}
}

// tickTracks implements flowOwner.
func (p *peer) tickTracks(now int64) {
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
