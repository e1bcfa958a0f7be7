package bridge

import (
	"context"
	"slices"
	"time"
)

// enforce applies an event to the session's peers. It reports whether the event is passed on to the dialect.
func (st *sessionState) enforce(e Event) bool {
	defer st.followRoom(e)
	st.recordable.trackCallers(e)
	switch e := e.(type) {
	case PeerHeard:
		st.updateOwnPub(e.Pub, func(p *ownPublication) { p.heard = e.Talking })
		return false
	case PeerSilence:
		st.setSilence(e)
		return false
	case PeerCodec:
		st.updateOwnPub(e.Pub, func(f *ownPublication) { f.codecs[e.Track] = e.Codec })
		return false
	case PeerUndecodable:
		st.onUndecodable(e)
		return false
	case PeerAudio:
		st.trackAudioFaults(e.Peer, e)
		return false
	case CompanionTraffic:
		st.addCompanionTraffic(e.Report)
		return false
	case PeerChanged:
		st.trackAudioFaults(e.Peer, e)
	case PeerTrack:
		st.trackStarted(e)
	case Published:
		st.setPublication(e.Pub)
		st.rememberCodecs(e.Pub)
		st.applyAudience(e.Pub)
	case PublicationChanged:
		st.setPublication(e.Pub)
		st.rememberCodecs(e.Pub)
		st.applyAudience(e.Pub)
	case Unpublished:
		st.endPublication(e.Pub)
		st.forgetAudience(e.Pub.ID)
	case Kicked, Ended, Relocated:
		st.endCallBy(e)
		st.closePeers()
	default:
		st.trackPolls(e)
		st.enforceSelf(e)
	}
	id, ok := peerOf(e)
	return !ok || st.hasPeerID(id)
}

// trackStarted handles the first packet of a track. A peer that takes over a publication restarts audio detection
// and reports only changes. A closed previous peer never reports the end of silence or speech, so both are reset
// here.
func (st *sessionState) trackStarted(e PeerTrack) {
	if e.Live && e.Track == Audio && st.hasPeerID(e.Peer) {
		st.updateOwnPub(e.Pub, func(p *ownPublication) { p.silent, p.heard = false, false })
	}
}

// setSilence records the engine's mute detection. Either value ends a moderator's mute, because the end of a silence can
// replace its start in the outbox. An outage does not.
func (st *sessionState) setSilence(e PeerSilence) {
	st.updateDevices(func(d *deviceRecord) {
		if p := st.ownPubs[e.Pub]; p != nil {
			p.silent, p.stalled = e.Silent, e.Stalled
			if !e.Stalled {
				d.releaseMicrophone(p)
			}
		}
	})
}

// enforceSelf applies the events that concern this participant.
func (st *sessionState) enforceSelf(e Event) {
	switch e := e.(type) {
	case Changed:
		if e.P.ID == st.self {
			st.mu.Lock()
			st.call.next.Name, st.listedAs = e.P.Name, e.P.ListedAs
			st.mu.Unlock()
			st.local.places.rename(st, e.P.Name)
			st.applyPermissions(e.P.Can)
		}
	case MuteAsked:
		st.updateDevices(func(d *deviceRecord) {
			if len(st.ownPubs) > 0 && !st.isCompanion() {
				d.addDecision(e)
			}
		})
	case Entered:
		st.mu.Lock()
		st.waiting, st.call.next.Name = false, e.At.Self.Name
		st.devices.until = time.Now().Add(republishTime)
		st.mu.Unlock()
		st.local.places.rename(st, e.At.Self.Name)
		st.applyPermissions(e.At.Self.Can)
		st.applyAudiences(e.At)
	case Knocked:
		if e.P.ID == st.self {
			st.enterWaitingRoom()
		}
	}
}

// enterWaitingRoom stops all media of a participant that was moved to the waiting room. A client whose admission was
// withdrawn before it entered has no media, and keeps its peers.
func (st *sessionState) enterWaitingRoom() {
	st.mu.Lock()
	wasWaiting := st.waiting
	st.waiting, st.talking = true, false
	clear(st.denied)
	st.known.Clear()
	st.mu.Unlock()
	if !wasWaiting {
		st.closePeers()
	}
}

// applyPermissions updates subscriptions and track gates after a change of permissions.
func (st *sessionState) applyPermissions(can Permissions) {
	st.mu.Lock()
	lost := st.can &^ can
	st.can = can
	feeds := make([]*ownPublication, 0, len(st.ownPubs))
	for _, p := range st.ownPubs {
		feeds = append(feeds, p)
	}
	type sending struct {
		peer Peer
		pub  PublicationID
	}
	var end []sending
	if lost.Has(Subscribing) {
		for _, pc := range st.peers {
			for _, pub := range sortedIDs(pc.sends) {
				end = append(end, sending{pc.Peer, pub})
			}
			clear(pc.sends)
			clear(pc.wishes)
			clear(pc.reduced)
			pc.mixed = nil
		}
		clear(st.subs)
	}
	st.mu.Unlock()
	for _, s := range end {
		_ = s.peer.Drop(s.pub)
	}
	for _, p := range feeds {
		st.updateGates(p)
	}
}

// setPublication records the state of one of this session's publications.
func (st *sessionState) setPublication(pub Publication) {
	if pub.SentBy() != st.memberID() {
		return
	}
	st.mu.Lock()
	p := st.ownPubs[pub.ID]
	if p == nil {
		p = &ownPublication{resendGate: true} // the engine may still have the gate state from an earlier Unpublish
		st.ownPubs[pub.ID] = p
	}
	isDetected := p.peer != nil && p.peer.detect || p.peer == nil && st.shows.isUnsignalled() // a move may have ended its call
	switch lifted := p.published && p.pub.Audio == ForceMuted && pub.Audio == Muted; {
	case pub.Audio != Muted:
		p.autoMuted = false
	case lifted && isDetected:
		// This client cannot signal an unmute, so the track follows the engine's silence detection.
		p.autoMuted = true
	}
	p.pub, p.published, p.carried = pub, true, false
	st.mu.Unlock()
	st.updateGates(p)
}

// endPublication records that one of this session's publications has ended.
func (st *sessionState) endPublication(pub Publication) {
	if pub.SentBy() != st.memberID() {
		return
	}
	st.mu.Lock()
	p := st.ownPubs[pub.ID]
	if p != nil {
		p.published, p.carried, p.autoMuted, p.pub = false, false, false, pub
		p.pub.Audio, p.pub.Video = Muted, Muted
		if p.peer == nil {
			delete(st.ownPubs, pub.ID)
		}
	}
	st.mu.Unlock()
	if p != nil {
		st.updateGates(p)
	}
}

// updateGates opens and closes the tracks of one of this session's publications. For a closed track, the engine asks
// the client to send at a low bitrate.
func (st *sessionState) updateGates(p *ownPublication) {
	st.mu.Lock()
	var changed []Track
	for _, t := range tracks() {
		shut := !st.devices.forwards(p, t) || st.waiting || !st.can.Has(permissionFor(p.pub.Source, t))
		if shut != p.gateClosed[t] || p.resendGate {
			p.gateClosed[t] = shut
			changed = append(changed, t)
		}
	}
	p.resendGate = false
	pub, shut, backup := p.pub.ID, p.gateClosed, p.backup
	st.mu.Unlock()
	for _, t := range changed {
		if st.local.cfg.Media != nil {
			st.local.cfg.Media.Gate(pub, t, !shut[t])
			if backup {
				st.local.cfg.Media.Gate(pub.Backup(), t, !shut[t])
			}
		}
	}
}

// updateOwnPub calls note, with the mutex held, on one of this session's publications if it exists.
func (st *sessionState) updateOwnPub(pub PublicationID, note func(*ownPublication)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if p := st.ownPubs[pub]; p != nil {
		note(p)
	}
}

// reportHeard sends the engine's audio detection to the room: talking, and mutes that the client did not signal.
func (st *sessionState) reportHeard(ctx context.Context) {
	for _, c := range st.pendingReports() {
		if err := st.link.Do(ctx, c); err != nil {
			continue // retried after the next event
		}
		switch c := c.(type) {
		case SetTrack:
			if c.Track == Video {
				continue
			}
			st.updateOwnPub(c.ID, func(p *ownPublication) {
				p.autoMuted = c.Muted && p.silent
				if !c.Muted && p.pub.Audio == Muted { // the dialect may publish again before the event arrives
					p.pub.Audio = Live
				}
			})
		case ReportCodec:
			st.updateOwnPub(c.ID, func(f *ownPublication) { f.reported[c.Track] = c.Codec })
		case ReportQuality:
			st.mu.Lock()
			st.quality.reported = c.Score
			st.mu.Unlock()
		case ReportTalking:
			st.mu.Lock()
			st.talking = c.On
			st.mu.Unlock()
		}
	}
}

// pendingReports returns the commands that bring the room up to date with the engine's audio detection and
// codecs.
func (st *sessionState) pendingReports() (say []Command) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.waiting || st.over {
		return nil
	}
	say, st.call.unsent = st.call.unsent, nil
	talking := false
	for _, p := range st.ownPubs {
		if !p.published || p.carried {
			continue
		}
		say = st.devices.appendCorrections(p.appendCodecReports(say), p)
		isAudible := p.pub.Source == Camera && p.pub.Audio == Live && !p.silent && !p.gateClosed[Audio]
		talking = talking || isAudible && p.heard && !p.pub.IsPrivateCall(st.shows)
	}
	if talking != st.talking {
		say = append(say, ReportTalking{On: talking})
	}
	return slices.Clip(append(say, st.quality.pendingReport()...))
}

// drain takes the unread events, enforces them, and returns those meant for the dialect.
func (st *sessionState) drain(ctx context.Context, keep func(Event) bool) ([]Event, error) {
	events, err := st.takeEvents(keep)
	events = st.trackDelivery(events)
	if err == nil {
		st.followRoute(ctx, keep != nil)
		st.syncElsewhere(ctx, keep != nil)
		events = append(events, st.trackDelivery(st.takePending())...)
	}
	events = st.repeatDecisions(events)
	st.updateCommandView(events)
	events = st.addOverdueNotices(events, keep != nil)
	events = st.addCaptionLines(events)
	events = st.recordable.filterEvents(st.viewers.filterEvents(st.hideEncrypted(st.hideUnlisted(st.limitEvents(events)))))
	if err == nil {
		st.updateCameras()
		st.updatePictures()
		st.reportDevices(ctx)
		st.reportHeard(ctx)
		return st.appendAudioFaults(events), nil
	}
	if CodeOf(err) == Lagged || st.group != nil || st.route.aborted {
		// A room has not noticed the end: a peer's events caused the overflow, or only one membership has ended.
		_ = st.link.Leave(ctx, reasonOfEnd(events, err))
	}
	st.finish(reasonOfEnd(events, err))
	return events, err
}

// filterSnapshot returns the part of a snapshot that is meant for the dialect.
func (st *sessionState) filterSnapshot(at Snapshot) Snapshot {
	st.setPoll(at.Activities.Poll)
	st.resetCommandView(at)
	return st.recordable.filterSnapshot(st.viewers.filterSnapshot(st.withoutEncrypted(st.withoutUnlisted(st.limitSnapshot(at)))))
}

// mapSnapshot applies a filter to the snapshot in an event. Its copies of the snapshot take about 6 KiB of stack. In a
// function that handles every event, they would double the stack of each connection.
//
//go:noinline
func mapSnapshot(e Event, filter func(Snapshot) Snapshot) Event {
	switch is := e.(type) {
	case Entered:
		is.At = filter(is.At)
		return is
	case SessionMoved:
		is.At = filter(is.At)
		return is
	}
	return e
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
