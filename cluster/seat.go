package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// seat is a client's seat, wherever the room runs. It is a bridge.Link and a
// bridge.Retaker. What is below out is guarded by the mutex of the presence.
type seat struct {
	p   *presence
	n   uint32
	req bridge.JoinRequest
	out *bridge.Outbox

	link      bridge.Link // where the room runs here
	self      bridge.Participant
	waiting   bool
	admitted  bool
	watches   map[bridge.PublicationID]string // what it receives, and the layer it wants
	knocking  []bridge.Participant            // who waits, as this client was told: only those who may admit are
	recording bool
	lastSaid  bridge.MessageID
	over      error
	early     []early // told before the answer that gave the seat
}

// early is an event with the version of the room that told it.
type early struct {
	bridge.Event
	version uint64
}

var (
	_ bridge.Link    = (*seat)(nil)
	_ bridge.Resumer = (*seat)(nil)
)

// here returns the way to the room if it runs on this node; moves is how often it has gone
// from here.
func (s *seat) here() (in bridge.Link, moves uint64) {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	if !s.p.local {
		return nil, s.p.moves
	}
	if s.p.moving { // it is going already
		return s.link, s.p.moves - 1
	}
	return s.link, s.p.moves
}

// waitForPause waits until the room takes commands, if it was opened anew on this node.
func (s *seat) waitForPause(ctx context.Context) {
	s.p.mu.Lock()
	t := s.p.pausedUntil
	s.p.mu.Unlock()
	pauseUntil(ctx, t)
}

// moved reports whether the room has gone from here since, and waits until it is known
// where to.
func (s *seat) moved(ctx context.Context, since uint64) bool {
	for {
		s.p.mu.Lock()
		moving, moved, changed := s.p.moving, s.p.moves != since, s.p.changed
		s.p.mu.Unlock()
		if !moving {
			return moved
		}
		wait(ctx, changed)
		if ctx.Err() != nil {
			return false
		}
	}
}

// reach has something done where the room is: on this node, or by its owner. What is not
// done because the room has just gone is done where it is then.
func (s *seat) reach(ctx context.Context, body any) (at bridge.Snapshot, err error) {
	for {
		if in, moves := s.here(); in != nil {
			var tells bool
			at, tells, err = s.perform(ctx, in, body)
			if tells && bridge.CodeOf(err) != bridge.Closed || !s.moved(ctx, moves) {
				return at, err
			}
		}
		if at, err = s.p.do(ctx, s, body); !errors.Is(err, errHere) {
			return at, err
		}
	}
}

// perform does something in a room of this node. It reports whether a room that is over
// tells so: who leaves it, or is away, is told nothing.
func (s *seat) perform(ctx context.Context, in bridge.Link, body any) (at bridge.Snapshot, tells bool, err error) {
	switch body := body.(type) {
	case link.Leave:
		return at, false, in.Leave(ctx, body.Reason)
	case link.Away:
		return at, false, in.Away(ctx, body.Away, body.Grace)
	case link.Retake:
		s.p.mu.Lock()
		out := s.out
		s.p.mu.Unlock()
		at, err = in.(bridge.Resumer).Retake(ctx, out)
		return at, true, err
	case bridge.Command:
		s.waitForPause(ctx)
		return at, true, in.Do(ctx, body)
	}
	return at, true, bridge.Errorf(bridge.BadRequest, "a seat cannot be asked that")
}

// Do posts a command and waits until it was applied. Unavailable: the owner of the
// room does not answer.
func (s *seat) Do(ctx context.Context, c bridge.Command) error {
	if c == nil {
		return bridge.Errorf(bridge.BadRequest, "there is no command")
	}
	if err := ctx.Err(); err != nil {
		return interrupted(err)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	_, err := s.reach(ctx, c)
	return s.done(c, err)
}

// done notes what follows from a command for a seat that is taken elsewhere.
func (s *seat) done(c bridge.Command, err error) error {
	if err != nil {
		return err
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	switch c := c.(type) {
	case bridge.Subscribe:
		if _, ok := s.watches[c.ID]; !ok {
			s.watches[c.ID] = ""
		}
	case bridge.Want:
		s.watches[c.ID] = c.Layer
	case bridge.Unsubscribe:
		delete(s.watches, c.ID)
	case bridge.Record:
		s.recording = c.On
	}
	return nil
}

// Leave gives up the seat, also if ctx has ended: at the latest when the node finds
// the way to the room again.
func (s *seat) Leave(ctx context.Context, why bridge.Reason) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerTime)
	defer cancel()
	_, err := s.reach(ctx, link.Leave{Reason: why})
	s.p.release(s)
	if code := bridge.CodeOf(err); code == bridge.Unavailable || code == bridge.Closed {
		return nil
	}
	return err
}

// Away says whether the client's connection is lost.
func (s *seat) Away(ctx context.Context, away bool, grace time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerTime)
	defer cancel()
	_, err := s.reach(ctx, link.Away{Away: away, Grace: grace})
	switch bridge.CodeOf(err) {
	case bridge.Closed:
		return nil
	case bridge.Unavailable: // the room will be told when there is a way to it again
		s.p.mu.Lock()
		defer s.p.mu.Unlock()
		s.self.Away = away
		return nil
	}
	return err
}

// Retake gives the seat to a client that has come back.
func (s *seat) Retake(ctx context.Context, out *bridge.Outbox) (bridge.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	s.p.mu.Lock()
	s.out = out
	s.p.mu.Unlock()
	at, err := s.reach(ctx, link.Retake{})
	if bridge.CodeOf(err) == bridge.Closed {
		err = bridge.Errorf(bridge.NotFound, "the seat is gone")
	}
	return at, err
}

// claim is the seat as another owner is asked for it. The mutex is held.
func (s *seat) claim() bridge.Claim {
	c := bridge.Claim{
		Seat: s.n, Since: s.req.Since, Recording: s.recording, LastSaid: s.lastSaid,
		Member: bridge.Member{
			Participant: s.self, Most: s.req.AtMost, Extra: s.req.Add, Waiting: s.waiting, Admitted: s.admitted, Of: s.req.Of,
		},
		Publications: s.p.mirror.published(s.self.ID),
	}
	if s.req.Authorized { // AtMost is then the initial role, not a limit
		c.Member.Most = bridge.NoRole
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.watches), func(a, b bridge.PublicationID) int {
		return strings.Compare(a.String(), b.String())
	}) {
		c.Subscriptions = append(c.Subscriptions, bridge.Subscription{ID: id, Layer: s.watches[id]})
	}
	return c
}

// tell pushes an event to the client. One that does not read fast enough loses its
// seat, as it would in a room of this node. The mutex is held.
func (s *seat) tell(e bridge.Event) {
	if s.over != nil || s.out.Push(e) {
		return
	}
	s.over = bridge.Errorf(bridge.Lagged, "the connection is too slow for this room")
	s.p.sendAsync(s, link.Leave{Reason: bridge.TooSlow})
}

// end ends the session. The mutex is held.
func (s *seat) end(err error, last ...bridge.Event) {
	if s.over != nil {
		return
	}
	for _, e := range last {
		s.out.Push(e)
	}
	s.over = err
	s.out.End(err)
}

// note takes in what the client is told of itself. The mutex is held.
func (s *seat) note(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Changed:
		if e.P.ID == s.self.ID {
			s.self = e.P
		}
	case bridge.Knocked:
		if e.P.ID == s.self.ID {
			s.self, s.waiting, s.admitted = e.P, true, false
		} else {
			s.knocking = withKnock(s.knocking, e)
		}
	case bridge.Admitted:
		s.admitted = true
	case bridge.Entered:
		s.self, s.waiting, s.admitted = e.At.Self, false, false
		s.knocking = slices.Clone(e.At.Knocking)
	case bridge.Talking:
		if e.ID == s.self.ID {
			s.self.Talking = e.On
		}
	case bridge.Said:
		if e.From == s.self.ID {
			s.lastSaid = e.ID
		}
	case bridge.Recording:
		s.recording = s.recording && e.On
	case bridge.Unpublished:
		delete(s.watches, e.Pub.ID)
	}
}

// adopt tells the client what is different about the room (tell), about who waits, and about
// itself. The mutex is held.
func (s *seat) adopt(m bridge.Member, tell []bridge.Event, now *mirror) {
	was, self, knocking := s.waiting, s.self, s.knocking
	s.self, s.waiting, s.admitted = m.Participant, m.Waiting, m.Admitted
	s.knocking = now.knockingFor(s.self)
	switch {
	case was && !m.Waiting:
		s.tell(bridge.Entered{At: now.snapshot(s.self)})
	case !was && m.Waiting:
		s.tell(bridge.Knocked{P: s.self})
	case m.Waiting || s.self.Kind.Hidden():
		if what := bridge.ParticipantChanges(self, s.self); what != 0 {
			s.tell(bridge.Changed{P: s.self, Changes: what})
		}
	}
	if was || m.Waiting {
		return
	}
	for _, e := range tell {
		s.tell(e)
	}
	for _, e := range diffWaiting(knocking, s.knocking) {
		s.tell(e)
	}
}

// catchUp tells what was said while the client was there and cut off. The mutex is held.
func (s *seat) catchUp(late []bridge.Said) {
	for _, said := range late {
		if !s.waiting && !said.At.Before(s.self.Joined) {
			s.tell(said)
		}
	}
}

// isMoved reports whether an error says that a room is elsewhere, and where.
func isMoved(err error) (bridge.NodeID, bool) {
	e, ok := errors.AsType[*bridge.Error](err)
	if !ok || e.Code != bridge.Moved {
		return "", false
	}
	return e.Node, true
}
