package bridge

import (
	"cmp"
	"time"
)

// This file restores players in a takeover. No node claims an entry: the claim of any of its players confirms the reserved
// entry, or creates it again.

// reservePlaces lets the players of a reserved entry pass the lock. Each claim takes one place, and the others remain for
// the players of the lost node. An edge's copy of the room has only the number of players.
func (r *room) reservePlaces(entry *member, members []Member) {
	if !r.lock.on || !entry.isEntry() || entry.waiting || entry.User == "" {
		return
	}
	listed := 0
	for _, m := range members {
		if m.Participant.ListedAs == entry.ID {
			listed++
		}
	}
	for range cmp.Or(listed, entry.Players) {
		place := visitorOf(entry.Participant)
		place.ID = NewParticipantID()
		r.lock.allowRejoin(time.Now(), place)
	}
}

// claimPlayers is claimMember for the players among the claims, and sets their elements of taken. It returns the claims that
// a decision about their entry has ended.
func (r *room) claimPlayers(
	claims []Claim, taken []*member, applied map[ParticipantID]PersonalDecisions, findRemoval func(*member) (Removal, bool),
) (refused []Removal) {
	for i, c := range claims {
		p := c.Member.Participant
		if !p.isPlayer() {
			continue
		}
		ofEntry := Claim{Member: c.Member, Since: c.Since}
		ofEntry.Member.Participant = p.asEntry()
		if k, removed := findRemoval(ofEntry.preview()); removed && r.members.byID[p.ID] == nil {
			k.ID = p.ID
			refused = append(refused, k)
		} else if entry := r.claimEntry(ofEntry, applied[p.ListedAs]); entry != nil {
			taken[i] = r.claimPlayer(c, entry)
		}
	}
	return refused
}

// claimEntry returns the entry of a claim, or nil if another participant has its id.
func (r *room) claimEntry(c Claim, applied PersonalDecisions) *member {
	id := c.Member.Participant.ID
	switch m := r.members.byID[id]; {
	case m == nil || m.expected && !m.isEntry():
		r.claimMember(c, entryOutbox(), applied)
	case m.expected:
		r.confirmEntry(m, c.Member, c.Since)
	}
	return r.members.findEntry(id)
}

// confirmEntry ends the reservation of an entry. An edge's copy of the room lacks the entry's grant, so a player supplies it.
func (r *room) confirmEntry(entry *member, player Member, since time.Time) {
	entry.out, entry.expected, entry.since = entryOutbox(), false, since
	entry.maxRole, entry.extra, entry.attendance.Absence = player.Most, player.Extra, Absence{}
	entry.setGrant(player.Grant)
	delete(r.deadlines.away, entry)
}

// claimPlayer returns the member of a player's claim. It may return nil.
func (r *room) claimPlayer(c Claim, entry *member) *member {
	was := c.Member
	switch old := r.members.byID[was.Participant.ID]; {
	case old == nil:
	case old.ListedAs == entry.ID:
		m, _ := r.claimMember(c, discardOutbox(), PersonalDecisions{})
		return m
	default:
		r.remove(old, ByMove, errReplaced())
	}
	m := &member{
		Participant: was.Participant, out: discardOutbox(), maxRole: was.Most, extra: was.Extra, since: c.Since, score: -1,
		waiting: was.Waiting || entry.waiting,
	}
	m.Kind, m.Away = Service, false
	m.attendance = Attendance{Visitor: visitorOf(m.Participant), Base: m.Role}
	m.setGrant(was.Grant)
	if !m.waiting {
		r.takePlace(m)
	}
	r.members.insertByAge(m)
	r.syncPlayer(m, entry)
	r.updateEntry(entry)
	return m
}
