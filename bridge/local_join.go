package bridge

import (
	"cmp"
	"context"
	"errors"
	"strings"
)

// Join joins a room of this process.
func (l *Local) Join(ctx context.Context, req JoinRequest) (*Session, error) {
	return l.JoinAt(ctx, l, req)
}

// JoinAt joins a client of this process to a room through the given Admitter. It is for Hosts that also reach
// remote rooms. The session belongs to the Local.
func (l *Local) JoinAt(ctx context.Context, p Admitter, req JoinRequest) (*Session, error) {
	out := newOutbox(l.cfg.Outbox, req.Wake, &l.count)
	req.Parent = ""
	link, at, err := l.admitMember(ctx, p, req, out)
	if err != nil {
		if req.Probe == nil {
			l.count.refused.Add(1)
		}
		return nil, err
	}
	st := newSessionState(l, link, req.Room, at, out)
	if at.Self.isPlayer() { // the node treats it like any visible client
		st.kind, st.mediaKind = req.Kind, req.Kind
	}
	st.recordable, st.route.admitter = newRecordFilter(req), p
	st.route.start(req, at)
	st.captionsInChat.Store(at.CaptionsInChat)
	st.route.alias = req.Alias
	switch {
	case req.IsCompanion():
		at = st.becomeCompanion(req.Of, at)
		st.devices.shows |= ObeysMute
	case req.Alias != nil && at.Return == nil && !at.Waiting: // another person
		err = errNoMember()
	default:
		at, err = st.enterInitialGroup(ctx, at)
	}
	if err != nil {
		l.count.refused.Add(1)
		_ = st.leave(ctx, ByLoss)
		return nil, err
	}
	st.updateDevices(func(d *deviceRecord) { d.hold(at.TurnedOff) })
	st.reportDevices(ctx)
	st.applyAudiences(at)
	s := &Session{Link: st.link, At: st.filterSnapshot(st.startDelivery(at)), state: st}
	st.holder = s
	st.startCall()
	if req.Again { // a resumption is no arrival
		l.places.enter(st, placeSearch{returns: true})
	}
	l.mu.Lock()
	closed := l.closed
	if !closed {
		l.sessions[st] = struct{}{}
		l.count.sessions.Add(1)
	}
	l.mu.Unlock()
	if closed {
		_ = st.leave(ctx, ByShutdown)
		return nil, errShutdown()
	}
	if st.route.mustMove(st.groupID()) { // the assignment has changed while the client was changing nodes
		st.wake()
	}
	return s, nil
}

// CheckGrants sets the function that refuses a revoked grant at every join, move and resumption.
func (l *Local) CheckGrants(check func(context.Context, Grant) error) { l.grantCheck.Store(&check) }

func (l *Local) checkGrant(ctx context.Context, g Grant) error {
	if check := l.grantCheck.Load(); check != nil {
		return (*check)(ctx, g)
	}
	return nil
}

// admitMember is the one path by which this node's clients enter a room. It refuses a revoked grant, and applies the
// login rate limit to the client's secret.
func (l *Local) admitMember(ctx context.Context, p Admitter, req JoinRequest, out *Outbox) (Link, Snapshot, error) {
	if err := l.checkGrant(ctx, req.Grant); err != nil {
		return nil, Snapshot{}, err
	}
	attempt, guess := l.findGuess(ctx, req)
	req.Grant.ServerSecret = false
	if guess {
		if err := l.cfg.LoginLimiter.Try(attempt.credentials()); err != nil {
			return nil, Snapshot{}, err
		}
	}
	link, at, err := p.AddMember(ctx, req, out)
	switch {
	case guess && (err == nil || isProbePassed(err)):
		l.cfg.LoginLimiter.Opened(attempt.credentials())
	case guess:
		l.countRefusal(attempt, err, false)
	case req.Again && err == nil: // only the room knows the grant
		if CodeOf(l.checkGrant(ctx, at.Grant)) == Forbidden {
			_ = link.Leave(ctx, ByModerator)
			return nil, Snapshot{}, errNoMember()
		}
	}
	return link, at, err
}

// findGuess returns a request as the login rate limit sees it, and whether that limit applies. A valid invitation code
// is no guess, and identifies the invitee who sends a password after it.
func (l *Local) findGuess(ctx context.Context, req JoinRequest) (JoinRequest, bool) {
	if l.cfg.LoginLimiter == nil || !req.isGuess() {
		return req, false
	}
	invited, err := l.checkInvitation(ctx, req)
	if err != nil {
		return req, true
	}
	req.Grant.Invitee = invited.Grant.Invitee
	return req, invited.Secret != ""
}

// CountRefusal counts a failed login if err is WrongSecret. A Host calls it if it refuses the key of a link.
func (l *Local) CountRefusal(req JoinRequest, err error) { l.countRefusal(req, err, true) }

func (l *Local) countRefusal(req JoinRequest, err error, unguessable bool) {
	if l.cfg.LoginLimiter != nil && CodeOf(err) == WrongSecret {
		c := req.credentials()
		c.User = string(req.User) // for the log
		c.Unguessable = unguessable
		l.cfg.LoginLimiter.Failed(c)
	}
}

// isGuess reports whether the room will check a secret that the client has chosen.
func (req JoinRequest) isGuess() bool {
	return req.Secret != "" && !req.Grant.ServerSecret && !req.hasGrantedRole() && !req.isTrustedService()
}

func (req JoinRequest) credentials() Credentials {
	return Credentials{Dialect: req.Dialect, Remote: req.Remote, Room: req.Room, Secret: req.Secret, Person: string(cmp.Or(req.EntitledUser(), req.Grant.Invitee))}
}

// AddMember adds a member to a room of this process. The outbox receives every event that is newer than the
// snapshot.
func (l *Local) AddMember(ctx context.Context, req JoinRequest, out *Outbox) (Link, Snapshot, error) {
	if err := req.Check(); err != nil {
		return nil, Snapshot{}, err
	}
	for {
		s, at, err := l.tryAddMember(ctx, req.unwrapProbe(), out)
		switch {
		case err == nil:
			return s, at, nil
		case CodeOf(err) == Closed || errors.Is(err, errSecretsChanged):
			// The room has just ended, or its secrets have just changed: retry.
		default:
			return nil, Snapshot{}, err
		}
	}
}

func (l *Local) tryAddMember(ctx context.Context, req JoinRequest, out *Outbox) (localLink, Snapshot, error) {
	r, err := l.findOrCreateRoom(ctx, req)
	if err != nil {
		return localLink{}, Snapshot{}, err
	}
	d, err := r.loadAdmissionRules(ctx, req)
	if err != nil {
		return localLink{}, Snapshot{}, err
	}
	if d.invited {
		if req, err = l.checkInvitation(ctx, req); err != nil {
			return localLink{}, Snapshot{}, err
		}
	}
	a, err := checkAdmission(d, req, l.cfg.Check)
	if err != nil {
		return localLink{}, Snapshot{}, err
	}
	return r.join(ctx, req, d, a, out)
}

// findOrCreateRoom returns the requested room, and creates it if the request allows that.
func (l *Local) findOrCreateRoom(ctx context.Context, req JoinRequest) (*room, error) {
	r, err := l.find(req.Room)
	if err == nil || req.Create == nil {
		return r, err
	}
	s := *req.Create
	s.ID = req.Room
	if !req.isTrustedService() {
		s.Creator.User, s.Creator.Remote = req.EntitledUser(), req.Remote
	}
	if s, err = prepareSpec(s.withRealm(), l.cfg.Defaults); err != nil {
		return nil, err
	}
	restore := func(*room) {}
	if !req.isTrustedService() { // the liveness probe opens a room, and must not depend on the store
		if restore, err = l.loadRoom(ctx, &s); err != nil {
			return nil, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.rooms[req.Room]; r != nil {
		return r, nil // created concurrently by another client
	}
	return l.openNewRoom(s, restore)
}

// checkInvitation checks whether the request's secret is an invitation code. If the room also has a password, it
// follows the code after a space.
func (l *Local) checkInvitation(ctx context.Context, req JoinRequest) (JoinRequest, error) {
	var code UUID
	first, password, _ := strings.Cut(string(req.Secret), " ")
	if req.Grant.Invites() || l.cfg.Invite == nil || code.UnmarshalText([]byte(first)) != nil {
		return req, nil
	}
	g, err := l.cfg.Invite(ctx, req.Room, code)
	if CodeOf(err) == NotFound || err == nil && CodeOf(l.checkGrant(ctx, g)) == Forbidden {
		return req, nil
	}
	g.Kind, g.Role, g.Add, g.Without = GrantInvitation, req.Grant.Role, req.Grant.Add, req.Grant.Without
	req.Grant, req.Secret = g, Secret(password)
	return req, err
}
