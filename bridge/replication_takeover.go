package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// Rooms returns the ids of all rooms, in no particular order.
func (l *Local) Rooms() []RoomID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.rooms))
}

// Reopen opens a room from the state that it had on another node. Its members are reserved for a short time, until
// their nodes call ClaimMembers. It returns Exists if the id is in use.
func (l *Local) Reopen(s State) error {
	spec := s.Settings.Spec
	if spec.Ends.Before(time.Now()) {
		spec.Ends = time.Time{} // restoreState takes the end time from s.Settings
	}
	spec, err := prepareSpec(spec, Spec{})
	if err != nil {
		return err
	}
	l.endIfClosed(spec.ID, s.Settings.Decided.Closed)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[spec.ID] != nil {
		return Errorf(Exists, "the room already exists")
	}
	_, err = l.openRoom(spec, func(r *room) {
		r.restoreState(s)
		if r.checkpoints != nil {
			r.checkpoints.loaded, r.checkpoints.stored = true, true // by the previous node, possibly
			r.checkpoints.stale.Store(true)
			r.checkpoints.unreconciled = &openedCopy{spec: spec, defined: r.decided.Defined, partial: len(s.Members) == 0}
		}
	})
	return err
}

// endIfClosed ends a room that was closed on another node, and waits until its name is free.
func (l *Local) endIfClosed(id RoomID, closed Stamp) {
	r, err := l.find(id)
	if err != nil || closed == 0 {
		return
	}
	if over, err := callRoom(l.ctx, r, func(r *room) (bool, error) { return r.applyClosing(closed), nil }); over || err != nil {
		<-r.quit
	}
}

// HandOver ends a room that will continue on another node, and returns its state. The members are not notified;
// the caller is responsible for moving them. It returns NotFound if there is no such room.
func (l *Local) HandOver(ctx context.Context, id RoomID) (State, error) {
	r, err := l.find(id)
	if err != nil {
		return State{}, err
	}
	// Cancelling at this point would lose the room's state.
	s, err := callRoomByID(context.WithoutCancel(ctx), l, id, func(r *room) (State, error) {
		s := r.state()
		s.Settings.Attendances = r.attendances.list()
		s.Unconfirmed = r.unconfirmed.messages
		r.handedOver = true
		r.end(ByMove)
		return s, nil
	})
	if err == nil {
		<-r.quit // wait until the room is unregistered
	}
	return s, err
}

// AbandonNodeQueue reports that a NodeQueue no longer has a reader. Its members are marked as away and kept for
// the grace period. Members that were claimed through another queue since are unaffected. It returns NotFound if
// there is no such room.
func (l *Local) AbandonNodeQueue(ctx context.Context, id RoomID, q *NodeQueue, grace time.Duration) error {
	q.Lose(Errorf(Closed, "the node queue was abandoned"))
	return l.call(ctx, id, func(r *room) error {
		r.reportPrivateLoss(q)
		for _, m := range slices.Clone(r.members.order) {
			if m.out.nodeQueue == q {
				r.setAway(m, true, grace)
			}
		}
		for _, m := range slices.Clone(r.members.order) { // some clients have already rejoined through another node
			if !m.nodeLost() {
				r.dropStaleMember(m)
			}
		}
		return nil
	})
}

// ClaimMembers attaches the members of a node's clients, each with its own outbox, and returns the room's current
// state. All events in the outboxes are newer than that state. It returns one Link per claim, which is nil if the
// participant has moved to another node or is in State.Refused. It returns NotFound if there is no such room.
//
// If was is not nil, it is the state of another instance of the room, or another node's copy of that state. The
// room merges its decisions, messages and documents. Without claims, the room also reserves its members until their nodes
// claim them. If one instance is public and the other is closed, nothing is merged and all claims are refused.
//
// If before is not nil, it is called with the current state before any event reaches the outboxes, so that it can
// send the clients the differences from their last known state. It must not block or call the Local.
func (l *Local) ClaimMembers(
	ctx context.Context, id RoomID, claims []Claim, outs []*Outbox, was *State, before func(State, []Link),
) (State, []Link, error) {
	type grant struct {
		state State
		links []Link
	}
	g, err := callRoomByID(ctx, l, id, func(r *room) (grant, error) {
		links := make([]Link, len(claims))
		if was != nil && !canMerge(r.spec, was.Settings.Spec) {
			claims, was = nil, nil
		}
		r.reportReplacedQueues(claims)
		taken, refused := r.mergeCopy(claims, was)
		for i, m := range taken {
			if m != nil {
				links[i] = localLink{r, m}
			}
		}
		s := r.state()
		s.Refused = refused
		if before != nil {
			before(s, links)
		}
		for i, m := range taken {
			if m != nil && r.members.has(m) && m.since.Equal(claims[i].Since) {
				m.out = outs[i]
				r.resendState(m)
				r.resendPrivateLoss(m)
			}
		}
		return grant{s, links}, nil
	})
	return g.state, g.links, err
}

// mergeCopy implements ClaimMembers, except for the outboxes. It returns the member of each claim, or nil.
func (r *room) mergeCopy(claims []Claim, was *State) (taken []*member, refused []Removal) {
	taken = make([]*member, len(claims))
	if was != nil && len(claims) == 0 { // a handover; the mirror that comes with claims does not list the recorders
		r.endAbandonedRecording(*was)
	}
	over := was != nil && !r.mergeCheckpoint(was.checkpoint())
	claims, was = r.dropClaimedConsent(claims, was)
	applied, findRemoval := was.appliedDecisions(), r.decided.removalFinder(r.banned, &r.attendances)
	if over {
		findRemoval = func(m *member) (Removal, bool) { return Removal{ID: m.ID, Ended: true}, true }
	}
	for i, c := range claims {
		claimed := c.preview()
		if claimed.isCompanion() || claimed.isPlayer() {
			continue
		}
		k, removed := findRemoval(claimed)
		m := r.members.byID[claimed.ID]
		if !removed || m.isEstablished() {
			taken[i], _ = r.claimMember(c, discardOutbox(), applied[claimed.ID]) // the returned state includes the effects of the claims
			r.agents.track(taken[i])
		} else if refused = append(refused, k); m != nil {
			r.applyRemoval(m, k)
		}
	}
	r.claimCompanions(claims, taken)
	refused = append(refused, r.claimPlayers(claims, taken, applied, findRemoval)...)
	for i, m := range taken {
		r.completeClaim(m, claims[i])
	}
	if was != nil && !over {
		if len(claims) == 0 {
			r.adoptRecording(*was)
			r.reserveMembers(*was)
		}
		r.mergeChatAndDocs(*was) // after their authors, whose names clients look up
		r.sortPublicationsLike(was.Publications)
	}
	r.attendances.applyDepartures(nil) // a claim may have created the attendance of a guest who knocks again
	r.restoreLapsedLock()
	return taken, refused
}

// completeClaim restores the state that depends on the other claims. m is nil for a claim that was not taken.
func (r *room) completeClaim(m *member, c Claim) {
	if m != nil {
		r.resubscribe(m, c.Subscriptions)
		m.confirmPublic(c.Confirmed)
		r.restoreLeaving(m, c)
	}
}

// isEstablished reports whether a member, which may be nil, is one that the room would have removed if a removal applied
// to it. A recording service stays after a stop until it leaves.
func (m *member) isEstablished() bool { return m != nil && !m.expected && !m.isRecordingService() }

// preview returns enough of the claimed member to check it against removals and bans.
func (c Claim) preview() *member {
	m := &member{Participant: c.Member.Participant, maxRole: c.Member.Most, parent: c.Member.Of, since: c.Since}
	m.attendance = Attendance{Visitor: visitorOf(m.Participant), Key: c.Member.Key}
	m.setGrant(c.Member.Grant)
	return m
}

// appliedDecisions returns the decisions that the participants of a state reflect. The state may be nil.
func (s *State) appliedDecisions() map[ParticipantID]PersonalDecisions {
	applied := map[ParticipantID]PersonalDecisions{}
	if s != nil {
		for _, a := range s.Settings.Attendances {
			applied[a.Visitor.ID] = a.Decided
		}
	}
	return applied
}

// OwnersAndPermissions returns Publication.SentBy of each publication (zero if unknown) and the permissions of each
// participant (none if waiting or absent). Relays between nodes use it for authorization. It returns NotFound if
// there is no such room.
func (l *Local) OwnersAndPermissions(
	ctx context.Context, id RoomID, pubs []PublicationID, people []ParticipantID,
) (owners []ParticipantID, can []Permissions, err error) {
	err = l.call(ctx, id, func(r *room) error {
		owners, can = make([]ParticipantID, len(pubs)), make([]Permissions, len(people))
		for i, id := range pubs {
			if p := cmp.Or(r.pubs[id], r.pubs[id.Backup()]); p != nil {
				owners[i] = p.SentBy()
			}
		}
		for i, id := range people {
			if m := r.members.byID[id]; m != nil && !m.waiting {
				can[i] = m.Can
			}
		}
		return nil
	})
	return owners, can, err
}

// canMerge reports whether two instances of a room may share their members after a network partition. A stranger
// may have created one of them under the name of a closed room.
func canMerge(a, b Spec) bool {
	closed := func(s Spec) bool { return s.Invited || s.Users || s.Keep }
	return (!a.Public() || !closed(b)) && (!b.Public() || !closed(a))
}

// restoreLeaving repeats a member's EndAdmission, which its claim has undone.
func (r *room) restoreLeaving(m *member, c Claim) {
	if c.Leaving != nil {
		_ = c.Leaving.apply(r, m) // never fails
	}
}
