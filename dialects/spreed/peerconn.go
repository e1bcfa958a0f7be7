package spreed

import (
	"context"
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
	open                bool                 // the data channel is open
	receiving           bool                 // the client sends media on this connection
	spare               bridge.PublicationID // unannounced publication for the client's media while another connection is the source
	live                [2]bool              // whether packets arrive, indexed by bridge.Track
	screen              string               // token of the screen that the remote Spreed client announced last
	pendingAnnouncement []byte               // that announcement, stored until the data channel opens
	stop                func()               // cancels the timer
	queue               *dialects.DataQueue  // outgoing data channel messages
}

// maxEarly is the maximum number of ICE candidates buffered for a peerConn that has no peer yet.
const maxEarly = 32

// calls holds a client's peer connections in one room.
type calls struct {
	m           *meeting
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

	screenCodec     string // the video codec that the client sends; see selectCodecs
	videoKnown      bool   // screenCodec comes from the client's SDP
	slides, youTube presentation
}

func newCalls(m *meeting) calls {
	return calls{
		m: m, conns: map[bridge.ParticipantID]*peerConn{}, tried: map[bridge.ParticipantID]int{},
		up: newUpload(m), idle: func() {}, flow: new(dialects.DataFlow), screenCodec: defaultVideo,
	}
}

func (k *calls) s() *connHandler { return k.m.s }

// anyConnected reports whether any peer connection is connected.
func (k *calls) anyConnected() bool {
	return slices.ContainsFunc(k.order, func(l *peerConn) bool { return l.connected })
}

// byPeerID returns the peerConn that owns a peer, or nil.
func (k *calls) byPeerID(id bridge.PeerID) *peerConn {
	for _, l := range k.order {
		if l.peer != nil && l.peer.ID() == id {
			return l
		}
	}
	return nil
}

// add creates a peerConn. It replaces an existing one with the same participant.
func (k *calls) add(ctx context.Context, x *member, state negotiationState, conference string) *peerConn {
	if old := k.conns[x.ID]; old != nil {
		k.remove(ctx, old)
	}
	k.interrupted = false
	l := &peerConn{remote: x, state: state, conference: conference, stop: func() {}}
	l.queue = k.flow.NewQueue(func(ctx context.Context, _ error) error { return k.handleFailure(ctx, l, "failed") })
	k.conns[x.ID] = l
	k.order = append(k.order, l)
	return l
}

// remove closes a peerConn and moves the upload to another one.
func (k *calls) remove(ctx context.Context, l *peerConn) {
	l.stop()
	l.queue.Close()
	l.connected, l.receiving = false, false
	if k.conns[l.remote.ID] == l {
		delete(k.conns, l.remote.ID)
	}
	k.order = slices.DeleteFunc(k.order, func(o *peerConn) bool { return o == l })
	k.up.chooseSource(ctx)
	if l.peer != nil {
		if err := l.peer.Close(); err != nil {
			k.s().c.Log.Debug("could not close peer connection", "peer", l.peer.ID(), "err", err)
		}
	}
	if len(k.order) < 2 {
		k.conference = "" // the client also discards the conference id (PROTOCOL.md 12.1)
	}
}

// close closes all peer connections without sending Bye.
func (k *calls) close(ctx context.Context) {
	k.idle()
	k.flow.Stop()
	for _, l := range slices.Clone(k.order) {
		k.remove(ctx, l)
	}
}

// createPeer creates the peer of l and selects the streams that it sends and receives.
func (k *calls) createPeer(ctx context.Context, l *peerConn) error {
	o := bridge.PeerOptions{
		Codecs: k.selectCodecs(l), Placeholder: true, NoCameraIcon: true, DetectMute: true, MaxBitrate: k.m.room.MaxBitrate,
	}
	if l.state == stateOffered {
		o.Channels = []string{wire.Channel}
	}
	peer, err := k.m.session.Connect(ctx, o)
	if err != nil {
		return err
	}
	l.peer = peer
	if p, ok := k.m.camera(l.remote.ID); ok {
		l.stream = p.ID
	}
	// A participant's audio and video must be in one stream, or the client displays the participant twice.
	err = peer.Send(l.stream, bridge.SendOptions{Stream: l.remote.id})
	if bridge.CodeOf(err) == bridge.NotFound { // the stream was just unpublished
		l.stream = bridge.PublicationID{}
		err = peer.Send(l.stream, bridge.SendOptions{Stream: l.remote.id})
	}
	if err != nil && bridge.CodeOf(err) != bridge.Forbidden { // a client that may not receive may still send
		return err
	}
	k.up.prepare(ctx, l)
	return nil
}

// sendAnswer answers the client's offer on behalf of the remote member (PROTOCOL.md 15.1).
func (k *calls) sendAnswer(ctx context.Context, l *peerConn) error {
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if l.peer == nil {
		if err := k.createPeer(ctx, l); err != nil {
			return k.abortSetup(ctx, l, "failed", err)
		}
	}
	sdp, err := l.peer.Answer(ctx, bridge.SDP(l.offer))
	if err != nil {
		return k.abortSetup(ctx, l, "error", err)
	}
	l.state, l.origin, l.offer = stateNegotiated, origin(l.offer), ""
	for _, c := range l.early {
		k.addCandidate(ctx, l, c)
	}
	l.early = nil
	k.up.chooseSource(ctx)
	doc := wire.Answer{To: k.s().id, Type: wire.TypeAnswer, Answer: toObject(wire.Description{Type: "answer", SDP: string(sdp)})}
	if err := k.m.unicast(l.remote, doc); err != nil {
		return err
	}
	return k.extendCall(ctx)
}

// sendOffer calls the client on behalf of a member (PROTOCOL.md 15.3).
func (k *calls) sendOffer(ctx context.Context, x *member, conference string) error {
	l := k.add(ctx, x, stateOffered, conference)
	l.serverOffered = true
	short, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := k.createPeer(short, l); err != nil {
		return k.abortSetup(ctx, l, "", err)
	}
	sdp, err := l.peer.Offer(short)
	if err != nil {
		return k.abortSetup(ctx, l, "", err)
	}
	if k.m.key.automatic() && conference != "" {
		// The client may have discarded the conference id (PROTOCOL.md 14.6).
		if err := k.sendConference(ctx); err != nil {
			return err
		}
	}
	l.stop = k.s().after(answerTime, func(ctx context.Context) error {
		return k.handleFailure(ctx, l, "pickuptimeout")
	})
	return k.m.unicast(x, wire.Offer{To: k.s().id, Type: wire.TypeOffer, Offer: toObject(wire.Description{
		Type: "offer", SDP: string(sdp), Conference: conference,
	})})
}

// abortSetup removes a peerConn that could not be set up. If the client made the offer, it receives a Bye from the
// remote member.
func (k *calls) abortSetup(ctx context.Context, l *peerConn, reason string, err error) error {
	k.s().c.Log.Debug("call setup failed", "participant", l.remote.ID, "code", bridge.CodeOf(err), "err", err)
	offered := l.state != stateOffered
	k.remove(ctx, l)
	if !offered {
		return nil
	}
	return k.sendBye(l.remote, reason)
}

// hangUp ends the call with a member, if there is one, and sends the client a Bye. The payload of Bye is always an
// object (PROTOCOL.md 5.12).
func (k *calls) hangUp(ctx context.Context, x *member, reason string) error {
	delete(k.tried, x.ID)
	l := k.conns[x.ID]
	if l == nil {
		return nil
	}
	k.remove(ctx, l)
	return k.sendBye(x, reason)
}

func (k *calls) sendBye(x *member, reason string) error {
	return k.m.unicast(x, wire.Bye{To: k.s().id, Type: wire.TypeBye, Bye: toObject(wire.Reason{Reason: reason})})
}

// handleFailure removes a failed peerConn and redials after a delay (PROTOCOL.md 14.6).
func (k *calls) handleFailure(ctx context.Context, l *peerConn, reason string) error {
	if k.conns[l.remote.ID] != l {
		return nil
	}
	ours := l.serverOffered
	k.remove(ctx, l)
	if err := k.sendBye(l.remote, ""); err != nil {
		return err
	}
	switch {
	case !k.m.key.automatic():
		return k.forwardBye(ctx, l.remote, toObject(wire.Reason{Reason: reason}))
	case ours && l.remote.virtual():
		return nil // the server called only because the client was idle; see watchIdle
	}
	return k.redial(l.remote, ours && l.conference != "")
}

// redial sets up a call again with exponential backoff. If ours is true, the server makes the offer. After
// maxRedials attempts it stops until a participant joins or leaves.
func (k *calls) redial(x *member, ours bool) error {
	tried := k.tried[x.ID]
	if tried >= maxRedials {
		return nil
	}
	k.tried[x.ID]++
	wait := min(maxRedialDelay, firstRedialDelay<<min(tried, 8))
	k.s().after(wait, func(ctx context.Context) error {
		if k.s().meeting != k.m || k.m.members[x.ID] != x || k.conns[x.ID] != nil {
			return nil
		}
		if ours && !x.virtual() {
			return k.sendOffer(ctx, x, k.m.key.String())
		}
		return k.sendConference(ctx)
	})
	return nil
}

// replaceCall replaces a call that needs renegotiation, because clients hang up on a second offer (PROTOCOL.md
// 14.5).
func (k *calls) replaceCall(ctx context.Context, l *peerConn) error {
	if l == nil || l.state != stateNegotiated || !k.m.key.automatic() {
		return nil
	}
	k.remove(ctx, l)
	if err := k.sendBye(l.remote, ""); err != nil {
		return err
	}
	if l.serverOffered && !l.remote.virtual() {
		return k.sendOffer(ctx, l.remote, k.m.key.String())
	}
	return k.sendConference(ctx)
}

// switchStream replaces the stream that is sent to the client on the connection with a member.
func (k *calls) switchStream(x *member, p bridge.Publication) error {
	l := k.conns[x.ID]
	if l == nil || l.peer == nil || l.stream == p.ID {
		return nil
	}
	if now, ok := k.m.camera(x.ID); !ok || now.ID != p.ID {
		return nil
	}
	_ = k.s().ignoreRefusal(l.peer.Drop(l.stream)) // the stream may already be unpublished
	l.stream = p.ID
	return k.s().ignoreRefusal(l.peer.Send(p.ID, bridge.SendOptions{Stream: x.id}))
}

// attach resumes the calls after a reconnect. Connected calls continue. Calls that are still negotiating, or whose
// member has left, are ended.
func (k *calls) attach(ctx context.Context) error {
	k.idle, k.rung = func() {}, false
	k.up.attach(ctx)
	for _, l := range slices.Clone(k.order) {
		l.stop = func() {}
		x := k.m.members[l.remote.ID]
		if x == nil || l.state != stateNegotiated || !l.connected {
			if err := k.dropStale(ctx, l, x); err != nil {
				return err
			}
			continue
		}
		l.remote = x
		if p, ok := k.m.camera(x.ID); ok {
			if err := k.switchStream(x, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropStale ends a call that did not survive the reconnect; x is nil if its member has left. If another Spreed
// client was the caller, the server calls again on its behalf: that client's own connection is still up, so it
// will not redial.
func (k *calls) dropStale(ctx context.Context, l *peerConn, x *member) error {
	k.remove(ctx, l)
	if err := k.sendBye(l.remote, ""); err != nil {
		return err
	}
	spreedCalled := x != nil && !x.virtual() && l.serverOffered && l.conference != ""
	if !spreedCalled || !k.m.key.automatic() {
		return nil
	}
	return k.redial(x, true)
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

func (k *calls) addCandidate(ctx context.Context, l *peerConn, c bridge.Candidate) {
	if l.peer == nil {
		if err := k.checkPending(len(c.Text) + len(c.Mid)); err != nil {
			_ = k.s().reportFailure(err) // the read loop detects a closed socket
		} else if len(l.early) < maxEarly {
			c.Text = strings.Clone(c.Text)
			l.early = append(l.early, c)
		} else {
			k.s().c.Refused()
		}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, candidateTimeout)
	defer cancel()
	_ = k.s().ignoreRefusal(l.peer.AddCandidate(ctx, c))
}
