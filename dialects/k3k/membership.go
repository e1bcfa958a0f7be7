package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// membership is the state of a client in a room.
type membership struct {
	s        *connHandler
	session  *bridge.Session
	room     bridge.Info // as last sent to the client
	sentInfo roomInfoDoc // the last room_info
	meeting  *eventInfo  // the room's stored event, or nil
	me       *member
	members  map[bridge.ParticipantID]*member        // the other participants
	order    []*member                               // the values of members, oldest first
	owners   map[bridge.PublicationID]*member        // the owner of each stream of other participants
	pending  map[bridge.ParticipantID]*pendingMember // participants who are not announced yet

	queue         *queue
	offers        uint                         // number of offers created
	offered       sessionKey                   // the last announced session, until the client subscribes to it
	prompt        bool                         // the client subscribed to the previous announcement
	peers         map[bridge.PeerID]peerOwner  // the client's peer connections
	publications  map[sessionType]*publication // media sessions that the client sends
	subscriptions map[sessionKey]*subscription // media sessions that the client receives
	focus         focus
	timer         *timer // nil if the room has no timer
	poll          *poll
	breakout      breakoutView
	noticeSender  bridge.ParticipantID // zero until the first notice

	notices notice.Feed
	markers notice.Markers
}

// A peerOwner handles the events of a peer connection. It is a publication or a subscription.
type peerOwner interface {
	onState(ctx context.Context, s bridge.PeerState) error
	onTrack(ctx context.Context, e bridge.PeerTrack) error
}

func newMembership(ctx context.Context, s *connHandler, session *bridge.Session, at bridge.Snapshot) (*membership, error) {
	t := &membership{
		s: s, session: session, room: at.Room, me: newMember(at.Self),
		members:       map[bridge.ParticipantID]*member{},
		owners:        map[bridge.PublicationID]*member{},
		pending:       map[bridge.ParticipantID]*pendingMember{},
		queue:         &queue{after: s.c.After, unpaced: s.modern},
		peers:         map[bridge.PeerID]peerOwner{},
		publications:  map[sessionType]*publication{},
		subscriptions: map[sessionKey]*subscription{},
		breakout:      breakoutView{shown: at.Self.Shows.Has(bridge.ShowsBreakouts)},
	}
	t.queue.urgent = t.urgentSessions
	var err error
	t.meeting, err = s.d.meetingOf(ctx, at.Room.ID)
	if err != nil {
		return nil, err
	}
	for _, p := range at.Participants {
		// Both times come from the room's clock, which may differ from this node's.
		ago := at.Self.Joined.Sub(p.Joined)
		switch {
		case p.Kind.Hidden():
		case awaitsName(p, ago):
			t.addPending(p, ago)
		default:
			t.addMember(newMember(p))
		}
	}
	for _, p := range at.Publications {
		if m := t.findMember(p.Owner); m != nil {
			m.putStream(p)
			t.owners[p.ID] = m
		}
	}
	for _, d := range at.Docs {
		t.loadDoc(d)
	}
	t.notices.Attach(s.c, session, at, t.showNotice)
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // release the rest of the snapshot
	return t, nil
}

func (t *membership) addMember(m *member) {
	t.members[m.info().ID] = m
	t.order = append(t.order, m)
	if m.talking {
		t.focus.start(m.info().ID)
	}
}

// sendJoinSuccess sends join_success. A paced client gets at most one unmuted media session in it, and the
// announcements of the others are queued (PROTOCOL.md 13.1).
func (t *membership) sendJoinSuccess(ctx context.Context, at bridge.Snapshot) error {
	waiting := t.announceFirst()
	if err := t.s.send(nsControl, "join_success", t.buildJoinSuccess(at)); err != nil {
		return err
	}
	if err := t.sendRoomInfo(); err != nil {
		return err
	}
	for _, k := range waiting {
		if err := t.announce(ctx, t.members[k.who], k.sort); err != nil {
			return err
		}
	}
	return t.sendFocus()
}

// announceFirst marks the media sessions of join_success as announced, and returns the others.
func (t *membership) announceFirst() (others []sessionKey) {
	keys := t.urgentSessions()
	for _, m := range t.order {
		for _, sort := range sessionTypes() {
			keys = append(keys, sessionKey{m.info().ID, sort})
		}
	}
	for _, k := range keys {
		m := t.members[k.who]
		if m == nil {
			continue
		}
		p, ok := m.stream(k.sort)
		switch state := mediaStateOf(p); {
		case !ok || m.announced[k.sort] == state:
		case state.muted():
			m.setAnnounced(k.sort, state)
		case t.queue.current == nil:
			m.setAnnounced(k.sort, state)
			t.queue.occupy(k, subscribeTime)
			t.expectSubscribe(k)
		default:
			others = append(others, k)
		}
	}
	return others
}

// urgentSessions returns the media sessions that are negotiated first: the client's own, and then those of the
// participants who are talking.
func (t *membership) urgentSessions() []sessionKey {
	keys := []sessionKey{{t.me.info().ID, camera}, {t.me.info().ID, screen}}
	for _, id := range t.focus.talking {
		keys = append(keys, sessionKey{id, camera})
	}
	return keys
}

// buildJoinSuccess returns the payload of join_success (PROTOCOL.md 7.4).
func (t *membership) buildJoinSuccess(at bridge.Snapshot) joinSuccess {
	j := joinSuccess{
		ID: t.me.info().ID, DisplayName: t.me.info().Name, AvatarURL: t.me.info().Avatar, Role: t.me.role(),
		ClosesAt: stampOrNil(t.room.Ends), Tariff: t.s.d.tariff(t.room), IsRoomOwner: t.me.isOwner(), EventInfo: t.meeting,
		Chat: t.chatState(at), Media: mediaDoc{IsPresenter: t.me.isPresenter()},
		Moderation: moderationDoc{RaiseHands: !t.room.NoHands},
		Timer:      t.timer.doc(), Polls: t.poll.doc(), Participants: []person{}, Recording: t.recordingState(),
	}
	if t.me.isModerator() {
		waiting := []person{}
		for _, p := range at.Knocking {
			d := person{ID: p.ID, Control: newMember(p).control(), Waiting: "waiting"}
			waiting = append(waiting, d)
		}
		j.Moderation.WaitingRoom, j.Moderation.Waiting = &t.room.WaitingRoom, &waiting
	}
	for _, m := range t.order {
		d := t.joinedPerson(m)
		if t.timer != nil && t.timer.Ready[m.info().ID.String()] {
			d.Timer = &readyDoc{true}
		}
		j.Participants = append(j.Participants, d)
	}
	j.Participants = append(j.Participants, t.departed(at)...)
	t.addBreakoutState(&j, at)
	return j
}

// departed returns the participants who have left (PROTOCOL.md 7.4). Clients look up the authors of the chat
// history in this list, so it includes authors that the room no longer stores.
func (t *membership) departed(at bridge.Snapshot) (all []person) {
	known := map[bridge.ParticipantID]bool{t.me.info().ID: true}
	for _, p := range at.Participants {
		known[p.ID] = true
	}
	add := func(p bridge.Participant, left time.Time) {
		if !known[p.ID] && !p.Kind.Hidden() {
			known[p.ID] = true
			d := person{ID: p.ID, Control: newMember(p).control(), Media: &mediaDoc{}}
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
func (t *membership) person(m *member) person {
	d := person{ID: m.info().ID, Control: m.control(), Media: &mediaDoc{IsPresenter: m.isPresenter()}, Recording: m.consent()}
	d.Media.Video, d.Media.Screen = m.announced[camera].doc(), m.announced[screen].doc()
	return d
}

// joinedPerson returns the wire object for a participant's first announcement. It adds the groups that the
// participant shares with the client (PROTOCOL.md 7.1).
func (t *membership) joinedPerson(m *member) person {
	d := t.person(m)
	if d.Control.Kind == kindUser {
		d.Chat = &groupsDoc{Groups: []string{}}
		mine := t.me.groups()
		for _, g := range m.groups() {
			if slices.Contains(mine, g) {
				d.Chat.Groups = append(d.Chat.Groups, g)
			}
		}
	}
	return d
}

// sendUpdate sends the current state of a participant.
func (t *membership) sendUpdate(m *member) error {
	return t.s.send(nsControl, "update", t.person(m))
}

// connect opens a peer connection whose events go to p.
func (t *membership) connect(ctx context.Context, p peerOwner, o bridge.PeerOptions) (bridge.Peer, error) {
	peer, err := t.session.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	t.peers[peer.ID()] = p
	return peer, nil
}

// disconnect closes a peer connection. It does nothing if p is nil.
func (t *membership) disconnect(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(t.peers, p.ID())
	if err := p.Close(); err != nil {
		t.s.c.Log.Debug("could not close peer connection", "peer", p.ID(), "err", err)
	}
}

// end closes all peer connections and cancels all timers. The room itself unpublishes the streams.
func (t *membership) end() {
	t.queue.stop()
	for _, p := range t.publications {
		p.stopReminder()
		t.disconnect(p.peer)
	}
	for _, s := range t.subscriptions {
		s.stopReminder()
		t.disconnect(s.peer)
	}
	for _, h := range t.pending {
		h.cancel()
	}
	t.timer.stop()
	t.poll.stop()
}

// offerTime is the timeout for creating or applying an SDP.
const offerTime = 10 * time.Second
