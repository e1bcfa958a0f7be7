package notify

import (
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// ledger computes the changes that one update of a room's record causes. Receivers see the union of the rosters of
// the room's instances, so every change is a difference between two unions.
type ledger struct {
	record  *persist.ReportedRoom
	rosters map[string]roster // by instance ID
	room    bridge.Info       // as reported
	census  census
	at      time.Time // of the current change
	first   bool      // see persist.RoomChange.First
	changes []persist.RoomChange
}

// newLedger decodes the record of a room. known holds the rosters that the record omits.
func newLedger(r *persist.ReportedRoom, known map[string]roster) *ledger {
	l := &ledger{record: r, rosters: map[string]roster{}, at: time.Now()}
	for _, in := range r.Instances {
		l.rosters[in.ID] = decodeRoster(in.Entries)
	}
	maps.Copy(l.rosters, known)
	all := l.union()
	l.room, l.census = all.info(), takeCensus(all)
	return l
}

// visible returns the entry of the union, or nil.
func (l *ledger) visible(key string) (found *entry) {
	for _, in := range l.record.Instances { // oldest first
		if e := l.rosters[in.ID][key]; e != nil && e.supersedes(found) {
			found = e
		}
	}
	return found
}

func (l *ledger) union() roster {
	all := roster{}
	for _, in := range l.record.Instances {
		for key, e := range l.rosters[in.ID] {
			if e.supersedes(all[key]) {
				all[key] = e
			}
		}
	}
	return all
}

func (l *ledger) removeInstances(match func(*persist.RoomInstance) bool) {
	l.record.Instances = slices.DeleteFunc(l.record.Instances, match)
}

// apply applies one event of an instance.
func (l *ledger) apply(instance string, s step) {
	before := l.visible(s.key)
	l.rosters[instance].set(s.key, s.value)
	why := bridge.ByLoss
	if left, is := s.event.(bridge.Left); is {
		why = left.Reason
	}
	// A participant that a room reclaims from another node has joined long ago, and may have been reported as gone.
	joined, is := s.event.(bridge.Joined)
	l.at, l.first = s.at, is && s.at.Sub(joined.P.Joined).Abs() < time.Second
	l.reportEntry(before, l.visible(s.key), l.visible, why)
	l.first = false
}

// reconcile reports how change, which may replace or remove rosters, alters the union.
func (l *ledger) reconcile(why bridge.Reason, change func()) {
	before := l.union()
	change()
	after := l.union()
	was, is := before[roomKey], after[roomKey]
	if was != nil && is != nil && was.Room.Created.Equal(is.Room.Created) {
		l.first = false
		l.reportDifferences(before, after, why)
		return
	}
	if was != nil {
		l.add(persist.RoomChange{Event: bridge.Ended{Reason: why}, State: before.snapshot()})
	}
	l.room, l.census = after.info(), takeCensus(after)
	if is != nil {
		l.add(persist.RoomChange{Event: bridge.Entered{}, State: after.snapshot(), First: l.first})
	}
	l.first = false
}

// reportDifferences reports publications after their owners have joined, and before their owners leave.
func (l *ledger) reportDifferences(before, after roster, why bridge.Reason) {
	for _, key := range slices.Concat(before.keys(publicationPrefix), before.keys(participantPrefix)) {
		if after[key] == nil {
			l.reportEntry(before[key], nil, func(key string) *entry { return before[key] }, why)
		}
	}
	for _, key := range slices.Concat([]string{roomKey}, after.keys(participantPrefix), after.keys(publicationPrefix)) {
		l.reportEntry(before[key], after[key], func(key string) *entry { return after[key] }, why)
	}
}

// reportEntry reports the difference between two values of an entry, of which one may be nil. find looks up the
// owner of a publication.
func (l *ledger) reportEntry(before, after *entry, find func(string) *entry, why bridge.Reason) {
	if before == after {
		return
	}
	l.census.add(before, -1)
	l.census.add(after, 1)
	var was, is entry
	if before != nil {
		was = *before
	}
	if after != nil {
		is = *after
	}
	switch {
	case was.Room != nil && is.Room != nil:
		l.reportRoom(*is.Room)
	case was.Participant != nil || is.Participant != nil:
		l.reportParticipant(was, is, why)
	case was.Publication != nil || is.Publication != nil:
		l.reportPublication(was.Publication, is.Publication, find)
	}
}

func (l *ledger) reportRoom(is bridge.Info) {
	was := l.room
	l.room, l.room.Members = is, was.Members
	if !bridge.SameSettings(was, is) || !was.Ends.Equal(is.Ends) {
		l.add(persist.RoomChange{Event: bridge.RoomChanged{Room: l.room}})
	}
	if was.IsRecorded() != is.IsRecorded() {
		l.add(persist.RoomChange{Event: bridge.Recording{On: is.IsRecorded()}})
	}
}

func (l *ledger) reportParticipant(was, is entry, why bridge.Reason) {
	if was.Participant != nil && (is.Participant == nil || was.Waiting != is.Waiting) {
		if was.Waiting {
			l.add(persist.RoomChange{Event: bridge.Knocked{P: *was.Participant, Gone: true}})
		} else {
			l.room.Members--
			l.add(persist.RoomChange{Event: bridge.Left{P: *was.Participant, Reason: why}})
		}
		was.Participant = nil
	}
	switch {
	case is.Participant == nil:
	case was.Participant != nil && bridge.ParticipantChanges(*was.Participant, *is.Participant) == 0:
	case is.Waiting:
		l.add(persist.RoomChange{Event: bridge.Knocked{P: *is.Participant}})
	case was.Participant == nil:
		l.room.Members++
		l.add(persist.RoomChange{Event: bridge.Joined{P: *is.Participant}, First: l.first})
	default:
		changed := bridge.Changed{P: *is.Participant, Changes: bridge.ParticipantChanges(*was.Participant, *is.Participant)}
		l.add(persist.RoomChange{Event: changed, Participant: *was.Participant})
	}
}

func (l *ledger) reportPublication(was, is *bridge.Publication, find func(string) *entry) {
	var c persist.RoomChange
	switch {
	case was == nil:
		c.Event = bridge.Published{Pub: *is}
	case is == nil:
		c.Event, is = bridge.Unpublished{Pub: *was}, was
	case bridge.SamePublication(*was, *is):
		return
	default:
		c.Event, c.Publication = bridge.PublicationChanged{Pub: *is}, *was
	}
	if owner := find(participantKey(is.Owner)); owner != nil {
		c.Participant = *owner.Participant
	}
	l.add(c)
}

func (l *ledger) add(c persist.RoomChange) {
	c.Room, c.At = l.room, l.at
	c.Room.Census = bridge.Census{Dependents: l.census.dependents, Publishers: len(l.census.publications)}
	l.changes = append(l.changes, anonymizeErased(c, l.record.Erased))
}
