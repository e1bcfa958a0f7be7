package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// localLink is the Link to a room of this process.
type localLink struct {
	room   *room
	member *member
}

// Do sends a command and waits until it is applied.
func (l localLink) Do(ctx context.Context, c Command) error {
	if c == nil {
		return Errorf(BadRequest, "there is no command")
	}
	return l.room.do(ctx, request{from: l.member, cmd: c})
}

// Leave removes the member, even if ctx is done. Otherwise the member would stay in the room forever, and the room
// loop never blocks for long.
func (l localLink) Leave(ctx context.Context, why Reason) error {
	return l.post(ctx, func(r *room) error {
		if why == ByModerator && !l.member.isPlayer() { // a revocation; the grant can be issued again with the same id
			r.attendances.dropPrivileges(l.member, r.stamp())
			r.changes.mayWait = false
		}
		r.remove(l.member, why, Errorf(Closed, "you have left the room"))
		return nil
	})
}

// Away reports whether the client's connection is lost. If so, the room removes the member after the grace period.
func (l localLink) Away(ctx context.Context, away bool, grace time.Duration) error {
	return l.post(ctx, func(r *room) error {
		r.setAway(l.member, away, grace)
		return nil
	})
}

// Retake resumes the membership for a client that has reconnected.
func (l localLink) Retake(ctx context.Context, out *Outbox) (Snapshot, error) {
	return callRoom(ctx, l.room, func(r *room) (at Snapshot, err error) {
		if !r.members.has(l.member) {
			return at, Errorf(NotFound, "the participant is no longer in the room").WithReason("refusal.noParticipant")
		}
		if l.member.out != out {
			l.member.out.End(Errorf(Closed, "you have reconnected on another connection"))
			l.member.out = out
		}
		r.setAway(l.member, false, 0)
		if err := out.Restart(); err != nil {
			return at, err
		}
		at = r.snapshotForReturn(l.member, true)
		r.outages.noteReconnect(l.member)
		r.resendState(l.member)
		return at, nil
	})
}

// resendState sends a member the state that snapshots do not contain.
func (r *room) resendState(m *member) {
	r.outages.noteChange(m)
	if m.admitted {
		r.sendTo(m, Admitted{})
	}
	for _, p := range r.pubOrder {
		if p.SentBy() == m.ID && p.wanted != "" {
			r.sendTo(m, Wanted{ID: p.ID, Layer: p.wanted})
		}
	}
}

// post runs f in the room loop. It does nothing if the member was removed or the room has ended.
func (l localLink) post(ctx context.Context, f func(*room) error) error {
	err := l.room.do(context.WithoutCancel(ctx), request{call: func(r *room) error {
		if !r.members.has(l.member) {
			return nil
		}
		r.changes.mayWait = true
		return f(r)
	}})
	return IgnoreCode(err, Closed)
}

// loadAdmissionRules returns the rules that a join request must satisfy, or Banned.
func (r *room) loadAdmissionRules(ctx context.Context, req JoinRequest) (admissionRules, error) {
	who := identity{account: req.User} // the other evidence can depend on the secret
	if req.User == req.Grant.Invitee { // a caller with the personal PIN of an invitee without an account
		who.account = ""
	}
	return callRoom(ctx, r, func(r *room) (admissionRules, error) {
		entersAnyGroup := req.isTrustedService() || req.Grant.Dispatch != "" || req.IsCompanion()
		if req.Parent != r.spec.Parent && !entersAnyGroup {
			return admissionRules{}, errNoRoom()
		}
		if err := req.Grant.CheckRoom(r.spec.Info()); err != nil {
			return admissionRules{}, err
		}
		if scope, _ := r.banned.find(who); scope == bannedPerson && !req.isTrustedService() {
			return admissionRules{}, errBanned()
		}
		return admissionRules{secrets: r.spec.Secrets, defaultRole: r.spec.Default, invited: r.spec.Invited, users: r.spec.Users, version: r.secretsVersion}, nil
	})
}

// errSecretsChanged reports that the room's secrets were replaced while a request was checked.
var errSecretsChanged = Errorf(Unavailable, "the room is busy").WithReason("refusal.noResponse")

// join adds a client that has passed the admission check.
func (r *room) join(ctx context.Context, req JoinRequest, d admissionRules, a admission, out *Outbox) (localLink, Snapshot, error) {
	m := newMember(req, a, out)
	at, err := callRoom(ctx, r, func(r *room) (Snapshot, error) {
		if d.version != r.secretsVersion {
			return Snapshot{}, errSecretsChanged
		}
		// An invitation code has yielded its grant only now.
		if err := cmp.Or(r.banned.check(m, a, req.Knocks, &r.attendances, r.decided), req.Grant.CheckRoom(r.spec.Info())); err != nil {
			return Snapshot{}, err
		}
		if err := r.checkDispatch(req.Grant); err != nil {
			return Snapshot{}, err
		}
		if err := r.addOrResume(m, a, req); err != nil {
			return Snapshot{}, err
		}
		r.agents.track(m)
		m.exportMutes()
		m.out = discardOutbox() // the snapshot includes the effects of the next call
		r.dropStaleMember(m)
		r.changes.mayWait = true
		if m.out = out; m.out.nodeQueue != nil && m.out.nodeQueue.markStarted() {
			r.changes.mark() // the member's node does not have the room's settings yet
			r.changes.mayWait = false
		}
		return r.snapshotForEntry(m), nil
	})
	if err != nil && ctx.Err() != nil {
		// The request may have been served after all.
		_ = localLink{r, m}.Leave(ctx, ByLoss)
	}
	return localLink{r, m}, at, err
}

func newMember(req JoinRequest, a admission, out *Outbox) *member {
	now, from := time.Now(), req.Member()
	m := &member{
		Participant: Participant{
			ID:      req.ID,
			User:    req.User,
			AsGuest: req.AsGuest,
			Name:    SingleLine(req.Name),
			Kind:    req.Kind,
			Role:    a.role,
			Can:     (a.role.Permissions() | req.Grant.Add) &^ req.Grant.Without,
			Dialect: req.Dialect,
			Shows:   req.Shows,
			Joined:  now,
			Remote:  req.Remote,
			Attrs:   maps.Clone(req.Attrs),

			Dependent: req.Dependent,
			In:        req.Group,
			ListedAs:  req.ListedAs,
		},
		out:     out,
		maxRole: from.Most,
		extra:   req.Grant.Add,
		score:   -1,
		since:   req.Since,
		parent:  req.Of,
	}
	if req.isTrustedService() {
		m.only = req.Only
	}
	if m.since.IsZero() {
		m.since = now
	}
	if m.ID.IsZero() {
		m.ID = NewParticipantID()
	}
	m.attendance = Attendance{Visitor: visitorOf(m.Participant), Key: from.Key, TemporaryKey: req.TemporaryKey, Base: a.role}
	m.mainVersion = req.OfVersion
	m.Stream.Enforced = m.products()&streams != 0
	m.attendance.Voter, m.attendance.Origin = req.Voter, req.Origin
	m.setPersonID(req.PersonID)
	m.Invitee, m.Owner = req.Grant.Invitee, req.Grant.Owner
	m.RoleCapped = req.RoleCapped || m.roleLimit() < Moderator
	if !req.TemporaryKey {
		m.Device = from.Key
	}
	m.attendance.Visitor.Name = SingleLine(cmp.Or(req.Person, req.Name))
	if g := &from.Grant; g.Kind == GrantNone && g.ID == "" && a.password != NoRole {
		g.Kind, g.ID = GrantPassword, PasswordGrantID(a.password)
	}
	m.setGrant(from.Grant)
	return m
}

// checkNewMember applies the rules of admission to m, and returns its earlier attendances. It changes only m.
func (r *room) checkNewMember(m *member, a admission, fresh bool) (past []earlier, returns bool, err error) {
	old := r.members.byID[m.ID]
	m.Proven, m.Owner = a.isProven(m, r.spec), r.isOwner(m)
	m.attendance.Proven = m.Proven
	if isPerson := !a.trusted || m.Kind != Service || m.User != ""; isPerson {
		past = r.attendances.findEarlier(&m.attendance)
	}
	returns = !a.trusted && m.restorePrivileges(past)
	if m.grant.Expired() && (!returns || !m.outlastsGrant(past)) {
		return nil, false, errExpired()
	}
	if err := r.decideWaiting(m, old, a, r.findSentBack(past)); err != nil {
		return nil, false, err
	}
	return past, returns, cmp.Or(r.lock.check(m, a, past, &r.attendances, r.decided.Locked), r.checkJoin(m, old, fresh))
}

// addMember adds a new member to the room or the waiting room. It runs in the loop.
func (r *room) addMember(m *member, a admission, req JoinRequest) error {
	past, returns, err := r.checkNewMember(m, a, req.New)
	if err != nil {
		return err
	}
	if err := r.checkAttendanceMemory(m, returns); err != nil {
		return err
	}
	if err := r.breakouts.checkGroup(m.In); err != nil && m.choosesGroup() {
		return err
	}
	if req.Probe != nil {
		return errProbePassed
	}
	if err := r.attendances.continuePerson(m, past, req); err != nil {
		return err
	}
	old := r.members.byID[m.ID]
	previous := r.attendances.copyByID(m.ID) // the next steps may delete it
	m.returned = previous != nil && !req.Reconnects.IsZero() && previous.isPerson(&m.attendance)
	r.orderSession(m, old)
	m.inheritPersonID(past)
	m.attendance.inheritVoter(past, &r.attendances, &r.ballots)
	r.carryMicrophone(m, past)
	r.carryReady(m, past)
	r.recognizeInGroup(m)
	if old != nil {
		r.sendTo(old, Relocated{}) // first, so that its session does not follow the assignment of m
	}
	r.placeInGroup(m, r.attendances.restoreRestrictions(m, a, past, r.breakouts))
	m.MutedTracks = m.attendance.Mutes
	r.initScreenLimit(m)
	r.startStay(m, previous, req.Reconnects)
	r.noteRejoined(m)
	r.inheritChatLimit(m, past)
	r.attendances.takeOverAbsent(m, past)
	if old == nil || !r.replaceMember(old, m) {
		r.appendMember(m)
	}
	if !m.Kind.Hidden() {
		r.attendances.absent = slices.DeleteFunc(r.attendances.absent, func(o Attendance) bool { return o.Visitor.ID == m.ID })
	}
	r.attendances.noteJoin(m)
	if isRecordingClient(m.Kind, m.grant) {
		r.stampRecordingStart()
		r.addRecorder(m)
	}
	return nil
}

// appendMember makes m the latest member, and notifies the others.
func (r *room) appendMember(m *member) {
	r.dropSuperseded(m)
	m.Joined = r.members.uniqueJoinTime(m.Joined, r.decided.joinFloor())
	if m.isInside() {
		r.noteJoin(m)
		r.gone = RemoveDeparted(r.gone, m.ID)
	} else if m.waiting {
		r.noteArrival(m)
	}
	r.members.byID[m.ID] = m
	r.members.order = append(r.members.order, m)
	r.countMember(m)
}

// countMember updates the counts and notifies the others after a member was added.
func (r *room) countMember(m *member) {
	r.addToGauge(m, 1)
	switch {
	case m.waiting:
		r.members.waiting++
		if !m.admitted {
			r.announceWaiting(m, false)
		}
	case m.isInside():
		r.members.inside++
		r.announceArrival(m)
	}
}

// decideWaiting determines whether a new member starts in the waiting room.
func (r *room) decideWaiting(m, old *member, a admission, sentBack Stamp) error {
	if r.changesGroup(m, old) {
		m.Role, m.Can, m.attendance.Proven = old.Role, old.granted(), old.Proven
		return nil
	}
	m.readmitted = m.attendance.Admitted && !a.isVerified()
	passes := m.attendance.Admitted || a.isVerified()
	waits := m.NearBan || !passes && (r.needsAdmission(m) || sentBack != 0)
	if waits && m.Kind.Hidden() {
		return Errorf(Forbidden, "you cannot observe the room until you are admitted")
	}
	m.waiting = waits && !m.Kind.Hidden()
	if m.waiting {
		m.attendance.Decided.SentBack.advance(sentBack)
	}
	return nil
}

// addOrResume adds a new member or, with req.Again, resumes the member with the same id for a client that has
// moved from another node.
func (r *room) addOrResume(m *member, a admission, req JoinRequest) error {
	if m.isCompanion() {
		return r.addCompanion(m, req)
	}
	if req.Removed && !a.trusted && r.attendances.isNewcomer(m) {
		return ErrRoomRemoved()
	}
	if err := cmp.Or(r.checkReconnect(req), r.checkMissedEnd(req)); err != nil {
		return err
	}
	switch {
	case m.isPlayer():
		return r.addPlayer(m, a, req)
	case req.Again:
		return r.resumeMember(m)
	}
	return r.addMember(m, a, req)
}

// resumeMember gives m the state and the place of the member with its id, in the room or in the waiting room.
func (r *room) resumeMember(m *member) error {
	old := r.members.byID[m.ID]
	if old == nil || old.Kind.Hidden() || old.isEntry() {
		return errNoMember()
	}
	out, since := m.out, m.since
	*m = *old
	m.out, m.since, m.pubs, m.score, m.expected = out, since, 0, -1, false
	m.Away, m.Talking, m.MissedRecording = false, false, false
	m.Attrs, m.attendance.Absence = maps.Clone(old.Attrs), Absence{}
	if r.breakouts.checkGroup(m.In) != nil {
		m.Participant = withoutGroup(m.Participant)
		m.Hand = time.Time{}
		m.endStay()
		r.startReading(m)
	}
	r.outages.noteReconnect(m)
	r.sendTo(old, Relocated{})
	if m.waiting {
		r.swapMember(old, m)
		r.announceChange(m, PresenceChanged, ParticipantID{})
		r.resendState(m)
		return nil
	}
	m.returned, m.sameRoom = true, m.In == old.In
	r.replaceMember(old, m)
	return nil
}

// checkJoin returns an error if a new member may not join. If fresh is set, the member must not replace an
// existing one. A member that replaces old does not count twice towards the maximum.
func (r *room) checkJoin(m, old *member, fresh bool) error {
	if old != nil && (fresh || old.isEntry() || old.isPlayer()) {
		return Errorf(Exists, "a participant with that id is already in the room")
	}
	if m.isOvertakenBy(old) {
		return errNoMember()
	}
	if r.members.isSuperseded(m) {
		return Errorf(Exists, "the participant has already joined through its own server")
	}
	hasPlace := old != nil && old.isInside() && !old.Dependent
	if !hasPlace && m.isInside() && r.members.fullFor(m, r.spec.Max) {
		return r.spec.errFull()
	}
	return nil
}

// isInside reports whether a member is neither hidden nor waiting.
func (m *member) isInside() bool { return !m.waiting && !m.Kind.Hidden() }

func (s *Spec) errFull() error {
	return Errorf(RoomFull, "the room is full: the maximum is %d", cmp.Or(s.Max, DefaultMax)).WithReason("refusal.full")
}

// replaceMember replaces old with m, which has the same id: the client has reconnected before the loss of its old
// connection was detected. If both are inside, the others receive Changed instead of Left and Joined, and the
// result is true. Otherwise old leaves, and the caller must add m. The caller has sent Relocated to old.
func (r *room) replaceMember(old, m *member) bool {
	if !m.isInside() || !old.isInside() || m.Dependent != old.Dependent {
		r.remove(old, ByMove, errReplaced())
		return false
	}
	r.swapMember(old, m)
	if m.In != old.In {
		r.announceGroupChange(old.Participant, m.Participant, m)
		return true
	}
	what := ParticipantChanges(old.Participant, m.Participant)
	if what != 0 && m.In.IsZero() {
		r.broadcastExcept(m, Changed{P: m.Participant, Changes: what})
	}
	r.announceElsewhere(m, what)
	return true
}

// swapMember ends the session of old and puts m in its place. It does not announce the change.
func (r *room) swapMember(old, m *member) {
	old.out.End(errReplaced())
	r.releaseMember(old)
	m.Joined, m.minTicket = old.Joined, r.version
	r.members.byID[m.ID] = m
	r.members.order[slices.Index(r.members.order, old)] = m
}

func errReplaced() error { return Errorf(Closed, "you have joined this room on another connection") }
