package meeting

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// membership is one page's participation in a room. It outlives its connection by resumeTime.
type membership struct {
	handler *connHandler
	session *bridge.Session
	room    bridge.Info
	self    bridge.Participant
	waiting bool
	members *bridge.Roster[bridge.ParticipantID, member] // the others in the client's room
	notices notice.Feed

	addresses addressBook

	nameFixed  bool   // see Options.FixedName
	chosenName string // of the last rename request; a breakout room does not report the author of a change

	shownPoll bridge.MessageID // the latest poll that the page has seen running
	results   resultList

	group     bridge.GroupID // zero: the main room
	lastGroup bridge.GroupID // the latest group that was not zero

	uplinks [2]*uplink // by bridge.Source; nil if the source is not published
	down    downlink
}

// member holds what the moderator's requests need to know of another participant.
type member struct {
	role    bridge.Role
	shows   bridge.Features
	dialect string
	guest   bool

	evidence evidence
}

// renderers maps room events to their handlers. TestEveryEvent lists the events that are ignored.
var renderers = dialects.NewRenderers(
	dialects.On((*membership).onRoomChanged),
	dialects.On((*membership).onEnding),
	dialects.On((*membership).onRecording),
	dialects.On((*membership).onSessionMoved),
	dialects.On(endSession[bridge.Ended]),
	dialects.On(endSession[bridge.Kicked]),
	dialects.On(endSession[bridge.Relocated]),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onElsewhere),
	dialects.On((*membership).onChangedElsewhere),
	dialects.On((*membership).onPollChanged),
	dialects.On((*membership).onPollStatus),
	dialects.On((*membership).onTimerChanged),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onAdmitted),
	dialects.On((*membership).onEntered),
	dialects.On((*membership).onTalking),
	dialects.On((*membership).onQuality),
	dialects.On((*membership).onSaid),
	dialects.On((*membership).onCaption),
	dialects.On((*membership).onChatCleared),
	dialects.On((*membership).onMuteAsked),
	dialects.On((*membership).onPublished),
	dialects.On((*membership).onPublicationChanged),
	dialects.On((*membership).onUnpublished),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerCandidate),
	dialects.On((*membership).onPeerPath),
	dialects.On((*membership).onPeerStarved),
	dialects.On((*membership).onPeerAudio),
)

func (ms *membership) send(kind string, data any) error { return ms.handler.send(kind, data) }

// load replaces the client's view of the room.
func (ms *membership) load(ctx context.Context, at bridge.Snapshot, resumed bool) error {
	ms.room, ms.self, ms.members = at.Room, at.Self, bridge.NewRoster[bridge.ParticipantID](ms.session, bridge.EqualValues[member])
	ms.session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // releases the rest of the snapshot
	ms.setGroup(at.Group.ID)
	ms.session.ConfirmAnswers()
	ms.notices.Attach(ms.handler.conn, ms.session, at, ms.showNotice)
	if err := ms.sendReceipt(); err != nil {
		return err
	}
	if ms.waiting = at.Waiting; ms.waiting {
		if resumed {
			_ = ms.session.Enter(ctx) // the client may have been admitted while it was away
		}
		return ms.startWaiting()
	}
	for _, p := range at.Participants {
		ms.members.Put(p.ID, member{p.Role, p.Shows, p.Dialect, isGuest(p), evidenceOf(p)})
	}
	if err := ms.resumeUplinks(); err != nil {
		return err
	}
	streams := slices.DeleteFunc(slices.Clone(at.Publications), func(p bridge.Publication) bool { return !ms.isMember(p.Owner) })
	ms.loadSubscriptions(streams)
	describe := func(p bridge.Participant) memberDoc { return ms.describeMember(ctx, p) }
	err := ms.sendSnapshot(ctx, at.Participants, snapshotDoc{
		Resumed: resumed, Restarted: ms.handler.restarted, ICE: ms.iceServers(), Recorder: ms.handler.conn.Env.Recorder != nil, Self: ms.describeSelf(), Room: ms.roomDoc(),
		Elsewhere: convert(at.Elsewhere, memberOf), Knocking: convert(at.Knocking, describe),
		Streams: convert(append(streams, ms.session.Published()...), ms.describeStream), Chat: convert(at.Chat, chatOf), Cleared: listCleared(at),
	})
	return cmp.Or(err, ms.sendActivities(ctx, at.Activities))
}

// sendSnapshot inserts the shared encodings of the members into d. In a large room, they are most of a return's work.
func (ms *membership) sendSnapshot(ctx context.Context, members []bridge.Participant, d snapshotDoc) error {
	const start, memberSize = `"members":[`, 200 // bytes; in a string, the quotes would be escaped
	d.Members = []memberDoc{}
	rest, err := json.Marshal(message{"snapshot", d})
	if err != nil {
		return err
	}
	at := bytes.Index(rest, []byte(start)) + len(start)
	frame := append(make([]byte, 0, len(rest)+len(members)*memberSize), rest[:at]...)
	for i := range members {
		m := ms.describeMember(ctx, members[i])
		data, err := ms.session.EncodeOnce(m, func() ([]byte, error) { return json.Marshal(m) })
		if err != nil {
			return err
		}
		if i > 0 {
			frame = append(frame, ',')
		}
		frame = append(frame, data...)
	}
	return ms.handler.conn.Write(append(frame, rest[at:]...))
}

func (ms *membership) isMember(id bridge.ParticipantID) bool {
	return ms.members.Get(id) != nil
}

func (ms *membership) setGroup(id bridge.GroupID) {
	ms.group, ms.lastGroup = id, cmp.Or(id, ms.lastGroup)
}

// startWaiting empties the view. The session has closed the peers.
func (ms *membership) startWaiting() error {
	ms.waiting, ms.uplinks, ms.down = true, [2]*uplink{}, downlink{}
	ms.members.Clear()
	return ms.send("waiting", nil)
}

func (ms *membership) iceServers() []fields {
	var all []dialects.ICEServer
	if list := ms.handler.conn.Env.ICE; list != nil {
		all = list()
	}
	return convert(all, func(s dialects.ICEServer) fields {
		return fields{"urls": s.URLs, "username": s.Username, "credential": s.Credential}
	})
}

// showNotice sends the notices for which the page has no text of its own.
func (ms *membership) showNotice(_ context.Context, n notice.Notice) error {
	switch n.Topic {
	case notice.Activity, notice.Turnout, notice.Agents,
		notice.Recording, notice.Move, notice.ForcedMute, notice.Camera, notice.Audio, notice.Microphones, notice.Renamed:
		return nil
	case notice.Stream: // the room's message has preceded it
		if ms.handler.showsStreams {
			return nil
		}
	}
	return ms.send("notice", fields{"text": catalog.English().Format(n.Value), "value": n.Value})
}

// describeEnd returns the page's name for the last event of a session, or "" if the page should reconnect.
func describeEnd(e bridge.Event) string {
	if kicked, ok := e.(bridge.Kicked); ok && kicked.Debriefed {
		return "debriefed"
	}
	return notice.SessionEvent(e)
}

func endSession[E bridge.Event](ms *membership, ctx context.Context, e E) error { //nolint:revive // the signature of a method expression
	h, reason := ms.handler, describeEnd(e)
	if reason == "" {
		return errReconnect
	}
	if reason == endRevoked && h.server.isRevoked(ctx, h.signIn) {
		reason = endSignedOut
	}
	return h.end(reason)
}

func (ms *membership) sendRoom() error {
	if ms.waiting {
		return nil
	}
	return ms.send("room", ms.roomDoc())
}

func (ms *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	e.Room.Recording = ms.room.Recording // merged events can overtake Recording
	ms.room = e.Room
	return ms.sendRoom()
}

func (ms *membership) onEnding(_ context.Context, e bridge.Ending) error {
	ms.room.Ends = e.At
	return cmp.Or(ms.sendReceipt(), ms.send("ending", ms.roomDoc()))
}

func (ms *membership) onRecording(_ context.Context, e bridge.Recording) error {
	ms.room.Recording = e.On
	return ms.sendRoom()
}

func (ms *membership) onSessionMoved(_ context.Context, e bridge.SessionMoved) error {
	ms.setGroup(e.At.Group.ID)
	ms.self.Joined = e.At.Self.Joined
	moved := movedDoc{Title: e.Title}
	if isSameMeeting := e.Title == ""; isSameMeeting {
		moved.Chat, moved.Cleared = convert(e.At.Chat, chatOf), listCleared(e.At)
	}
	ms.results.sent = nil // the page has filed the new room's results under the previous room
	return cmp.Or(ms.sendReceipt(), ms.sendRoom(), ms.send("moved", moved))
}

func (ms *membership) onJoined(ctx context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	ms.members.Put(e.P.ID, member{e.P.Role, e.P.Shows, e.P.Dialect, isGuest(e.P), evidenceOf(e.P)})
	return ms.sendMember("member", ms.describeMember(ctx, e.P), false)
}

func (ms *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	switch {
	case ms.isMember(e.P.ID):
		return ms.onJoined(ctx, bridge.Joined{P: e.P})
	case e.P.ID != ms.self.ID || ms.waiting:
		return nil
	}
	was, live := ms.self, ms.describeLive()
	if ms.self = e.P; (was.Can ^ e.P.Can).Has(bridge.Subscribing) {
		ms.markChanged(slices.Collect(maps.Values(ms.down.streams))...)
	}
	err := ms.send("self", ms.describeSelf())
	if (e.P.Can &^ was.Can).Has(bridge.Admitting) {
		err = cmp.Or(err, ms.sendStandings(ctx))
	}
	if was.Name != e.P.Name && e.By != e.P.ID && e.P.Name != ms.chosenName {
		err = cmp.Or(err, ms.send("renamed", fields{"name": e.P.Name}))
	}
	if rule := ms.room.Microphones; rule.Disables(was) != rule.Disables(e.P) || live != ms.describeLive() {
		err = cmp.Or(err, ms.sendRoom())
	}
	return err
}

func (ms *membership) sendMember(kind string, d memberDoc, gone bool) error {
	d.Gone = gone
	return ms.sendShared(kind, d)
}

// sendShared sends a message that other clients receive too.
func (ms *membership) sendShared[D comparable](kind string, doc D) error {
	type key struct {
		kind string
		doc  D
	}
	frame, err := ms.session.EncodeOnce(key{kind, doc}, func() ([]byte, error) { return json.Marshal(message{kind, doc}) })
	if err != nil {
		return err
	}
	return ms.handler.conn.Write(frame)
}

func (ms *membership) onLeft(_ context.Context, e bridge.Left) error {
	if !ms.isMember(e.P.ID) {
		return nil
	}
	ms.members.Delete(e.P.ID)
	return ms.handler.conn.Write(encodeDeparture(e.P.ID))
}

func (ms *membership) onElsewhere(_ context.Context, e bridge.Elsewhere) error {
	return ms.sendMember("elsewhere", memberOf(e.P), e.Gone)
}

func (ms *membership) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID == ms.self.ID {
		return ms.startWaiting()
	}
	return ms.sendMember("knock", ms.describeKnock(ctx, e.P), e.Gone)
}

func (ms *membership) onAdmitted(ctx context.Context, _ bridge.Admitted) error {
	switch bridge.CodeOf(ms.session.Enter(ctx)) {
	case 0:
		return nil
	case bridge.RoomFull:
		return ms.handler.end("full")
	}
	return errReconnect
}

func (ms *membership) onEntered(ctx context.Context, e bridge.Entered) error {
	return ms.load(ctx, e.At, false)
}

func (ms *membership) onTalking(_ context.Context, e bridge.Talking) error {
	return ms.sendShared("activity", talkingDoc{e.ID, e.On})
}

func (ms *membership) onQuality(_ context.Context, e bridge.Quality) error {
	return ms.sendShared("activity", qualityDoc{e.ID, max(e.Score, 1)}) // in a memberDoc, 0 means unknown
}

func (ms *membership) onSaid(_ context.Context, e bridge.Said) error {
	d := chatOf(e)
	d.Earlier = ms.room.HidesEarlierChat && e.At.Before(ms.self.Joined)
	return ms.sendShared("chat", d)
}

func (ms *membership) onChatCleared(context.Context, bridge.ChatCleared) error {
	return ms.send("chatCleared", fields{})
}

func (ms *membership) onPublished(ctx context.Context, e bridge.Published) error {
	return ms.onPublicationChanged(ctx, bridge.PublicationChanged{Pub: e.Pub, By: e.Pub.Owner})
}

func (ms *membership) onPublicationChanged(_ context.Context, e bridge.PublicationChanged) error {
	switch {
	case ms.isMember(e.Pub.Owner):
		ms.updateSubscription(e.Pub)
	case e.Pub.Owner != ms.self.ID:
		return nil
	case e.By != ms.self.ID:
		if err := ms.reportMutes(e.Pub); err != nil {
			return err
		}
	}
	return ms.send("stream", ms.describeStream(e.Pub))
}

func (ms *membership) onUnpublished(_ context.Context, e bridge.Unpublished) error {
	if up := ms.uplinks[e.Pub.Source]; up != nil && up.pub.ID == e.Pub.ID {
		if err := ms.revokeUplink(up); err != nil {
			return err
		}
	}
	ms.removeSubscription(e.Pub.ID)
	return ms.send("stream", streamDoc{ID: e.Pub.ID, Gone: true})
}

// onPeerChanged makes the page replace a failed peer connection.
func (ms *membership) onPeerChanged(_ context.Context, e bridge.PeerChanged) error {
	if e.State != bridge.PeerFailed && e.State != bridge.PeerClosed {
		return nil
	}
	return ms.send("failed", fields{"peer": e.Peer, "downlink": ms.down.peer != nil && ms.down.peer.ID() == e.Peer})
}

func (ms *membership) onPeerStarved(_ context.Context, e bridge.PeerStarved) error {
	if !e.Paused {
		return nil
	}
	return ms.send("slow", nil)
}

func (ms *membership) onPeerAudio(_ context.Context, e bridge.PeerAudio) error {
	return ms.send("audio", fields{"fault": e.Faults.String()})
}
