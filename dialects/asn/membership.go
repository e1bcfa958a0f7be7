package asn

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/notice"
)

// membership is the state of one party. It outlives its connection: a client that reconnects takes it over
// (bus.go), and it then belongs to another connHandler.
type membership struct {
	server  *server
	handler *connHandler    // the current connection
	session *bridge.Session // in the room
	inbox   *bridge.Session // on the bus
	id      bridge.ParticipantID
	token   bridge.Secret
	calls   reassembler // incomplete messages to the inbox

	login     gate.Login // the login with which the party joined
	nameFixed bool       // the account may not host, so it attends under its verified name
	stopWatch func()     // stops watching login for revocation; may be nil

	deadline  time.Time            // when the party is removed unless the client sends a call
	self      rose.ConferenceParty // the details that the client has set
	room      bridge.Info
	me        *member
	members   *bridge.Roster[bridge.ParticipantID, member]  // the other parties
	dirty     []*member                                     // parties with a pending asnPartyChanged
	changedBy map[bridge.ParticipantID]bridge.ParticipantID // by party: the moderator who is changing it
	talk      *talkerList

	up          *uplink // nil for a receive-only member
	wants       map[rose.ConferenceMediaType]sendSettings
	restorable  bridge.Permissions   // removed by an asn moderator or given up; the party may restore them
	downs       map[string]*downlink // by subscription id
	peerConns   map[bridge.PeerID]peerConn
	givenImages map[bridge.ParticipantID]string // that this moderator has set for participants of other dialects
	waiting     bool                            // in the waiting room
	ending      bool
	inBusCall   bool // a bus call is running and needs the inbox for its reply
	rebuilt     bool // rebuilt from another node's session; the uplink is not open yet

	notices notice.Feed
	markers notice.Markers
}

func (ms *membership) log() *slog.Logger { return ms.handler.conn.Log }

// A peerConn is the owner of a peer connection: an uplink or a downlink.
type peerConn interface {
	signalingID() string
	onStateChange(ctx context.Context, s bridge.PeerState) error
	negotiate(ctx context.Context) error
}

// newMembership creates the membership for a joined session. The inbox is opened before the client learns the
// session token.
func (srv *server) newMembership(ctx context.Context, h *connHandler, session *bridge.Session) (*membership, error) {
	ms := &membership{
		server: srv, handler: h, session: session, id: session.At.Self.ID, token: srv.sessionToken(session.At.Self.ID),
		calls: reassembler{}, wants: map[rose.ConferenceMediaType]sendSettings{}, downs: map[string]*downlink{}, peerConns: map[bridge.PeerID]peerConn{},
		changedBy: map[bridge.ParticipantID]bridge.ParticipantID{}, givenImages: map[bridge.ParticipantID]string{},
	}
	ms.login = srv.assumeLogin(session.At.Self)
	ms.talk = &talkerList{membership: ms, pendingEnds: map[bridge.ParticipantID]func(){}}
	if err := ms.attach(ctx); err != nil {
		return nil, err
	}
	ms.loadSnapshot(session.At)
	return ms, nil
}

// attach creates the party's inbox and adds the party to its connection.
func (ms *membership) attach(ctx context.Context) error {
	inbox, err := ms.handler.conn.Join(ctx, ms.server.bus.JoinRequest(ms.id))
	if err != nil {
		return err
	}
	ms.inbox = inbox
	ms.handler.memberships = append(ms.handler.memberships, ms)
	ms.watchLogin(ms.login)
	ms.extendDeadline()
	ms.after(ms.server.cfg.KeepAlive, ms.checkKeepAlive)
	ms.after(imageRenewInterval, ms.renewImage)
	return nil
}

// after calls f once d has passed, unless the party has left this connection by then.
func (ms *membership) after(d time.Duration, f func(context.Context) error) (cancel func()) {
	h := ms.handler
	return h.conn.After(d, func(ctx context.Context) error {
		if !slices.Contains(h.memberships, ms) {
			return nil
		}
		return f(ctx)
	})
}

// extendDeadline restarts the keepalive timeout (PROTOCOL.md 10).
func (ms *membership) extendDeadline() { ms.deadline = time.Now().Add(ms.server.cfg.KeepAlive) }

// loadSnapshot builds the party's view of the room from a snapshot.
func (ms *membership) loadSnapshot(at bridge.Snapshot) {
	ms.room = at.Room
	ms.loadWaiting(at.Waiting)
	pubs := map[bridge.ParticipantID][]bridge.Publication{}
	for _, p := range slices.Concat(at.Publications, ms.session.Published()) {
		pubs[p.Owner] = append(pubs[p.Owner], p)
	}
	ms.members, ms.dirty, ms.talk.ids = bridge.NewRoster[bridge.ParticipantID](ms.session, (*member).equal), nil, nil
	ms.me = new(newMember(at.Self, pubs[ms.id]))
	for _, p := range at.Participants {
		ms.members.Put(p.ID, newMember(p, pubs[p.ID]))
		if p.Talking {
			ms.talk.start(p.ID)
		}
	}
	if at.Self.Talking {
		ms.talk.start(at.Self.ID)
	}
	for _, fake := range ms.markers {
		ms.members.Put(fake.ID, newMember(*fake, nil))
	}
	ms.notices.Attach(ms.handler.conn, ms.session, at, ms.showNotice)
	ms.session.At = bridge.Snapshot{} // a snapshot per party would use memory quadratic in the room size
}

// findMember returns the party with the ID, which may be this party itself, or nil.
func (ms *membership) findMember(id bridge.ParticipantID) *member {
	if id == ms.id {
		return ms.me
	}
	return ms.members.Get(id)
}

// editMember is findMember for a caller that changes the party.
func (ms *membership) editMember(id bridge.ParticipantID) *member {
	ms.members.Edit(id)
	return ms.findMember(id)
}

// shareMember ends the editing of a party, unless a call or a pending event points to it.
func (ms *membership) shareMember(m *member) {
	if !m.watched && !slices.Contains(ms.dirty, m) {
		ms.members.Share(m.info().ID, m)
	}
}

// listMembers returns all parties in the order of joining, followed by the notices, whose times come from another clock.
func (ms *membership) listMembers() []*member {
	var parties, notices []*member
	all := append(ms.members.Values(), ms.me)
	slices.SortFunc(all, func(a, b *member) int { return cmp.Compare(a.info().Joined, b.info().Joined) })
	for _, m := range all {
		if m.info().Dialect == notice.ServerDialect {
			notices = append(notices, m)
		} else {
			parties = append(parties, m)
		}
	}
	return append(parties, notices...)
}

// runAction executes an operation of the party.
func (ms *membership) runAction(ctx context.Context, op rose.Operation, do action, argument rose.Value) (rose.Value, error) {
	v, err := do(ms, ctx, argument)
	if err == nil {
		ms.extendDeadline()
	}
	if op.Event() && errors.Is(err, errIgnored) {
		return nil, nil
	}
	return v, err
}

// sync handles pending room events, so that a response is up to date. The resulting messages are sent after the
// response. It fails if the party is no longer in the room.
func (ms *membership) sync(ctx context.Context) error {
	events, _ := ms.session.Drain(ctx) // a lost session is reported again by the next Drain
	for _, e := range events {
		if err := ms.handleEvent(ctx, e); err != nil {
			return err
		}
	}
	if ms.ending {
		return errNoParty
	}
	return nil
}

// detachedContext returns a call context that is not cancelled when the connection is lost.
func detachedContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
}

// onInboxEvent handles a message to the party's inbox.
func (ms *membership) onInboxEvent(ctx context.Context, e bridge.Event) error {
	d, ok := e.(bridge.Data)
	if !ok || d.Topic != topicCall && d.Topic != topicTakeover {
		return nil
	}
	n, message := ms.calls.add(d)
	if message == nil {
		return nil
	}
	var c busCall
	if err := json.Unmarshal(message, &c); err != nil {
		return nil // not sent by this dialect
	}
	ctx, cancel := detachedContext(ctx) // a takeover often coincides with the loss of this connection
	defer cancel()
	inbox := ms.inbox
	ms.inBusCall = true
	r := ms.handleBusCall(ctx, d.Topic, c)
	ms.inBusCall = false
	if err := sendFragments(ctx, inbox, d.From, topicAnswer, n, r); err != nil {
		ms.log().Debug("could not reply to a call forwarded from another connection", "err", err)
	}
	if r.Token != "" || ms.ending {
		_ = inbox.Leave(ctx, bridge.ByMove) // the party has moved or left
	}
	return nil
}

// handleBusCall executes a call or a takeover and returns the reply.
func (ms *membership) handleBusCall(ctx context.Context, topic string, c busCall) busReply {
	if topic == topicTakeover {
		if c.Room != ms.room.ID {
			return busReply{Number: rose.TokenInvalid, Text: "the session token belongs to another conference"}
		}
		reply := busReply{NameFixed: ms.nameFixed}
		reply.Token = string(ms.release(ctx))
		return reply
	}
	op, ok := rose.Lookup(c.Op, "")
	do := actions[op.ID]
	if !ok || do == nil {
		return busReply{Number: rose.InternalError}
	}
	argument := op.Argument()
	err := rose.JSON.Unmarshal(c.Argument, argument)
	var v rose.Value
	if err == nil {
		v, err = ms.runAction(ctx, op, do, argument)
	}
	if err != nil {
		f := failureOf(err)
		return busReply{Number: f.number, Text: f.text}
	}
	if v == nil {
		return busReply{}
	}
	return busReply{Result: rose.JSON.Marshal(finishResult(ctx, v))}
}

// takeoverTimeout is how long a released session waits for the connection that takes it over.
const takeoverTimeout = 15 * time.Second

// release detaches the party from its connection. Another connection resumes it with the returned token.
func (ms *membership) release(ctx context.Context) bridge.ResumeToken {
	ms.talk.stop()
	ms.unwatchLogin()
	h := ms.handler
	h.memberships = slices.DeleteFunc(h.memberships, func(o *membership) bool { return o == ms })
	h.conn.Release(ms.session)
	h.conn.Release(ms.inbox)
	ms.session.Memo = ms
	return ms.session.Detach(ctx, takeoverTimeout)
}

// takeOver moves a party from another connection to this one.
func (h *connHandler) takeOver(ctx context.Context, id bridge.ParticipantID, room bridge.RoomID) (*membership, error) {
	r, err := h.server.bus.request(ctx, id, topicTakeover, busCall{Room: room})
	switch {
	case err != nil:
		return nil, err
	case r.Number != 0:
		return nil, &failure{number: r.Number, text: r.Text}
	}
	session, err := h.server.env.Host.Resume(ctx, bridge.ResumeToken(r.Token))
	if err != nil {
		return nil, errNoParty
	}
	session.WakeBy(h.conn.Wake())
	h.conn.Attach(session)
	ms, ok := session.Memo.(*membership)
	if !ok {
		return h.rebuildMembership(ctx, session, r.NameFixed)
	}
	ms.handler, ms.session, ms.calls = h, session, reassembler{}
	if err := ms.attach(ctx); err != nil {
		return nil, err
	}
	ms.loadSnapshot(session.At)
	return ms, nil
}

// rebuildMembership creates the membership for a session that comes from another node. The peer connections are
// lost; the party's details are read from the room.
func (h *connHandler) rebuildMembership(ctx context.Context, session *bridge.Session, nameFixed bool) (*membership, error) {
	ms, err := h.server.newMembership(ctx, h, session)
	if err != nil {
		_ = h.conn.Leave(ctx, session, bridge.ByLoss) // the party would be unreachable without an inbox
		return nil, errNoParty
	}
	ms.self, _ = ms.me.info().clientDetails()
	ms.nameFixed = nameFixed
	ms.rebuilt, ms.restorable = true, ms.me.defaultPermissions()&^ms.me.info().Can // the room refuses withdrawn ones
	return ms, nil
}

// end releases the resources of a party that is no longer in its room.
func (ms *membership) end(ctx context.Context) {
	if ms.ending {
		return
	}
	ms.ending = true
	ms.unwatchLogin()
	ms.talk.stop()
	ms.handler.memberships = slices.DeleteFunc(ms.handler.memberships, func(o *membership) bool { return o == ms })
	ms.handler.conn.Release(ms.session)
	ms.handler.conn.Release(ms.inbox)
	if !ms.inBusCall {
		if err := ms.inbox.Leave(ctx, bridge.ByWish); err != nil {
			ms.log().Warn("could not close a party's inbox for forwarded calls", "err", err)
		}
	}
	if ms.self.ImageID != nil {
		ms.server.deleteImage(ctx, *ms.self.ImageID)
	}
	for _, image := range ms.givenImages {
		ms.server.deleteImage(ctx, image)
	}
}

// openPeer creates the peer connection of l. It uses trickle ICE, so that no call waits for ICE gathering
// (PROTOCOL.md 2.3).
func (ms *membership) openPeer(ctx context.Context, l peerConn, o bridge.PeerOptions) (bridge.Peer, error) {
	o.Trickle = true
	peer, err := ms.session.Connect(ctx, o)
	if err != nil {
		if bridge.CodeOf(err) == bridge.NotSupported || bridge.CodeOf(err) == bridge.Internal {
			err = &failure{rose.Unavailable, "no media node is available", err}
		}
		return nil, err
	}
	ms.peerConns[peer.ID()] = l
	return peer, nil
}

// closePeer closes a peer connection. p may be nil.
func (ms *membership) closePeer(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(ms.peerConns, p.ID())
	if err := p.Close(); err != nil {
		ms.log().Debug("could not close a peer connection", "peer", p.ID(), "err", err)
	}
}

// runCommand runs a command in a room as a hidden moderator.
func (srv *server) runCommand(ctx context.Context, room bridge.RoomID, c bridge.Command) error {
	return bridge.RunCommands(ctx, srv.env.Host, room, Name, c)
}

// errIgnored marks a client event that is invalid or does not apply. It gets no response.
var errIgnored = errors.New("the event is ignored")
