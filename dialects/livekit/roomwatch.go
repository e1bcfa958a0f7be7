package livekit

import (
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// roomWatch turns the events of one room into webhook events (PROTOCOL.md 16).
type roomWatch struct {
	session *bridge.Session
	send    func(*livekit.WebhookEvent)
	room    bridge.Info
	people  map[bridge.ParticipantID]person
	pubs    map[bridge.PublicationID]bridge.Publication
}

func watchRoom(s *bridge.Session, send func(*livekit.WebhookEvent)) *roomWatch {
	w := &roomWatch{send: send, room: s.At.Room, people: map[bridge.ParticipantID]person{}, pubs: map[bridge.PublicationID]bridge.Publication{}}
	w.emit("room_started", nil, nil)
	w.sync(s)
	return w
}

// emit sends an event. The ids of those about rooms and participants depend only on their
// subject, so a node that takes the room over repeats them under the same ids. A track may come
// back under its sid, so those events get random ids.
func (w *roomWatch) emit(kind string, p *livekit.ParticipantInfo, t *livekit.TrackInfo) {
	w.room.Members = len(w.people)
	room := roomInfo(w.room)
	unique := fmt.Sprint(p.GetJoinedAtMs())
	if t != nil {
		unique = rand.Text()
	}
	w.send(&livekit.WebhookEvent{
		Event: kind, Room: room, Participant: p, Track: t, CreatedAt: time.Now().Unix(),
		Id: sid("EV_", kind, room.Sid, p.GetSid(), unique),
	})
}

// sync takes a new seat, and reports how its snapshot differs from what receivers know.
func (w *roomWatch) sync(s *bridge.Session) {
	at := s.At
	w.session, w.room, s.At = s, at.Room, bridge.Snapshot{}
	w.prune(at, livekit.DisconnectReason_UNKNOWN_REASON)
	for _, p := range at.Participants {
		w.present(p)
	}
	for _, p := range at.Publications {
		w.tracks(p)
	}
}

// prune reports the end of all that a snapshot does not have.
func (w *roomWatch) prune(at bridge.Snapshot, why livekit.DisconnectReason) {
	for id, pub := range w.pubs {
		if !slices.ContainsFunc(at.Publications, func(p bridge.Publication) bool { return p.ID == id }) {
			w.unpublished(pub)
		}
	}
	for id := range w.people {
		if !slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.ID == id }) {
			w.left(id, why)
		}
	}
}

func (w *roomWatch) event(e bridge.Event) {
	switch e := e.(type) {
	case bridge.RoomChanged:
		w.room = e.Room
	case bridge.Joined:
		w.present(e.P)
	case bridge.Changed:
		if _, inside := w.people[e.P.ID]; inside {
			w.present(e.P)
		}
	case bridge.Left:
		w.left(e.P.ID, disconnectReason(e.Reason))
	case bridge.Published:
		w.tracks(e.Pub)
	case bridge.PublicationChanged:
		w.tracks(e.Pub)
	case bridge.Unpublished:
		w.unpublished(e.Pub)
	case bridge.Ended:
		if e.Reason != bridge.ByMove { // then it goes on at another node
			w.prune(bridge.Snapshot{}, livekit.DisconnectReason_ROOM_DELETED)
			w.emit("room_finished", nil, nil)
		}
	}
}

// present notes a participant. A new sid is a new connection of the same identity.
func (w *roomWatch) present(p bridge.Participant) {
	who := personOf(p)
	isNew := w.people[p.ID].sid != who.sid
	if isNew {
		w.left(p.ID, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	}
	w.people[p.ID] = who
	if isNew {
		w.emit("participant_joined", who.info(nil), nil)
	}
}

func (w *roomWatch) left(id bridge.ParticipantID, why livekit.DisconnectReason) {
	who, inside := w.people[id]
	if !inside {
		return
	}
	delete(w.people, id)
	i := who.info(nil)
	i.State, i.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, why
	w.emit("participant_left", i, nil)
}

// tracks reports those that a publication has gained or lost.
func (w *roomWatch) tracks(pub bridge.Publication) {
	who, inside := w.people[pub.Owner]
	if !inside {
		return
	}
	was := w.pubs[pub.ID]
	w.pubs[pub.ID] = pub
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		switch had, has := was.State(t) != bridge.Absent, pub.State(t) != bridge.Absent; {
		case has && !had:
			w.emit("track_published", who.info(nil), trackInfo(pub, t))
		case had && !has:
			w.emit("track_unpublished", who.info(nil), trackInfo(was, t))
		}
	}
}

func (w *roomWatch) unpublished(pub bridge.Publication) {
	pub.Audio, pub.Video = bridge.Absent, bridge.Absent
	w.tracks(pub)
	delete(w.pubs, pub.ID)
}
