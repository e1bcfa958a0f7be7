package bridge

import (
	"slices"
	"sync"
)

// recordFilter hides the publications that may not be recorded from a recording service; see Info.MayRecord. A nil
// filter hides nothing. Only the goroutine that drains the session uses it, except for callers.
type recordFilter struct {
	client   bool // see isRecordingClient
	products products
	named    StreamID // see appendNames
	self     ParticipantID
	room     Info
	people   map[ParticipantID]Participant
	pubs     []filteredPublication // oldest first

	callers sync.Map // has the ParticipantID of each participant with PrivateCalls
}

type filteredPublication struct {
	Publication
	shown bool // the service knows it as published
}

// newRecordFilter returns the filter for a session, which is nil unless the session is a recording service or
// client.
func newRecordFilter(req JoinRequest) *recordFilter {
	if isRecordingClient(req.Kind, req.Grant) {
		return &recordFilter{client: true, products: files}
	}
	if req.Kind != Recorder || !req.isTrustedService() {
		return nil
	}
	return &recordFilter{products: productsOf(req.Attrs)}
}

// filterSnapshot resets the filter to a snapshot, and returns the snapshot without the hidden publications.
func (f *recordFilter) filterSnapshot(at Snapshot) Snapshot {
	if f == nil {
		return at
	}
	f.self, f.room, f.people, f.pubs = at.Self.ID, at.Room, map[ParticipantID]Participant{}, nil
	for _, p := range at.Participants {
		f.people[p.ID] = p
	}
	var shown []Publication
	for _, p := range at.Publications {
		p = f.withoutParties(p)
		may := f.mayRecord(p)
		f.pubs = append(f.pubs, filteredPublication{p, may})
		if may {
			shown = append(shown, p)
		}
	}
	at.Publications, at.Participants, f.named = shown, f.anonymizeAll(at.Participants), at.Room.StreamID()
	return at
}

func (f *recordFilter) mayRecord(p Publication) bool {
	if f.client && p.Owner == f.self {
		return true
	}
	if f.client {
		p.Audience = nil // it may list the client, and the session enforces it
	}
	return f.room.mayProduce(f.products, f.people[p.Owner], p)
}

// filterEvents removes the events of hidden publications, and adds events for those that become hidden or visible.
func (f *recordFilter) filterEvents(events []Event) (kept []Event) {
	if f == nil {
		return events
	}
	for _, e := range events {
		if changed, ok := e.(PublicationChanged); ok {
			changed.Pub = f.withoutParties(changed.Pub)
			e = changed
		}
		switch {
		case !f.apply(e):
		case !f.isStream():
			kept = append(kept, e)
		default:
			if shown := f.forStream(e); shown != nil {
				kept = f.appendNames(append(kept, shown))
			}
		}
		switch e.(type) {
		case RoomChanged, Recording, Joined, Changed, Published, PublicationChanged:
			kept = f.appendDifferences(kept)
		}
	}
	return kept
}

// apply updates the filter's state, and reports whether the service receives the event.
func (f *recordFilter) apply(e Event) bool {
	switch e := e.(type) {
	case RoomChanged:
		e.Room.Recording = f.room.Recording // a merged RoomChanged may be newer than the next Recording event
		if e.Room.Consent != f.room.Consent || e.Room.NoChat != f.room.NoChat {
			f.named = 0
		}
		f.room = e.Room
	case Recording:
		f.room.Recording = e.On
	case Joined:
		f.people[e.P.ID] = e.P
	case Changed:
		f.people[e.P.ID] = e.P
	case Left:
		delete(f.people, e.P.ID)
	case Published:
		f.update(f.withoutParties(e.Pub))
		return false
	case PublicationChanged:
		return f.update(e.Pub) && f.mayRecord(e.Pub)
	case Unpublished:
		shown := f.update(e.Pub)
		f.pubs = slices.DeleteFunc(f.pubs, func(p filteredPublication) bool { return p.ID == e.Pub.ID })
		return shown
	}
	return true
}

// update stores a publication's state, and reports whether the service knows the publication.
func (f *recordFilter) update(pub Publication) (shown bool) {
	i := slices.IndexFunc(f.pubs, func(p filteredPublication) bool { return p.ID == pub.ID })
	if i < 0 {
		f.pubs = append(f.pubs, filteredPublication{Publication: pub})
		return false
	}
	f.pubs[i].Publication = pub
	return f.pubs[i].shown
}

// appendDifferences appends an event for each publication that has become visible or hidden.
func (f *recordFilter) appendDifferences(events []Event) []Event {
	for i, p := range f.pubs {
		may := f.mayRecord(p.Publication)
		switch {
		case may && !p.shown:
			events = append(events, Published{Pub: p.Publication})
		case !may && p.shown:
			events = append(events, Unpublished{Pub: p.Publication})
		}
		f.pubs[i].shown = may
	}
	return events
}
