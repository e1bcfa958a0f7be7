package ahoy

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// membership is the state of a client that has joined a conference.
type membership struct {
	handler *connHandler
	session *bridge.Session
	room    bridge.Info // the latest known room state
	me      *member

	participants   *bridge.Roster[bridge.ParticipantID, member] // all participants, including this client
	streams        map[bridge.PublicationID]*member             // the member that shows each publication
	peers          map[bridge.PeerID]peerOwner                  // this client's peer connections
	receivers      map[string]*receiver                         // subscriptions, by memberID
	publisher      publisher                                    // the client's own stream
	lastFailure    time.Time                                    // when the last failure note was sent
	initialMembers []*member                                    // the members at the time of the join, in order

	notices notice.Feed
	markers notice.Markers
}

// A peerOwner handles the events of a peer connection. It is the publisher or a receiver.
type peerOwner interface {
	onStateChange(ctx context.Context, p bridge.PeerID, s bridge.PeerState) error
	onTrack(ctx context.Context, e bridge.PeerTrack) error
}

func newMembership(h *connHandler, session *bridge.Session, at bridge.Snapshot) *membership {
	ms := &membership{
		handler: h, session: session, room: at.Room,
		participants: bridge.NewRoster[bridge.ParticipantID](session, (*member).equal),
		streams:      map[bridge.PublicationID]*member{},
		peers:        map[bridge.PeerID]peerOwner{},
		receivers:    map[string]*receiver{},
	}
	ms.publisher.membership, ms.publisher.queue.conn = ms, h.conn
	ms.initialMembers = ms.loadSnapshot(at)
	ms.addMember(at.Self)
	ms.me = ms.participants.Edit(at.Self.ID)
	ms.notices.SendsAudio = ms.publisher.sharesAudio
	ms.notices.Attach(h.conn, session, at, ms.showNotice)
	session.At = bridge.Snapshot{Room: at.Room, Self: at.Self} // release the rest of the snapshot
	return ms
}

// buildJoinResponse returns the response to the join (PROTOCOL.md 4.2).
func (ms *membership) buildJoinResponse() *joinResponse {
	r := &joinResponse{
		RemainingSeconds: secondsLeft(ms.room, time.Now()),
		Locked:           ms.room.Locked,
		ConferenceID:     string(ms.room.ID),
		ConferenceName:   conferenceName(ms.room, ms.handler.hasPassword),
		Description:      ms.room.About,
		SpeakerID:        ms.me.id(),
		MemberID:         ms.me.id(),
		Moderator:        ms.me.moderates(),
		Speaker:          maySpeak(ms.me.info().Can),
		WebRTC:           true,
		Members:          make([]memberDoc, 0, len(ms.initialMembers)),
		ICEServers:       ms.iceServers(),
	}
	if m := ms.participants.Get(ms.room.Speaker); m != nil {
		r.SpeakerID = m.id()
	}
	for _, m := range ms.initialMembers {
		r.Members = append(r.Members, ms.memberObject(m, m.lastSent))
	}
	ms.initialMembers = nil
	return r
}

func (ms *membership) iceServers() (all []iceServer) {
	if ms.handler.conn.Env.ICE == nil {
		return nil
	}
	for _, s := range ms.handler.conn.Env.ICE() {
		for _, u := range s.URLs {
			all = append(all, iceServer{URLs: u, URL: u, Username: s.Username, Credential: s.Credential})
		}
	}
	return all
}

// openPeer opens a peer connection whose events go to p.
func (ms *membership) openPeer(ctx context.Context, p peerOwner, o bridge.PeerOptions) (bridge.Peer, error) {
	peer, err := ms.session.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	ms.peers[peer.ID()] = p
	return peer, nil
}

// closePeer closes a peer connection. p may be nil.
func (ms *membership) closePeer(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(ms.peers, p.ID())
	if err := p.Close(); err != nil {
		ms.handler.conn.Log.Debug("could not close a peer connection", "peer", p.ID(), "err", err)
	}
}

// closePeers closes all peer connections and cancels all pending messages.
func (ms *membership) closePeers() {
	ms.publisher.end()
	for _, r := range ms.receivers {
		r.end()
	}
	for _, m := range ms.participants.All() {
		m.cancelPending()
	}
	for _, m := range ms.streams {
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
