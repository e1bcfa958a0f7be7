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
	m     *meeting
	views []*screenView
	own   *screenPull // nil if the client shares no screen
	last  int         // the _id of the server's latest offer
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

func newScreens(m *meeting) screens { return screens{m: m, last: firstID} }

// screenToken returns the token with which the client requests a screen. It is derived from the ids, so it need
// not be stored.
func (m *meeting) screenToken(x *member, p bridge.Publication) string {
	return "screenshare_" + x.id + "_" + p.ID.String()
}

// announce announces a new screen to the client, on the connection with the screen's owner. Spreed clients
// announce their own screens.
func (v *screens) announce(ctx context.Context, p bridge.Publication) {
	x := v.m.visibleMember(p.Owner)
	if x == nil || !x.virtual() {
		return
	}
	if l := v.m.calls.conns[x.ID]; l != nil && l.open {
		v.sendAnnouncement(ctx, l, p)
	}
}

// announceAll announces screens on a connection whose data channel has just opened: the member's to the client,
// and the client's to the member.
func (v *screens) announceAll(ctx context.Context, l *peerConn) {
	if !l.remote.virtual() {
		if l.pendingAnnouncement != nil {
			l.queue.Send(ctx, l.pendingAnnouncement)
			l.pendingAnnouncement = nil
		}
		v.announceOwn(ctx, l.remote)
		return
	}
	for _, p := range v.m.streams {
		if p.Source == bridge.Screen && v.m.visibleMember(p.Owner) == l.remote {
			v.sendAnnouncement(ctx, l, p)
		}
	}
}

// announceOwn announces the client's screen to another Spreed client. The client does so itself when the call
// connects, but the data channel is not open yet at that time, and the client does not retry (PROTOCOL.md 11.1).
func (v *screens) announceOwn(ctx context.Context, x *member) {
	if v.own == nil {
		return
	}
	doc, err := json.Marshal(wire.ChannelDocument{
		Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: v.own.token},
	})
	if err == nil {
		_ = v.m.s.ignoreRefusal(v.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicChannel, Data: doc}))
	}
}

// forwardDocument sends another Spreed client's document on the data channel of the call with it. A screen is
// announced only once, as soon as the channel is open: a client displays a screen once per announcement.
func (v *screens) forwardDocument(ctx context.Context, x *member, doc []byte) {
	d, err := wire.DecodeChannel(doc)
	if err != nil || d.Type != wire.TypeScreenshare || d.Screenshare == nil {
		v.m.calls.enqueue(ctx, x, doc)
		return
	}
	l := v.m.calls.conns[x.ID]
	if l == nil || l.screen == d.Screenshare.ID || v.m.s.checkFields(string(doc)) != nil {
		return
	}
	l.screen, l.pendingAnnouncement = d.Screenshare.ID, nil
	if l.open {
		l.queue.Send(ctx, doc)
	} else {
		l.pendingAnnouncement = doc
	}
}

func (v *screens) sendAnnouncement(ctx context.Context, l *peerConn, p bridge.Publication) {
	doc, err := json.Marshal(wire.ChannelDocument{
		Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: v.m.screenToken(l.remote, p)},
	})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

// handleOffer answers the client's offer for the screen of a member of another dialect. An unknown token is
// ignored, as the web client does.
func (v *screens) handleOffer(ctx context.Context, x *member, d wire.Description) error {
	var stream bridge.PublicationID
	for _, p := range v.m.streams {
		if p.Source == bridge.Screen && v.m.visibleMember(p.Owner) == x && v.m.screenToken(x, p) == d.Token {
			stream = p.ID
		}
	}
	if stream.IsZero() || len(v.views) >= maxViews {
		return nil
	}
	v.remove(v.find(x, d.ID))
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := v.m.session.Connect(ctx, bridge.PeerOptions{})
	if err != nil {
		return v.m.s.reportFailure(err)
	}
	w := &screenView{who: x, id: string(d.ID), token: d.Token, stream: stream, peer: peer}
	v.views = append(v.views, w)
	err = peer.Send(stream, bridge.SendOptions{NoAudio: true, Stream: x.id + "-screen"})
	var sdp bridge.SDP
	if err == nil {
		sdp, err = peer.Answer(ctx, bridge.SDP(d.SDP))
	}
	if err != nil {
		v.remove(w)
		return v.m.s.reportFailure(err)
	}
	return v.m.unicast(x, wire.Answer{To: v.m.s.id, Type: wire.TypeAnswer, Answer: toObject(wire.Description{
		Type: "answer", SDP: string(sdp), Token: d.Token, ID: d.ID,
	})})
}

func (v *screens) find(x *member, id json.RawMessage) *screenView {
	for _, w := range v.views {
		if w.who.ID == x.ID && w.id == string(id) {
			return w
		}
	}
	return nil
}

func (v *screens) remove(w *screenView) {
	if w == nil {
		return
	}
	v.views = slices.DeleteFunc(v.views, func(o *screenView) bool { return o == w })
	_ = v.m.s.ignoreRefusal(w.peer.Close())
}

// closeView sends a bye message on the view's data channel, and closes the connection after the message has had
// time to arrive.
func (v *screens) closeView(w *screenView) {
	if w.over {
		return
	}
	w.over = true
	bye, err := json.Marshal(wire.Control{Mode: wire.ModeBye})
	if err != nil || w.peer.Message(wire.Channel, true, bye) != nil {
		v.remove(w)
		return
	}
	v.m.s.after(closeDelay, func(context.Context) error {
		v.remove(w)
		return nil
	})
}

// onUnpublished closes the views of a screen that is no longer shared.
func (v *screens) onUnpublished(_ context.Context, p bridge.Publication) {
	for _, w := range slices.Clone(v.views) {
		if w.stream == p.ID {
			v.closeView(w)
		}
	}
}

// onMemberLeft closes the connections with a member that leaves. The client's own screen is fetched again on
// behalf of another member, with the same token.
func (v *screens) onMemberLeft(ctx context.Context, x *member) {
	for _, w := range slices.Clone(v.views) {
		if w.who == x {
			v.closeView(w)
		}
	}
	if p := v.own; p != nil && p.via != nil && p.via.ID == x.ID {
		v.stopPull(p)
		v.startPull(ctx, p)
	}
}

// attach resumes after a reconnect, and ends the connections with members who have left.
func (v *screens) attach(ctx context.Context) {
	for _, w := range slices.Clone(v.views) {
		if w.who = v.m.members[w.who.ID]; w.who == nil || w.over {
			v.remove(w)
		}
	}
	p := v.own
	if p == nil || p.via == nil {
		return
	}
	if p.via = v.m.members[p.via.ID]; p.via == nil {
		v.stopPull(p)
		v.startPull(ctx, p)
	}
}

// onShareStarted handles the client's announcement of its screen, which arrives on every call.
func (v *screens) onShareStarted(ctx context.Context, token string) {
	if err := v.m.s.checkFields(token); err != nil {
		_ = v.m.s.reportFailure(err) // the read loop detects a closed socket
		return
	}
	if v.own != nil && v.own.token == token {
		if v.own.peer == nil {
			v.startPull(ctx, v.own)
		}
		return
	}
	v.onShareStopped(ctx)
	v.own = &screenPull{token: token, stream: bridge.NewPublicationID()}
	v.startPull(ctx, v.own)
}

// onMemberJoined fetches the client's screen once a member of another dialect is present.
func (v *screens) onMemberJoined(ctx context.Context) {
	if v.own != nil && v.own.peer == nil {
		v.startPull(ctx, v.own)
	}
}

// startPull requests the client's screen on behalf of a member of another dialect. Without such a member, the
// server does not need the screen.
func (v *screens) startPull(ctx context.Context, p *screenPull) {
	i := slices.IndexFunc(v.m.order, (*member).virtual)
	if i < 0 || !v.m.self.Can.Has(bridge.PublishScreen) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := v.m.session.Connect(ctx, bridge.PeerOptions{Codecs: []string{v.m.calls.screenCodec}, Channels: []string{wire.Channel}})
	if err != nil {
		_ = v.m.s.reportFailure(err)
		return
	}
	v.last++
	p.via, p.peer, p.id = v.m.order[i], peer, strconv.Itoa(v.last)
	err = peer.Receive(p.stream, bridge.Screen, "video")
	var sdp bridge.SDP
	if err == nil {
		sdp, err = peer.Offer(ctx)
	}
	if err != nil {
		_ = v.m.s.reportFailure(err)
		v.stopPull(p)
		return
	}
	err = v.m.unicast(p.via, wire.Offer{To: v.m.s.id, Type: wire.TypeOffer, Offer: toObject(wire.Description{
		Type: "offer", SDP: string(sdp), Token: p.token, ID: json.RawMessage(p.id),
	})})
	_ = v.m.s.ignoreRefusal(err) // the read loop detects a closed socket
}

func (v *screens) stopPull(p *screenPull) {
	if p.peer != nil {
		_ = v.m.s.ignoreRefusal(p.peer.Close())
	}
	p.peer, p.via, p.id = nil, nil, ""
}

// handleAnswer applies the client's answer to the server's offer for its screen.
func (v *screens) handleAnswer(ctx context.Context, x *member, d wire.Description) error {
	p := v.own
	if p == nil || p.peer == nil || p.via.ID != x.ID || p.id != string(d.ID) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := p.peer.Accept(ctx, bridge.SDP(d.SDP)); err != nil {
		v.stopPull(p)
		return v.m.s.reportFailure(err)
	}
	if p.live {
		return nil
	}
	p.live = true
	return v.m.s.reportFailure(v.m.session.Do(ctx, bridge.Publish{Publication: bridge.Publication{
		ID: p.stream, Source: bridge.Screen, Video: bridge.Live,
	}}))
}

// onShareStopped closes and unpublishes the client's screen.
func (v *screens) onShareStopped(ctx context.Context) {
	p := v.own
	if p == nil {
		return
	}
	v.own = nil
	v.stopPull(p)
	if p.live {
		_ = v.m.s.reportFailure(v.m.session.Do(ctx, bridge.Unpublish{ID: p.stream}))
	}
}

// addCandidate adds an ICE candidate to a token connection.
func (v *screens) addCandidate(ctx context.Context, x *member, c wire.ICE) {
	var peer bridge.Peer
	if w := v.find(x, c.ID); w != nil {
		peer = w.peer
	} else if p := v.own; p != nil && p.via != nil && p.via.ID == x.ID && p.id == string(c.ID) {
		peer = p.peer
	}
	if peer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, candidateTimeout)
	defer cancel()
	_ = v.m.s.ignoreRefusal(peer.AddCandidate(ctx, candidateOf(c)))
}

// byPeerID returns the screenView or screenPull that owns a peer. Both are nil for other peers.
func (v *screens) byPeerID(id bridge.PeerID) (w *screenView, own *screenPull) {
	for _, w := range v.views {
		if w.peer.ID() == id {
			return w, nil
		}
	}
	if p := v.own; p != nil && p.peer != nil && p.peer.ID() == id {
		return nil, p
	}
	return nil, nil
}

// The following handlers of peer events report whether the peer belongs to a screen.

func (v *screens) onPeerChanged(ctx context.Context, e bridge.PeerChanged) bool {
	w, own := v.byPeerID(e.Peer)
	over := e.State == bridge.PeerFailed || e.State == bridge.PeerClosed
	switch {
	case over && w != nil:
		v.remove(w)
	case over && own != nil:
		v.onShareStopped(ctx)
	}
	return w != nil || own != nil
}

func (v *screens) onPeerTrack(_ context.Context, e bridge.PeerTrack) bool {
	w, own := v.byPeerID(e.Peer)
	return w != nil || own != nil
}

func (v *screens) onPeerChannel(ctx context.Context, e bridge.PeerChannel) bool {
	w, own := v.byPeerID(e.Peer)
	shut := e.Label == wire.Channel && !e.Open
	switch {
	case shut && w != nil:
		v.remove(w)
	case shut && own != nil:
		v.onShareStopped(ctx)
	}
	return w != nil || own != nil
}

func (v *screens) onPeerMessage(ctx context.Context, e bridge.PeerMessage) bool {
	w, own := v.byPeerID(e.Peer)
	if w == nil && own == nil {
		return false
	}
	c, err := wire.DecodeControl(e.Data)
	bye := err == nil && e.Text && c.Mode == wire.ModeBye
	switch {
	case bye && w != nil:
		v.remove(w)
	case bye:
		v.onShareStopped(ctx)
	}
	return true
}
