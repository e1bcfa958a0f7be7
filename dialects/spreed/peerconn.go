package spreed

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// negotiationState is the offer/answer state of a peerConn.
type negotiationState uint8

const (
	stateRinging    negotiationState = iota // the client has offered; the callee has not accepted yet
	stateOffered                            // the server has offered; the client has not answered yet
	stateNegotiated                         // offer and answer have been exchanged
)

// peerConn is the client's peer connection with one other participant. On it the client receives that
// participant's stream and sends its own, which is the same on every connection (PROTOCOL.md 14.1).
type peerConn struct {
	remote              *member
	peer                bridge.Peer // nil in stateRinging
	state               negotiationState
	stream              bridge.PublicationID // sent to the client; zero if there is none yet
	offer               string               // the client's offer, in stateRinging
	serverOffered       bool                 // the server made the offer
	roomCodec           bool                 // the client sends in a codec of the room that is not the default
	video               string               // the video codec that the client should send
	onlyVideo           bool                 // no other video codec is negotiated
	noticed             *presentation        // the presentation about which the member got a private notice; may be nil
	origin              string               // session id in the client's SDP; unchanged when it renegotiates
	conference          string
	early               []bridge.Candidate // received in stateRinging
	connected           bool
	awaitsBye           bool                   // see awaitBye
	open                bool                   // the data channel is open
	receiving           bool                   // the client sends media on this connection
	screen              string                 // token of the screen that the remote Spreed client announced last
	pendingAnnouncement []byte                 // that announcement, stored until the data channel opens
	announced           []bridge.PublicationID // the announced screens of a member of another dialect
	stop                func()                 // cancels the timer
	queue               *dialects.DataQueue    // outgoing data channel messages
	sentChat            []channelMessage       // the latest private messages on the data channel
}

// maxEarly is the maximum number of ICE candidates buffered for a peerConn that has no peer yet.
const maxEarly = 32

// calls holds a client's peer connections in one room.
type calls struct {
	meeting     *meeting
	conns       map[bridge.ParticipantID]*peerConn
	order       []*peerConn // the values of conns, oldest first
	up          upload
	conference  string // conference id in a room with manual calls; empty if there is none
	tried       map[bridge.ParticipantID]int
	rung        bool
	moving      bool // a move is ending a call
	interrupted bool // a move has ended the last call; see callBack
	flow        *dialects.DataFlow
	idle        func() // cancels the timer of watchIdle

	introduced     []string               // the Ids that parties have added to the manual call; see isIntruder
	waitingCallers []bridge.ParticipantID // see offerInMeeting

	screenCodec     string // the video codec that the client sends; see selectCodecs
	videoKnown      bool   // screenCodec comes from the client's SDP
	slides, youTube presentation
}

func (cs *calls) log() *slog.Logger { return cs.handler().conn.Log }

func newCalls(m *meeting) calls {
	return calls{
		meeting: m, conns: map[bridge.ParticipantID]*peerConn{}, tried: map[bridge.ParticipantID]int{},
		up: newUpload(m), idle: func() {}, flow: new(dialects.DataFlow), screenCodec: defaultVideo,
	}
}

func (cs *calls) handler() *connHandler { return cs.meeting.handler }

// anyConnected reports whether any peer connection is connected.
func (cs *calls) anyConnected() bool {
	return slices.ContainsFunc(cs.order, func(l *peerConn) bool { return l.connected })
}

// byPeerID returns the peerConn that owns a peer, or nil.
func (cs *calls) byPeerID(id bridge.PeerID) *peerConn {
	for _, l := range cs.order {
		if l.peer != nil && l.peer.ID() == id {
			return l
		}
	}
	return nil
}

// add creates a peerConn. It replaces an existing one with the same participant.
func (cs *calls) add(ctx context.Context, m *member, state negotiationState, conference string) *peerConn {
	if old := cs.conns[m.ID]; old != nil {
		cs.remove(ctx, old)
	}
	cs.interrupted = false
	if len(cs.conns) == 0 && !cs.meeting.held.dialled {
		cs.meeting.held.peers = nil // a new conversation, into which the held calls must not return
	}
	l := &peerConn{remote: cs.meeting.pinMember(m), state: state, conference: conference, stop: func() {}}
	l.queue = cs.flow.NewQueue(func(ctx context.Context, _ error) error { return cs.handleFailure(ctx, l, "failed") })
	cs.conns[m.ID] = l
	cs.order = append(cs.order, l)
	return l
}

// remove closes a peerConn and moves the upload to another one.
func (cs *calls) remove(ctx context.Context, l *peerConn) {
	l.stop()
	l.queue.Close()
	l.connected, l.receiving = false, false
	if cs.conns[l.remote.ID] == l {
		delete(cs.conns, l.remote.ID)
	}
	cs.order = slices.DeleteFunc(cs.order, func(o *peerConn) bool { return o == l })
	cs.introduced = slices.DeleteFunc(cs.introduced, func(id string) bool { return id == l.remote.id || len(cs.order) == 0 })
	cs.up.chooseSource(ctx)
	cs.meeting.syncAudience(ctx)
	if l.peer != nil {
		if err := l.peer.Close(); err != nil {
			cs.log().Debug("could not close peer connection", "peer", l.peer.ID(), "err", err)
		}
	}
	if len(cs.order) < 2 {
		cs.conference = "" // the client also discards the conference id (PROTOCOL.md 12.1)
	}
}

// close closes all peer connections. Only a manual call gets a Bye: a client ends the calls of a Conference room itself.
func (cs *calls) close(ctx context.Context) {
	cs.idle()
	cs.flow.Stop()
	for _, l := range slices.Clone(cs.order) {
		cs.remove(ctx, l)
		if !cs.meeting.key.automatic() && l.state == stateNegotiated {
			_ = cs.sendBye(l.remote, "") // the read loop detects a closed socket
		}
	}
}

// createPeer creates the peer of l and selects the streams that it sends and receives.
func (cs *calls) createPeer(ctx context.Context, l *peerConn) error {
	camera, publishes := cs.meeting.camera(l.remote.ID)
	o := bridge.PeerOptions{
		Codecs: cs.selectCodecs(l), Placeholder: true, NoCameraIcon: true, DetectMute: true, MaxBitrate: cs.meeting.room.MaxBitrate,
		ClaimedOnly: true, ReduceVideo: true, ForAudio: publishes && camera.Audio != bridge.Absent,
	}
	if l.state == stateOffered {
		o.Channels = []string{wire.Channel}
	}
	peer, err := cs.meeting.session.Connect(ctx, o)
	if err != nil {
		return err
	}
	l.peer = peer
	if publishes {
		l.stream = camera.ID
	}
	err = peer.Send(l.stream, l.remote.sendOptions())
	if bridge.CodeOf(err) == bridge.NotFound { // the stream was just unpublished
		l.stream = bridge.PublicationID{}
		err = peer.Send(l.stream, l.remote.sendOptions())
	}
	if err != nil && bridge.CodeOf(err) != bridge.Forbidden { // a client that may not receive may still send
		return err
	}
	cs.up.prepare(l)
	return nil
}

// sendAnswer answers the client's offer on behalf of the remote member (PROTOCOL.md 15.1).
func (cs *calls) sendAnswer(ctx context.Context, l *peerConn) error {
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if l.peer == nil {
		if err := cs.createPeer(ctx, l); err != nil {
			return cs.abortSetup(ctx, l, "failed", err)
		}
	}
	sdp, err := l.peer.Answer(ctx, bridge.SDP(l.offer))
	if err != nil {
		return cs.abortSetup(ctx, l, "error", err)
	}
	l.state, l.origin, l.offer = stateNegotiated, origin(l.offer), ""
	for _, c := range l.early {
		cs.addCandidate(ctx, l, c)
	}
	l.early = nil
	cs.up.chooseSource(ctx)
	doc := wire.Answer{To: cs.handler().id, Type: wire.TypeAnswer, Answer: toObject(wire.Description{Type: "answer", SDP: string(sdp)})}
	if err := cs.meeting.unicast(l.remote, doc); err != nil {
		return err
	}
	cs.meeting.syncAudience(ctx)
	return cs.extendCall(ctx)
}

// sendOffer calls the client on behalf of a member (PROTOCOL.md 15.3).
func (cs *calls) sendOffer(ctx context.Context, m *member, conference string) error {
	l := cs.add(ctx, m, stateOffered, conference)
	l.serverOffered = true
	short, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := cs.createPeer(short, l); err != nil {
		return cs.abortSetup(ctx, l, "", err)
	}
	sdp, err := l.peer.Offer(short)
	if err != nil {
		return cs.abortSetup(ctx, l, "", err)
	}
	if cs.meeting.key.automatic() && conference != "" {
		// The client may have discarded the conference id (PROTOCOL.md 14.6).
		if err := cs.sendConference(ctx); err != nil {
			return err
		}
	}
	l.stop = cs.handler().after(answerTime, func(ctx context.Context) error {
		return cs.handleFailure(ctx, l, "pickuptimeout")
	})
	return cs.meeting.unicast(m, wire.Offer{To: cs.handler().id, Type: wire.TypeOffer, Offer: toObject(wire.Description{
		Type: "offer", SDP: string(sdp), Conference: conference,
	})})
}

// abortSetup removes a peerConn that could not be set up. If the client made the offer, it receives a Bye from the
// remote member.
func (cs *calls) abortSetup(ctx context.Context, l *peerConn, reason string, err error) error {
	cs.log().Debug("call setup failed", "participant", l.remote.ID, "code", bridge.CodeOf(err), "err", err)
	offered := l.state != stateOffered
	cs.remove(ctx, l)
	if !offered {
		return nil
	}
	return cs.sendBye(l.remote, reason)
}

// hangUp ends the call with a member, if there is one, and sends the client a Bye. The payload of Bye is always an
// object (PROTOCOL.md 5.12).
func (cs *calls) hangUp(ctx context.Context, m *member, reason string) error {
	delete(cs.tried, m.ID)
	l := cs.conns[m.ID]
	if l == nil {
		return nil
	}
	cs.remove(ctx, l)
	return cs.sendBye(m, reason)
}

func (cs *calls) sendBye(m *member, reason string) error {
	cs.meeting.endDirectCall(m)
	return cs.meeting.unicast(m, wire.Bye{To: cs.handler().id, Type: wire.TypeBye, Bye: toObject(wire.Reason{Reason: reason})})
}

// handleFailure removes a failed peerConn and redials after a delay (PROTOCOL.md 14.6).
func (cs *calls) handleFailure(ctx context.Context, l *peerConn, reason string) error {
	if cs.conns[l.remote.ID] != l {
		return nil
	}
	ours := l.serverOffered
	cs.remove(ctx, l)
	if err := cs.sendBye(l.remote, ""); err != nil {
		return err
	}
	if !cs.meeting.key.automatic() {
		return cs.forwardBye(ctx, l.remote, toObject(wire.Reason{Reason: reason}))
	}
	return cs.redial(l.remote, ours && l.conference != "")
}

// redial sets up a call again with exponential backoff. If ours is true, the server makes the offer. After
// maxRedials attempts it stops until a participant joins or leaves.
func (cs *calls) redial(m *member, ours bool) error {
	tried := cs.tried[m.ID]
	if tried >= maxRedials {
		return nil
	}
	cs.tried[m.ID]++
	m = cs.meeting.pinMember(m)
	wait := min(maxRedialDelay, firstRedialDelay<<min(tried, 8))
	cs.handler().after(wait, func(ctx context.Context) error {
		if cs.handler().meeting != cs.meeting || cs.meeting.members.Get(m.ID) != m || cs.conns[m.ID] != nil {
			return nil
		}
		if ours && !m.virtual() {
			return cs.sendOffer(ctx, m, cs.meeting.key.String())
		}
		return cs.sendConference(ctx)
	})
	return nil
}

// replaceCall replaces a call that needs renegotiation, because clients hang up on a second offer (PROTOCOL.md
// 14.5).
func (cs *calls) replaceCall(ctx context.Context, l *peerConn) error {
	if l == nil || l.state != stateNegotiated || !cs.meeting.key.automatic() {
		return nil
	}
	cs.remove(ctx, l)
	if err := cs.sendBye(l.remote, ""); err != nil {
		return err
	}
	if l.serverOffered && !l.remote.virtual() {
		return cs.sendOffer(ctx, l.remote, cs.meeting.key.String())
	}
	return cs.sendConference(ctx)
}

// switchStream replaces the stream that is sent to the client on the connection with a member.
func (cs *calls) switchStream(m *member, p bridge.Publication) error {
	l := cs.conns[m.ID]
	if l == nil || l.peer == nil || l.stream == p.ID {
		return nil
	}
	if now, ok := cs.meeting.camera(m.ID); !ok || now.ID != p.ID {
		return nil
	}
	_ = cs.handler().ignoreRefusal(l.peer.Drop(l.stream)) // the stream may already be unpublished
	l.stream = p.ID
	return cs.handler().ignoreRefusal(l.peer.Send(p.ID, m.sendOptions()))
}

// attach resumes the calls after a reconnect. Connected calls continue. Calls that are still negotiating, or whose
// member has left, are ended.
func (cs *calls) attach(ctx context.Context) error {
	cs.idle, cs.rung = func() {}, false
	cs.up.attach(ctx)
	if err := cs.endLostCalls(); err != nil {
		return err
	}
	for _, l := range slices.Clone(cs.order) {
		l.stop = func() {}
		m := cs.meeting.members.Get(l.remote.ID)
		if m == nil || l.state != stateNegotiated || !l.connected {
			if err := cs.dropStale(ctx, l, m); err != nil {
				return err
			}
			continue
		}
		l.remote = cs.meeting.pinMember(m)
		if p, ok := cs.meeting.camera(m.ID); ok {
			if err := cs.switchStream(m, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropStale ends a call that did not survive the reconnect; m is nil if its member has left. If another Spreed
// client was the caller, the server calls again on its behalf: that client's own connection is still up, so it
// will not redial.
func (cs *calls) dropStale(ctx context.Context, l *peerConn, m *member) error {
	cs.remove(ctx, l)
	if err := cs.sendBye(l.remote, ""); err != nil {
		return err
	}
	spreedCalled := m != nil && !m.virtual() && l.serverOffered && l.conference != ""
	if !spreedCalled || !cs.meeting.key.automatic() {
		return nil
	}
	return cs.redial(m, true)
}

// origin returns the session id of the o= line, which identifies a peer connection across its
// offers (RFC 8866, 5.2).
func origin(sdp string) string {
	for line := range strings.Lines(sdp) {
		if rest, ok := strings.CutPrefix(line, "o="); ok {
			if f := strings.Fields(rest); len(f) > 1 {
				return strings.Clone(f[1]) // a substring would keep the SDP alive
			}
		}
	}
	return ""
}

// candidateTimeout bounds the time to add one ICE candidate.
const candidateTimeout = time.Second

func (cs *calls) addCandidate(ctx context.Context, l *peerConn, c bridge.Candidate) {
	if l.peer == nil {
		if err := cs.checkPending(len(c.Text) + len(c.Mid)); err != nil {
			_ = cs.handler().reportFailure(err) // the read loop detects a closed socket
		} else if len(l.early) < maxEarly {
			c.Text = strings.Clone(c.Text)
			l.early = append(l.early, c)
		} else {
			cs.handler().conn.Refused()
		}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, candidateTimeout)
	defer cancel()
	_ = cs.handler().ignoreRefusal(l.peer.AddCandidate(ctx, c))
}
