package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// seat is a member's way to its room: the Link of a room of this process.
type seat struct {
	room *room
	m    *member
}

// Do posts a command and waits until it was applied.
func (s seat) Do(ctx context.Context, c Command) error {
	if c == nil {
		return Errorf(BadRequest, "there is no command")
	}
	return s.room.do(ctx, request{from: s.m, cmd: c})
}

// Leave gives up the seat. It does so even if ctx has ended: a seat that nobody
// gives up stays for ever, and the room never lets one wait for long.
func (s seat) Leave(ctx context.Context, why Reason) error {
	return s.post(ctx, func(r *room) error {
		r.remove(s.m, why, Errorf(Closed, "you have left the room"))
		return nil
	})
}

// Away says whether the client's connection is lost. Without a connection the
// room removes the seat after the grace time.
func (s seat) Away(ctx context.Context, away bool, grace time.Duration) error {
	return s.post(ctx, func(r *room) error {
		r.setAway(s.m, away, grace)
		return nil
	})
}

// Retake gives the seat to a client that has come back.
func (s seat) Retake(ctx context.Context, out *Outbox) (Snapshot, error) {
	return ask(ctx, s.room, func(r *room) (at Snapshot, err error) {
		if r.members[s.m.ID] != s.m {
			return at, Errorf(NotFound, "the participant is no longer in the room")
		}
		if s.m.out != out {
			s.m.out.End(Errorf(Closed, "you have reconnected on another connection"))
			s.m.out = out
		}
		r.setAway(s.m, false, 0)
		if err := out.Restart(); err != nil {
			return at, err
		}
		at = r.snapshot(s.m)
		r.remind(s.m)
		return at, nil
	})
}

// remind tells a member what is in no snapshot.
func (r *room) remind(m *member) {
	if m.admitted {
		r.tellOne(m, Admitted{})
	}
	for _, p := range r.pubOrder {
		if p.owner == m && p.wanted != "" {
			r.tellOne(m, Wanted{ID: p.ID, Layer: p.wanted})
		}
	}
}

// post runs a function in the loop for a seat that may be gone already, with the
// room or without.
func (s seat) post(ctx context.Context, f func(*room) error) error {
	err := s.room.do(context.WithoutCancel(ctx), request{call: func(r *room) error {
		if r.members[s.m.ID] != s.m {
			return nil
		}
		return f(r)
	}})
	if CodeOf(err) == Closed {
		return nil
	}
	return err
}

// knock asks at the door: Banned, or what is to be checked.
func (r *room) knock(ctx context.Context, req JoinRequest) (door, error) {
	return ask(ctx, r, func(r *room) (door, error) {
		if req.Private && r.spec.Public() {
			return door{}, ErrPublic()
		}
		if key, ok := banKeyOf(req.User, req.Remote); ok && !req.trusted() {
			if _, banned := r.banned[key]; banned {
				return door{}, Errorf(Banned, "you have been banned from this room")
			}
		}
		return door{secrets: r.spec.Secrets, usual: r.spec.Default, invited: r.spec.Invited, users: r.spec.Users, version: r.door}, nil
	})
}

// ErrPublic returns the error for a JoinRequest.Private in a public room.
func ErrPublic() error {
	return Errorf(Forbidden, "cannot join: a client without a credential has created a room of this name; "+
		"use another name, or ask the operator to open or define the room")
}

// errDoorChanged says that the secrets were replaced while they were checked.
var errDoorChanged = Errorf(Unavailable, "the room is busy")

// join seats one whom the door let pass.
func (r *room) join(ctx context.Context, req JoinRequest, d door, p pass, out *Outbox) (seat, Snapshot, error) {
	m := newMember(req, p, out)
	at, err := ask(ctx, r, func(r *room) (Snapshot, error) {
		if d.version != r.door {
			return Snapshot{}, errDoorChanged
		}
		if err := r.seatMember(m, p, req); err != nil {
			return Snapshot{}, err
		}
		m.out = discardOutbox() // what follows from this is in the snapshot
		r.dropStaleSeat(m)
		if m.out = out; m.out.trunk != nil && m.out.trunk.begins() {
			r.markDirty() // its node knows nothing of the room yet
		}
		return r.snapshot(m), nil
	})
	if err != nil && ctx.Err() != nil {
		// The request may have been served after all.
		_ = seat{r, m}.Leave(ctx, ByLoss)
	}
	return seat{r, m}, at, err
}

func newMember(req JoinRequest, p pass, out *Outbox) *member {
	now := time.Now()
	m := &member{
		Participant: Participant{
			ID:      req.ID,
			User:    req.User,
			Name:    SingleLine(req.Name),
			Kind:    req.Kind,
			Role:    p.role,
			Can:     (p.role.Permissions() | req.Add) &^ req.Without,
			Dialect: req.Dialect,
			Shows:   req.Shows,
			Joined:  now,
			Remote:  req.Remote,
			Attrs:   maps.Clone(req.Attrs),
		},
		out:     out,
		maxRole: req.AtMost,
		extra:   req.Add,
		score:   -1,
		since:   req.Since,
		of:      req.Of,
	}
	if m.since.IsZero() {
		m.since = now
	}
	if req.Authorized {
		m.maxRole = NoRole // it is the role to begin with
	}
	if m.ID.IsZero() {
		m.ID = NewParticipantID()
	}
	return m
}

// admit seats a new member, inside or in the waiting room. It runs in the loop.
func (r *room) admit(m *member, p pass, fresh bool) error {
	old := r.members[m.ID]
	waits := (r.spec.WaitingRoom || r.sentOut(m)) && !p.proven()
	if waits && m.Kind.Hidden() && m.of.IsZero() {
		return Errorf(Forbidden, "you cannot observe the room until you are admitted")
	}
	m.waiting = waits && !m.Kind.Hidden()
	if err := r.refuse(m, old, p, fresh); err != nil {
		return err
	}
	r.restoreMutes(m, p)
	r.noteRejoined(m)
	if old != nil && r.replace(old, m) {
		return nil
	}
	if !m.Kind.Hidden() {
		r.emptySince = time.Time{}
	}
	m.Joined = r.uniqueJoinTime(m.Joined)
	if m.counts() {
		r.started(m.Joined)
	}
	r.members[m.ID] = m
	r.order = append(r.order, m)
	r.count.participants.Add(1)
	switch {
	case m.waiting:
		r.waiting++
		r.clock.empty = time.Time{}
		r.knocked(m, false)
	case m.counts():
		r.inside++
		r.gone = RemoveDeparted(r.gone, m.ID)
		r.tellOthers(m, Joined{P: m.Participant})
	}
	return nil
}

// seatMember seats a new member, or one who comes back from another node: that one is the one
// who is inside under its id.
func (r *room) seatMember(m *member, p pass, req JoinRequest) error {
	if !req.Again {
		return r.admit(m, p, req.New)
	}
	old := r.members[m.ID]
	if old == nil || !old.counts() {
		return errNoSeat()
	}
	out, since := m.out, m.since
	*m = *old
	m.out, m.since, m.pubs, m.score, m.expected = out, since, 0, -1, false
	m.Away, m.Talking = false, false
	m.Attrs = maps.Clone(old.Attrs)
	r.replace(old, m)
	return nil
}

// uniqueJoinTime makes the times at which members join differ, in their order: a room that is
// opened anew elsewhere knows by them who was here first.
func (r *room) uniqueJoinTime(at time.Time) time.Time {
	if !at.After(r.youngest) {
		at = r.youngest.Add(1)
	}
	r.youngest = at
	return at
}

// refuse answers why a new member is not let in; fresh: it does not want to be
// taken for one who is here. One who has a seat already, old,
// is not locked out, and takes no place but its own.
func (r *room) refuse(m, old *member, p pass, fresh bool) error {
	if fresh && old != nil {
		return Errorf(Exists, "a participant with that id is already in the room")
	}
	if r.locked && !p.key && !p.trusted && old == nil && r.findRejoining(m.Participant) < 0 {
		return Errorf(RoomLocked, "the room is locked")
	}
	if (old == nil || !old.counts()) && m.counts() && r.full() {
		return r.errFull()
	}
	if m.of.IsZero() {
		return nil
	}
	of := r.members[m.of]
	if of == nil || !of.counts() {
		return errNoSeat()
	}
	m.Can &= of.Can
	return nil
}

// counts reports whether a member is one of those inside: neither hidden nor
// waiting.
func (m *member) counts() bool { return !m.waiting && !m.Kind.Hidden() }

// full reports whether there is no place inside for one more who counts.
func (r *room) full() bool { return r.inside >= cmp.Or(r.spec.Max, DefaultMax) }

func (r *room) errFull() error {
	return Errorf(RoomFull, "the room is full: the maximum is %d", cmp.Or(r.spec.Max, DefaultMax))
}

// replace gives the seat of old to m, who has the same id: the client has come
// again while its old connection was not yet known to be lost. Where both are
// inside, the others are told what is different about the participant, not that
// one left and another came; otherwise the old one leaves. It reports whether m
// is seated.
func (r *room) replace(old, m *member) bool {
	r.tellOne(old, Relocated{})
	over := Errorf(Closed, "you have joined this room on another connection")
	if !m.counts() || !old.counts() {
		r.remove(old, ByMove, over)
		m.silenced.add(r.takeMutesOf(m.ID))
		return false
	}
	old.out.End(over)
	r.forget(old)
	m.Joined = old.Joined
	m.silenced.add(old.silenced)
	r.members[m.ID] = m
	r.order[slices.Index(r.order, old)] = m
	if what := ParticipantChanges(old.Participant, m.Participant); what != 0 {
		r.tellOthers(m, Changed{P: m.Participant, Changes: what})
	}
	return true
}

// sentOut reports whether somebody was put into the waiting room and not let in
// since: going away and coming back is no way around it.
func (r *room) sentOut(m *member) bool {
	key, ok := banKeyOf(m.User, m.Remote)
	_, sent := r.sent[key]
	return ok && sent
}
