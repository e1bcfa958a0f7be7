package bridge

import (
	"slices"
	"time"
)

// This file has the room's side of companions. A companion is a hidden member that carries the media of another member,
// its parent, over a second connection. The parent owns the streams, so all rules about participants apply to them.

// maxViewers is the number of companions that a participant may have in addition to the one that publishes.
const maxViewers = 16

// ReportTraffic passes a companion's measurement to its parent's session, which adds it to its call.
type ReportTraffic struct {
	Traffic Traffic
	Faults  AudioFaults
}

// CompanionTraffic delivers a ReportTraffic. Dialects do not receive it.
type CompanionTraffic struct{ Report ReportTraffic }

func (CompanionTraffic) key() string { return "traffic" }

func (c ReportTraffic) apply(r *room, m *member) error {
	r.sendTo(m, CompanionTraffic{Report: c})
	return nil
}

// companionID returns the id of a participant's publishing companion. No other id has its UUID version.
func (id ParticipantID) companionID() ParticipantID {
	id.uuid[6] ^= 0xf0
	return id
}

// SentBy returns the member whose session receives the stream from the client: the owner or its companion.
func (p Publication) SentBy() ParticipantID {
	if p.ByCompanion {
		return p.Owner.companionID()
	}
	return p.Owner
}

func (m *member) isCompanion() bool { return !m.parent.IsZero() }

// addToGauge updates Stats.Participants, in which a companion counts as its parent, and a player as its entry.
func (r *room) addToGauge(m *member, n int64) {
	if !m.isCompanion() && !m.isPlayer() {
		r.count.participants.Add(n)
	}
}

// findParent returns a member that has been in this room, outside the waiting room, since the given time. It may return nil.
func (t *memberTable) findParent(id ParticipantID, since time.Time) *member {
	m := t.byID[id]
	if m == nil || !m.isInside() || !m.In.IsZero() || m.Joined.After(since) {
		return nil
	}
	return m
}

func (t *memberTable) listCompanions(parent *member) (all []*member) {
	for _, m := range t.order {
		if m.parent == parent.ID {
			all = append(all, m)
		}
	}
	return all
}

// errNoParent lets a client keep trying if the parent may be on a lost node, which can claim it again.
func (t *memberTable) errNoParent(id ParticipantID) error {
	if t.byID[id] == nil && time.Since(t.lastNodeLoss) < time.Minute {
		return Errorf(Unavailable, "cannot connect media: the participant is disconnected").WithReason("refusal.disconnected")
	}
	return Errorf(Forbidden, "cannot connect media: the participant has left the room since the token was issued").WithReason("refusal.notInRoom")
}

// addCompanion adds a companion, or replaces the one with its id. Its parent has passed the rules of admission.
func (r *room) addCompanion(m *member, req JoinRequest) error {
	parent := r.members.findParent(m.parent, req.OfJoined)
	if parent == nil || req.OfVersion < parent.minTicket {
		return r.members.errNoParent(m.parent)
	}
	others := r.members.listCompanions(parent)
	old := r.members.byID[m.ID]
	if old != nil && !slices.Contains(others, old) {
		return Errorf(Exists, "a participant with that id is already in the room")
	}
	publisher := parent.ID.companionID()
	viewers := slices.DeleteFunc(others, func(o *member) bool { return o.ID == m.ID || o.ID == publisher })
	if m.ID != publisher && len(viewers) >= maxViewers {
		return Errorf(TooMany, "a participant may have at most %d additional windows", maxViewers)
	}
	if req.Probe != nil {
		return errProbePassed
	}
	if old != nil {
		r.endCompanion(old, Ended{Reason: ByMove})
	}
	m.Kind, m.Can = Service, parent.Can&Subscribing
	r.appendMember(m)
	return nil
}

// endCompanions removes the companions of a member, after sending them their last event.
func (r *room) endCompanions(parent *member, last Event) {
	for _, m := range r.members.listCompanions(parent) {
		r.endCompanion(m, last)
	}
}

func (r *room) endCompanion(m *member, last Event) {
	r.sendTo(m, last)
	r.remove(m, ByMove, Errorf(Closed, "the media connection has ended"))
}

// syncCompanions passes a member's permission to subscribe on to its companions. Publishing is checked at the parent.
func (r *room) syncCompanions(parent *member) {
	for _, m := range r.members.listCompanions(parent) {
		r.setPermissions(m, m.Role, parent.Can&Subscribing, ParticipantID{})
	}
}

// applyCommand applies a member's command.
func (r *room) applyCommand(c Command, m *member) error {
	switch {
	case m.isPlayer():
		return r.applyPlayerCommand(c, m)
	case m.isCompanion():
		return r.applyCompanionCommand(c, m)
	}
	return c.apply(r, m)
}

// applyCompanionCommand lets a companion subscribe for itself, and publish as its parent.
func (r *room) applyCompanionCommand(c Command, m *member) error {
	parent, publishes := r.members.byID[m.parent], m.ID == m.parent.companionID()
	switch is := c.(type) {
	case Subscribe, Unsubscribe, Want, ReportDevices:
		return c.apply(r, m)
	case ReportUnplayable:
		if !publishes || is.Why == EncryptedTrack { // another session of the participant reports it too
			return nil
		}
		return c.apply(r, parent)
	case Publish:
		if publishes {
			return is.applyAs(r, parent, true)
		}
	case Unpublish:
		if p := r.pubs[is.ID]; p == nil || p.SentBy() == m.ID {
			return c.apply(r, parent)
		}
	case SetTrack, ReportCodec, ReportTalking, ReportTraffic:
		if publishes {
			return c.apply(r, parent)
		}
	}
	return Errorf(Forbidden, "a media connection is not allowed to do that").WithReason("refusal.forbidden")
}

// reserveCompanion adds a placeholder for the companion of a reserved member, if it has streams. An edge's copy of the room
// has no hidden members.
func (r *room) reserveCompanion(parent *member, pubs []Publication) {
	if !slices.ContainsFunc(pubs, func(p Publication) bool { return p.ByCompanion }) {
		return
	}
	p := Participant{ID: parent.ID.companionID(), Kind: Service, Role: Listener, Joined: parent.Joined}
	m := r.restoreMember(Member{Participant: p, Of: parent.ID}, discardOutbox(), PersonalDecisions{})
	m.expected = true
	r.countMember(m)
	r.deadlines.startGrace(m, expectGrace)
}

// claimCompanions is claimMember for the companions among the claims. It follows the claims of their parents, and sets their
// elements of taken. The client of a refused companion connects again.
func (r *room) claimCompanions(claims []Claim, taken []*member) {
	for i, c := range claims {
		if c.Member.Of.IsZero() {
			continue
		}
		parent := r.members.findParent(c.Member.Of, c.Member.Participant.Joined)
		if parent == nil {
			r.members.lastNodeLoss = time.Now() // the parent's node may claim it later
			continue
		}
		taken[i], _ = r.claimMember(c, discardOutbox(), PersonalDecisions{})
		r.revokeStreams(parent, ParticipantID{})
		r.syncCompanions(parent)
	}
}
