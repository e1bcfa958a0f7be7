package notify

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dragoman/bridge"
)

// entry is one part of a room's state: the room itself, a participant or a publication. It is never modified. Its
// JSON is stored.
type entry struct {
	Room        *bridge.Info        `json:"room,omitempty"`
	Participant *bridge.Participant `json:"participant,omitempty"`
	Waiting     bool                `json:"waiting,omitempty"`
	Publication *bridge.Publication `json:"publication,omitempty"`
}

// roster is the state of one instance of a room.
type roster map[string]*entry

// The keys of a roster.
const (
	roomKey           = "room"
	participantPrefix = "participant "
	publicationPrefix = "publication "
)

func participantKey(id bridge.ParticipantID) string { return participantPrefix + id.String() }

func publicationKey(id bridge.PublicationID) string { return publicationPrefix + id.String() }

func rosterOf(at bridge.Snapshot) roster {
	r := roster{roomKey: {Room: &at.Room}}
	for _, p := range at.Participants {
		r[participantKey(p.ID)] = &entry{Participant: &p}
	}
	for _, p := range at.Knocking {
		r[participantKey(p.ID)] = &entry{Participant: &p, Waiting: true}
	}
	for _, p := range at.Publications {
		r[publicationKey(p.ID)] = &entry{Publication: &p}
	}
	return r
}

// decodeRoster omits the entries that this version cannot decode.
func decodeRoster(stored map[string][]byte) roster {
	r := roster{}
	for key, data := range stored {
		if e := (&entry{}); json.Unmarshal(data, e) == nil && *e != (entry{}) {
			r[key] = e
		}
	}
	return r
}

// encodeChanges returns the entries that differ from those of was, as in persist.RoomInstance.Changed.
func (r roster) encodeChanges(was roster) (changed map[string][]byte, err error) {
	changed = map[string][]byte{}
	for key := range was {
		if r[key] == nil {
			changed[key] = nil
		}
	}
	for key, e := range r {
		if was[key] == e {
			continue
		}
		if changed[key], err = json.Marshal(e); err != nil {
			return nil, err
		}
	}
	return changed, nil
}

// entryAfter returns the entry that an event changes, and its new value, which is nil if the event deletes it.
func (r roster) entryAfter(event bridge.Event) (key string, value *entry) {
	switch e := event.(type) {
	case bridge.RoomChanged:
		return roomKey, &entry{Room: &e.Room}
	case bridge.Recording:
		room := *r[roomKey].Room
		room.Recording = e.On
		return roomKey, &entry{Room: &room}
	case bridge.Joined:
		return participantKey(e.P.ID), &entry{Participant: &e.P}
	case bridge.Changed:
		return participantKey(e.P.ID), &entry{Participant: &e.P}
	case bridge.Knocked:
		if e.Gone {
			return participantKey(e.P.ID), nil
		}
		return participantKey(e.P.ID), &entry{Participant: &e.P, Waiting: true}
	case bridge.Left:
		return participantKey(e.P.ID), nil
	case bridge.Published:
		return publicationKey(e.Pub.ID), &entry{Publication: &e.Pub}
	case bridge.PublicationChanged:
		return publicationKey(e.Pub.ID), &entry{Publication: &e.Pub}
	case bridge.Unpublished:
		return publicationKey(e.Pub.ID), nil
	}
	return "", nil
}

func (r roster) set(key string, value *entry) {
	if value == nil {
		delete(r, key)
	} else {
		r[key] = value
	}
}

// keys returns the keys with a prefix, in the order in which the participants joined.
func (r roster) keys(prefix string) []string {
	all := slices.DeleteFunc(slices.Collect(maps.Keys(r)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
	slices.SortFunc(all, func(a, b string) int {
		if p, q := r[a].Participant, r[b].Participant; p != nil && q != nil {
			return cmp.Or(p.Joined.Compare(q.Joined), cmp.Compare(a, b))
		}
		return cmp.Compare(a, b)
	})
	return all
}

// info returns the room with the number of its participants. It is zero for an empty roster.
func (r roster) info() (room bridge.Info) {
	if e := r[roomKey]; e != nil {
		room = *e.Room
	}
	room.Members = 0
	for _, e := range r {
		if e.Participant != nil && !e.Waiting {
			room.Members++
		}
	}
	return room
}

func (r roster) snapshot() bridge.Snapshot {
	at := bridge.Snapshot{Room: r.info()}
	for _, key := range r.keys(participantPrefix) {
		if e := r[key]; e.Waiting {
			at.Knocking = append(at.Knocking, *e.Participant)
		} else {
			at.Participants = append(at.Participants, *e.Participant)
		}
	}
	for _, key := range r.keys(publicationPrefix) {
		at.Publications = append(at.Publications, *r[key].Publication)
	}
	return at
}

// supersedes reports whether receivers see e instead of the entry of an older instance. Of two rooms with the same
// name they see the one that was created first, and of a participant the instance to which it is connected.
func (e *entry) supersedes(older *entry) bool {
	switch {
	case older == nil:
		return true
	case e.Room != nil:
		return !e.Room.Created.After(older.Room.Created)
	case e.Participant == nil:
		return true
	case e.Participant.Away != older.Participant.Away:
		return older.Participant.Away
	}
	return !e.Waiting || older.Waiting
}
