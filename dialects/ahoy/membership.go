package ahoy

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// membership is the state of a client that has joined a conference.
type membership struct {
	s       *connHandler
	session *bridge.Session
	room    bridge.Info // the latest known room state
	me      *member

	participants   map[bridge.ParticipantID]*member // all participants, including this client
	streams        map[bridge.PublicationID]*member // the member that shows each publication
	peers          map[bridge.PeerID]peerOwner      // this client's peer connections
	receivers      map[string]*receiver             // subscriptions, by memberID
	publisher      publisher                        // the client's own stream
	lastFailure    time.Time                        // when the last failure note was sent
	initialMembers []*member                        // the members at the time of the join, in order

	notices notice.Feed
	markers notice.Markers
}

// A peerOwner handles the events of a peer connection. It is the publisher or a receiver.
type peerOwner interface {
	onStateChange(ctx context.Context, p bridge.PeerID, s bridge.PeerState) error
	onTrack(ctx context.Context, e bridge.PeerTrack) error
}

func newMembership(s *connHandler, session *bridge.Session, at bridge.Snapshot) *membership {
	t := &membership{
		s: s, session: session, room: at.Room,
		participants: map[bridge.ParticipantID]*member{},
		streams:      map[bridge.PublicationID]*member{},
		peers:        map[bridge.PeerID]peerOwner{},
		receivers:    map[string]*receiver{},
	}
	t.publisher.t, t.publisher.queue.c = t, s.c
	t.initialMembers = t.loadSnapshot(at)
	t.me = t.addMember(at.Self)
	t.notices.Attach(s.c, session, at, t.showNotice)
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // release the rest of the snapshot
	return t
}

// conferenceName returns the name that members see. The screen sharing extension joins by this name (PROTOCOL.md
// 4.2), so an unlisted room, which cannot be found by its title, shows its ID.
func conferenceName(room bridge.Info) string {
	if room.Title == "" || room.Unlisted {
		return string(room.ID)
	}
	return room.Title
}

// buildJoinResponse returns the response to the join (PROTOCOL.md 4.2).
func (t *membership) buildJoinResponse() *joinResponse {
	r := &joinResponse{
		RemainingSeconds: secondsLeft(t.room, time.Now()),
		Locked:           t.room.Locked,
		ConferenceID:     string(t.room.ID),
		ConferenceName:   conferenceName(t.room),
		Description:      t.room.About,
		SpeakerID:        t.me.id(),
		MemberID:         t.me.id(),
		Moderator:        t.me.moderates(),
		Speaker:          maySpeak(t.me.info().Can),
		WebRTC:           true,
		Members:          []memberDoc{},
		ICEServers:       t.iceServers(),
	}
	if m := t.participants[t.room.Speaker]; m != nil {
		r.SpeakerID = m.id()
	}
	for _, m := range t.initialMembers {
		m.lastSent = m.stream.media()
		r.Members = append(r.Members, t.memberObject(m, m.lastSent))
	}
	t.initialMembers = nil
	return r
}

func (t *membership) iceServers() (all []iceServer) {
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

// openPeer opens a peer connection whose events go to p.
func (t *membership) openPeer(ctx context.Context, p peerOwner, o bridge.PeerOptions) (bridge.Peer, error) {
	peer, err := t.session.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	t.peers[peer.ID()] = p
	return peer, nil
}

// closePeer closes a peer connection. p may be nil.
func (t *membership) closePeer(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(t.peers, p.ID())
	if err := p.Close(); err != nil {
		t.s.c.Log.Debug("could not close a peer connection", "peer", p.ID(), "err", err)
	}
}

// closePeers closes all peer connections and cancels all pending messages.
func (t *membership) closePeers() {
	t.publisher.end()
	for _, r := range t.receivers {
		r.end()
	}
	for _, m := range t.participants {
		m.cancelPending()
	}
	for _, m := range t.streams {
		m.cancelPending()
	}
}

// cancelPending cancels the pending messages about a member.
func (m *member) cancelPending() {
	if m.cancelIndication != nil {
		m.cancelIndication()
		m.cancelIndication = nil
	}
	if m.cancelNameWait != nil {
		m.cancelNameWait()
		m.cancelNameWait = nil
	}
}
