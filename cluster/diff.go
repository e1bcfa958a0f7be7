package cluster

import (
	"slices"

	"dragoman/bridge"
)

// diffRoom returns what those inside have to be told so that they know a room as it
// is now, in an order in which nothing is named that has not been told.
func diffRoom(was, is *mirror) (tell []bridge.Event) {
	add := func(e bridge.Event) { tell = append(tell, e) }
	if !bridge.SameSettings(was.room, is.room) {
		add(bridge.RoomChanged{Room: is.room})
	}
	if !was.room.Ends.Equal(is.room.Ends) {
		add(bridge.Ending{At: is.room.Ends})
	}
	if was.room.Recording != is.room.Recording {
		add(bridge.Recording{On: is.room.Recording})
	}
	for _, p := range was.pubs {
		if !slices.ContainsFunc(is.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }) {
			add(bridge.Unpublished{Pub: p})
		}
	}
	for _, p := range was.people {
		if indexOf(is.people, p.ID) < 0 {
			add(bridge.Left{P: p, Reason: bridge.ByLoss})
		}
	}
	tell = append(tell, diffPeople(was, is)...)
	for _, p := range is.pubs {
		switch i := slices.IndexFunc(was.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }); {
		case i < 0:
			add(bridge.Published{Pub: p})
		case !bridge.SamePublication(was.pubs[i], p):
			add(bridge.PublicationChanged{Pub: p})
		}
	}
	return append(tell, diffChatAndDocs(was, is)...)
}

// diffPeople tells who has come, and who is different.
func diffPeople(was, is *mirror) (tell []bridge.Event) {
	for _, p := range is.people {
		i := indexOf(was.people, p.ID)
		if i < 0 {
			tell = append(tell, bridge.Joined{P: p})
			continue
		}
		old := was.people[i]
		if what := bridge.ParticipantChanges(old, p); what != 0 {
			tell = append(tell, bridge.Changed{P: p, Changes: what})
		}
		if old.Talking != p.Talking {
			tell = append(tell, bridge.Talking{ID: p.ID, On: p.Talking})
		}
	}
	return tell
}

// diffChatAndDocs tells what was said, and which documents are different.
func diffChatAndDocs(was, is *mirror) (tell []bridge.Event) {
	if len(was.chat) > 0 && len(is.chat) == 0 {
		tell = append(tell, bridge.ChatCleared{})
	}
	known := map[bridge.MessageID]bool{}
	for _, s := range was.chat {
		known[s.ID] = true
	}
	for _, s := range is.chat {
		if !known[s.ID] {
			tell = append(tell, s)
		}
	}
	for _, d := range was.docs {
		if !slices.ContainsFunc(is.docs, func(o bridge.Doc) bool { return o.Key == d.Key }) {
			tell = append(tell, bridge.DocChanged{Doc: bridge.Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}})
		}
	}
	for _, d := range is.docs {
		i := slices.IndexFunc(was.docs, func(o bridge.Doc) bool { return o.Key == d.Key })
		if i < 0 || was.docs[i].Version != d.Version || !slices.Equal(was.docs[i].Value, d.Value) {
			tell = append(tell, bridge.DocChanged{Doc: d})
		}
	}
	return tell
}

// missedMessages returns what was said in another half of the room, and is not kept: it is for
// those who were there then.
func missedMessages(was, is *mirror) (said []bridge.Said) {
	known := map[bridge.MessageID]bool{}
	for _, all := range [][]bridge.Said{was.recent, was.chat, is.chat} {
		for _, s := range all {
			known[s.ID] = true
		}
	}
	for _, s := range is.recent {
		if !known[s.ID] {
			said = append(said, s)
		}
	}
	return said
}

// diffWaiting returns the events that turn one list of waiting people into another.
func diffWaiting(was, is []bridge.Participant) (tell []bridge.Event) {
	for _, p := range was {
		if indexOf(is, p.ID) < 0 {
			tell = append(tell, bridge.Knocked{P: p, Gone: true})
		}
	}
	for _, p := range is {
		if i := indexOf(was, p.ID); i < 0 || bridge.ParticipantChanges(was[i], p) != 0 {
			tell = append(tell, bridge.Knocked{P: p})
		}
	}
	return tell
}
