package bridge

import (
	"context"
	"slices"
)

// enforce makes the peers do what follows from an event. It reports whether the
// dialect is told the event.
func (h *heldSeat) enforce(e Event) bool {
	switch e := e.(type) {
	case PeerHeard:
		h.updateFeed(e.Pub, func(f *feed) { f.heard = e.Talking })
		return false
	case PeerSilence:
		h.updateFeed(e.Pub, func(f *feed) { f.silent = e.Silent })
		return false
	case PeerTrack:
		h.trackStarted(e)
	case Published:
		h.setPublication(e.Pub)
		h.applyAudience(e.Pub)
	case PublicationChanged:
		h.setPublication(e.Pub)
		h.applyAudience(e.Pub)
	case Unpublished:
		h.endPublication(e.Pub)
		h.forgetAudience(e.Pub.ID)
	case Kicked, Ended, Relocated:
		h.closePeers()
	default:
		h.enforceSelf(e)
	}
	id, ok := peerOf(e)
	return !ok || h.knows(id)
}

// trackStarted takes in the first packet on a peer. One that takes a publication over
// listens anew and tells only what is different; what was heard on the peer before
// it, if that was closed, has no end.
func (h *heldSeat) trackStarted(e PeerTrack) {
	if e.Live && e.Track == Audio && h.knows(e.Peer) {
		h.updateFeed(e.Pub, func(f *feed) { f.silent, f.heard = false, false })
	}
}

// enforceSelf takes in what happens to this participant.
func (h *heldSeat) enforceSelf(e Event) {
	switch e := e.(type) {
	case Changed:
		if e.P.ID == h.self {
			h.permit(e.P.Can)
		}
	case Entered:
		h.mu.Lock()
		h.waiting = false
		h.mu.Unlock()
		h.permit(e.At.Self.Can)
		h.applyAudiences(e.At)
	case Knocked:
		if e.P.ID == h.self {
			h.enterWaitingRoom()
		}
	}
}

// enterWaitingRoom does what follows from being put into the waiting room: nothing comes or
// goes any more.
func (h *heldSeat) enterWaitingRoom() {
	h.mu.Lock()
	h.waiting, h.talking = true, false
	clear(h.denied)
	h.mu.Unlock()
	h.closePeers()
}

// permit does what follows from other permissions.
func (h *heldSeat) permit(can Permissions) {
	h.mu.Lock()
	lost := h.can &^ can
	h.can = can
	feeds := make([]*feed, 0, len(h.feeds))
	for _, f := range h.feeds {
		feeds = append(feeds, f)
	}
	type sending struct {
		peer Peer
		pub  PublicationID
	}
	var end []sending
	if lost.Has(Subscribing) {
		for _, l := range h.peers {
			for _, pub := range sortedIDs(l.sends) {
				end = append(end, sending{l.Peer, pub})
			}
			clear(l.sends)
			clear(l.wishes)
		}
		clear(h.subs)
	}
	h.mu.Unlock()
	for _, s := range end {
		_ = s.peer.Drop(s.pub)
	}
	for _, f := range feeds {
		h.gate(f)
	}
}

// setPublication takes in the state of an own publication.
func (h *heldSeat) setPublication(pub Publication) {
	if pub.Owner != h.self {
		return
	}
	h.mu.Lock()
	f := h.feeds[pub.ID]
	if f == nil {
		f = &feed{resendGate: true} // media may know the stream, as it was when it ended
		h.feeds[pub.ID] = f
	}
	switch lifted := f.published && f.pub.Audio == ForceMuted && pub.Audio == Muted; {
	case pub.Audio != Muted:
		f.autoMuted = false
	case lifted && f.leg != nil && f.leg.detect:
		// Its client has no way to say that it unmutes: it is as the engine hears it.
		f.autoMuted = true
	}
	f.pub, f.published = pub, true
	h.mu.Unlock()
	h.gate(f)
}

// endPublication takes in that an own publication has ended.
func (h *heldSeat) endPublication(pub Publication) {
	if pub.Owner != h.self {
		return
	}
	h.mu.Lock()
	f := h.feeds[pub.ID]
	if f != nil {
		f.published, f.autoMuted, f.pub = false, false, pub
		f.pub.Audio, f.pub.Video = Muted, Muted
		if f.leg == nil {
			delete(h.feeds, pub.ID)
		}
	}
	h.mu.Unlock()
	if f != nil {
		h.gate(f)
	}
}

// gate opens and closes the tracks of an own publication. A track is open if it
// has been published and may be, and nobody has muted it; a mute that the engine
// has heard itself does not close it, so that it hears the end of it. What the
// room was never told of is closed: nobody can want it, and the engine asks its
// client to send little.
func (h *heldSeat) gate(f *feed) {
	h.mu.Lock()
	var changed []Track
	for _, t := range tracks() {
		heard := t == Audio && f.autoMuted
		quiet := f.pub.State(t) == ForceMuted || f.pub.State(t) == Muted && !heard
		shut := !f.published || quiet || h.waiting || !h.can.Has(permissionFor(f.pub.Source, t))
		if shut != f.gateClosed[t] || f.resendGate {
			f.gateClosed[t] = shut
			changed = append(changed, t)
		}
	}
	f.resendGate = false
	pub, shut := f.pub.ID, f.gateClosed
	h.mu.Unlock()
	for _, t := range changed {
		if h.local.cfg.Media != nil {
			h.local.cfg.Media.Gate(pub, t, !shut[t])
		}
	}
}

// updateFeed takes in what the engine hears in an own publication.
func (h *heldSeat) updateFeed(pub PublicationID, note func(*feed)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if f := h.feeds[pub]; f != nil {
		note(f)
	}
}

// reportHeard tells the room what the engine has heard: that somebody talks, and that
// somebody muted without saying so. It only ends a mute that it made itself.
func (h *heldSeat) reportHeard(ctx context.Context) {
	for _, c := range h.pendingReports() {
		if h.link.Do(ctx, c) != nil {
			continue // said again after the next event
		}
		switch c := c.(type) {
		case SetTrack:
			h.updateFeed(c.ID, func(f *feed) { f.autoMuted = c.Muted })
		case ReportTalking:
			h.mu.Lock()
			h.talking = c.On
			h.mu.Unlock()
		}
	}
}

// pendingReports returns what has to be said so that the room knows what was heard.
func (h *heldSeat) pendingReports() (say []Command) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waiting || h.over {
		return nil
	}
	talking := false
	for id, f := range h.feeds {
		if !f.published {
			continue
		}
		switch audio := f.pub.Audio; {
		case audio == Live && f.silent:
			say = append(say, SetTrack{ID: id, Track: Audio, Muted: true})
		case audio == Muted && f.autoMuted && !f.silent:
			say = append(say, SetTrack{ID: id, Track: Audio})
		case audio == Live && f.heard && f.pub.Source == Camera:
			talking = true
		}
	}
	if talking != h.talking {
		say = append(say, ReportTalking{On: talking})
	}
	return slices.Clip(say)
}

// drain takes the unread events, enforces them, and returns those to be told.
func (h *heldSeat) drain(ctx context.Context, keep func(Event) bool) ([]Event, error) {
	events, err := h.out.take(keep)
	events = slices.DeleteFunc(events, func(e Event) bool { return !h.enforce(e) })
	if err == nil {
		h.reportHeard(ctx)
		return events, nil
	}
	if CodeOf(err) == Lagged {
		// The room does not know yet if it was a peer that had too much to tell.
		_ = h.link.Leave(ctx, TooSlow)
	}
	h.finish()
	return events, err
}
