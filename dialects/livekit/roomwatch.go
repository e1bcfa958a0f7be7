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
	session      *bridge.Session
	send         func(*livekit.WebhookEvent)
	room         bridge.Info
	participants map[bridge.ParticipantID]participantView
	pubs         map[bridge.PublicationID]bridge.Publication
}

func watchRoom(s *bridge.Session, send func(*livekit.WebhookEvent)) *roomWatch {
	w := &roomWatch{send: send, room: s.At.Room, participants: map[bridge.ParticipantID]participantView{}, pubs: map[bridge.PublicationID]bridge.Publication{}}
	w.emit("room_started", nil, nil)
	w.sync(s)
	return w
}

// emit sends a webhook event. The ids of room and participant events depend only on their subject, so a node that
// takes the room over repeats them with the same ids. A track may be republished under the same sid, so track
// events get random ids.
func (w *roomWatch) emit(kind string, p *livekit.ParticipantInfo, t *livekit.TrackInfo) {
	w.room.Members = len(w.participants)
	room := roomInfo(w.room)
	unique := fmt.Sprint(p.GetJoinedAtMs())
	if t != nil {
		unique = rand.Text()
	}
	w.send(&livekit.WebhookEvent{
		Event: kind, Room: room, Participant: p, Track: t, CreatedAt: time.Now().Unix(),
		Id: deriveSID("EV_", kind, room.Sid, p.GetSid(), unique),
	})
}

// sync switches to a new session, and reports how its snapshot differs from the state already reported.
func (w *roomWatch) sync(s *bridge.Session) {
	at := s.At
	w.session, w.room, s.At = s, at.Room, bridge.Snapshot{}
	w.prune(at, livekit.DisconnectReason_UNKNOWN_REASON)
	for _, p := range at.Participants {
		w.updateParticipant(p)
	}
	for _, p := range at.Publications {
		w.updateTracks(p)
	}
}

// prune reports the end of all publications and participants that are missing from a snapshot.
func (w *roomWatch) prune(at bridge.Snapshot, why livekit.DisconnectReason) {
	for id, pub := range w.pubs {
		if !slices.ContainsFunc(at.Publications, func(p bridge.Publication) bool { return p.ID == id }) {
			w.onUnpublished(pub)
		}
	}
	for id := range w.participants {
		if !slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.ID == id }) {
			w.onLeft(id, why)
		}
	}
}

func (w *roomWatch) onEvent(e bridge.Event) {
	switch e := e.(type) {
	case bridge.RoomChanged:
		w.room = e.Room
	case bridge.Joined:
		w.updateParticipant(e.P)
	case bridge.Changed:
		if _, inside := w.participants[e.P.ID]; inside {
			w.updateParticipant(e.P)
		}
	case bridge.Left:
		w.onLeft(e.P.ID, disconnectReason(e.Reason))
	case bridge.Published:
		w.updateTracks(e.Pub)
	case bridge.PublicationChanged:
		w.updateTracks(e.Pub)
	case bridge.Unpublished:
		w.onUnpublished(e.Pub)
	case bridge.Ended:
		if e.Reason != bridge.ByMove { // a moved room continues on another node
			w.prune(bridge.Snapshot{}, livekit.DisconnectReason_ROOM_DELETED)
			w.emit("room_finished", nil, nil)
		}
	}
}

// updateParticipant stores a participant and reports its join. A new sid means a new connection of the same
// identity.
func (w *roomWatch) updateParticipant(p bridge.Participant) {
	who := viewOf(p)
	isNew := w.participants[p.ID].sid != who.sid
	if isNew {
		w.onLeft(p.ID, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	}
	w.participants[p.ID] = who
	if isNew {
		w.emit("participant_joined", who.info(nil), nil)
	}
}

func (w *roomWatch) onLeft(id bridge.ParticipantID, why livekit.DisconnectReason) {
	who, inside := w.participants[id]
	if !inside {
		return
	}
	delete(w.participants, id)
	i := who.info(nil)
	i.State, i.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, why
	w.emit("participant_left", i, nil)
}

// updateTracks reports the tracks that a publication has gained or lost.
func (w *roomWatch) updateTracks(pub bridge.Publication) {
	who, inside := w.participants[pub.Owner]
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

func (w *roomWatch) onUnpublished(pub bridge.Publication) {
	pub.Audio, pub.Video = bridge.Absent, bridge.Absent
	w.updateTracks(pub)
	delete(w.pubs, pub.ID)
}
