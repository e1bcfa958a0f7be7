package k3k

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// membership is the state of a client in a room.
type membership struct {
	handler   *connHandler
	session   *bridge.Session
	room      bridge.Info // as last sent to the client
	sentInfo  roomInfoDoc // the last room_info
	meeting   *eventInfo  // the room's stored event, or nil
	me        *member
	members   *bridge.Roster[bridge.ParticipantID, member] // the other participants
	announced *bridge.Roster[sessionKey, mediaState]       // the media sessions, as last sent to the client
	pending   map[bridge.ParticipantID]*pendingMember      // participants who are not announced yet

	queue         *queue
	offers        uint                         // number of offers created
	offered       sessionKey                   // the last announced session, until the client subscribes to it
	prompt        bool                         // the client subscribed to the previous announcement
	peers         map[bridge.PeerID]peerOwner  // the client's peer connections
	publications  map[sessionType]*publication // media sessions that the client sends
	subscriptions map[sessionKey]*subscription // media sessions that the client receives
	focus         focus
	activities    bridge.Activities
	handsReset    *issuedBy // the moderator who is lowering hands, perhaps also the client's; may be nil
	breakout      breakoutView
	consent       consentState
	targets       targetsView
	noticeSender  bridge.ParticipantID // zero until the first notice
	history       []bridge.Said        // the chat before the join, if the client loads it in pages

	notices notice.Feed
	markers notice.Markers
}

func (ms *membership) log() *slog.Logger { return ms.handler.conn.Log }

// A peerOwner handles the events of a peer connection. It is a publication or a subscription.
type peerOwner interface {
	onState(ctx context.Context, s bridge.PeerState) error
	onTrack(ctx context.Context, e bridge.PeerTrack) error
}

func newMembership(ctx context.Context, h *connHandler, session *bridge.Session, at bridge.Snapshot) (*membership, error) {
	ms := &membership{
		handler: h, session: session, room: at.Room, me: newMember(at.Self), activities: at.Activities,
		members:       bridge.NewRoster[bridge.ParticipantID](session, (*member).equal),
		announced:     bridge.NewRoster[sessionKey](session, bridge.EqualValues[mediaState]),
		pending:       map[bridge.ParticipantID]*pendingMember{},
		queue:         &queue{after: h.conn.After, unpaced: h.modern},
		peers:         map[bridge.PeerID]peerOwner{},
		publications:  map[sessionType]*publication{},
		subscriptions: map[sessionKey]*subscription{},
		breakout:      breakoutView{shown: at.Self.Shows.Has(bridge.ShowsBreakouts)},
		consent:       consentState{inRoom: at.Self.Consent},
	}
	ms.breakout.listed = bridge.NewRoster[bridge.ParticipantID](session, bridge.EqualValues[elsewhereLabel])
	if !ms.breakout.shown {
		session.SelectOtherRooms(bridge.OtherRoomsNever)
	}
	ms.queue.urgent = ms.urgentSessions
	if h.frontend.mayHave(sinceChatPages) {
		ms.history = at.Chat
	}
	var err error
	ms.meeting, err = h.server.meetingOf(ctx, at.Room.ID)
	if err != nil && bridge.CodeOf(err) != bridge.Unavailable { // the event is only displayed
		return nil, err
	}
	for _, p := range at.Participants {
		// Both times come from the room's clock, which may differ from this node's.
		ago := at.Self.Joined.Sub(p.Joined)
		switch {
		case p.Kind.Hidden():
		case awaitsName(p, ago):
			ms.addPending(p, ago)
		default:
			ms.addMember(newMember(p))
		}
	}
	for _, p := range at.Publications {
		ms.putStream(p)
	}
	for _, d := range at.Docs {
		ms.loadDoc(d)
	}
	ms.loadTargets(ctx, at)
	session.ConfirmAnswers()
	ms.notices.Attach(h.conn, session, at, ms.showNotice)
	ms.scheduleConsent(0)
	ms.remindOfConsent(at)
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // release the rest of the snapshot
	return ms, nil
}

func (ms *membership) addMember(m *member) {
	ms.members.Put(m.info().ID, *m)
	if m.talking {
		ms.focus.start(m.info().ID)
	}
}

// sendJoinSuccess sends join_success. A paced client gets at most one unmuted media session in it, and the
// announcements of the others are queued (PROTOCOL.md 13.1).
func (ms *membership) sendJoinSuccess(ctx context.Context, at bridge.Snapshot) error {
	var members []*member
	for _, p := range at.Participants {
		if m := ms.members.Get(p.ID); m != nil {
			members = append(members, m)
		}
	}
	waiting := ms.announceFirst(members)
	j := ms.buildJoinSuccess(at, members)
	if err := ms.addLiveKitState(ctx, &j); err != nil {
		return err
	}
	if err := ms.handler.addDetails(ctx, &j, ms.targets.links()); err != nil {
		ms.log().Warn("could not load the meeting's details", "err", err) // they are only displayed
	}
	payload, err := ms.encodeJoinSuccess(j)
	if err != nil {
		return err
	}
	if err := ms.handler.write(nsControl, time.Now(), payload); err != nil {
		return err
	}
	if ms.handler.frontend.mayLack(sincePresenterState) && ms.me.isPresenter() && !ms.me.isModerator() {
		if err := ms.handler.send(nsMedia, "presenter_granted", nil); err != nil {
			return err
		}
	}
	if err := ms.sendRoomInfo(); err != nil {
		return err
	}
	if err := ms.sendRedirect(); err != nil {
		return err
	}
	for _, k := range waiting {
		if err := ms.announce(ctx, ms.members.Get(k.who), k.sort); err != nil {
			return err
		}
	}
	return errors.Join(ms.sendFocus(), ms.repeatWaitingList(at.Knocking))
}

// repeatWaitingList announces the participants who wait although the waiting room is off. The web frontend then ignores
// the list in join_success.
func (ms *membership) repeatWaitingList(knocking []bridge.Participant) error {
	if ms.room.WaitingRoom || !ms.handler.modern || !ms.me.isModerator() {
		return nil
	}
	for _, p := range knocking {
		if err := ms.handler.send(nsModeration, "joined_waiting_room", person{ID: p.ID, Control: newMember(p).control()}); err != nil {
			return err
		}
	}
	return nil
}

// announceFirst marks the media sessions of join_success as announced, and returns the others.
func (ms *membership) announceFirst(members []*member) (others []sessionKey) {
	keys := ms.urgentSessions()
	for _, m := range members {
		for _, sort := range sessionTypes() {
			if len(m.streams) > 0 {
				keys = append(keys, sessionKey{m.info().ID, sort})
			}
		}
	}
	for _, k := range keys {
		m := ms.members.Get(k.who)
		if m == nil {
			continue
		}
		p, ok := m.stream(k.sort)
		switch state := mediaStateOf(p); {
		case !ok || ms.announced.Value(k) == state:
		case state.muted():
			ms.announced.Put(k, state)
		case ms.queue.current == nil:
			ms.announced.Put(k, state)
			ms.queue.occupy(k, subscribeTime)
			ms.expectSubscribe(k)
		default:
			others = append(others, k)
		}
	}
	return others
}

// urgentSessions returns the media sessions that are negotiated first: the client's own, and then those of the
// participants who are talking.
func (ms *membership) urgentSessions() []sessionKey {
	keys := []sessionKey{{ms.me.info().ID, camera}, {ms.me.info().ID, screen}}
	for _, id := range ms.focus.talking {
		keys = append(keys, sessionKey{id, camera})
	}
	return keys
}

// buildJoinSuccess returns the payload of join_success (PROTOCOL.md 7.4).
func (ms *membership) buildJoinSuccess(at bridge.Snapshot, members []*member) joinSuccess {
	j := joinSuccess{
		ID: ms.me.info().ID, DisplayName: ms.me.info().Name, AvatarURL: ms.me.avatarURL(), Role: ms.me.role(),
		ClosesAt: stampOrNil(ms.room.Ends), Tariff: ms.handler.server.tariffFor(ms.handler.frontend, ms.room), IsRoomOwner: ms.me.isOwner(), EventInfo: ms.meeting,
		Chat: ms.chatState(at), Media: mediaDoc{IsPresenter: ms.me.isPresenter()},
		Moderation: moderationDoc{RaiseHands: !ms.room.NoHands},
		Timer:      timerDocOf(ms.activities.Timer), Polls: pollDocOf(ms.activities.Poll),
		Participants: make([]person, 0, len(members)), Recording: ms.recordingState(),
	}
	if ms.me.isModerator() {
		waiting := []person{}
		for _, p := range at.Knocking {
			d := person{ID: p.ID, Control: newMember(p).control(), Waiting: "waiting"}
			waiting = append(waiting, d)
		}
		j.Moderation.WaitingRoom, j.Moderation.Waiting = &ms.room.WaitingRoom, &waiting
		if ms.handler.frontend.mayLack(sinceWaitingList) {
			j.Moderation.OldWaiting = waiting
		}
	}
	if ms.handler.frontend.mayHave(sinceSpeakers) {
		j.Media.Speakers, j.Media.ForceMute = ms.focus.speakers(), ms.forceMuteState()
	}
	for _, m := range members {
		d := ms.joinedPerson(m)
		if t := ms.activities.Timer; t != nil && t.Ready[m.info().ID] {
			d.Timer = &readyDoc{true}
		} else {
			d.key = ms.keyOf("", m)
		}
		j.Participants = append(j.Participants, d)
	}
	j.Participants = append(j.Participants, ms.departed(at)...)
	ms.addBreakoutState(&j, at)
	return j
}

// departed returns the participants who have left (PROTOCOL.md 7.4). Clients look up the authors of the chat
// history in this list, so it includes authors that the room no longer stores.
func (ms *membership) departed(at bridge.Snapshot) (all []person) {
	known := map[bridge.ParticipantID]bool{ms.me.info().ID: true}
	for _, p := range at.Participants {
		known[p.ID] = true
	}
	add := func(p bridge.Participant, left time.Time) {
		if !known[p.ID] && !p.Kind.Hidden() {
			known[p.ID] = true
			m := newMember(p)
			d := person{ID: p.ID, Control: m.control(), Media: &mediaDoc{}, key: personKey{who: m.interned, left: left.UnixNano()}}
			d.Control.LeftAt = stampOrNil(left)
			all = append(all, d)
		}
	}
	for _, d := range at.Gone {
		add(d.P, d.At)
	}
	for _, s := range at.Chat {
		if s.Name != "" {
			add(bridge.Participant{ID: s.From, Name: s.Name, Joined: s.At}, s.At)
		}
	}
	return all
}

// person returns the wire object of a participant for an update message.
func (ms *membership) person(m *member) person {
	d := person{ID: m.info().ID, Control: m.control(), Media: &mediaDoc{IsPresenter: m.isPresenter()}, Recording: m.consent()}
	d.Media.Video, d.Media.Screen = ms.announced.Value(sessionKey{d.ID, camera}).doc(), ms.announced.Value(sessionKey{d.ID, screen}).doc()
	return d
}

// joinedPerson returns the wire object for a participant's first announcement. It adds the groups that the
// participant shares with the client (PROTOCOL.md 7.1).
func (ms *membership) joinedPerson(m *member) person {
	d := ms.person(m)
	if d.Control.Kind == kindUser {
		d.Chat = &groupsDoc{Groups: []string{}}
		mine := ms.me.groups()
		for _, g := range m.groups() {
			if slices.Contains(mine, g) {
				d.Chat.Groups = append(d.Chat.Groups, g)
			}
		}
	}
	return d
}

// sendUpdate sends the current state of a participant.
func (ms *membership) sendUpdate(m *member) error {
	return ms.sendPerson("update", m, ms.person)
}

// connect opens a peer connection whose events go to p.
func (ms *membership) connect(ctx context.Context, p peerOwner, o bridge.PeerOptions) (bridge.Peer, error) {
	peer, err := ms.session.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	ms.peers[peer.ID()] = p
	return peer, nil
}

// disconnect closes a peer connection. It does nothing if p is nil.
func (ms *membership) disconnect(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(ms.peers, p.ID())
	if err := p.Close(); err != nil {
		ms.log().Debug("could not close peer connection", "peer", p.ID(), "err", err)
	}
}

// end closes all peer connections and cancels all timers. The room itself unpublishes the streams.
func (ms *membership) end() {
	ms.queue.stop()
	for _, p := range ms.publications {
		p.stopReminder()
		ms.disconnect(p.peer)
	}
	for _, s := range ms.subscriptions {
		s.stopReminder()
		ms.disconnect(s.peer)
	}
	for _, h := range ms.pending {
		h.cancel()
	}
}

// offerTime is the timeout for creating or applying an SDP.
const offerTime = 10 * time.Second
