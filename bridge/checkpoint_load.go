package bridge

import (
	"context"
	"slices"
)

// This file compares a room that opens with the store (DECISIONS.md 43).

// loadRoom reads the definition, the chat and the checkpoint of a room. It updates s, and returns a function that applies
// the rest.
func (l *Local) loadRoom(ctx context.Context, s *Spec) (func(*room), error) {
	failovers := l.countFailovers()
	saved, err := l.loadRecord(ctx, *s)
	if err != nil {
		return nil, err
	}
	if saved.defines(*s) {
		stored := *saved.Definition
		stored.Creator, stored.Stored = s.Creator, true
		if *s, err = prepareSpec(stored, l.cfg.Defaults); err != nil {
			return nil, err
		}
	} else if s.Stored && l.hasCheckpoints(*s) {
		return nil, errNoRoom()
	}
	if c := saved.Checkpoint; c != nil {
		saved.Checkpoint = new(*c)
		saved.Checkpoint.Vacancy.skipOutage(l.started.Sub(c.Saved))
	}
	past, err := loadHistory(ctx, l.cfg.History, *s, saved.Checkpoint)
	return func(r *room) {
		if r.checkpoints != nil {
			r.checkpoints.checked.Store(failovers)
		}
		r.restoreRecord(saved)
		r.chat.load(slices.DeleteFunc(past, r.isCleared), r.spec.KeepChat)
	}, err
}

// defines reports whether a spec is a version of the record's definition. Without Spec.Stored, which a checkpoint may lack,
// the realm identifies a user's room. A room with Keep may also be a configured one of the same name.
func (rec RoomRecord) defines(s Spec) bool {
	d := rec.Definition
	return d != nil && (s.Stored || !d.Keep && d.Realm == s.Realm)
}

// reconcile completes a room that was opened from another node's copy, as soon as the store is available. That copy may
// have missed a change of the definition, and has neither chat nor documents if its node had only waiting participants.
func (r *room) reconcile(from openedCopy, rec RoomRecord, past []Said) {
	c := rec.Checkpoint
	isSameInstance := c != nil && c.Created.Equal(r.created) && c.Joined.Equal(r.firstJoin)
	isSameGroup := c != nil && r.spec.Parent != "" // its ID is never reused
	isSameMeeting := !rec.Foreign && (isSameInstance || isSameGroup)
	if isSameMeeting {
		r.chat.from = c.findChat(r.spec)
	}
	if isSameMeeting && from.partial {
		r.mergeStoredDocs(c.Docs)
	}
	if isSameMeeting || r.spec.Keep {
		r.mergeHistory(past)
	}
	if rec.defines(r.spec) {
		r.adoptDefinition(*rec.Definition, from.defined)
	}
}

// openedCopy describes the copy from which a room was reopened.
type openedCopy struct {
	spec    Spec
	defined Stamp // its Decisions.Defined
	partial bool  // it had no participants, so its node has received no events
}

// adoptDefinition applies a stored definition, unless a command has brought one since the given time, which may be newer.
func (r *room) adoptDefinition(d Spec, since Stamp) {
	r.spec.Stored, r.spec.Owner = true, d.Owner
	defined, running := r.planDefinition(d.Settings)
	if r.decided.Defined != since {
		return
	}
	if d.OpenAddress != r.spec.OpenAddress {
		r.setAddress(OpenAddress{On: d.OpenAddress, Defines: true}, ParticipantID{})
	}
	if defined == r.defined {
		return
	}
	was, next := r.spec.Settings, r.rules
	next.spec.Settings = running
	r.applyRules(next)
	r.stampSettings(was)
	r.setDefined(defined)
}

// mergeHistory stores and delivers the messages from the database that the room lacks.
func (r *room) mergeHistory(past []Said) {
	known := idsOf(r.chat.stored)
	for _, s := range past {
		if !known[s.ID] && !r.chat.recent.has(s.ID) && !r.isCleared(s) {
			r.chat.stored = append(r.chat.stored, s)
			r.chat.bytes += s.size()
			r.chat.count = max(r.chat.count, s.Number)
		}
	}
	slices.SortStableFunc(r.chat.stored, compareTimes)
	r.chat.trim(r.spec.KeepChat)
	for _, s := range r.chat.stored {
		if !known[s.ID] {
			r.broadcast(s)
		}
	}
}
