package bridge

import (
	"cmp"
	"slices"
	"time"
)

// restoreState initializes a new room from the state of its previous instance, and reserves its members.
func (r *room) restoreState(s State) {
	e := s.Settings
	r.version = s.Version + 1<<20 // newer than any version that the previous instance has sent
	r.decode(e.checkpoint())
	r.created, r.firstJoin, r.breakouts = e.Created, e.Joined, s.Room.Breakouts
	r.defined = *cmp.Or(e.Defined, &r.spec.Settings)
	r.gone, r.priorEnd, r.firstCreated = s.Gone, s.Room.PreviousEnd, s.Room.FirstCreated
	now := time.Now()
	r.setEnd(e.Ends, now)
	r.deadlines.empty = now.Add(r.emptyGrace())
	if s.Room.Recording {
		r.subjects, r.stream.shown = s.Room.Subjects, s.Room.Stream
		r.expectRecorders(now)
	}
	r.mergeChatAndDocs(s)
	r.attendances.noteUnclaimed(e.Attendances)
	r.reserveMembers(s)
	r.restoreOutages(e.Outages, now)
	if s.omitsParticipants() {
		r.noteSplit()
	}
	r.sortPublicationsLike(s.Publications)
}

// noteUnclaimed records the participants that were connected to the previous instance.
func (t *attendanceTable) noteUnclaimed(all []Attendance) {
	t.unclaimed = map[ParticipantID]bool{}
	for i := range all {
		t.unclaimed[all[i].Visitor.ID] = !all[i].hasLeft()
	}
}

// admitUnclaimed admits a guest who was waiting when the previous owner failed, and reports whether there is one. Such a
// guest is not reserved if its admission was announced but not yet replicated, or if the mirror's node has no moderator.
func (r *room) admitUnclaimed(id ParticipantID) bool {
	wasRemoved := slices.ContainsFunc(r.decided.Removals, func(k Removal) bool { return k.ID == id })
	guest := r.attendances.recall(id)
	if !r.attendances.unclaimed[id] || wasRemoved || guest == nil || guest.attendance.Absence.Expires <= stampOf(time.Now()) {
		return false
	}
	if !guest.attendance.Admitted {
		r.admitWaiting(guest)
	}
	return true
}

// mergeChatAndDocs merges the data of another instance of this room: messages that this instance lacks, in time
// order, and newer documents.
func (r *room) mergeChatAndDocs(s State) {
	r.mergeBreakouts(s.Room.Breakouts)
	r.mergeChat(s)
	for _, u := range s.Unconfirmed {
		r.unconfirmed.add(u, r.chat.catchUp)
	}
	for _, d := range s.Docs {
		r.mergeDoc(d)
	}
}

// sortPublicationsLike restores the order that the streams had in another instance of the room. New streams come last.
func (r *room) sortPublicationsLike(was []Publication) {
	at := make(map[PublicationID]int, len(was))
	for i, p := range was {
		at[p.ID] = i + 1
	}
	slices.SortStableFunc(r.pubOrder, func(a, b *publication) int {
		return cmp.Compare(cmp.Or(at[a.ID], len(was)+1), cmp.Or(at[b.ID], len(was)+1))
	})
}

// claimMember adds or updates the member that a node claims for its client. It returns false if the client has
// since connected to another node.
func (r *room) claimMember(c Claim, out *Outbox, applied PersonalDecisions) (*member, bool) {
	m := r.members.byID[c.Member.Participant.ID]
	switch {
	case m != nil && m.since.After(c.Since):
		return nil, false
	case m != nil && m.expected:
		if r.claimReserved(m, c, out, applied) {
			r.applyDecisions(m, applied)
			return m, true
		}
	case m != nil:
		m.out.End(Errorf(Closed, "you have reconnected on another connection"))
		m.out, m.since, m.minTicket = out, c.Since, 0
		r.setAway(m, c.Member.Participant.Away, reclaimGrace)
		return m, true
	}
	m = r.restoreMember(c.Member, out, applied)
	m.since, m.lastSaid = c.Since, c.LastSaid
	away := m.Away
	m.Away = false
	if !m.Dependent {
		r.deadlines.empty = time.Time{}
	}
	if m.holdsMeeting() {
		r.deadlines.absent = time.Time{}
	}
	r.changes.unsaved = true
	if m.isInside() {
		r.gone = RemoveDeparted(r.gone, m.ID)
	}
	r.countMember(m)
	r.republish(m, c.Publications)
	if away {
		r.setAway(m, true, reclaimGrace)
	}
	r.resumeRecording(m, c)
	r.applyDecisions(m, applied)
	return m, true
}

// restoreMember adds a member from another instance of the room. The caller then calls countMember.
func (r *room) restoreMember(was Member, out *Outbox, applied PersonalDecisions) *member {
	m := &member{
		Participant: was.Participant, out: out, maxRole: was.Most, extra: was.Extra,
		waiting: was.Waiting, admitted: was.Admitted, parent: was.Of, score: -1,
	}
	m.Talking = false // the session that detects speech reports it again
	r.attendances.reattach(m, was, applied, r.decided.Latest)
	m.MutedTracks = m.attendance.Mutes
	r.initScreenLimit(m)
	r.restoreChatLimit(m)
	r.restoreStay(m)
	r.startStreamDelay(m)
	r.lock.cancelRejoin(m.ID)
	r.members.insertByAge(m)
	r.outages.noteChange(m)
	return m
}

// republish restores a member's streams. Those of a companion belong to its parent.
func (r *room) republish(m *member, pubs []Publication) {
	m = cmp.Or(r.members.byID[m.parent], m)
	for _, p := range pubs {
		isWithheld := p.Source == Screen && m.ScreenWithheld
		mayPublish := m.pubs < MaxPublications && !m.waiting && !isWithheld
		if checkStored(p) == nil && r.pubs[p.ID] == nil && mayPublish {
			r.adoptPublication(m, &p)
			r.publish(m, p)
		}
	}
	if r.current.Microphones.At != 0 { // the member's node may have missed that they were enabled
		r.applyMutes(m, ParticipantID{})
	}
}

// checkStored is checkPublication for a stream whose tracks may be force-muted.
func checkStored(p Publication) error {
	for _, t := range tracks() {
		if p.State(t) == ForceMuted {
			p.set(t, Muted)
		}
	}
	return checkPublication(p)
}

// resubscribe restores a member's subscriptions to the streams that still exist.
func (r *room) resubscribe(m *member, watches []Subscription) {
	for _, w := range watches {
		if p := r.pubs[w.ID]; p != nil && m.checkPermission(Subscribing) == nil {
			p.subscribers[m] = w.Layer
			r.updateWantedLayer(p)
		}
	}
}

// mergeChat stores and delivers the messages of another instance of this room that this instance lacks. Members who
// have missed more than that instance still has are notified first.
func (r *room) mergeChat(s State) {
	missed := r.chat.recent.Missed(r.chat.stored, s)
	missed.Messages = slices.DeleteFunc(missed.Messages, r.isCleared)
	r.chat.recent.merge(missed.Messages, s.Marks, r.chat.catchUp)
	r.chat.merged = true
	// Members whose nodes have yet to attach compare their own copy of the chat then.
	hasGap := func(m *member) bool { return !m.waiting && !m.out.discards() && missed.HasGap(r.chat.missedSince(m)) }
	if slices.ContainsFunc(r.members.order, hasGap) {
		r.count.chatGaps.Add(1)
		r.log.Warn(chatGapWarning)
		r.broadcastIf(ChatGap{}, hasGap)
	}
	for _, said := range missed.Messages {
		r.chat.count = max(r.chat.count, said.Number)
		if missed.stored[said.ID] {
			r.chat.stored = append(r.chat.stored, said)
			r.chat.bytes += said.size()
		}
		r.broadcastIf(said, func(m *member) bool { return missed.IsFor(said, r.chat.missedSince(m)) })
	}
	slices.SortStableFunc(r.chat.stored, compareTimes)
	r.chat.trim(r.spec.KeepChat)
}

// reclaimGrace is the grace period of a member that was already away when its node lost the connection to the
// room.
const reclaimGrace = 30 * time.Second

// expectGrace is how long a reopened room reserves the members that their nodes have not claimed yet. It equals
// the time for which an owner keeps the members of a lost node.
const expectGrace = 5 * time.Second

// reserveMembers adds placeholders for the members of another instance of this room, so that clients do not see
// them leave and rejoin while their nodes reconnect. Hidden members are reserved only if they publish.
func (r *room) reserveMembers(s State) {
	applied, findRemoval := s.appliedDecisions(), r.decided.removalFinder(r.banned, &r.attendances)
	for _, was := range s.Members {
		id := was.Participant.ID
		sends := slices.DeleteFunc(slices.Clone(s.Publications), func(p Publication) bool { return p.Owner != id })
		hidden := was.Participant.Kind.Hidden()
		if hidden && len(sends) == 0 || !was.Of.IsZero() || r.members.byID[id] != nil {
			continue
		}
		if _, removed := findRemoval(Claim{Member: was}.preview()); removed {
			continue
		}
		known := r.attendances.copyByID(id)
		m := r.restoreMember(was, discardOutbox(), applied[id])
		m.expected = true
		m.keepDeparture(known)
		if !hidden {
			r.noteArrival(m)
		}
		r.countMember(m)
		r.reserveCompanion(m, sends)
		r.reservePlaces(m, s.Members)
		r.republish(m, sends)
		r.deadlines.startGrace(m, expectGrace)
		r.applyDecisions(m, applied[id])
	}
	r.attendances.applyDepartures(s.Settings.Attendances)
}

// claimReserved gives a reserved member to the node that claims it, and notifies the others of any differences. If
// the member has entered or left the waiting room in the meantime, it is removed instead and the result is false,
// so that the caller adds it as new.
func (r *room) claimReserved(m *member, c Claim, out *Outbox, applied PersonalDecisions) bool {
	if m.waiting != c.Member.Waiting {
		r.remove(m, ByMove, Errorf(Closed, "you have reconnected on another connection"))
		return false
	}
	r.setGroup(m, c.Member.Participant.In)
	old := m.Participant
	m.Participant, m.out, m.since, m.expected = c.Member.Participant, out, c.Since, false
	m.Joined, m.Talking = old.Joined, false
	m.maxRole, m.extra, m.admitted, m.lastSaid = c.Member.Most, c.Member.Extra, c.Member.Admitted, c.LastSaid
	r.attendances.update(m, c.Member, applied, r.decided.Latest)
	m.MutedTracks = m.attendance.Mutes
	r.initScreenLimit(m)
	r.restoreChatLimit(m)
	r.restoreStay(m)
	r.startStreamDelay(m)
	delete(r.deadlines.away, m)
	if m.Away {
		r.deadlines.startGrace(m, reclaimGrace)
	}
	if what := ParticipantChanges(old, m.Participant); what != 0 {
		r.announceChange(m, what, ParticipantID{})
	}
	for _, p := range slices.Clone(r.pubOrder) {
		if p.SentBy() == m.ID {
			r.syncPublication(p, c.Publications)
		}
	}
	r.republish(m, c.Publications)
	r.resumeRecording(m, c)
	return true
}

// syncPublication updates a stream to the state that its owner's node reports, or unpublishes it if the node no
// longer sends it.
func (r *room) syncPublication(p *publication, sends []Publication) {
	i := slices.IndexFunc(sends, func(is Publication) bool { return p.ID == is.ID && p.Source == is.Source })
	if i < 0 {
		r.unpublish(p)
		return
	}
	is := sends[i]
	r.adoptPublication(p.owner, &is)
	if !SamePublication(p.Publication, is) {
		p.Publication = is
		r.broadcast(PublicationChanged{Pub: is})
		r.updateWantedLayer(p)
	}
}
