package meeting

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

const (
	// resumeTime is how long a session and its media continue without a WebSocket.
	resumeTime = 20 * time.Second
	// visitLife is how long the page tries to reconnect.
	visitLife = 15 * time.Minute
	// maxTurnWait leaves a return enough of the 20 s for which the page waits. After a refusal, the page tries again.
	maxTurnWait = 16 * time.Second
)

// storedVisit is the record of a closed connection, for a page that reconnects.
type storedVisit struct {
	Ended string `json:"ended,omitempty"` // why the session has ended; the page may not have received that
	Token string `json:"token,omitempty"` // resumes the session

	Closed time.Time `json:"closed,omitzero"` // a later receipt shows that Token is spent
}

// connHandler serves one WebSocket.
type connHandler struct {
	server     *Server
	conn       *dialects.Conn
	ticket     bridge.Secret // of the storedVisit
	key        bridge.Secret // see bridge.JoinRequest.Key
	signIn     bridge.Grant  // of the cookie, and after the join that of the visit; see Options.SignIn
	membership *membership   // nil before the join
	restarted  bool          // see snapshotDoc.Restarted
	ended      string        // see storedVisit.Ended

	showsStreams bool                 // false for a page of the previous release
	needed       dialects.GuestPolicy // see Options.OnJoin
}

// errReconnect closes the connection so that the page joins again.
var errReconnect = &dialects.Hangup{Code: websocket.CloseServiceRestart}

// Open implements dialects.ConnHandler.
func (h *connHandler) Open(_ context.Context, c *dialects.Conn) error {
	h.conn = c
	return nil
}

// Frame implements dialects.ConnHandler. Every request gets a result.
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	var q request
	err := json.Unmarshal(f.Data, &q)
	switch {
	case err != nil:
		err = bridge.Errorf(bridge.BadRequest, "cannot decode the request")
	case h.membership != nil:
		err = h.membership.handle(ctx, q)
	case q.Type == "join":
		err = h.join(ctx, q.joinFields)
	default:
		err = bridge.Errorf(bridge.BadRequest, "the first request must be join")
	}
	if _, hangup := errors.AsType[*dialects.Hangup](err); hangup || errors.Is(err, dialects.ErrGone) {
		return err
	}
	result := resultDoc{ID: q.ID}
	if err != nil {
		c.Refused()
		c.Log.Debug("request refused", "err", err)
		result.Error, result.Message, result.Reason = bridge.CodeOf(err).String(), bridge.MessageOf(err), bridge.ReasonOf(err)
	}
	return h.send("result", result)
}

func (h *connHandler) join(ctx context.Context, q joinFields) (err error) {
	if min(len(q.Key), len(q.Visit)) < minKeyLength {
		return bridge.Errorf(bridge.BadRequest, "key and visit must have at least %d bytes", minKeyLength)
	}
	h.ticket = bridge.Secret("lobby visit " + q.participantID().String())
	h.key = q.Key
	h.signIn = h.server.findSignIn(h.conn.Request)
	var session *bridge.Session
	if q.Again {
		session, err = h.reconnect(ctx, q)
	} else if session, err = h.joinRoom(ctx, &q); err != nil {
		return h.refuseJoin(q, err)
	}
	if err != nil {
		return err
	}
	h.conn.Log = h.conn.Log.With("room", session.At.Room.ID, "participant", session.At.Self.ID)
	h.conn.Log.Info("joined")
	if h.server.OnJoin != nil {
		h.server.OnJoin(h.conn.Request, h.needed)
	}
	h.bindSignIn(session)
	ms, resumed := session.Memo.(*membership)
	if !resumed {
		ms = &membership{nameFixed: h.findFixedName(session.At.Self.User) != ""}
	}
	h.membership, ms.handler, ms.session, session.Memo = ms, h, session, nil
	ms.results.markSeen(q.Polls...)
	if err := ms.load(ctx, session.At, resumed); err != nil || !resumed {
		return err
	}
	return ms.rejoinAsCoHost(ctx) // a detached session misses bridge.RecheckAccess
}

func (h *connHandler) refuseJoin(q joinFields, err error) error {
	if bridge.IsKicked(err) && q.Again { // the store was unavailable for findEnd
		return h.end(describeEnd(bridge.Kicked{}))
	}
	h.conn.Env.LogRefusedJoin(h.conn.Remote, bridge.RoomID(q.Room), bridge.MessageOf(err))
	if report := h.server.OnRefusal; report != nil {
		report(Name, h.conn.Remote, q.Name, bridge.RoomID(q.Room), "join refused: "+bridge.MessageOf(err))
	}
	return err
}

// reconnect resumes the visit's session, or else joins again unless the membership has ended.
func (h *connHandler) reconnect(ctx context.Context, q joinFields) (*bridge.Session, error) {
	was, _ := h.server.openReceipt(q.Receipt)
	h.restarted = was.predates(h.server.started)
	brief, cancel := context.WithTimeout(ctx, maxTurnWait)
	defer cancel()
	if err := h.conn.AwaitReturn(brief, cmp.Or(was.Named, was.Room)); err != nil {
		return nil, err
	}
	session, err := h.resume(ctx, was)
	if session != nil || err != nil {
		return session, err
	}
	maxAge := recordLife // the room refuses the join after a later decision
	if q.Create || was.Named != was.Room {
		maxAge = 0 // the join could open a new room, or return to the first one
	}
	reason := h.server.findEnd(ctx, was, maxAge)
	isSignedOut := was.ID == q.participantID() && !h.continueIdentity(ctx, was)
	if isSignedOut && (reason == "" || reason == endRevoked) {
		reason = endSignedOut
	}
	if reason != "" {
		h.acknowledgeKick(ctx, was, reason)
		return nil, h.end(reason)
	}
	if session, err = h.joinRoom(ctx, &q); err == nil {
		return session, nil
	}
	if isFinal := bridge.CodeOf(err) != bridge.Unavailable && ctx.Err() == nil; isFinal {
		if reason := h.server.findEnd(ctx, was, 0); reason != "" {
			return nil, h.end(reason)
		}
	}
	return nil, h.refuseJoin(q, err)
}

// acknowledgeKick reports to the room that the page learns of its removal, so that the room does not refuse the next join.
func (h *connHandler) acknowledgeKick(ctx context.Context, was receipt, reason string) {
	if reason == describeEnd(bridge.Kicked{}) {
		bridge.WasKicked(ctx, h.conn.Env.Host, was.Room, was.ID, was.Joined)
	}
}

// resume returns the visit's detached session. It returns neither a session nor an error if there is none.
func (h *connHandler) resume(ctx context.Context, last receipt) (*bridge.Session, error) {
	was := h.loadVisit(ctx)
	if was.Ended != "" {
		return nil, h.end(was.Ended)
	}
	if isSpent := !was.Closed.IsZero() && was.Closed.Before(last.Issued); isSpent {
		return nil, nil // a search for the token would wait for a node that has just failed
	}
	session, _ := h.conn.Env.Host.Resume(ctx, bridge.ResumeToken(was.Token)) // after any failure, the client joins again
	if session == nil {
		return nil, nil
	}
	session.WakeBy(h.conn.Wake())
	h.conn.Attach(session)
	if self := session.At.Self; self.AsGuest && string(self.User) != h.signIn.Holder { // the user has signed out meanwhile
		_ = h.conn.Leave(ctx, session, bridge.ByModerator) // fails only if the membership has ended
		return nil, h.end(endSignedOut)
	}
	return session, nil
}

// loadVisit returns the zero value if the connection has left no record.
func (h *connHandler) loadVisit(ctx context.Context) (was storedVisit) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if data, err := h.conn.Env.Store.Tickets().Get(ctx, h.ticket); err != nil || json.Unmarshal(data, &was) != nil {
		return storedVisit{}
	}
	return was
}

// end closes the connection, after which the page must not join again by itself.
func (h *connHandler) end(reason string) error {
	h.ended = reason
	data := fields{"reason": reason}
	if reason == endSignedOut {
		data = fields{"reason": endRevoked, "signedOut": true}
	}
	if err := h.send("ended", data); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, _ *bridge.Session, e bridge.Event) error {
	if isAccessChange(e) {
		return h.membership.rejoinAsCoHost(ctx)
	}
	if err := renderers.Render(ctx, h.membership, e); err != nil {
		return err
	}
	if err := h.membership.trackResults(e); err != nil {
		return err
	}
	return h.membership.notices.Observe(ctx, e)
}

// Lost implements dialects.ConnHandler.
func (*connHandler) Lost(context.Context, *dialects.Conn, *bridge.Session, error) error {
	return errReconnect
}

// Close implements dialects.ConnHandler. The page leaves by closing the WebSocket normally.
func (h *connHandler) Close(ctx context.Context, c *dialects.Conn, err error) {
	visit := storedVisit{Ended: h.ended, Closed: time.Now()}
	closed, ok := errors.AsType[*websocket.CloseError](err)
	left := ok && (closed.Code == websocket.CloseNormalClosure || closed.Code == websocket.CloseGoingAway)
	connectionLost := h.ended == "" && !left && errors.Is(err, dialects.ErrGone)
	life := visitLife
	if ms := h.membership; ms != nil && !ms.waiting && connectionLost {
		c.Release(ms.session)
		ms.session.Memo = ms
		// During an outage of the database, the node holds only tickets with such a short life.
		life = c.Env.Returns.ExtendGrace(ms.room.ID, resumeTime)
		visit.Token = string(ms.session.Detach(ctx, life))
	}
	if visit.Ended == "" && visit.Token == "" {
		return
	}
	data, err := json.Marshal(visit)
	if err == nil {
		err = c.Env.Store.Tickets().Put(ctx, persist.TicketSession, h.ticket, data, time.Now().Add(life))
	}
	if err != nil {
		c.Log.Warn("could not store the session's state; a reconnecting page will join again", "err", err)
	}
}

func (h *connHandler) send(kind string, data any) error {
	frame, err := json.Marshal(message{kind, data})
	if err != nil {
		return err
	}
	return h.conn.Write(frame)
}
