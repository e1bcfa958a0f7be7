package livekit

import (
	"crypto/rand"
	"strconv"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
)

// webhookEvents collects the webhook events of one change of a room (PROTOCOL.md 16).
type webhookEvents struct {
	change   persist.RoomChange
	room     bridge.Info // Members and Census follow the events
	messages []persist.WebhookMessage
}

// RenderWebhook implements dialects.Notifier.
func (d *Dialect) RenderWebhook(c persist.RoomChange) []persist.WebhookMessage {
	if !d.InScope(c.Room) {
		return nil
	}
	w := &webhookEvents{change: c, room: c.Room}
	switch e := c.Event.(type) {
	case bridge.Entered:
		w.roomStarted(c.State)
	case bridge.Ended:
		w.roomFinished(c.State, e.Reason)
	case bridge.Joined:
		w.participantJoined(e.P)
	case bridge.Changed:
		if api.ParticipantSID(e.P) != api.ParticipantSID(c.Participant) { // a new connection of the same identity
			w.count(e.P, -1)
			w.participantLeft(c.Participant, livekit.DisconnectReason_DUPLICATE_IDENTITY)
			w.count(e.P, 1)
			w.participantJoined(e.P)
		}
	case bridge.Left:
		w.participantLeft(e.P, leaveReason(e))
	case bridge.Published:
		w.tracksChanged(c.Participant, bridge.Publication{}, e.Pub)
	case bridge.PublicationChanged:
		w.tracksChanged(c.Participant, c.Publication, e.Pub)
	case bridge.Unpublished:
		w.tracksChanged(c.Participant, e.Pub, bridge.Publication{})
	}
	return w.messages
}

func (w *webhookEvents) count(p bridge.Participant, n int) {
	w.room.Members += n
	if p.Dependent {
		w.room.Census.Dependents += n
	}
}

// emit adds an event. The first room_started and participant_joined have derived ids, so that a receiver
// recognizes them if another node repeats them. All other ids are random: a receiver that
// ignores known ids must not miss the return of a participant that it has seen leave.
func (w *webhookEvents) emit(kind string, user bridge.UserID, p *livekit.ParticipantInfo, t *livekit.TrackInfo) {
	room, unique := listedRoom(w.room), rand.Text()
	if w.change.First && t == nil {
		unique = strconv.FormatInt(p.GetJoinedAtMs(), 10)
	}
	body, err := protojson.Marshal(&livekit.WebhookEvent{
		Event: kind, Room: room, Participant: p, Track: t, CreatedAt: w.change.At.Unix(),
		Id: api.DeriveSID("EV_", kind, room.Sid, p.GetSid(), unique),
	})
	if err == nil { // fails only for invalid UTF-8, which rooms reject
		w.messages = append(w.messages, persist.WebhookMessage{Type: kind, Body: body, Users: []bridge.UserID{user}})
	}
}

func (w *webhookEvents) roomStarted(at bridge.Snapshot) {
	w.room.Members, w.room.Census = 0, bridge.Census{}
	w.emit("room_started", "", nil, nil)
	owners := map[bridge.ParticipantID]bridge.Participant{}
	for _, p := range at.Participants {
		owners[p.ID] = p
		w.count(p, 1)
		w.participantJoined(p)
	}
	w.room.Census.Publishers = w.change.Room.Census.Publishers
	for _, pub := range at.Publications {
		w.tracksChanged(owners[pub.Owner], bridge.Publication{}, pub)
	}
}

func (w *webhookEvents) roomFinished(at bridge.Snapshot, reason bridge.Reason) {
	why := livekit.DisconnectReason_ROOM_DELETED
	if reason == bridge.ByLoss {
		why = disconnectReason(reason)
	}
	owners := map[bridge.ParticipantID]bridge.Participant{}
	for _, p := range at.Participants {
		owners[p.ID] = p
	}
	for _, pub := range at.Publications {
		w.tracksChanged(owners[pub.Owner], pub, bridge.Publication{})
	}
	w.room.Census.Publishers = 0
	for _, p := range at.Participants {
		w.count(p, -1)
		w.participantLeft(p, why)
	}
	w.emit("room_finished", "", nil, nil)
}

func (w *webhookEvents) participantJoined(p bridge.Participant) {
	w.emit("participant_joined", p.User, describe(p, nil), nil)
	w.ingressChanged(p, true)
}

func (w *webhookEvents) participantLeft(p bridge.Participant, why livekit.DisconnectReason) {
	i := describe(p, nil)
	i.State, i.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, why
	w.emit("participant_left", p.User, i, nil)
	w.ingressChanged(p, false)
}

// tracksChanged reports the tracks that a publication has gained or lost, unless its owner is hidden.
func (w *webhookEvents) tracksChanged(owner bridge.Participant, was, is bridge.Publication) {
	if owner.ID.IsZero() {
		return
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if api.IsTrackEnded(was, is, t) {
			w.emit("track_unpublished", owner.User, describe(owner, nil), api.TrackInfo(was, t))
		}
		if started := api.IsTrackEnded(is, was, t); started {
			w.emit("track_published", owner.User, describe(owner, nil), api.TrackInfo(is, t))
		}
	}
}
