package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// screens are a client's token connections in one room (PROTOCOL.md 11, 14.12): the screens that
// it views, and its own, which is fetched once for all other dialects. Between Spreed clients,
// screens go from peer to peer.
type screens struct {
	m     *meeting
	views []*view
	own   *pull // nil: the client shares no screen
	last  int   // of the ids of our own offers
}

// view is one connection over which the client gets a screen.
type view struct {
	who    *member
	id     string // the client's _id, as JSON
	token  string
	stream bridge.PublicationID
	peer   bridge.Peer
	over   bool // says good-bye
}

// pull is the connection over which we receive the client's screen.
type pull struct {
	via    *member // in whose name
	token  string
	id     string // our _id, as JSON
	stream bridge.PublicationID
	peer   bridge.Peer
	live   bool // it is published
}

// maxViews is how many screens a client can look at.
const maxViews = 32

// firstID is far above the ids that clients count from, because theirs and ours share one
// namespace.
const firstID = 1_000_000

func newScreens(m *meeting) screens { return screens{m: m, last: firstID} }

// token returns the token by which a screen is requested. It is derived, and needs no state.
func (m *meeting) token(x *member, p bridge.Publication) string {
	return "screenshare_" + x.id + "_" + p.ID.String()
}

// announce tells a new screen to the client, on the leg with its owner. What a
// Spreed client shares it announces itself.
func (v *screens) announce(ctx context.Context, p bridge.Publication) {
	x := v.m.shown(p.Owner)
	if x == nil || !x.virtual() {
		return
	}
	if l := v.m.calls.legs[x.ID]; l != nil && l.open {
		v.say(ctx, l, p)
	}
}

// tell announces screens on a leg whose channel has just opened: the member's to the client, and
// the client's to the member.
func (v *screens) tell(ctx context.Context, l *leg) {
	if !l.who.virtual() {
		if l.late != nil {
			l.queue.Send(ctx, l.late)
			l.late = nil
		}
		v.repeat(ctx, l.who)
		return
	}
	for _, p := range v.m.streams {
		if p.Source == bridge.Screen && v.m.shown(p.Owner) == l.who {
			v.say(ctx, l, p)
		}
	}
}

// repeat announces the client's screen to another Spreed client. The client does
// so itself when the call connects, but to a channel that is not open yet then, and
// it does not try again (PROTOCOL.md 11.1).
func (v *screens) repeat(ctx context.Context, x *member) {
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

// copied takes a document of another Spreed client for the leg with it. A screen is
// announced once, as soon as the channel is open: clients that are told twice show it
// twice.
func (v *screens) copied(ctx context.Context, x *member, doc []byte) {
	d, err := wire.DecodeChannel(doc)
	if err != nil || d.Type != wire.TypeScreenshare || d.Screenshare == nil {
		v.m.calls.enqueue(ctx, x, doc)
		return
	}
	l := v.m.calls.legs[x.ID]
	if l == nil || l.screen == d.Screenshare.ID || v.m.s.checkFields(string(doc)) != nil {
		return
	}
	l.screen, l.late = d.Screenshare.ID, nil
	if l.open {
		l.queue.Send(ctx, doc)
	} else {
		l.late = doc
	}
}

func (v *screens) say(ctx context.Context, l *leg, p bridge.Publication) {
	doc, err := json.Marshal(wire.ChannelDocument{
		Type: wire.TypeScreenshare, Screenshare: &wire.Screenshare{ID: v.m.token(l.who, p)},
	})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

// offered answers the client's offer for the screen of a member of another dialect. An unknown
// token is ignored, as the web client does.
func (v *screens) offered(ctx context.Context, x *member, d wire.Description) error {
	var stream bridge.PublicationID
	for _, p := range v.m.streams {
		if p.Source == bridge.Screen && v.m.shown(p.Owner) == x && v.m.token(x, p) == d.Token {
			stream = p.ID
		}
	}
	if stream.IsZero() || len(v.views) >= maxViews {
		return nil
	}
	v.remove(v.find(x, d.ID))
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := v.m.session.Connect(ctx, bridge.PeerOptions{Codecs: []string{"VP8"}})
	if err != nil {
		return v.m.s.reportFailure(err)
	}
	w := &view{who: x, id: string(d.ID), token: d.Token, stream: stream, peer: peer}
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
	return v.m.unicast(x, wire.Answer{To: v.m.s.id, Type: wire.TypeAnswer, Answer: object(wire.Description{
		Type: "answer", SDP: string(sdp), Token: d.Token, ID: d.ID,
	})})
}

func (v *screens) find(x *member, id json.RawMessage) *view {
	for _, w := range v.views {
		if w.who.ID == x.ID && w.id == string(id) {
			return w
		}
	}
	return nil
}

func (v *screens) remove(w *view) {
	if w == nil {
		return
	}
	v.views = slices.DeleteFunc(v.views, func(o *view) bool { return o == w })
	_ = v.m.s.ignoreRefusal(w.peer.Close())
}

// dismiss ends a view: the client is told on its channel, and the connection stays
// until that has had time to arrive.
func (v *screens) dismiss(w *view) {
	if w.over {
		return
	}
	w.over = true
	bye, err := json.Marshal(wire.Control{Mode: wire.ModeBye})
	if err != nil || w.peer.Message(wire.Channel, true, bye) != nil {
		v.remove(w)
		return
	}
	v.m.s.after(farewellTime, func(context.Context) error {
		v.remove(w)
		return nil
	})
}

// unpublished ends the views of a screen that is not shared any more.
func (v *screens) unpublished(_ context.Context, p bridge.Publication) {
	for _, w := range slices.Clone(v.views) {
		if w.stream == p.ID {
			v.dismiss(w)
		}
	}
}

// gone ends the connections with a member who leaves. The client's own screen is fetched again in
// another member's name, with the same token.
func (v *screens) gone(ctx context.Context, x *member) {
	for _, w := range slices.Clone(v.views) {
		if w.who == x {
			v.dismiss(w)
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

// shared handles the client's announcement of its screen, which comes on every leg.
func (v *screens) shared(ctx context.Context, token string) {
	if err := v.m.s.checkFields(token); err != nil {
		_ = v.m.s.reportFailure(err) // the reader notices a lost socket
		return
	}
	if v.own != nil && v.own.token == token {
		if v.own.peer == nil {
			v.startPull(ctx, v.own)
		}
		return
	}
	v.stopped(ctx)
	v.own = &pull{token: token, stream: bridge.NewPublicationID()}
	v.startPull(ctx, v.own)
}

// joined fetches the client's screen once a member of another dialect is there.
func (v *screens) joined(ctx context.Context) {
	if v.own != nil && v.own.peer == nil {
		v.startPull(ctx, v.own)
	}
}

// startPull asks the client for its screen in the name of a member of another dialect. Without one, the
// bridge does not need it.
func (v *screens) startPull(ctx context.Context, p *pull) {
	i := slices.IndexFunc(v.m.order, (*member).virtual)
	if i < 0 || !v.m.self.Can.Has(bridge.PublishScreen) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	peer, err := v.m.session.Connect(ctx, bridge.PeerOptions{Codecs: []string{"VP8"}, Channels: []string{wire.Channel}})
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
	err = v.m.unicast(p.via, wire.Offer{To: v.m.s.id, Type: wire.TypeOffer, Offer: object(wire.Description{
		Type: "offer", SDP: string(sdp), Token: p.token, ID: json.RawMessage(p.id),
	})})
	_ = v.m.s.ignoreRefusal(err) // a socket that is lost is noticed by its reader
}

func (v *screens) stopPull(p *pull) {
	if p.peer != nil {
		_ = v.m.s.ignoreRefusal(p.peer.Close())
	}
	p.peer, p.via, p.id = nil, nil, ""
}

// answered takes the client's answer to our offer for its screen.
func (v *screens) answered(ctx context.Context, x *member, d wire.Description) error {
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

// stopped: the client shares its screen no more.
func (v *screens) stopped(ctx context.Context) {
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

// candidate adds a candidate of a token connection.
func (v *screens) candidate(ctx context.Context, x *member, c wire.ICE) {
	var peer bridge.Peer
	if w := v.find(x, c.ID); w != nil {
		peer = w.peer
	} else if p := v.own; p != nil && p.via != nil && p.via.ID == x.ID && p.id == string(c.ID) {
		peer = p.peer
	}
	if peer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, candidateTime)
	defer cancel()
	_ = v.m.s.ignoreRefusal(peer.AddCandidate(ctx, candidateOf(c)))
}

// of returns what a peer belongs to.
func (v *screens) of(id bridge.PeerID) (w *view, own *pull) {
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

// The events of peers. Each reports whether the peer is one of a screen.

func (v *screens) changed(ctx context.Context, e bridge.PeerChanged) bool {
	w, own := v.of(e.Peer)
	over := e.State == bridge.PeerFailed || e.State == bridge.PeerClosed
	switch {
	case over && w != nil:
		v.remove(w)
	case over && own != nil:
		v.stopped(ctx)
	}
	return w != nil || own != nil
}

func (v *screens) track(_ context.Context, e bridge.PeerTrack) bool {
	w, own := v.of(e.Peer)
	return w != nil || own != nil
}

func (v *screens) channel(ctx context.Context, e bridge.PeerChannel) bool {
	w, own := v.of(e.Peer)
	shut := e.Label == wire.Channel && !e.Open
	switch {
	case shut && w != nil:
		v.remove(w)
	case shut && own != nil:
		v.stopped(ctx)
	}
	return w != nil || own != nil
}

func (v *screens) message(ctx context.Context, e bridge.PeerMessage) bool {
	w, own := v.of(e.Peer)
	if w == nil && own == nil {
		return false
	}
	c, err := wire.DecodeControl(e.Data)
	bye := err == nil && e.Text && c.Mode == wire.ModeBye
	switch {
	case bye && w != nil:
		v.remove(w)
	case bye:
		v.stopped(ctx)
	}
	return true
}
