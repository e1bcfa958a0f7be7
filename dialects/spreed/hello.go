package spreed

import (
	"context"
	"maps"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/spreed/wire"
)

// joinAttempt holds the parameters of one Hello.
type joinAttempt struct {
	key            roomKey
	room           bridge.RoomID
	hasCredentials bool // the Hello has credentials, possibly with an empty PIN
	secret         bridge.Secret
	iid            string
}

// onHello joins a room (PROTOCOL.md 5.2).
func (s *connHandler) onHello(ctx context.Context, r wire.Request) error {
	if r.Hello == nil {
		return s.reply(r.Iid, newError(codeBadRequest, "the request has no Hello body"))
	}
	t := joinAttempt{iid: r.Iid, key: s.names.key(r.Hello.RoomName(), r.Hello.Type)}
	if c := r.Hello.Credentials; c != nil {
		t.hasCredentials, t.secret = true, bridge.Secret(c.PIN)
	}
	if s.names.disabled(t.key) {
		return s.reply(t.iid, newError(codeNoDefaultRoom, "this server has no default room"))
	}
	if e := s.checkCode(&t); e != nil {
		return s.reply(t.iid, *e)
	}
	// The user agent and Rev change even if the join fails.
	s.ua = r.Hello.Ua
	s.rev++
	if err := s.leaveOtherRoom(ctx, t.key); err != nil {
		return err
	}
	var err error
	if t.room, err = s.names.roomID(t.key); err != nil {
		return s.rejectHello(ctx, t, toWireError(err))
	}
	if e := s.checkJoin(ctx, &t); e != nil {
		return s.rejectHello(ctx, t, *e)
	}
	switch {
	case s.meeting != nil:
		return s.repeatHello(ctx, t)
	case s.resumable != nil:
		return s.resumeRoom(ctx, t)
	}
	return s.joinRoom(ctx, t)
}

// leaveOtherRoom leaves any room other than the requested one.
func (s *connHandler) leaveOtherRoom(ctx context.Context, key roomKey) error {
	s.leaveWaitingRoom(ctx)
	if s.resumable != nil && s.resumable.key != key {
		if err := s.abandonResume(ctx); err != nil {
			return err
		}
	}
	if s.meeting != nil && s.meeting.key != key {
		return s.leaveRoom(ctx)
	}
	return nil
}

// leaveRoom leaves the current room. No Bye is sent: the client hangs up by itself, even after it has joined
// another room (PROTOCOL.md 12.1).
func (s *connHandler) leaveRoom(ctx context.Context) error {
	if s.meeting == nil {
		return nil
	}
	at := s.meeting
	s.meeting = nil
	at.calls.close(ctx)
	return s.ignoreRefusal(s.c.Leave(ctx, at.session, bridge.ByWish))
}

// onLeave handles Leave (PROTOCOL.md 5.3).
func (s *connHandler) onLeave(ctx context.Context, _ wire.Request) error {
	s.leaveWaitingRoom(ctx)
	if err := s.abandonResume(ctx); err != nil {
		return err
	}
	return s.leaveRoom(ctx)
}

// rejectHello replies to a Hello with an error. A client that was already in that room leaves it, whereas the
// original server keeps a stale member (PROTOCOL.md 5.2).
func (s *connHandler) rejectHello(ctx context.Context, t joinAttempt, e wire.Error) error {
	if err := s.abandonResume(ctx); err != nil {
		return err
	}
	if err := s.leaveRoom(ctx); err != nil {
		return err
	}
	return s.reply(t.iid, e)
}

// checkJoin returns the error that a join would fail with, as far as that is known without joining.
func (s *connHandler) checkJoin(ctx context.Context, t *joinAttempt) *wire.Error {
	info, err := s.env.Host.Lookup(ctx, t.room)
	exists := err == nil
	if !exists && bridge.CodeOf(err) != bridge.NotFound {
		e := toWireError(err)
		return &e
	}
	u := s.cfg.Users
	if u.Enabled && s.user == "" && (u.AuthorizeRoomJoin || u.AuthorizeRoomCreation && !exists) {
		e := newError(codeNeedsAccount, "only authenticated users can join this room")
		return &e
	}
	if !exists || s.usesDefaultSecret(ctx, *t, info) {
		info.Secured = nil
		if !t.hasCredentials {
			t.secret = s.defaultSecret()
		}
	}
	if e := checkPIN(*t, info, exists); e != nil {
		return e
	}
	if exists && (s.meeting != nil || s.resumable != nil) {
		return s.recheckSecret(ctx, *t)
	}
	return nil
}

// checkPIN returns the credential errors that can be detected without trying the PIN (PROTOCOL.md 6).
func checkPIN(t joinAttempt, info bridge.Info, exists bool) *wire.Error {
	e := newError(codeNoCredentials, "the room has no PIN")
	switch {
	case !t.hasCredentials:
		return nil
	case exists && len(info.Secured) == 0 && !info.Invited && !persist.IsLinkKey(t.secret): // a code or a link's key is entered as the PIN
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
func (s *connHandler) recheckSecret(ctx context.Context, t joinAttempt) *wire.Error {
	err := s.trySecret(ctx, t.room, t.secret)
	if err == nil {
		return nil
	}
	s.reportWrongSecret(t, err)
	e := toHelloError(err, t.hasCredentials)
	return &e
}

// trySecret checks a room secret by briefly joining as a hidden participant.
func (s *connHandler) trySecret(ctx context.Context, room bridge.RoomID, secret bridge.Secret) error {
	x, err := s.env.Host.Join(ctx, bridge.JoinRequest{
		Room: room, Kind: bridge.Service, Dialect: Name, User: s.userID(), Remote: s.c.Remote, Secret: secret,
	})
	switch bridge.CodeOf(err) {
	case 0:
		_ = x.Leave(ctx, bridge.ByWish) // a hidden participant causes no events
		return nil
	case bridge.RoomLocked, bridge.RoomFull, bridge.Forbidden: // the secret was accepted: these checks and the waiting room come after it
		return nil
	}
	return err
}

// reportWrongSecret reports a wrong secret to the gate.
func (s *connHandler) reportWrongSecret(t joinAttempt, err error) {
	if bridge.CodeOf(err) == bridge.WrongSecret {
		s.env.Gate.Failed(s.credentials(t))
	}
}

// credentials returns the input for the gate. It omits the PIN, which the room checks.
func (s *connHandler) credentials(t joinAttempt) bridge.Credentials {
	return bridge.Credentials{Dialect: Name, Remote: s.c.Remote, Room: t.room, User: s.user}
}

// joinRoom asks the gate for admission and joins the room as a new member.
func (s *connHandler) joinRoom(ctx context.Context, t joinAttempt) error {
	grant, err := s.env.Gate.Admit(ctx, s.credentials(t))
	if err != nil {
		return s.reply(t.iid, toHelloError(err, t.hasCredentials))
	}
	session, err := s.c.Join(ctx, s.joinRequest(t, grant))
	if err != nil {
		s.reportWrongSecret(t, err)
		return s.reply(t.iid, toHelloError(err, t.hasCredentials))
	}
	s.counts.joins.Add(1)
	m := newMeeting(s, t, session)
	if session.At.Waiting {
		s.waiting = &waitingJoin{s: s, session: session, m: m, iid: t.iid}
		return nil
	}
	s.meeting = m
	return m.enter(ctx, t.iid, session.At)
}

func (s *connHandler) joinRequest(t joinAttempt, g bridge.Grant) bridge.JoinRequest {
	attrs := s.attrs()
	maps.DeleteFunc(attrs, func(_, v string) bool { return v == "" })
	req := bridge.JoinRequest{
		Room: t.room, ID: s.me, User: s.userID(), Name: s.name(), Kind: bridge.Guest,
		Dialect: Name, Shows: shows, Attrs: attrs, Secret: t.secret,
		AtMost: g.Role, Add: g.Add,
	}
	if s.cfg.Notes {
		req.Shows |= bridge.ShowsRecording
	}
	if g.User != "" {
		req.User = g.User
	}
	if req.User != "" {
		req.Kind = bridge.Person
	}
	if s.cfg.Create {
		req.Create = &bridge.Spec{Users: s.cfg.Users.Enabled && s.cfg.Users.AuthorizeRoomJoin}
		if t.secret != "" {
			req.Create.Secrets = pinSecrets(t.secret)
		}
	}
	return req
}

// pinSecrets converts a PIN to room secrets that every participant needs.
func pinSecrets(p bridge.Secret) map[bridge.Role]bridge.Secret {
	return map[bridge.Role]bridge.Secret{bridge.Speaker: p, bridge.Listener: p}
}

// repeatHello handles a Hello for the room that the client is already in (PROTOCOL.md 5.2).
func (s *connHandler) repeatHello(ctx context.Context, t joinAttempt) error {
	if err := s.shareStatus(ctx); err != nil {
		return err
	}
	return s.meeting.enterAgain(ctx, t.iid)
}

// resumeRoom resumes the membership of a client that has reconnected. Its calls have continued meanwhile
// (PROTOCOL.md 14.6).
func (s *connHandler) resumeRoom(ctx context.Context, t joinAttempt) error {
	back := s.resumable
	s.resumable = nil
	back.expire()
	session, err := s.env.Host.Resume(ctx, back.token)
	if err != nil {
		return s.joinRoom(ctx, t) // the membership has expired
	}
	s.counts.resumed.Add(1)
	session.WakeBy(s.c.Wake())
	s.c.Attach(session)
	m, ok := session.Memo.(*meeting)
	if !ok || session.At.Waiting {
		// The membership exists, but its calls are lost.
		if err := s.c.Leave(ctx, session, bridge.ByWish); err != nil {
			return s.ignoreRefusal(err)
		}
		return s.joinRoom(ctx, t)
	}
	session.Memo = nil
	s.meeting = m
	if err := m.attach(ctx, s, session); err != nil {
		return err
	}
	if err := s.shareStatus(ctx); err != nil {
		return err
	}
	return m.enterAgain(ctx, t.iid)
}

// waitingJoin is the state of a client in the waiting room. The Welcome is delayed until the client is admitted.
type waitingJoin struct {
	s       *connHandler
	session *bridge.Session
	m       *meeting
	iid     string
	refusal wire.Error
}

func (k *waitingJoin) onEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		if err := k.session.Do(ctx, bridge.Enter{}); err != nil {
			k.s.leaveWaitingRoom(ctx)
			return k.s.reply(k.iid, toWireError(err))
		}
	case bridge.Entered:
		k.s.waiting, k.s.meeting = nil, k.m
		return k.m.enter(ctx, k.iid, e.At)
	case bridge.Kicked:
		k.refusal = newError(codeUnknown, "a moderator denied your request to join")
	}
	return nil
}

// sendRefusal notifies the client that it will not be admitted.
func (k *waitingJoin) sendRefusal(err error) error {
	if k.refusal.Code != "" {
		return k.s.reply(k.iid, k.refusal)
	}
	return k.s.reply(k.iid, toWireError(err))
}

func (s *connHandler) leaveWaitingRoom(ctx context.Context) {
	if k := s.waiting; k != nil {
		s.waiting = nil
		_ = s.c.Leave(ctx, k.session, bridge.ByWish) // this notifies the moderators
	}
}
