package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// seat is one membership.
type seat struct {
	s       *speaker
	session *bridge.Session
	room    bridge.Info // as it was told last
	meeting *eventInfo  // what the room was made for; nil: nothing that is stored
	me      *member
	members map[bridge.ParticipantID]*member // the others
	order   []*member                        // the same, oldest first
	owners  map[bridge.PublicationID]*member // of streams, oneself included
	held    map[bridge.ParticipantID]*held   // who is not told of yet

	queue         *queue
	offers        uint                        // how many were made
	offered       key                         // what was announced last, and is not asked for yet
	prompt        bool                        // the client asked for the one before
	peers         map[bridge.PeerID]peerOwner // connections of this client
	publications  map[sort]*publication       // what it sends
	subscriptions map[key]*subscription       // what it receives
	focus         focus
	timer         *timer // nil: none runs
	poll          *poll
	notifier      *member // the author of notices about failures; nil until the first
	server        *member // who says that the node restarts; nil: it does not
}

// A peerOwner gets the events of a peer connection: a publication or a subscription.
type peerOwner interface {
	changed(ctx context.Context, s bridge.PeerState) error
	track(ctx context.Context, e bridge.PeerTrack) error
}

func newSeat(ctx context.Context, s *speaker, session *bridge.Session, at bridge.Snapshot) (*seat, error) {
	t := &seat{
		s: s, session: session, room: at.Room, me: newMember(at.Self),
		members:       map[bridge.ParticipantID]*member{},
		owners:        map[bridge.PublicationID]*member{},
		held:          map[bridge.ParticipantID]*held{},
		queue:         &queue{after: s.c.After},
		peers:         map[bridge.PeerID]peerOwner{},
		publications:  map[sort]*publication{},
		subscriptions: map[key]*subscription{},
	}
	var err error
	t.meeting, err = s.d.meetingOf(ctx, at.Room.ID)
	if err != nil {
		return nil, err
	}
	for _, p := range at.Participants {
		// Both times are the room's, whose clock may not be this node's.
		ago := at.Self.Joined.Sub(p.Joined)
		switch {
		case p.Kind.Hidden():
		case nameless(p, ago):
			t.hold(p, ago)
		default:
			t.add(newMember(p))
		}
	}
	for _, p := range at.Publications {
		if m := t.known(p.Owner); m != nil {
			m.put(p)
			t.owners[p.ID] = m
		}
	}
	for _, d := range at.Docs {
		t.load(d)
	}
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // nobody needs the rest again
	return t, nil
}

func (t *seat) add(m *member) {
	t.members[m.who().ID] = m
	t.order = append(t.order, m)
	if m.talking {
		t.focus.start(m.who().ID)
	}
}

// welcome is the answer to the join, and what follows from it. At most one media
// session is in it; the others are announced one after another (PROTOCOL.md 13.1).
func (t *seat) welcome(ctx context.Context, at bridge.Snapshot) error {
	waiting := t.announceFirst()
	if err := t.s.say(nsControl, "join_success", t.joined(at)); err != nil {
		return err
	}
	for _, k := range waiting {
		if err := t.announce(ctx, k); err != nil {
			return err
		}
	}
	return t.tellFocus()
}

// announceFirst notes the first media session as told, and returns the others.
func (t *seat) announceFirst() (others []key) {
	for _, m := range t.order {
		for _, sort := range sorts() {
			p, ok := m.stream(sort)
			k := key{m.who().ID, sort}
			switch {
			case !ok:
			case t.queue.current == nil:
				m.note(sort, mediaStateOf(p))
				t.queue.occupy(k, subscribeTime)
				t.expect(m, sort)
			default:
				others = append(others, k)
			}
		}
	}
	return others
}

// joined is the fields of join_success (PROTOCOL.md 7.4).
func (t *seat) joined(at bridge.Snapshot) joinSuccess {
	j := joinSuccess{
		ID: t.me.who().ID, DisplayName: t.me.who().Name, AvatarURL: t.me.who().Avatar, Role: t.me.role(),
		ClosesAt: when(t.room.Ends), Tariff: t.s.d.tariff(t.room), IsRoomOwner: t.me.owns(), EventInfo: t.meeting,
		Chat: t.chatState(at), Media: mediaDoc{IsPresenter: t.me.presents()},
		Moderation: moderationDoc{RaiseHands: t.room.Hands},
		Timer:      t.timer.doc(), Polls: t.poll.doc(), Participants: []person{},
	}
	if t.me.moderates() {
		waiting := []person{}
		for _, p := range at.Knocking {
			d := person{ID: p.ID, Control: newMember(p).control(), Waiting: "waiting"}
			waiting = append(waiting, d)
		}
		j.Moderation.WaitingRoom, j.Moderation.Waiting = &t.room.WaitingRoom, &waiting
	}
	for _, m := range t.order {
		d := t.arrival(m)
		if t.timer != nil && t.timer.Ready[m.who().ID.String()] {
			d.Timer = &readyDoc{true}
		}
		j.Participants = append(j.Participants, d)
	}
	j.Participants = append(j.Participants, t.departed(at)...)
	return j
}

// departed returns the participants who have left (PROTOCOL.md 7.4). Clients look up the authors
// of the chat history there, so authors whom the room has forgotten are added.
func (t *seat) departed(at bridge.Snapshot) (all []person) {
	known := map[bridge.ParticipantID]bool{t.me.who().ID: true}
	for _, p := range at.Participants {
		known[p.ID] = true
	}
	add := func(p bridge.Participant, left time.Time) {
		if !known[p.ID] && !p.Kind.Hidden() {
			known[p.ID] = true
			d := person{ID: p.ID, Control: newMember(p).control(), Media: &mediaDoc{}}
			d.Control.LeftAt = when(left)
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

// person returns the object of a participant, as an update has it.
func (t *seat) person(m *member) person {
	d := person{ID: m.who().ID, Control: m.control(), Media: &mediaDoc{IsPresenter: m.presents()}}
	d.Media.Video, d.Media.Screen = m.told[camera].doc(), m.told[screen].doc()
	return d
}

// arrival is person for a participant's first announcement, with the groups that it shares with
// the client (PROTOCOL.md 7.1).
func (t *seat) arrival(m *member) person {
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

// update tells a participant anew.
func (t *seat) update(m *member) error {
	return t.s.say(nsControl, "update", t.person(m))
}

// connect opens a peer connection whose events go to p.
func (t *seat) connect(ctx context.Context, p peerOwner, o bridge.PeerOptions) (bridge.Peer, error) {
	peer, err := t.session.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	t.peers[peer.ID()] = p
	return peer, nil
}

// disconnect closes a connection; nil is none.
func (t *seat) disconnect(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(t.peers, p.ID())
	if err := p.Close(); err != nil {
		t.s.c.Log.Debug("close", "peer", p.ID(), "err", err)
	}
}

// end closes all peer connections and cancels all timers. The room ends the streams by itself.
func (t *seat) end() {
	t.queue.stop()
	for _, p := range t.publications {
		p.stopReminder()
		t.disconnect(p.peer)
	}
	for _, s := range t.subscriptions {
		s.stopReminder()
		t.disconnect(s.peer)
	}
	for _, h := range t.held {
		h.cancel()
	}
	t.timer.stop()
	t.poll.stop()
}

// offerTime bounds what a description may take to be made.
const offerTime = 10 * time.Second
