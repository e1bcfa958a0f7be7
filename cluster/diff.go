package cluster

import (
	"slices"

	"dragoman/bridge"
)

// diffInfo returns the events for the room's own state.
func diffInfo(was, is *mirror) (events []bridge.Event) {
	add := func(e bridge.Event) { events = append(events, e) }
	endsStream := was.room.IsStreamed() && !is.room.Recording // without its stream, the room would seem to be recorded
	if endsStream {
		add(bridge.Recording{})
	}
	if !bridge.SameSettings(was.room, is.room) {
		add(bridge.RoomChanged{Room: is.room})
	}
	if !was.room.Ends.Equal(is.room.Ends) {
		add(bridge.Ending{At: is.room.Ends})
	}
	if was.room.Recording != is.room.Recording && !endsStream {
		add(bridge.Recording{On: is.room.Recording})
	}
	return events
}

// diffRoom returns the events that bring a client from one state of a room to another. They are ordered so that no
// event refers to a participant or publication that the client does not know.
func diffRoom(was, is *mirror) []bridge.Event {
	events := diffInfo(was, is)
	add := func(e bridge.Event) { events = append(events, e) }
	for _, p := range was.pubs {
		if !slices.ContainsFunc(is.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }) {
			add(bridge.Unpublished{Pub: p, Moved: indexOf(is.inGroups, p.Owner) >= 0})
		}
	}
	for _, p := range was.people {
		if indexOf(is.people, p.ID) < 0 {
			add(bridge.Left{P: p, Reason: bridge.ByLoss})
		}
	}
	events = slices.Concat(events, diffGroups(was, is, true), diffGroups(is, was, false), diffGroupMembers(was, is), diffParticipants(was, is))
	for _, p := range is.pubs {
		switch i := slices.IndexFunc(was.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }); {
		case i < 0:
			add(bridge.Published{Pub: p})
		case !bridge.SamePublication(was.pubs[i], p):
			add(bridge.PublicationChanged{Pub: p})
		}
	}
	return slices.Concat(events, diffChatAndDocs(was, is), was.activities.Diff(is.activities))
}

// diffParticipants returns the events for participants that have joined or changed.
func diffParticipants(was, is *mirror) (events []bridge.Event) {
	for _, p := range is.people {
		i := indexOf(was.people, p.ID)
		if i < 0 {
			events = append(events, bridge.Joined{P: p})
			continue
		}
		old := was.people[i]
		if what := bridge.ParticipantChanges(old, p); what != 0 {
			events = append(events, bridge.Changed{P: p, Changes: what})
		}
		if old.Talking != p.Talking {
			events = append(events, bridge.Talking{ID: p.ID, On: p.Talking})
		}
		if old.Quality != p.Quality && p.Quality != 0 {
			events = append(events, bridge.Quality{ID: p.ID, Score: int(p.Quality)})
		}
	}
	return events
}

// diffChatAndDocs returns the events for a cleared chat and changed documents.
func diffChatAndDocs(was, is *mirror) (events []bridge.Event) {
	if len(was.chat) > 0 && len(is.chat) == 0 {
		events = append(events, bridge.ChatCleared{})
	}
	for _, d := range was.docs {
		if !slices.ContainsFunc(is.docs, func(o bridge.Doc) bool { return o.Key == d.Key }) {
			events = append(events, bridge.DocChanged{Doc: bridge.Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}})
		}
	}
	for _, d := range is.docs {
		i := slices.IndexFunc(was.docs, func(o bridge.Doc) bool { return o.Key == d.Key })
		if i < 0 || was.docs[i].Version != d.Version || !slices.Equal(was.docs[i].Value, d.Value) {
			events = append(events, bridge.DocChanged{Doc: d})
		}
	}
	return events
}

// diffGroupMembers returns the events for participants that have changed within their breakout group.
func diffGroupMembers(was, is *mirror) (events []bridge.Event) {
	for _, p := range is.inGroups {
		i := indexOf(was.inGroups, p.ID)
		hasStayed := i >= 0 && was.inGroups[i].In == p.In
		if hasStayed && bridge.ParticipantChanges(was.inGroups[i], p)&bridge.ShownElsewhere != 0 {
			events = append(events, bridge.ChangedElsewhere{P: p})
		}
	}
	return events
}

// diffGroups returns an event for each participant of from that is not in the same breakout group in to.
func diffGroups(from, to *mirror, gone bool) (events []bridge.Event) {
	for _, p := range from.inGroups {
		if i := indexOf(to.inGroups, p.ID); i < 0 || to.inGroups[i].In != p.In {
			events = append(events, bridge.Elsewhere{P: p, Gone: gone})
		}
	}
	return events
}
