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
	conn   *dialects.Conn
	closed bool // the connection has closed

	me       bridge.ParticipantID
	id       string        // the Id that clients see
	user     string        // empty for an anonymous session
	loggedIn time.Time     // when the user authenticated
	key      bridge.Secret // see attendanceKey

	keyIsTemporary bool // the client may not store cookies

	hasCode      bool // the client has presented an access code
	nonce        nonce
	ua           string
	rev          uint64
	hasStatus    bool   // status was sent or restored; it may be null
	broadcastRev uint64 // rev at the last Status
	status       json.RawMessage
	image        picture

	wantsSessionEvents bool

	mailbox  *bridge.Session
	index    *bridge.Session // bus session under the user's index id; nil if there is none
	pending  map[uint64]*pendingRequest
	lastN    uint64
	watchers []bridge.ParticipantID // sessions to notify when this session ends

	meeting   *meeting       // nil if the client is not in a room
	waiting   *waitingJoin   // nil if the client is not in a waiting room
	resumable *pendingResume // membership from before a reconnect; nil if there is none
	returning bool           // the client has presented a resume token, and has not entered a room since
	retrying  bool           // see retryLater
	leaving   bool           // a new connection has taken the session over

	reconnects time.Time // bridge.JoinRequest.Reconnects for the Hello that a client repeats by itself; may be zero
	dropsChat  bool      // see unblockChat
	dated      time.Time // the issue time of a guest's resume token
	rejoined   time.Time // see resumeClaims.rejoined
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
func (h *connHandler) Open(ctx context.Context, c *dialects.Conn) error {
	h.conn = c
	h.pending, h.hasCode = map[uint64]*pendingRequest{}, h.hasCodeCookie(c.Request)
	who, known, err := h.resumeClaim(ctx)
	if err != nil {
		return err
	}
	if known {
		h.me, h.user, h.loggedIn = who.id, who.user, who.issued
		h.returning = true
		h.dated, h.rejoined, h.reconnects = who.issued, who.rejoined, who.since()
		if created := dialects.FindCreation(who.id); created.After(h.reconnects) {
			h.reconnects = created
		}
		h.dropsChat = h.isPage()
		h.watchLogin()
		if err := h.takeOver(ctx); err != nil {
			return err
		}
	} else {
		h.me = dialects.NewDatedID()
	}
	if user := h.handshakeUser(c.Request); user != "" && h.user == "" {
		h.user, h.loggedIn = user, time.Now()
		h.watchLogin()
	}
	h.id = h.ids.session(h.me)
	c.Log = c.Log.With("participant", h.me)
	mailbox, err := c.Join(ctx, h.bus.JoinRequest(h.me))
	if err != nil {
		return err
	}
	h.mailbox = mailbox
	if h.user != "" {
		h.counts.users.Add(1)
		h.joinUserIndex(ctx)
	}
	return h.reply("", h.selfDocument())
}

// takeOver takes the session over from its previous connection, which may be open or lingering.
func (h *connHandler) takeOver(ctx context.Context) error {
	answers, err := h.bus.roundTrip(ctx, h.me, topicTakeover, busRequest{})
	switch bridge.CodeOf(err) {
	case 0:
	case bridge.NotFound, bridge.Unavailable: // the old handler has ended, or will detect that it was replaced
		return nil
	default:
		return err
	}
	h.counts.takenOver.Add(1)
	a := answers[0]
	h.rev, h.watchers = a.Rev, a.Fans
	if a.Token != "" {
		h.resumable = &pendingResume{key: a.Room, token: a.Token}
		// The room's own timer expires first, so the session is not resumed only to leave.
		h.resumable.expire = h.after(handoverTime+time.Millisecond, h.abandonResume)
	}
	return nil
}

// abandonResume leaves the room that a reconnected client has not rejoined.
func (h *connHandler) abandonResume(ctx context.Context) error {
	if h.resumable == nil {
		return nil
	}
	back := h.resumable
	h.resumable = nil
	back.expire()
	h.counts.abandoned.Add(1)
	session, err := h.env.Host.Resume(ctx, back.token)
	if err != nil {
		return nil // the membership has already expired
	}
	return h.ignoreRefusal(session.Leave(ctx, bridge.ByLoss))
}

// selfDocument returns the Self document for the client.
func (h *connHandler) selfDocument() wire.Self {
	w := wire.Self{
		Type: wire.TypeSelf, ID: h.id, Sid: h.ids.secret(h.me),
		Userid: h.user, Suserid: h.suserid(h.user),
		Token:   h.resumeToken(),
		Version: h.cfg.Version, ApiVersion: wire.APIVersion, Stun: []string{},
	}
	if h.env.ICE == nil {
		return w
	}
	for _, server := range h.env.ICE() {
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
type requestHandler func(h *connHandler, ctx context.Context, r wire.Request) error

// requestHandlers returns the handler for each document type that clients send (PROTOCOL.md 3.1). Other types are
// dropped.
func requestHandlers() map[string]requestHandler {
	return map[string]requestHandler{
		wire.TypeSelf:           (*connHandler).onSelf,
		wire.TypeHello:          (*connHandler).onHelloAndRenew,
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
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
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
	handle := h.requests[r.Type]
	if handle == nil {
		c.ReportUnsupported(r.Type)
	}
	if handle == nil || h.needsCode() && !allowedWithoutCode(r.Type) {
		c.Refused()
		return nil
	}
	if err := h.checkFields(retainedFields(r)...); err != nil {
		return h.sendError(r.Iid, err)
	}
	ctx, cancel := detached(ctx)
	defer cancel()
	return handle(h, ctx, r)
}

// detached returns a context that outlives the connection. A client's last documents (its Byes) must
// still be handled, and work in progress must finish because the client may reconnect.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), detachedTime)
}

func (h *connHandler) onSelf(_ context.Context, r wire.Request) error {
	return h.reply(r.Iid, h.selfDocument())
}

func (h *connHandler) onAlive(_ context.Context, r wire.Request) error {
	if r.Alive == nil {
		return nil
	}
	return h.reply(r.Iid, wire.Alive{Type: wire.TypeAlive, Alive: r.Alive.Alive})
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	ctx, cancel := detached(ctx)
	defer cancel()
	switch {
	case x == h.mailbox || x == h.index:
		if d, ok := e.(bridge.Data); ok {
			return h.onBusMessage(ctx, d)
		}
	case h.waiting != nil && x == h.waiting.session:
		return h.waiting.onEvent(ctx, e)
	case h.meeting != nil && x == h.meeting.session:
		return h.meeting.onEvent(ctx, e)
	}
	return nil
}

// Lost implements dialects.ConnHandler.
func (h *connHandler) Lost(ctx context.Context, c *dialects.Conn, x *bridge.Session, err error) error {
	switch {
	case h.leaving:
		return nil
	case x == h.index:
		// Another session of the same user has taken this index id.
		h.index = nil
		h.joinUserIndex(ctx)
		return nil
	case x == h.mailbox:
		c.Log.Debug("lost the bus session; closing the connection", "err", err)
		return &dialects.Hangup{} // the session was taken over, or the node is shutting down
	case h.meeting != nil && x == h.meeting.session:
		at := h.meeting
		h.meeting = nil
		if bridge.CodeOf(err) == bridge.Lagged || at.moved {
			return &dialects.Hangup{} // the client reconnects with its resume token
		}
		return at.removeAllMembers(ctx)
	case h.waiting != nil && x == h.waiting.session:
		w := h.waiting
		h.waiting = nil
		return w.onLost(err)
	}
	return nil
}

// Close implements dialects.ConnHandler. A client that disconnects while its calls are connected stays in its
// room; see linger.
func (h *connHandler) Close(ctx context.Context, c *dialects.Conn, err error) {
	h.closed = true
	if h.user != "" {
		h.counts.users.Add(-1)
	}
	if h.resumable != nil {
		_ = h.abandonResume(ctx) // there is no client to report an error to
	}
	if h.leaving || h.mailbox == nil {
		return
	}
	if h.meeting != nil && willReconnect(err) && h.cfg.Grace > 0 && h.meeting.calls.anyConnected() {
		if h.meeting.session.Away(ctx, true, h.cfg.Grace) == nil {
			c.Release(h.mailbox)
			c.Release(h.meeting.session)
			return
		}
	}
	// However the client closed the connection, its session is now disconnected, so the other clients receive a
	// hard Left.
	why := bridge.ByLoss
	if errors.Is(err, dialects.ErrShutdown) {
		why = bridge.ByShutdown
	}
	if h.meeting != nil {
		_ = c.Leave(ctx, h.meeting.session, why) // there is no client to report an error to
		h.meeting = nil
	}
	h.notifyWatchers(ctx)
}

// willReconnect reports whether the client will try to reconnect. It does unless its page was closed.
func willReconnect(err error) bool {
	e, closed := errors.AsType[*websocket.CloseError](err)
	return errors.Is(err, dialects.ErrGone) && (!closed || e.Code != websocket.CloseGoingAway)
}

// notifyWatchers sends Left to the sessions that subscribed to the end of this one (PROTOCOL.md 5.6).
func (h *connHandler) notifyWatchers(ctx context.Context) {
	for _, fan := range h.watchers {
		_ = h.forward(ctx, fan, wire.Left{Type: wire.TypeLeft, ID: h.id, Status: wire.Hard}) // the watcher may have ended, too
	}
}

// reply sends the client a document From its own session.
func (h *connHandler) reply(iid string, doc any) error {
	return h.write(wire.Envelope{Data: doc, From: h.id, Iid: iid})
}

// write sends an envelope, unless the connection has closed.
func (h *connHandler) write(e wire.Envelope) error { return h.writeEncoded(wire.Encode(e)) }

// writeEncoded sends the result of wire.Encode.
func (h *connHandler) writeEncoded(data []byte, err error) error {
	if h.closed {
		return nil
	}
	if err != nil {
		h.conn.Log.Error("could not encode document for the client", "err", err) // one client's invalid data must not disconnect another
		return nil
	}
	return h.conn.Write(data)
}

// after calls f after d, unless the connection has closed by then.
func (h *connHandler) after(d time.Duration, f func(ctx context.Context) error) (cancel func()) {
	if h.closed {
		return func() {}
	}
	return h.conn.After(d, f)
}

// ignoreRefusal logs and drops an error for which the protocol has no reply.
func (h *connHandler) ignoreRefusal(err error) error {
	if err != nil {
		h.conn.Log.Debug("request failed; the protocol has no error reply for it", "code", bridge.CodeOf(err), "err", err)
	}
	return nil
}

// addWatcher subscribes a session to the end of this one.
func (h *connHandler) addWatcher(id bridge.ParticipantID) {
	if len(h.watchers) < maxWatchers && !slices.Contains(h.watchers, id) {
		h.watchers = append(h.watchers, id)
	}
}
