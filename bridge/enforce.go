package bridge

import (
	"context"
	"slices"
)

// enforce applies an event to the session's peers. It reports whether the event is passed on to the dialect.
func (h *sessionState) enforce(e Event) bool {
	defer h.followRoom(e)
	switch e := e.(type) {
	case PeerHeard:
		h.updateOwnPub(e.Pub, func(f *ownPublication) { f.heard = e.Talking })
		return false
	case PeerSilence:
		h.updateOwnPub(e.Pub, func(f *ownPublication) { f.silent = e.Silent })
		return false
	case PeerCodec:
		h.updateOwnPub(e.Pub, func(f *ownPublication) { f.codecs[e.Track] = e.Codec })
		return false
	case PeerUndecodable:
		h.onUndecodable(e)
		return false
	case PeerTrack:
		h.trackStarted(e)
	case Published:
		h.setPublication(e.Pub)
		h.rememberCodecs(e.Pub)
		h.applyAudience(e.Pub)
	case PublicationChanged:
		h.setPublication(e.Pub)
		h.rememberCodecs(e.Pub)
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
	return !ok || h.hasPeerID(id)
}

// trackStarted handles the first packet of a track. A peer that takes over a publication restarts audio detection
// and reports only changes. A closed previous peer never reports the end of silence or speech, so both are reset
// here.
func (h *sessionState) trackStarted(e PeerTrack) {
	if e.Live && e.Track == Audio && h.hasPeerID(e.Peer) {
		h.updateOwnPub(e.Pub, func(f *ownPublication) { f.silent, f.heard = false, false })
	}
}

// enforceSelf applies the events that concern this participant.
func (h *sessionState) enforceSelf(e Event) {
	switch e := e.(type) {
	case Changed:
		if e.P.ID == h.self {
			h.applyPermissions(e.P.Can)
		}
	case Entered:
		h.mu.Lock()
		h.waiting = false
		h.mu.Unlock()
		h.applyPermissions(e.At.Self.Can)
		h.applyAudiences(e.At)
	case Knocked:
		if e.P.ID == h.self {
			h.enterWaitingRoom()
		}
	}
}

// enterWaitingRoom stops all media of a participant that was moved to the waiting room.
func (h *sessionState) enterWaitingRoom() {
	h.mu.Lock()
	h.waiting, h.talking = true, false
	clear(h.denied)
	clear(h.known)
	h.mu.Unlock()
	h.closePeers()
}

// applyPermissions updates subscriptions and track gates after a change of permissions.
func (h *sessionState) applyPermissions(can Permissions) {
	h.mu.Lock()
	lost := h.can &^ can
	h.can = can
	feeds := make([]*ownPublication, 0, len(h.ownPubs))
	for _, f := range h.ownPubs {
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
		h.updateGates(f)
	}
}

// setPublication records the state of one of this session's publications.
func (h *sessionState) setPublication(pub Publication) {
	if pub.Owner != h.self {
		return
	}
	h.mu.Lock()
	f := h.ownPubs[pub.ID]
	if f == nil {
		f = &ownPublication{resendGate: true} // the engine may still have the gate state from an earlier Unpublish
		h.ownPubs[pub.ID] = f
	}
	switch lifted := f.published && f.pub.Audio == ForceMuted && pub.Audio == Muted; {
	case pub.Audio != Muted:
		f.autoMuted = false
	case lifted && f.peer != nil && f.peer.detect:
		// This client cannot signal an unmute, so the track follows the engine's silence detection.
		f.autoMuted = true
	}
	f.pub, f.published, f.carried = pub, true, false
	h.mu.Unlock()
	h.updateGates(f)
}

// endPublication records that one of this session's publications has ended.
func (h *sessionState) endPublication(pub Publication) {
	if pub.Owner != h.self {
		return
	}
	h.mu.Lock()
	f := h.ownPubs[pub.ID]
	if f != nil {
		f.published, f.carried, f.autoMuted, f.pub = false, false, false, pub
		f.pub.Audio, f.pub.Video = Muted, Muted
		if f.peer == nil {
			delete(h.ownPubs, pub.ID)
		}
	}
	h.mu.Unlock()
	if f != nil {
		h.updateGates(f)
	}
}

// updateGates opens and closes the tracks of one of this session's publications. A track is open if it is
// published, permitted and not muted. A mute that the engine detected leaves the track open, so that the engine
// can detect the unmute. A track that was never published in the room is closed: it can have no subscriber, and
// the engine asks the client to send at a low bitrate.
func (h *sessionState) updateGates(f *ownPublication) {
	h.mu.Lock()
	var changed []Track
	for _, t := range tracks() {
		heard := t == Audio && f.autoMuted
		quiet := f.pub.State(t) == ForceMuted || f.pub.State(t) == Muted && !heard
		shut := !f.published || f.carried || quiet || h.waiting || !h.can.Has(permissionFor(f.pub.Source, t))
		if shut != f.gateClosed[t] || f.resendGate {
			f.gateClosed[t] = shut
			changed = append(changed, t)
		}
	}
	f.resendGate = false
	pub, shut, backup := f.pub.ID, f.gateClosed, f.backup
	h.mu.Unlock()
	for _, t := range changed {
		if h.local.cfg.Media != nil {
			h.local.cfg.Media.Gate(pub, t, !shut[t])
			if backup {
				h.local.cfg.Media.Gate(pub.Backup(), t, !shut[t])
			}
		}
	}
}

// updateOwnPub calls note, with the mutex held, on one of this session's publications if it exists.
func (h *sessionState) updateOwnPub(pub PublicationID, note func(*ownPublication)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if f := h.ownPubs[pub]; f != nil {
		note(f)
	}
}

// reportHeard sends the engine's audio detection to the room: talking, and mutes that the client did not signal.
// It unmutes only tracks that it muted itself.
func (h *sessionState) reportHeard(ctx context.Context) {
	for _, c := range h.pendingReports() {
		if err := h.link.Do(ctx, c); err != nil && CodeOf(err) != NotSupported { // an older owner lacks ReportCodec
			continue // retried after the next event
		}
		switch c := c.(type) {
		case SetTrack:
			h.updateOwnPub(c.ID, func(f *ownPublication) { f.autoMuted = c.Muted })
		case ReportCodec:
			h.updateOwnPub(c.ID, func(f *ownPublication) { f.reported[c.Track] = c.Codec })
		case ReportQuality:
			h.mu.Lock()
			h.quality.reported = c.Score
			h.mu.Unlock()
		case ReportTalking:
			h.mu.Lock()
			h.talking = c.On
			h.mu.Unlock()
		}
	}
}

// pendingReports returns the commands that bring the room up to date with the engine's audio detection and
// codecs.
func (h *sessionState) pendingReports() (say []Command) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waiting || h.over {
		return nil
	}
	talking := false
	for id, f := range h.ownPubs {
		if !f.published || f.carried {
			continue
		}
		say = f.appendCodecReports(say)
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
	return slices.Clip(append(say, h.quality.pendingReport()...))
}

// drain takes the unread events, enforces them, and returns those meant for the dialect.
func (h *sessionState) drain(ctx context.Context, keep func(Event) bool) ([]Event, error) {
	events, err := h.takeEvents(keep)
	if err == nil {
		h.followRoute(ctx, keep != nil)
		events = append(events, h.takePending()...)
	}
	events = h.recordable.filterEvents(h.hideEncrypted(events))
	if err == nil {
		h.reportHeard(ctx)
		return events, nil
	}
	if CodeOf(err) == Lagged || h.group != nil || h.route.aborted {
		// A room has not noticed the end: a peer's events caused the overflow, or only one membership has ended.
		_ = h.link.Leave(ctx, reasonOfEnd(events, err))
	}
	h.finish()
	return events, err
}

// reasonOfEnd returns why a session has ended, given its last events and its error.
func reasonOfEnd(events []Event, err error) Reason {
	if CodeOf(err) == Lagged {
		return TooSlow
	}
	for _, e := range slices.Backward(events) {
		switch e := e.(type) {
		case Kicked:
			return ByModerator
		case Ended:
			return e.Reason
		}
	}
	return ByLoss
}
