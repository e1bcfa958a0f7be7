package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// screens holds a client's token connections in one room (PROTOCOL.md 11, 14.12): the screens that it views, and
// its own, which the server fetches once for all other dialects. Between Spreed clients, screens are sent peer to
// peer.
type screens struct {
	stopped string // the token of the client's screen that a moderator has stopped; the page keeps announcing it

	meeting *meeting
	views   []*screenView
	own     *screenPull // nil if the client shares no screen
	last    int         // the _id of the server's latest offer
}

// screenView is a peer connection on which the client receives a screen.
type screenView struct {
	who    *member
	id     string // the client's _id, as JSON
	token  string
	stream bridge.PublicationID
	peer   bridge.Peer
	over   bool // the bye message was sent; the connection closes soon
}

// screenPull is the peer connection on which the server receives the client's screen.
type screenPull struct {
	via    *member // the member on whose behalf the server offers
	token  string
	id     string // the server's _id, as JSON
	stream bridge.PublicationID
	peer   bridge.Peer
	live   bool // the stream is published
}

// maxViews is the maximum number of screens that a client can view concurrently.
const maxViews = 32

// firstID is the start of the server's _id values. It is far above the clients' values, because both share one
// namespace.
const firstID = 1_000_000

func newScreens(m *meeting) screens { return screens{meeting: m, last: firstID} }

// screenToken returns the token with which the client requests a screen. It is derived from the ids, so it need
// not be stored.
func (m *meeting) screenToken(x *member, p bridge.Publication) string {
	return "screenshare_" + x.id + "_" + p.ID.String()
}

// announce announces a new screen to the client, on the connection with the screen's owner. Spreed clients
// announce their own screens.
func (sc *screens) announce(ctx context.Context, p bridge.Publication) {
	m := sc.meeting.visibleMember(p.Owner)
	if m == nil || !m.virtual() {
		return
	}
	if l := sc.meeting.calls.conns[m.ID]; l != nil && l.open {
		sc.sendAnnouncement(ctx, l, p)
	}
}

// announceAll announces screens on a connection whose data channel has just opened: the member's to the client,
// and the client's to the member.
func (sc *screens) announceAll(ctx context.Context, l *peerConn) {
	if !l.remote.virtual() {
		if l.pendingAnnouncement != nil {
			l.queue.Send(ctx, l.pendingAnnouncement)
			l.pendingAnnouncement = nil
		}
		sc.announceOwn(ctx, l.remote)
		return
	}
	for _, p := range sc.meeting.streams {
		if p.Source == bridge.Screen && sc.meeting.visibleMember(p.Owner) == l.remote {
			sc.sendAnnouncement(ctx, l, p)
		}
	}
}

// announceOwn announces the client's screen to another Spreed client. The client does so itself when the call
// connects, but the data channel is not open yet at that time, and the client does not retry (PROTOCOL.md 11.1).
func (sc *screens) announceOwn(ctx context.Context, m *member) {
	if sc.own == nil {
		return
	}
	doc, err := json.Marshal(wire.ChannelDocument{
		Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: sc.own.token},
	})
	if err == nil {
		_ = sc.meeting.handler.ignoreRefusal(sc.meeting.session.Do(ctx, bridge.Send{To: m.ID, Topic: topicChannel, Data: doc}))
	}
}

// forwardDocument sends another Spreed client's document on the data channel of the call with it. A screen is
// announced only once, as soon as the channel is open: a client displays a screen once per announcement.
func (sc *screens) forwardDocument(ctx context.Context, m *member, doc []byte) {
	d, err := wire.DecodeChannel(doc)
	if err == nil && d.Type == wire.TypeTalking && m.camera.private {
		sc.meeting.session.NoteTalking(bridge.Talking{ID: m.ID, On: d.Talking})
	}
	if err != nil || d.Type != wire.TypeScreenshare || d.Screenshare == nil {
		sc.meeting.calls.enqueue(ctx, m, doc)
		return
	}
	l := sc.meeting.calls.conns[m.ID]
	if l == nil || l.screen == d.Screenshare.ID || sc.meeting.handler.checkFields(string(doc)) != nil {
		return
	}
	l.screen, l.pendingAnnouncement = d.Screenshare.ID, nil
	if l.open {
		l.queue.Send(ctx, doc)
	} else {
		l.pendingAnnouncement = doc
	}
}

// sendAnnouncement announces a screen once per call. The client would display it again for each announcement.
func (sc *screens) sendAnnouncement(ctx context.Context, l *peerConn, p bridge.Publication) {
	if slices.Contains(l.announced, p.ID) {
		return
	}
	l.announced = slices.DeleteFunc(l.announced, func(id bridge.PublicationID) bool { return sc.meeting.streams[id].ID != id })
	l.announced = append(l.announced, p.ID)
	doc, err := json.Marshal(wire.ChannelDocument{
		Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: sc.meeting.screenToken(l.remote, p)},
	})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

// handleOffer answers the client's offer for the screen of a member of another dialect. An unknown token is
// ignored, as the web client does.
func (sc *screens) handleOffer(ctx context.Context, m *member, d wire.Description) error {
	var stream bridge.PublicationID
	for _, p := range sc.meeting.streams {
		if p.Source == bridge.Screen && sc.meeting.visibleMember(p.Owner) == m && sc.meeting.screenToken(m, p) == d.Token {
			stream = p.ID
		}
	}
	if stream.IsZero() || len(sc.views) >= maxViews {
		return nil
	}
	sc.remove(sc.find(m, d.ID))
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := sc.meeting.session.Connect(ctx, bridge.PeerOptions{ReduceVideo: true})
	if err != nil {
		return sc.meeting.handler.reportFailure(err)
	}
	w := &screenView{who: m, id: string(d.ID), token: d.Token, stream: stream, peer: peer}
	sc.views = append(sc.views, w)
	err = peer.Send(stream, bridge.SendOptions{NoAudio: true, Stream: m.id + "-screen"})
	var sdp bridge.SDP
	if err == nil {
		sdp, err = peer.Answer(ctx, bridge.SDP(d.SDP))
	}
	if err != nil {
		sc.remove(w)
		return sc.meeting.handler.reportFailure(err)
	}
	return sc.meeting.unicast(m, wire.Answer{To: sc.meeting.handler.id, Type: wire.TypeAnswer, Answer: toObject(wire.Description{
		Type: "answer", SDP: string(sdp), Token: d.Token, ID: d.ID,
	})})
}

func (sc *screens) find(m *member, id json.RawMessage) *screenView {
	for _, w := range sc.views {
		if w.who.ID == m.ID && w.id == string(id) {
			return w
		}
	}
	return nil
}

func (sc *screens) remove(w *screenView) {
	if w == nil {
		return
	}
	sc.views = slices.DeleteFunc(sc.views, func(o *screenView) bool { return o == w })
	_ = sc.meeting.handler.ignoreRefusal(w.peer.Close())
}

// closeView sends a bye message on the view's data channel, and closes the connection after the message has had
// time to arrive.
func (sc *screens) closeView(w *screenView) {
	if w.over {
		return
	}
	w.over = true
	bye, err := json.Marshal(wire.Control{Mode: wire.ModeBye})
	if err != nil || w.peer.Message(wire.Channel, true, bye) != nil {
		sc.remove(w)
		return
	}
	sc.meeting.handler.after(closeDelay, func(context.Context) error {
		sc.remove(w)
		return nil
	})
}

// onUnpublished closes the views of a screen that is no longer shared.
func (sc *screens) onUnpublished(_ context.Context, p bridge.Publication) {
	for _, w := range slices.Clone(sc.views) {
		if w.stream == p.ID {
			sc.closeView(w)
		}
	}
}

// onMemberLeft closes the connections with a member that leaves. The client's own screen is fetched again on
// behalf of another member, with the same token.
func (sc *screens) onMemberLeft(ctx context.Context, m *member) {
	for _, w := range slices.Clone(sc.views) {
		if w.who.ID == m.ID {
			sc.closeView(w)
		}
	}
	if p := sc.own; p != nil && p.via != nil && p.via.ID == m.ID {
		sc.stopPull(p)
		sc.startPull(ctx, p)
	}
}

// attach resumes after a reconnect, and ends the connections with members who have left.
func (sc *screens) attach(ctx context.Context) {
	for _, w := range slices.Clone(sc.views) {
		if w.who = sc.meeting.members.Get(w.who.ID); w.who == nil || w.over {
			sc.remove(w)
		}
	}
	sc.noteStop(ctx)
	p := sc.own
	if p == nil || p.via == nil {
		return
	}
	if p.via = sc.meeting.members.Get(p.via.ID); p.via == nil {
		sc.stopPull(p)
		sc.startPull(ctx, p)
	}
}

// onShareStarted handles the client's announcement of its screen, which arrives on every call.
func (sc *screens) onShareStarted(ctx context.Context, token string) {
	if err := sc.meeting.handler.checkFields(token); err != nil {
		_ = sc.meeting.handler.reportFailure(err) // the read loop detects a closed socket
		return
	}
	if sc.stopped != "" && sc.stopped == token {
		return
	}
	if sc.own != nil && sc.own.token == token {
		if sc.own.peer == nil {
			sc.startPull(ctx, sc.own)
		}
		return
	}
	sc.onShareStopped(ctx)
	sc.confirmNewShare(ctx, token)
	sc.own = &screenPull{token: token, stream: bridge.NewPublicationID()}
	sc.startPull(ctx, sc.own)
}

// restartPull follows a change of the screen's receivers. The screen gets a new publication, because Unlisted cannot change.
func (sc *screens) restartPull(ctx context.Context) {
	if sc.own == nil {
		return
	}
	sc.stopPull(sc.own)
	sc.unpublishIdle(ctx)
	sc.resumePull(ctx)
}

// resumePull fetches the client's screen once a member of another dialect is present.
func (sc *screens) resumePull(ctx context.Context) {
	if sc.own != nil && sc.own.peer == nil {
		sc.startPull(ctx, sc.own)
	}
}

// startPull requests the client's screen on behalf of a member of another dialect. Without such a member, or in a
// private call without a recording, the server does not need the screen.
func (sc *screens) startPull(ctx context.Context, p *screenPull) {
	via := sc.meeting.firstVirtual()
	// A stopped screen keeps its publication, which may be public.
	hasReceivers := sc.meeting.isPublic() || sc.meeting.isCaptured() && p.token != sc.stopped
	if via == nil || !hasReceivers || !sc.meeting.self.Can.Has(bridge.PublishScreen) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := sc.meeting.session.Connect(ctx, bridge.PeerOptions{Codecs: []string{sc.meeting.calls.screenCodec}, Channels: []string{wire.Channel}})
	if err != nil {
		_ = sc.meeting.handler.reportFailure(err)
		return
	}
	sc.last++
	p.via, p.peer, p.id = via, peer, strconv.Itoa(sc.last)
	err = peer.Receive(p.stream, bridge.Screen, "video")
	var sdp bridge.SDP
	if err == nil {
		sdp, err = peer.Offer(ctx)
	}
	if err != nil {
		_ = sc.meeting.handler.reportFailure(err)
		sc.stopPull(p)
		return
	}
	err = sc.meeting.unicast(p.via, wire.Offer{To: sc.meeting.handler.id, Type: wire.TypeOffer, Offer: toObject(wire.Description{
		Type: "offer", SDP: string(sdp), Token: p.token, ID: json.RawMessage(p.id),
	})})
	_ = sc.meeting.handler.ignoreRefusal(err) // the read loop detects a closed socket
}

func (sc *screens) stopPull(p *screenPull) {
	if p.peer != nil {
		_ = sc.meeting.handler.ignoreRefusal(p.peer.Close())
	}
	p.peer, p.via, p.id = nil, nil, ""
}

// handleAnswer applies the client's answer to the server's offer for its screen.
func (sc *screens) handleAnswer(ctx context.Context, m *member, d wire.Description) error {
	p := sc.own
	if p == nil || p.peer == nil || p.via.ID != m.ID || p.id != string(d.ID) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := p.peer.Accept(ctx, bridge.SDP(d.SDP)); err != nil {
		sc.stopPull(p)
		return sc.meeting.handler.reportFailure(err)
	}
	if p.live {
		return nil
	}
	p.live = true
	pub := bridge.Publication{ID: p.stream, Source: bridge.Screen, Video: bridge.Live}
	if !sc.meeting.isPublic() { // the parties receive the screen peer to peer
		pub.Audience, pub.Unlisted = &bridge.Audience{}, true
	}
	return sc.meeting.handler.reportFailure(sc.meeting.session.Do(ctx, bridge.Publish{Publication: pub}))
}

// onShareStopped closes and unpublishes the client's screen.
func (sc *screens) onShareStopped(ctx context.Context) {
	p := sc.own
	if p == nil {
		return
	}
	sc.own = nil
	sc.stopPull(p)
	if p.live {
		_ = sc.meeting.handler.reportFailure(sc.meeting.session.Do(ctx, bridge.Unpublish{ID: p.stream}))
	}
}

// unpublishIdle unpublishes the client's screen if the server no longer fetches it. The token stays valid.
func (sc *screens) unpublishIdle(ctx context.Context) {
	if p := sc.own; p != nil && p.live && p.peer == nil && p.token != sc.stopped {
		sc.onShareStopped(ctx)
		sc.own = &screenPull{token: p.token, stream: bridge.NewPublicationID()}
	}
}

// addCandidate adds an ICE candidate to a token connection.
func (sc *screens) addCandidate(ctx context.Context, m *member, c wire.ICE) {
	var peer bridge.Peer
	if w := sc.find(m, c.ID); w != nil {
		peer = w.peer
	} else if p := sc.own; p != nil && p.via != nil && p.via.ID == m.ID && p.id == string(c.ID) {
		peer = p.peer
	}
	if peer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, candidateTimeout)
	defer cancel()
	_ = sc.meeting.handler.ignoreRefusal(peer.AddCandidate(ctx, candidateOf(c)))
}

// byPeerID returns the screenView or screenPull that owns a peer. Both are nil for other peers.
func (sc *screens) byPeerID(id bridge.PeerID) (w *screenView, own *screenPull) {
	for _, w := range sc.views {
		if w.peer.ID() == id {
			return w, nil
		}
	}
	if p := sc.own; p != nil && p.peer != nil && p.peer.ID() == id {
		return nil, p
	}
	return nil, nil
}

// The following handlers of peer events report whether the peer belongs to a screen.

func (sc *screens) onPeerChanged(ctx context.Context, e bridge.PeerChanged) bool {
	w, own := sc.byPeerID(e.Peer)
	over := e.State == bridge.PeerFailed || e.State == bridge.PeerClosed
	switch {
	case over && w != nil:
		sc.remove(w)
	case over && own != nil:
		sc.onShareStopped(ctx)
	}
	return w != nil || own != nil
}

func (sc *screens) onPeerTrack(_ context.Context, e bridge.PeerTrack) bool {
	w, own := sc.byPeerID(e.Peer)
	return w != nil || own != nil
}

func (sc *screens) onPeerChannel(ctx context.Context, e bridge.PeerChannel) bool {
	w, own := sc.byPeerID(e.Peer)
	shut := e.Label == wire.Channel && !e.Open
	switch {
	case shut && w != nil:
		sc.remove(w)
	case shut && own != nil:
		sc.onShareStopped(ctx)
	}
	return w != nil || own != nil
}

func (sc *screens) onPeerMessage(ctx context.Context, e bridge.PeerMessage) bool {
	w, own := sc.byPeerID(e.Peer)
	if w == nil && own == nil {
		return false
	}
	c, err := wire.DecodeControl(e.Data)
	bye := err == nil && e.Text && c.Mode == wire.ModeBye
	switch {
	case bye && w != nil:
		sc.remove(w)
	case bye:
		sc.meeting.session.ConfirmOff(ctx, bridge.ScreenShare)
		sc.onShareStopped(ctx)
	}
	return true
}
