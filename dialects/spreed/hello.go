package spreed

import (
	"context"
	"maps"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// joinAttempt holds the parameters of one Hello.
type joinAttempt struct {
	key            roomKey
	name           string // the room's name as the client spells it
	room           bridge.RoomID
	hasCredentials bool // the Hello has credentials, possibly with an empty PIN
	secret         bridge.Secret
	iid            string
}

// onHello joins a room (PROTOCOL.md 5.2).
func (h *connHandler) onHello(ctx context.Context, r wire.Request) error {
	if r.Hello == nil {
		return h.reply(r.Iid, newError(codeBadRequest, "the request has no Hello body"))
	}
	t := joinAttempt{iid: r.Iid, name: r.Hello.RoomName()}
	var err error
	if t.key, t.room, err = h.findRoom(ctx, t.name, r.Hello.Type); err != nil {
		h.retryLater(err)
		return h.refuseJoin(t, toWireError(err))
	}
	if c := r.Hello.Credentials; c != nil {
		t.hasCredentials, t.secret = true, bridge.Secret(c.PIN)
	}
	if h.names.disabled(t.key) {
		h.reconnects = time.Time{} // the page was in no room
		h.dropsChat = false
		return h.refuseJoin(t, newError(codeNoDefaultRoom, "this server has no default room"))
	}
	if e := h.checkCode(&t); e != nil {
		return h.refuseJoin(t, *e)
	}
	// The user agent and Rev change even if the join fails.
	h.ua, h.wantsSessionEvents = r.Hello.Ua, r.Hello.SessionEvents
	h.rev++
	if err := h.leaveOtherRoom(ctx, t.key); err != nil {
		return err
	}
	if err := h.names.checkRoom(t.key, t.room); err != nil {
		return h.rejectHello(ctx, t, toWireError(err))
	}
	if e := h.checkJoin(ctx, &t); e != nil {
		return h.rejectHello(ctx, t, *e)
	}
	switch {
	case h.meeting != nil:
		return h.repeatHello(ctx, t)
	case h.resumable != nil:
		return h.resumeRoom(ctx, t)
	}
	return h.joinRoom(ctx, t)
}

// leaveOtherRoom leaves any room other than the requested one.
func (h *connHandler) leaveOtherRoom(ctx context.Context, key roomKey) error {
	h.leaveWaitingRoom(ctx)
	if h.resumable != nil && h.resumable.key != key {
		if err := h.abandonResume(ctx); err != nil {
			return err
		}
	}
	if h.meeting != nil && h.meeting.key != key {
		return h.leaveRoom(ctx)
	}
	return nil
}

// leaveRoom leaves the current room, and ends the calls that pass through it.
func (h *connHandler) leaveRoom(ctx context.Context) error {
	if h.meeting == nil {
		return nil
	}
	at := h.meeting
	h.meeting = nil
	at.calls.close(ctx)
	at.session.EndAdmission(ctx, bridge.EndAdmission{})
	return h.ignoreRefusal(h.conn.Leave(ctx, at.session, bridge.ByWish))
}

// onLeave handles Leave (PROTOCOL.md 5.3).
func (h *connHandler) onLeave(ctx context.Context, _ wire.Request) error {
	h.leaveWaitingRoom(ctx)
	if err := h.abandonResume(ctx); err != nil {
		return err
	}
	return h.leaveRoom(ctx)
}

// rejectHello replies to a Hello with an error. A client that was already in that room leaves it, whereas the
// original server keeps a stale member (PROTOCOL.md 5.2).
func (h *connHandler) rejectHello(ctx context.Context, t joinAttempt, e wire.Error) error {
	if err := h.abandonResume(ctx); err != nil {
		return err
	}
	if err := h.leaveRoom(ctx); err != nil {
		return err
	}
	return h.refuseJoin(t, e)
}

func (h *connHandler) refuseJoin(t joinAttempt, e wire.Error) error {
	h.env.LogRefusedJoin(h.conn.Remote, t.room, e.Message)
	return h.reply(t.iid, e)
}

// checkJoin returns the error that a join would fail with, as far as that is known without joining.
func (h *connHandler) checkJoin(ctx context.Context, t *joinAttempt) *wire.Error {
	info, err := h.env.Host.Lookup(ctx, t.room)
	exists := err == nil
	if !exists && bridge.CodeOf(err) != bridge.NotFound {
		h.retryLater(err)
		e := toWireError(err)
		return &e
	}
	if h.user == "" && h.needsAccount(t.key, !exists) {
		e := newError(codeNeedsAccount, "only authenticated users can join this room")
		return &e
	}
	if !exists || h.usesDefaultSecret(ctx, *t, info) {
		info.Secured = nil
		if !t.hasCredentials {
			t.secret = h.defaultSecret()
		}
	}
	if e := checkPIN(*t, info, exists); e != nil {
		return e
	}
	if exists && (h.meeting != nil || h.resumable != nil) {
		return h.recheckSecret(ctx, *t)
	}
	return nil
}

// checkPIN returns the credential errors that can be detected without trying the PIN (PROTOCOL.md 6).
func checkPIN(t joinAttempt, info bridge.Info, exists bool) *wire.Error {
	e := newError(codeNoCredentials, "the room has no PIN")
	isOpen := exists && len(info.Secured) == 0 && !info.Invited
	switch {
	case !t.hasCredentials:
		return nil
	case isOpen && !persist.IsLinkKey(t.secret): // a code or a link's key is entered as the PIN
	case t.secret != "":
		return nil
	case needsSecret(info):
		e = newError(codeBadCredentials, "wrong PIN")
	}
	return &e
}

// needsSecret reports whether every participant needs a secret to join. Spreed clients call that secret the PIN.
func needsSecret(i bridge.Info) bool { return i.Secured[bridge.Speaker] && i.Secured[bridge.Listener] }

// recheckSecret checks the credentials of a client that is already a member of the room.
func (h *connHandler) recheckSecret(ctx context.Context, t joinAttempt) *wire.Error {
	err := h.trySecret(ctx, t.room, t.secret)
	if err == nil {
		return nil
	}
	e := toHelloError(err, t.hasCredentials)
	return &e
}

// trySecret checks a room secret. The probe is hidden, because it stands for no new client.
func (h *connHandler) trySecret(ctx context.Context, room bridge.RoomID, secret bridge.Secret) error {
	err := bridge.ProbeJoin(ctx, h.env.Host, bridge.JoinRequest{
		Room: room, Kind: bridge.Service, Dialect: Name, User: h.userID(), Remote: h.conn.Remote, Secret: secret, Key: h.key,
		Grant: bridge.Grant{ServerSecret: secret == h.defaultSecret()},
	})
	switch bridge.CodeOf(err) {
	case bridge.RoomLocked, bridge.RoomFull, bridge.Forbidden: // the secret was accepted: these checks and the waiting room come after it
		return nil
	}
	return err
}

// maxJoinWait is below the 11.5 s without a message after which the page drops its socket (PROTOCOL.md 12.1).
const maxJoinWait = 9 * time.Second

// joinRoom joins the room as a new member.
func (h *connHandler) joinRoom(ctx context.Context, t joinAttempt) error {
	session, err := h.conn.Join(bridge.WithMaxWait(ctx, maxJoinWait), h.joinRequest(t))
	if bridge.IsKicked(err) {
		return h.reportMissed(t, err, "notice.spreed.kickedEarlier", bridge.Kicked{})
	}
	if bridge.HasMissedEnd(err) {
		return h.reportMissed(t, err, "notice.spreed.ended", bridge.Ended{Reason: bridge.ByEnd})
	}
	if err != nil {
		h.retryLater(err)
		return h.refuseJoin(t, toHelloError(err, t.hasCredentials))
	}
	h.counts.joins.Add(1)
	wasSentBack := session.At.SentBack && !h.reconnects.IsZero()
	h.reconnects = time.Time{}
	m := newMeeting(h, t, session)
	if session.At.Waiting {
		h.waiting = &waitingJoin{handler: h, session: session, meeting: m, iid: t.iid, welcomed: wasSentBack}
		if wasSentBack {
			return m.welcomeAlone(t.iid, bridge.NewNotice("notice.spreed.sentToWaiting"))
		}
		return nil
	}
	h.meeting = m
	return m.enter(ctx, t.iid, session.At)
}

func (h *connHandler) joinRequest(t joinAttempt) bridge.JoinRequest {
	attrs := h.attrs()
	if h.cfg.Peers == peersRelay {
		attrs[attrReroutes] = "1"
	}
	maps.DeleteFunc(attrs, func(_, v string) bool { return v == "" })
	req := bridge.JoinRequest{
		Room: t.room, ID: h.me, User: dialects.ParticipantUser(h.userID()), Name: h.name(), Kind: bridge.Guest,
		Dialect: Name, Shows: shows, Attrs: attrs, Secret: t.secret, Key: h.key, TemporaryKey: h.keyIsTemporary,
		Reconnects: h.reconnects,
	}
	if h.cfg.Notes {
		req.Shows |= bridge.ShowsRecording | bridge.ShowsPolls
	}
	if req.User != "" {
		req.Kind = bridge.Person
	}
	if h.cfg.Create {
		req.Create = h.newSpec(t)
		markRoom(req.Create, bridge.AttrUnowned)
	}
	return req
}

// pinSecrets converts a PIN to room secrets that every participant needs.
func pinSecrets(p bridge.Secret) map[bridge.Role]bridge.Secret {
	return map[bridge.Role]bridge.Secret{bridge.Speaker: p, bridge.Listener: p}
}

// repeatHello handles a Hello for the room that the client is already in (PROTOCOL.md 5.2).
func (h *connHandler) repeatHello(ctx context.Context, t joinAttempt) error {
	if err := h.shareStatus(ctx); err != nil {
		return err
	}
	h.meeting.name = t.name
	return h.meeting.enterAgain(ctx, t.iid)
}

// resumeRoom resumes the membership of a client that has reconnected. Its calls have continued meanwhile
// (PROTOCOL.md 14.6).
func (h *connHandler) resumeRoom(ctx context.Context, t joinAttempt) error {
	back := h.resumable
	h.resumable = nil
	back.expire()
	session, err := h.env.Host.Resume(ctx, back.token)
	if err != nil {
		return h.joinRoom(ctx, t) // the membership has expired
	}
	h.counts.resumed.Add(1)
	m, ok := session.Memo.(*meeting)
	h.restoreStatus(session.At.Self, m)
	if !ok || session.At.Waiting { // the calls are lost, so a new membership replaces this one
		defer func() { _ = session.Leave(ctx, bridge.ByLoss) }()
		return h.joinRoom(ctx, t)
	}
	session.WakeBy(h.conn.Wake())
	h.conn.Attach(session)
	session.Memo = nil
	h.reconnects = time.Time{}
	h.returning = false
	h.meeting = m
	if err := m.attach(ctx, h, session); err != nil {
		return err
	}
	if err := h.shareStatus(ctx); err != nil {
		return err
	}
	return m.enterAgain(ctx, t.iid)
}
