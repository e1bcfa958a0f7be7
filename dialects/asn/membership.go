package asn

import (
	"context"
	"encoding/json"
	"errors"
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
	d       *server
	s       *connHandler    // the current connection
	session *bridge.Session // in the room
	inbox   *bridge.Session // on the bus
	id      bridge.ParticipantID
	token   bridge.Secret
	calls   reassembler // incomplete messages to the inbox

	login     gate.Login // the login with which the party joined
	stopWatch func()     // stops watching login for revocation; may be nil

	deadline  time.Time            // when the party is removed unless the client sends a call
	self      rose.ConferenceParty // the details that the client has set
	room      bridge.Info
	me        *member
	members   map[bridge.ParticipantID]*member              // the other parties
	order     []*member                                     // all parties, in the order of joining
	dirty     []*member                                     // parties with a pending asnPartyChanged
	changedBy map[bridge.ParticipantID]bridge.ParticipantID // by party: the moderator who is changing it
	talk      *talkerList

	up         *uplink // nil for a receive-only member
	wants      map[rose.ConferenceMediaType]sendSettings
	restorable bridge.Permissions   // removed by an asn moderator or given up; the party may restore them
	downs      map[string]*downlink // by subscription id
	peerConns  map[bridge.PeerID]peerConn
	ending     bool
	inBusCall  bool // a bus call is running and needs the inbox for its reply
	rebuilt    bool // rebuilt from another node's session; the uplink is not open yet

	notices notice.Feed
	markers notice.Markers
}

// A peerConn is the owner of a peer connection: an uplink or a downlink.
type peerConn interface {
	signalingID() string
	onStateChange(ctx context.Context, s bridge.PeerState) error
	negotiate(ctx context.Context) error
}

// newMembership creates the membership for a joined session. The inbox is opened before the client learns the
// session token.
func (d *server) newMembership(ctx context.Context, s *connHandler, session *bridge.Session) (*membership, error) {
	t := &membership{
		d: d, s: s, session: session, id: session.At.Self.ID, token: d.sessionToken(session.At.Self.ID),
		calls: reassembler{}, wants: map[rose.ConferenceMediaType]sendSettings{}, downs: map[string]*downlink{}, peerConns: map[bridge.PeerID]peerConn{},
		changedBy: map[bridge.ParticipantID]bridge.ParticipantID{},
	}
	// A party from another node has no token here; the time of its join stands in for its login.
	t.login = d.loginOf(account{User: session.At.Self.User, AuthTime: session.At.Self.Joined.UnixMilli()})
	t.talk = &talkerList{t: t, pendingEnds: map[bridge.ParticipantID]func(){}}
	if err := t.attach(ctx); err != nil {
		return nil, err
	}
	t.loadSnapshot(session.At)
	return t, nil
}

// attach creates the party's inbox and adds the party to its connection.
func (t *membership) attach(ctx context.Context) error {
	inbox, err := t.s.c.Join(ctx, t.d.bus.JoinRequest(t.id))
	if err != nil {
		return err
	}
	t.inbox = inbox
	t.s.memberships = append(t.s.memberships, t)
	t.watchLogin(t.login)
	t.extendDeadline()
	t.after(t.d.cfg.KeepAlive, t.checkKeepAlive)
	t.after(imageRenewInterval, t.renewImage)
	return nil
}

// after calls f once d has passed, unless the party has left this connection by then.
func (t *membership) after(d time.Duration, f func(context.Context) error) (cancel func()) {
	s := t.s
	return s.c.After(d, func(ctx context.Context) error {
		if !slices.Contains(s.memberships, t) {
			return nil
		}
		return f(ctx)
	})
}

// extendDeadline restarts the keepalive timeout (PROTOCOL.md 10).
func (t *membership) extendDeadline() { t.deadline = time.Now().Add(t.d.cfg.KeepAlive) }

// loadSnapshot builds the party's view of the room from a snapshot.
func (t *membership) loadSnapshot(at bridge.Snapshot) {
	t.room = at.Room
	t.members, t.order, t.dirty = map[bridge.ParticipantID]*member{}, nil, nil
	t.me = newMember(at.Self)
	for _, p := range at.Participants {
		if !p.Kind.Hidden() {
			t.members[p.ID] = newMember(p)
			t.order = append(t.order, t.members[p.ID])
		}
	}
	later := slices.IndexFunc(t.order, func(m *member) bool { return m.info().Joined > at.Self.Joined.UnixNano() })
	if later < 0 {
		later = len(t.order)
	}
	t.order = slices.Insert(t.order, later, t.me)
	for _, fake := range t.markers {
		t.members[fake.ID] = newMember(*fake)
		t.order = append(t.order, t.members[fake.ID])
	}
	t.notices.Attach(t.s.c, t.session, at, t.showNotice)
	for _, p := range slices.Concat(at.Publications, t.session.Published()) {
		if m := t.findMember(p.Owner); m != nil {
			m.putPublication(p)
		}
	}
	for _, m := range t.order {
		m.lastSent = m.view()
	}
	t.talk.ids = nil
	for _, p := range slices.Concat(at.Participants, []bridge.Participant{at.Self}) {
		if p.Talking {
			t.talk.start(p.ID)
		}
	}
	t.session.At = bridge.Snapshot{} // a snapshot per party would use memory quadratic in the room size
}

// findMember returns the party with the ID, which may be this party itself, or nil.
func (t *membership) findMember(id bridge.ParticipantID) *member {
	if id == t.id {
		return t.me
	}
	return t.members[id]
}

// runAction executes an operation of the party.
func (t *membership) runAction(ctx context.Context, op rose.Operation, do action, argument rose.Value) (rose.Value, error) {
	v, err := do(t, ctx, argument)
	if err == nil {
		t.extendDeadline()
	}
	if op.Event() && errors.Is(err, errIgnored) {
		return nil, nil
	}
	return v, err
}

// sync handles pending room events, so that a response is up to date. The resulting messages are sent after the
// response. It fails if the party is no longer in the room.
func (t *membership) sync(ctx context.Context) error {
	events, _ := t.session.Drain(ctx) // a lost session is reported again by the next Drain
	for _, e := range events {
		if err := t.handleEvent(ctx, e); err != nil {
			return err
		}
	}
	if t.ending {
		return errNoParty()
	}
	return nil
}

// detachedContext returns a call context that is not cancelled when the connection is lost.
func detachedContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
}

// onInboxEvent handles a message to the party's inbox.
func (t *membership) onInboxEvent(ctx context.Context, e bridge.Event) error {
	d, ok := e.(bridge.Data)
	if !ok || d.Topic != topicCall && d.Topic != topicTakeover {
		return nil
	}
	n, message := t.calls.add(d)
	if message == nil {
		return nil
	}
	var c busCall
	if err := json.Unmarshal(message, &c); err != nil {
		return nil // not sent by this dialect
	}
	ctx, cancel := detachedContext(ctx) // a takeover often coincides with the loss of this connection
	defer cancel()
	inbox := t.inbox
	t.inBusCall = true
	r := t.handleBusCall(ctx, d.Topic, c)
	t.inBusCall = false
	if err := sendFragments(ctx, inbox, d.From, topicAnswer, n, r); err != nil {
		t.s.c.Log.Debug("could not reply to a call forwarded from another connection", "err", err)
	}
	if r.Token != "" || t.ending {
		_ = inbox.Leave(ctx, bridge.ByMove) // the party has moved or left
	}
	return nil
}

// handleBusCall executes a call or a takeover and returns the reply.
func (t *membership) handleBusCall(ctx context.Context, topic string, c busCall) busReply {
	if topic == topicTakeover {
		if c.Room != t.room.ID {
			return busReply{Number: rose.TokenInvalid, Text: "the session token belongs to another conference"}
		}
		return busReply{Token: string(t.release(ctx))}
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
		v, err = t.runAction(ctx, op, do, argument)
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
func (t *membership) release(ctx context.Context) bridge.ResumeToken {
	t.talk.stop()
	t.unwatchLogin()
	s := t.s
	s.memberships = slices.DeleteFunc(s.memberships, func(o *membership) bool { return o == t })
	s.c.Release(t.session)
	s.c.Release(t.inbox)
	t.session.Memo = t
	return t.session.Detach(ctx, takeoverTimeout)
}

// takeOver moves a party from another connection to this one.
func (s *connHandler) takeOver(ctx context.Context, id bridge.ParticipantID, room bridge.RoomID) (*membership, error) {
	r, err := s.d.bus.request(ctx, id, topicTakeover, busCall{Room: room})
	switch {
	case err != nil:
		return nil, err
	case r.Number != 0:
		return nil, &failure{number: r.Number, text: r.Text}
	}
	session, err := s.d.env.Host.Resume(ctx, bridge.ResumeToken(r.Token))
	if err != nil {
		return nil, errNoParty()
	}
	session.WakeBy(s.c.Wake())
	s.c.Attach(session)
	t, ok := session.Memo.(*membership)
	if !ok {
		return s.rebuildMembership(ctx, session)
	}
	t.s, t.session, t.calls = s, session, reassembler{}
	if err := t.attach(ctx); err != nil {
		return nil, err
	}
	t.loadSnapshot(session.At)
	return t, nil
}

// rebuildMembership creates the membership for a session that comes from another node. The peer connections are
// lost; the party's details are read from the room.
func (s *connHandler) rebuildMembership(ctx context.Context, session *bridge.Session) (*membership, error) {
	t, err := s.d.newMembership(ctx, s, session)
	if err != nil {
		_ = s.c.Leave(ctx, session, bridge.ByLoss) // the party would be unreachable without an inbox
		return nil, errNoParty()
	}
	t.self, _ = t.me.info().clientDetails()
	t.rebuilt = true
	return t, nil
}

// end releases the resources of a party that is no longer in its room.
func (t *membership) end(ctx context.Context) {
	if t.ending {
		return
	}
	t.ending = true
	t.unwatchLogin()
	t.talk.stop()
	t.s.memberships = slices.DeleteFunc(t.s.memberships, func(o *membership) bool { return o == t })
	t.s.c.Release(t.session)
	t.s.c.Release(t.inbox)
	if !t.inBusCall {
		if err := t.inbox.Leave(ctx, bridge.ByWish); err != nil {
			t.s.c.Log.Warn("could not close a party's inbox for forwarded calls", "err", err)
		}
	}
	if t.self.ImageID != nil {
		t.d.deleteImage(ctx, *t.self.ImageID)
	}
}

// openPeer creates the peer connection of l. It uses trickle ICE, so that no call waits for ICE gathering
// (PROTOCOL.md 2.3).
func (t *membership) openPeer(ctx context.Context, l peerConn, o bridge.PeerOptions) (bridge.Peer, error) {
	o.Trickle = true
	peer, err := t.session.Connect(ctx, o)
	if err != nil {
		if bridge.CodeOf(err) == bridge.NotSupported || bridge.CodeOf(err) == bridge.Internal {
			err = &failure{rose.Unavailable, "no media node is available", err}
		}
		return nil, err
	}
	t.peerConns[peer.ID()] = l
	return peer, nil
}

// closePeer closes a peer connection. p may be nil.
func (t *membership) closePeer(p bridge.Peer) {
	if p == nil {
		return
	}
	delete(t.peerConns, p.ID())
	if err := p.Close(); err != nil {
		t.s.c.Log.Debug("could not close a peer connection", "peer", p.ID(), "err", err)
	}
}

// runCommand runs a command in a room as a hidden moderator.
func (d *server) runCommand(ctx context.Context, room bridge.RoomID, c bridge.Command) error {
	return bridge.RunCommands(ctx, d.env.Host, room, Name, c)
}

// errIgnored marks a client event that is invalid or does not apply. It gets no response.
var errIgnored = errors.New("the event is ignored")
