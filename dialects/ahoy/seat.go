package ahoy

import (
	"context"
	"time"

	"dragoman/bridge"
)

// seat is one membership.
type seat struct {
	s       *speaker
	session *bridge.Session
	room    bridge.Info // as it was told last
	me      *member

	people      map[bridge.ParticipantID]*member // oneself included
	streams     map[bridge.PublicationID]*member // who shares what
	peers       map[bridge.PeerID]peerOwner      // connections of this client
	receivers   map[string]*receiver             // what it receives, by memberID
	publisher   publisher                        // what it sends
	lastFailure time.Time                        // of the last note about a failure
	at          []*member                        // who was there at the join, in order
}

// A peerOwner gets the events of a peer connection: the publisher or a receiver.
type peerOwner interface {
	changed(ctx context.Context, p bridge.PeerID, s bridge.PeerState) error
	track(ctx context.Context, e bridge.PeerTrack) error
}

func newSeat(s *speaker, session *bridge.Session, at bridge.Snapshot) *seat {
	t := &seat{
		s: s, session: session, room: at.Room,
		people:    map[bridge.ParticipantID]*member{},
		streams:   map[bridge.PublicationID]*member{},
		peers:     map[bridge.PeerID]peerOwner{},
		receivers: map[string]*receiver{},
	}
	t.publisher.t, t.publisher.exchange.c = t, s.c
	t.at = t.load(at)
	t.me = t.addMember(at.Self)
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // nobody needs the rest again
	return t
}

// conferenceName returns the name that members see. The screen extension joins by it
// (PROTOCOL.md 4.2), so an unlisted room, which cannot be found by its title, shows its id.
func conferenceName(room bridge.Info) string {
	if room.Title == "" || room.Unlisted {
		return string(room.ID)
	}
	return room.Title
}

// joined is the response to the join (PROTOCOL.md 4.2).
func (t *seat) joined() *joinResponse {
	r := &joinResponse{
		RemainingSeconds: secondsLeft(t.room, time.Now()),
		Locked:           t.room.Locked,
		ConferenceID:     string(t.room.ID),
		ConferenceName:   conferenceName(t.room),
		Description:      t.room.About,
		SpeakerID:        t.me.id(),
		MemberID:         t.me.id(),
		Moderator:        t.me.moderates(),
		Speaker:          maySpeak(t.me.who().Can),
		WebRTC:           true,
		Members:          []memberDoc{},
		ICEServers:       t.iceServers(),
	}
	if m := t.people[t.room.Speaker]; m != nil {
		r.SpeakerID = m.id()
	}
	for _, m := range t.at {
		m.told = m.stream.media()
		r.Members = append(r.Members, t.doc(m, m.told))
	}
	t.at = nil
	return r
}

func (t *seat) iceServers() (all []iceServer) {
	if t.s.c.Env.ICE == nil {
		return nil
	}
	for _, s := range t.s.c.Env.ICE() {
		for _, u := range s.URLs {
			all = append(all, iceServer{URLs: u, URL: u, Username: s.Username, Credential: s.Credential})
		}
	}
	return all
}

// welcome sends the notes that follow the response to a join.
func (t *seat) welcome(context.Context) error {
	if t.room.Recording {
		return t.note(t.me, "This conference is being recorded")
	}
	return nil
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

// closePeers closes all peer connections and cancels all pending messages.
func (t *seat) closePeers() {
	t.publisher.end()
	for _, r := range t.receivers {
		r.end()
	}
	for _, m := range t.people {
		m.forget()
	}
	for _, m := range t.streams {
		m.forget()
	}
}

// forget cancels the pending messages about a member.
func (m *member) forget() {
	if m.pending != nil {
		m.pending()
		m.pending = nil
	}
	if m.unnamed != nil {
		m.unnamed()
		m.unnamed = nil
	}
}
