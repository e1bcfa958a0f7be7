package bridge

import (
	"context"
	"slices"
	"time"
)

// This file merges the events of a session's memberships into those of one room. Only the session's goroutine runs it.

// takeEvents takes the unread events of all memberships, enforces them, and returns those meant for the dialect.
func (st *sessionState) takeEvents(keep func(Event) bool) ([]Event, error) {
	var inGroup []Event
	var groupErr error
	if st.group != nil { // first, because an event of the main room may end this membership or the session
		inGroup, groupErr = st.group.out.take(keep)
		inGroup = st.acceptAll(inGroup, st.fromGroup)
	}
	homeHasReason := groupErr != nil && st.out.Over() && !slices.ContainsFunc(inGroup, isLastEvent) // as after Dismiss
	if groupErr != nil && !homeHasReason {
		return append(st.takePending(), inGroup...), groupErr
	}
	events, err := st.out.take(keep)
	events = st.acceptAll(events, st.fromHome)
	if len(st.pending)+len(inGroup) > 0 {
		events = slices.Concat(st.takePending(), inGroup, events)
	}
	return events, err
}

func isLastEvent(e Event) bool {
	switch e.(type) {
	case Kicked, Ended, Relocated:
		return true
	}
	return false
}

func (st *sessionState) takePending() []Event {
	events := st.pending
	st.pending = nil
	return events
}

// acceptAll translates and enforces events, and returns those meant for the dialect. It reuses the slice.
func (st *sessionState) acceptAll(events []Event, translate func(Event) Event) []Event {
	kept := events[:0]
	for i, e := range events {
		if k, ok := e.(Knocked); ok && st.group != nil && k.P.ID == st.self {
			kept = append(slices.Clip(kept), st.leaveGroupToWait()...)
			return append(kept, st.acceptAll(events[i:], translate)...)
		}
		if st.takeConfirmation(e) || st.takeDevicesChange(e) {
			continue
		}
		if e = translate(e); e == nil {
			continue
		}
		if e, show := st.convertCarried(e); st.enforce(e) && show {
			kept = append(kept, e)
		}
	}
	return kept
}

// leaveGroupToWait leaves the breakout group of a participant that was sent to the waiting room. It returns the events
// for the end of the participant's streams.
func (st *sessionState) leaveGroupToWait() (events []Event) {
	ctx, cancel := context.WithTimeout(st.local.ctx, commandTimeout)
	defer cancel()
	_ = st.setGroup(nil).link.Leave(ctx, ByModerator) // fails only if the membership has ended
	for _, p := range st.published() {
		st.endPublication(p)
		events = append(events, Unpublished{Pub: p})
	}
	return events
}

// fromHome translates an event of the session's room. It returns nil for one that the client must not see.
func (st *sessionState) fromHome(e Event) Event {
	if st.isCompanion() {
		return st.forCompanion(e)
	}
	if e = st.trackHome(e); e == nil || st.takeRestoredCaptions(e) {
		return nil
	}
	if st.group != nil {
		return st.fromMainRoom(e)
	}
	return st.hideRoute(e)
}

// hideRoute is fromHome for a client in the main room. As a part of fromHome, its large frame would add to that of trackHome,
// and double the stack of each connection.
//
//go:noinline
func (st *sessionState) hideRoute(e Event) Event {
	switch is := e.(type) {
	case RoomChanged:
		if st.route.alias != nil {
			return RoomChanged{Room: st.route.shownInfo(is.Room), By: is.By}
		}
	case Entered:
		is.At.Room = st.route.shownInfo(is.At.Room)
		if st.hidesElsewhere {
			is.At.Elsewhere = nil
		}
		return is
	case Changed:
		if is.P.ID == st.self {
			is.P = withoutGroup(is.P)
			return is
		}
	case Unpublished:
		if is.Moved && is.Pub.Owner == st.self {
			return nil // the stream continues in the group
		}
	}
	return e
}

func withoutGroup(p Participant) Participant {
	p.In, p.ForcedMutes, p.Voter, p.Origin = GroupID{}, 0, ParticipantID{}, ParticipantID{}
	return p
}

// trackHome updates the route from an event of the session's room. It returns nil for an event that only concerns the
// route, that reports the session's own move, or that concerns a room that the client does not show.
func (st *sessionState) trackHome(e Event) Event {
	about := ParticipantID{}
	switch e := e.(type) {
	case RoomChanged:
		if st.route.ending {
			return nil // the assignment of the session that replaces this one
		}
		st.route.setInfo(e.Room)
	case Ending:
		st.route.info.Ends = e.At
	case Entered:
		st.route.setSnapshot(e.At)
		st.route.due = time.Time{}
	case Changed:
		if e.P.ID == st.self {
			st.route.setSelf(e, st.group != nil)
		}
	case Kicked, Ended, Relocated:
		st.route.ending = true
	case MoveOrdered:
		st.route.order = &e.Order
		return nil
	case Joined:
		about = e.P.ID
	case Left:
		about = e.P.ID
	case Elsewhere:
		about = e.P.ID
	case ChangedElsewhere:
		about = e.P.ID
	}
	if about == st.self || st.currentElsewhereFilter().skips(e) {
		return nil
	}
	return e
}

// fromMainRoom translates an event of the main room for a client in a breakout group. The cause of an event is left
// out, because the client may not know that participant.
func (st *sessionState) fromMainRoom(e Event) Event {
	switch is := e.(type) {
	case RoomChanged:
		return RoomChanged{Room: st.groupInfo(st.group)}
	case Joined, Left, Changed, Elsewhere, ChangedElsewhere:
		return st.toElsewhere(e)
	case Data:
		if (is.Topic == TopicNotice || is.Topic == TopicAccess) && is.From.IsZero() { // see MessageBreakouts and RecheckAccess
			return e
		}
	case Said:
		isOwnPrivate := is.From == st.self && !is.To.IsZero() // a room on a node of the previous release ignores Say.ToPerson
		if is.isToPerson() || isOwnPrivate {
			return e
		}
	case Kicked, Ended, Relocated, Ending, Restarting, Knocked, MuteAsked, Invited, MoveFailed, Unplayable:
		return e
	}
	if isPeerEvent(e) {
		return e
	}
	return nil
}

// toElsewhere is fromMainRoom for the events about a participant.
func (st *sessionState) toElsewhere(e Event) Event {
	switch is := e.(type) {
	case Joined:
		return Elsewhere{P: is.P}
	case Left:
		return Elsewhere{P: withoutGroup(is.P), Gone: true, Kicked: is.Reason == ByModerator}
	case Changed:
		if is.P.ID != st.self && is.Changes&ShownElsewhere != 0 {
			return ChangedElsewhere{P: is.P}
		}
	case Elsewhere:
		if is.P.In != st.group.ID {
			return e
		}
	case ChangedElsewhere:
		if is.P.In != st.group.ID {
			return e
		}
	}
	return nil
}

// fromGroup translates an event of the group's room.
func (st *sessionState) fromGroup(e Event) Event {
	switch is := e.(type) {
	case RoomChanged:
		st.group.info = is.Room
		return RoomChanged{Room: st.groupInfo(st.group), By: is.By}
	case Recording:
		st.group.info.Recording = is.On
	case Changed:
		if is.P.ID == st.self && is.Changes&HandChanged != 0 {
			st.group.hand, st.route.unsynced = &RaiseHand{Up: !is.P.Hand.IsZero()}, true
		}
	}
	return e
}

// groupInfo returns the room that a client in a group sees: the main room, with the group's recording and microphones.
func (st *sessionState) groupInfo(g *groupMembership) Info {
	i := st.route.shownInfo(st.route.info)
	i.Recording, i.Microphones, i.Speaker = g.info.Recording, g.info.Microphones, ParticipantID{}
	i.Agents, i.CaptionsStopped, i.Subjects = g.info.Agents, g.info.CaptionsStopped, g.info.Subjects
	i.Stream = g.info.Stream
	return i
}

// homeView returns a snapshot of the session's room as the client sees it.
func (st *sessionState) homeView(at Snapshot) Snapshot {
	if st.isCompanion() {
		return st.companionView(at)
	}
	at.Room, at.Self = st.route.shownInfo(at.Room), withoutGroup(at.Self)
	if st.hidesElsewhere {
		at.Elsewhere = nil
	}
	return at
}

// groupView returns a snapshot of a group's room as the client sees it.
func (st *sessionState) groupView(g *groupMembership, at, main Snapshot) Snapshot {
	g.info, g.joined, g.version = at.Room, at.Self.Joined, at.Version
	at.Room, at.Group, at.Knocking = st.groupInfo(g), g.Group, main.Knocking
	at.Room.Speaker = g.info.Speaker
	at.Return = mergeReturns(at, main.Return)
	at.TurnedOff |= main.TurnedOff
	at.ChatCleared, at.GroupChatCleared = main.ChatCleared, at.ChatCleared
	at.GroupsCleared = main.GroupsCleared
	if !st.hidesElsewhere {
		at.Elsewhere = listElsewhere(&main, g.ID)
	}
	return at
}

// convertCarried converts the announcement of a stream that the session has brought from another room, because the
// dialect knows the stream already. It also reports whether the dialect receives the event.
func (st *sessionState) convertCarried(e Event) (_ Event, show bool) {
	is, ok := e.(Published)
	if !ok || is.Pub.Owner != st.self {
		return e, true
	}
	show = true
	st.updateOwnPub(is.Pub.ID, func(p *ownPublication) {
		if p.carried {
			e, show = PublicationChanged{Pub: is.Pub}, !SamePublication(p.pub, is.Pub)
		}
	})
	return e, show
}

// retake returns a current snapshot of a membership, and adds the events that precede it to st.pending.
func (st *sessionState) retake(ctx context.Context, link Link, out *Outbox, translate func(Event) Event) (Snapshot, error) {
	resumer, ok := link.(Resumer)
	if !ok {
		return Snapshot{}, errNoMember()
	}
	at, err := resumer.Retake(ctx, out)
	st.pending = append(st.pending, st.acceptAll(out.takeDiscarded(), translate)...)
	return at, err
}

// retakeView is retake for all memberships. It returns the room as the client sees it, and the snapshot of the
// session's room, which differs if the client is in a group.
func (st *sessionState) retakeView(ctx context.Context) (view, home Snapshot, err error) {
	if home, err = st.retake(ctx, st.home, st.out, st.fromHome); err != nil {
		return view, home, err
	}
	st.route.setSnapshot(home)
	if st.group == nil {
		return st.homeView(home), home, nil
	}
	view, err = st.retake(ctx, st.group.link, st.group.out, st.fromGroup)
	return st.groupView(st.group, view, home), home, err
}

// diffViews returns the events that replace everything in one room with the content of another. No event refers to a
// participant or publication that the client does not know.
func diffViews(was, is Snapshot) (events []Event) {
	was.Elsewhere, is.Elsewhere = diffElsewhere(was, is)
	const others = 8 // a typical number of events that concern no participant
	events = make([]Event, 0, len(was.Participants)+len(was.Elsewhere)+len(is.Participants)+len(is.Elsewhere)+others)
	events = appendRemovals(events, was)
	if was.Room.Recording {
		events = append(events, Recording{})
	}
	if what := ParticipantChanges(was.Self, is.Self); what != 0 {
		events = append(events, Changed{P: is.Self, Changes: what})
	}
	for _, p := range is.Participants {
		p.Talking = false
		events = append(events, Joined{P: p})
	}
	for _, p := range is.Elsewhere {
		events = append(events, Elsewhere{P: p})
	}
	room := is.Room
	room.Recording = false
	events = append(events, RoomChanged{Room: room})
	if !was.Room.Ends.Equal(is.Room.Ends) {
		events = append(events, Ending{At: is.Room.Ends})
	}
	if is.Room.Recording {
		events = append(events, Recording{On: true})
	}
	return appendContent(events, was, is)
}

// appendRemovals appends the events that empty a room.
func appendRemovals(events []Event, was Snapshot) []Event {
	for _, p := range was.Publications {
		events = append(events, Unpublished{Pub: p})
	}
	for _, d := range was.Docs {
		events = append(events, DocChanged{Doc: Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}})
	}
	for _, p := range was.Participants {
		events = append(events, Left{P: p, Reason: ByMove})
	}
	for _, p := range was.Elsewhere {
		events = append(events, Elsewhere{P: p, Gone: true})
	}
	return events
}

// appendContent appends the events for a room's streams, talkers, documents, activities and waiting list.
func appendContent(events []Event, was, is Snapshot) []Event {
	for _, p := range is.Publications {
		events = append(events, Published{Pub: p})
	}
	for _, p := range is.Participants {
		if p.Talking {
			events = append(events, Talking{ID: p.ID, On: true})
		}
	}
	for _, d := range is.Docs {
		events = append(events, DocChanged{Doc: d})
	}
	events = append(events, was.Activities.Diff(is.Activities)...)
	return append(events, DiffWaiting(was.Knocking, is.Knocking)...)
}

// DiffWaiting returns the events that turn one waiting room list into another.
func DiffWaiting(was, is []Participant) (events []Event) {
	index := func(list []Participant, id ParticipantID) int {
		return slices.IndexFunc(list, func(p Participant) bool { return p.ID == id })
	}
	for _, p := range was {
		if index(is, p.ID) < 0 {
			events = append(events, Knocked{P: p, Gone: true})
		}
	}
	for _, p := range is {
		if i := index(was, p.ID); i < 0 || ParticipantChanges(was[i], p) != 0 {
			events = append(events, Knocked{P: p})
		}
	}
	return events
}
