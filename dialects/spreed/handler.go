package spreed

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// connHandler serves one WebSocket connection. It may linger after the connection closes, so that a client that
// reconnects keeps its calls.
type connHandler struct {
	*server
	c      *dialects.Conn
	closed bool // the connection has closed

	me           bridge.ParticipantID
	id           string    // the Id that clients see
	user         string    // empty for an anonymous session
	loggedIn     time.Time // when the user authenticated
	hasCode      bool      // the client has presented an access code
	nonce        nonce
	ua           string
	rev          uint64
	broadcastRev uint64 // rev at the last Status
	status       json.RawMessage
	image        picture

	mailbox  *bridge.Session
	index    *bridge.Session // bus session under the user's index id; nil if there is none
	pending  map[uint64]*pendingRequest
	lastN    uint64
	watchers []bridge.ParticipantID // sessions to notify when this session ends

	meeting   *meeting       // nil if the client is not in a room
	waiting   *waitingJoin   // nil if the client is not in a waiting room
	resumable *pendingResume // membership from before a reconnect; nil if there is none
	leaving   bool           // a new connection has taken the session over
}

// pendingResume is a room membership that a reconnected client may resume.
type pendingResume struct {
	key    roomKey
	token  bridge.ResumeToken
	expire func()
}

// pendingRequest is a busRequest that awaits its response.
type pendingRequest struct {
	onResponse func(ctx context.Context, a busResponse) error
	expire     func()
}

// maxWatchers is the maximum number of sessions that are notified when a session ends.
const maxWatchers = 100

// Open implements dialects.ConnHandler. It sends Self before anything is received (PROTOCOL.md 5.1).
func (s *connHandler) Open(ctx context.Context, c *dialects.Conn) error {
	s.c = c
	s.pending, s.hasCode = map[uint64]*pendingRequest{}, s.hasCodeCookie(c.Request)
	who, known, err := s.resumeClaim(ctx)
	if err != nil {
		return err
	}
	if known {
		s.me, s.user, s.loggedIn = who.id, who.user, who.issued
		s.watchLogin()
		if err := s.takeOver(ctx); err != nil {
			return err
		}
	} else {
		s.me = bridge.NewParticipantID()
	}
	s.id = s.ids.session(s.me)
	c.Log = c.Log.With("participant", s.me)
	mailbox, err := c.Join(ctx, s.bus.JoinRequest(s.me))
	if err != nil {
		return err
	}
	s.mailbox = mailbox
	if s.user != "" {
		s.counts.users.Add(1)
		s.joinUserIndex(ctx)
	}
	return s.reply("", s.selfDocument())
}

// takeOver takes the session over from its previous connection, which may be open or lingering.
func (s *connHandler) takeOver(ctx context.Context) error {
	answers, err := s.bus.roundTrip(ctx, s.me, topicTakeover, busRequest{})
	switch bridge.CodeOf(err) {
	case 0:
	case bridge.NotFound, bridge.Unavailable: // the old handler has ended, or will detect that it was replaced
		return nil
	default:
		return err
	}
	s.counts.takenOver.Add(1)
	a := answers[0]
	s.rev, s.watchers = a.Rev, a.Fans
	if a.Token != "" {
		s.resumable = &pendingResume{key: a.Room, token: a.Token}
		s.resumable.expire = s.after(handoverTime, s.abandonResume)
	}
	return nil
}

// abandonResume leaves the room that a reconnected client has not rejoined.
func (s *connHandler) abandonResume(ctx context.Context) error {
	if s.resumable == nil {
		return nil
	}
	back := s.resumable
	s.resumable = nil
	back.expire()
	s.counts.abandoned.Add(1)
	session, err := s.env.Host.Resume(ctx, back.token)
	if err != nil {
		return nil // the membership has already expired
	}
	return s.ignoreRefusal(session.Leave(ctx, bridge.ByLoss))
}

// selfDocument returns the Self document for the client.
func (s *connHandler) selfDocument() wire.Self {
	w := wire.Self{
		Type: wire.TypeSelf, ID: s.id, Sid: s.ids.secret(s.me),
		Userid: s.user, Suserid: s.ids.suserid(s.user),
		Token:   s.resumeToken(),
		Version: s.cfg.Version, ApiVersion: wire.APIVersion, Stun: []string{},
	}
	if s.env.ICE == nil {
		return w
	}
	for _, server := range s.env.ICE() {
		if server.Username == "" {
			w.Stun = append(w.Stun, server.URLs...)
			continue
		}
		w.Turn.Username, w.Turn.Password = server.Username, server.Credential
		w.Turn.TTL = int(server.TTL / time.Second)
		w.Turn.URLs = append(w.Turn.URLs, server.URLs...)
	}
	return w
}

// requestHandler handles one type of document.
type requestHandler func(s *connHandler, ctx context.Context, r wire.Request) error

// requestHandlers returns the handler for each document type that clients send (PROTOCOL.md 3.1). Other types are
// dropped.
func requestHandlers() map[string]requestHandler {
	return map[string]requestHandler{
		wire.TypeSelf:           (*connHandler).onSelf,
		wire.TypeHello:          (*connHandler).onHello,
		wire.TypeLeave:          (*connHandler).onLeave,
		wire.TypeRoom:           (*connHandler).onRoom,
		wire.TypeUsers:          (*connHandler).onUsers,
		wire.TypeStatus:         (*connHandler).onStatus,
		wire.TypeAlive:          (*connHandler).onAlive,
		wire.TypeAuthentication: (*connHandler).onAuthentication,
		wire.TypeSessions:       (*connHandler).onSessions,
		wire.TypeOffer:          (*connHandler).onOffer,
		wire.TypeAnswer:         (*connHandler).onAnswer,
		wire.TypeCandidate:      (*connHandler).onCandidate,
		wire.TypeBye:            (*connHandler).onBye,
		wire.TypeChat:           (*connHandler).onChat,
		wire.TypeConference:     (*connHandler).onConference,
	}
}

// Frame implements dialects.ConnHandler. Invalid frames are dropped without a reply, as the original server does
// (PROTOCOL.md 9).
func (s *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	if f.Binary {
		c.Refused()
		return nil
	}
	r, err := wire.DecodeRequest(f.Data)
	if err != nil {
		c.Refused()
		c.Log.Debug("dropped invalid frame", "err", err)
		return nil
	}
	h := s.requests[r.Type]
	if h == nil || s.needsCode() && !allowedWithoutCode(r.Type) {
		c.Refused()
		return nil
	}
	if err := s.checkFields(retainedFields(r)...); err != nil {
		return s.sendError(r.Iid, err)
	}
	ctx, cancel := detached(ctx)
	defer cancel()
	return h(s, ctx, r)
}

// detached returns a context that outlives the connection. A client's last documents (its Byes) must
// still be handled, and work in progress must finish because the client may reconnect.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), detachedTime)
}

func (s *connHandler) onSelf(_ context.Context, r wire.Request) error {
	return s.reply(r.Iid, s.selfDocument())
}

func (s *connHandler) onAlive(_ context.Context, r wire.Request) error {
	if r.Alive == nil {
		return nil
	}
	return s.reply(r.Iid, wire.Alive{Type: wire.TypeAlive, Alive: r.Alive.Alive})
}

// Event implements dialects.ConnHandler.
func (s *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	ctx, cancel := detached(ctx)
	defer cancel()
	switch {
	case x == s.mailbox || x == s.index:
		if d, ok := e.(bridge.Data); ok {
			return s.onBusMessage(ctx, d)
		}
	case s.waiting != nil && x == s.waiting.session:
		return s.waiting.onEvent(ctx, e)
	case s.meeting != nil && x == s.meeting.session:
		return s.meeting.onEvent(ctx, e)
	}
	return nil
}

// Lost implements dialects.ConnHandler.
func (s *connHandler) Lost(ctx context.Context, c *dialects.Conn, x *bridge.Session, err error) error {
	switch {
	case s.leaving:
		return nil
	case x == s.index:
		// Another session of the same user has taken this index id.
		s.index = nil
		s.joinUserIndex(ctx)
		return nil
	case x == s.mailbox:
		c.Log.Debug("lost the bus session; closing the connection", "err", err)
		return &dialects.Hangup{} // the session was taken over, or the node is shutting down
	case s.meeting != nil && x == s.meeting.session:
		at := s.meeting
		s.meeting = nil
		if bridge.CodeOf(err) == bridge.Lagged || at.moved {
			return &dialects.Hangup{} // the client reconnects with its resume token
		}
		return at.removeAllMembers(ctx)
	case s.waiting != nil && x == s.waiting.session:
		k := s.waiting
		s.waiting = nil
		return k.sendRefusal(err)
	}
	return nil
}

// Close implements dialects.ConnHandler. A client that disconnects while its calls are connected stays in its
// room; see linger.
func (s *connHandler) Close(ctx context.Context, c *dialects.Conn, err error) {
	s.closed = true
	if s.user != "" {
		s.counts.users.Add(-1)
	}
	if s.resumable != nil {
		_ = s.abandonResume(ctx) // there is no client to report an error to
	}
	if s.leaving || s.mailbox == nil {
		return
	}
	if s.meeting != nil && willReconnect(err) && s.cfg.Grace > 0 && s.meeting.calls.anyConnected() {
		if s.meeting.session.Away(ctx, true, s.cfg.Grace) == nil {
			c.Release(s.mailbox)
			c.Release(s.meeting.session)
			return
		}
	}
	// However the client closed the connection, its session is now disconnected, so the other clients receive a
	// hard Left.
	why := bridge.ByLoss
	if errors.Is(err, dialects.ErrShutdown) {
		why = bridge.ByShutdown
	}
	if s.meeting != nil {
		_ = c.Leave(ctx, s.meeting.session, why) // there is no client to report an error to
		s.meeting = nil
	}
	s.notifyWatchers(ctx)
}

// willReconnect reports whether the client will try to reconnect. It does unless its page was closed.
func willReconnect(err error) bool {
	e, closed := errors.AsType[*websocket.CloseError](err)
	return errors.Is(err, dialects.ErrGone) && (!closed || e.Code != websocket.CloseGoingAway)
}

// notifyWatchers sends Left to the sessions that subscribed to the end of this one (PROTOCOL.md 5.6).
func (s *connHandler) notifyWatchers(ctx context.Context) {
	for _, fan := range s.watchers {
		_ = s.forward(ctx, fan, wire.Left{Type: wire.TypeLeft, ID: s.id, Status: wire.Hard}) // the watcher may have ended, too
	}
}

// reply sends the client a document From its own session.
func (s *connHandler) reply(iid string, doc any) error {
	return s.write(wire.Envelope{Data: doc, From: s.id, Iid: iid})
}

// write sends an envelope, unless the connection has closed.
func (s *connHandler) write(e wire.Envelope) error {
	if s.closed {
		return nil
	}
	data, err := wire.Encode(e)
	if err != nil {
		s.c.Log.Error("could not encode document for the client", "err", err) // one client's invalid data must not disconnect another
		return nil
	}
	return s.c.Write(data)
}

// after calls f after d, unless the connection has closed by then.
func (s *connHandler) after(d time.Duration, f func(ctx context.Context) error) (cancel func()) {
	if s.closed {
		return func() {}
	}
	return s.c.After(d, f)
}

// ignoreRefusal logs and drops an error for which the protocol has no reply.
func (s *connHandler) ignoreRefusal(err error) error {
	if err != nil {
		s.c.Log.Debug("request failed; the protocol has no error reply for it", "code", bridge.CodeOf(err), "err", err)
	}
	return nil
}

// addWatcher subscribes a session to the end of this one.
func (s *connHandler) addWatcher(id bridge.ParticipantID) {
	if len(s.watchers) < maxWatchers && !slices.Contains(s.watchers, id) {
		s.watchers = append(s.watchers, id)
	}
}
