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

// member is a local client's membership in a room on any node. It implements bridge.Link and bridge.Resumer. The
// proxy's mutex guards the fields below out.
type member struct {
	p   *roomProxy
	n   uint32
	req bridge.JoinRequest
	out *bridge.Outbox

	link          bridge.Link // used while the room runs on this node
	self          bridge.Participant
	waiting       bool
	admitted      bool
	subscriptions map[bridge.PublicationID]string // subscriptions and their requested layers
	knocking      []bridge.Participant            // the waiting room list as this client knows it; empty unless it may admit
	recording     bool
	lastSaid      bridge.MessageID
	over          error
	early         []earlyEvent // events received before the response to the join
}

// earlyEvent is a buffered event and the room's version at that event.
type earlyEvent struct {
	bridge.Event
	version uint64
}

var (
	_ bridge.Link    = (*member)(nil)
	_ bridge.Resumer = (*member)(nil)
)

// localLink returns the link to the room if it runs on this node, and the number of completed handovers.
func (s *member) localLink() (in bridge.Link, moves uint64) {
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	if !s.p.local {
		return nil, s.p.moves
	}
	if s.p.moving { // the current handover is already counted
		return s.link, s.p.moves - 1
	}
	return s.link, s.p.moves
}

// waitForPause waits for the end of reopenPause if the room was reopened on this node.
func (s *member) waitForPause(ctx context.Context) {
	s.p.mu.Lock()
	t := s.p.pausedUntil
	s.p.mu.Unlock()
	pauseUntil(ctx, t)
}

// movedSince waits for a running handover to finish and reports whether the handover count differs from since.
func (s *member) movedSince(ctx context.Context, since uint64) bool {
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

// execute runs a request in the local room or sends it to the owner. If the room moves meanwhile, execute retries
// at the new location.
func (s *member) execute(ctx context.Context, body any) (at bridge.Snapshot, err error) {
	for {
		if in, moves := s.localLink(); in != nil {
			var reportsClosed bool
			at, reportsClosed, err = s.executeLocal(ctx, in, body)
			if reportsClosed && bridge.CodeOf(err) != bridge.Closed || !s.movedSince(ctx, moves) {
				return at, err
			}
		}
		if at, err = s.p.roundTrip(ctx, s, body); !errors.Is(err, errHere) {
			return at, err
		}
	}
}

// executeLocal runs a request in a local room. reportsClosed is true if the request returns Closed from a stopped
// room; Leave and Away do not.
func (s *member) executeLocal(ctx context.Context, in bridge.Link, body any) (at bridge.Snapshot, reportsClosed bool, err error) {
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
	return at, true, bridge.Errorf(bridge.BadRequest, "unsupported request type for a room member")
}

// Do sends a command and waits until it is applied. It returns Unavailable if the room's owner does not respond.
func (s *member) Do(ctx context.Context, c bridge.Command) error {
	if c == nil {
		return bridge.Errorf(bridge.BadRequest, "the command is nil")
	}
	if err := ctx.Err(); err != nil {
		return interrupted(err)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	_, err := s.execute(ctx, c)
	return s.recordCommand(c, err)
}

// recordCommand records the effects of a successful command that a claim must restore at a new owner.
func (s *member) recordCommand(c bridge.Command, err error) error {
	if err != nil {
		return err
	}
	s.p.mu.Lock()
	defer s.p.mu.Unlock()
	switch c := c.(type) {
	case bridge.Subscribe:
		if _, ok := s.subscriptions[c.ID]; !ok {
			s.subscriptions[c.ID] = ""
		}
	case bridge.Want:
		s.subscriptions[c.ID] = c.Layer
	case bridge.Unsubscribe:
		delete(s.subscriptions, c.ID)
	case bridge.Record:
		s.recording = c.On
	}
	return nil
}

// Leave leaves the room even if ctx is done. If the owner is unreachable, the leave takes effect when the node
// reconnects.
func (s *member) Leave(ctx context.Context, why bridge.Reason) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ownerTimeout)
	defer cancel()
	_, err := s.execute(ctx, link.Leave{Reason: why})
	s.p.release(s)
	if code := bridge.CodeOf(err); code == bridge.Unavailable || code == bridge.Closed {
		return nil
	}
	return err
}

// Away sets whether the client is temporarily disconnected.
func (s *member) Away(ctx context.Context, away bool, grace time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ownerTimeout)
	defer cancel()
	_, err := s.execute(ctx, link.Away{Away: away, Grace: grace})
	switch bridge.CodeOf(err) {
	case bridge.Closed:
		return nil
	case bridge.Unavailable: // the claim carries the state after the reconnect
		s.p.mu.Lock()
		defer s.p.mu.Unlock()
		s.self.Away = away
		return nil
	}
	return err
}

// Retake attaches the outbox of a reconnected client and returns a fresh snapshot.
func (s *member) Retake(ctx context.Context, out *bridge.Outbox) (bridge.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	s.p.mu.Lock()
	s.out = out
	s.p.mu.Unlock()
	at, err := s.execute(ctx, link.Retake{})
	if bridge.CodeOf(err) == bridge.Closed {
		err = bridge.Errorf(bridge.NotFound, "session not found")
	}
	return at, err
}

// claim returns the state needed to restore the member at an owner. The caller holds the mutex.
func (s *member) claim() bridge.Claim {
	c := bridge.Claim{
		Seat: s.n, Since: s.req.Since, Recording: s.recording, LastSaid: s.lastSaid,
		Member: bridge.Member{
			Participant: s.self, Most: s.req.AtMost, Extra: s.req.Add, Waiting: s.waiting, Admitted: s.admitted, Of: s.req.Of,
			Movable: s.req.Movable,
		},
		Publications: s.p.mirror.published(s.self.ID),
	}
	if s.req.Authorized { // AtMost is then the initial role, not a limit
		c.Member.Most = bridge.NoRole
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.subscriptions), func(a, b bridge.PublicationID) int {
		return strings.Compare(a.String(), b.String())
	}) {
		c.Subscriptions = append(c.Subscriptions, bridge.Subscription{ID: id, Layer: s.subscriptions[id]})
	}
	return c
}

// deliver pushes an event to the client. A client that reads too slowly is disconnected, as in a local room. The
// caller holds the mutex.
func (s *member) deliver(e bridge.Event) {
	if s.over != nil || s.out.Push(e) {
		return
	}
	s.over = bridge.Errorf(bridge.Lagged, "the connection is too slow for this room")
	s.p.sendAsync(s, link.Leave{Reason: bridge.TooSlow})
}

// end delivers the final events and ends the session. The caller holds the mutex.
func (s *member) end(err error, last ...bridge.Event) {
	if s.over != nil {
		return
	}
	for _, e := range last {
		s.out.Push(e)
	}
	s.over = err
	s.out.End(err)
}

// updateState updates the member's own state from an event. The caller holds the mutex.
func (s *member) updateState(e bridge.Event) {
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
	case bridge.Recording:
		s.recording = s.recording && e.On
	case bridge.Unpublished:
		delete(s.subscriptions, e.Pub.ID)
	default:
		s.updateActivity(e)
	}
}

// updateActivity updates the member's talking state, quality and last message. The caller holds the mutex.
func (s *member) updateActivity(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Talking:
		if e.ID == s.self.ID {
			s.self.Talking = e.On
		}
	case bridge.Quality:
		if e.ID == s.self.ID {
			s.self.Quality = uint8(e.Score)
		}
	case bridge.Said:
		if e.From == s.self.ID {
			s.lastSaid = e.ID
		}
	}
}

// resync sends the client the changes to the room (events), to the waiting room and to its own participant. The
// caller holds the mutex.
func (s *member) resync(m bridge.Member, events []bridge.Event, now *mirror) {
	was, self, knocking := s.waiting, s.self, s.knocking
	s.self, s.waiting, s.admitted = m.Participant, m.Waiting, m.Admitted
	s.knocking = now.knockingFor(s.self)
	switch {
	case was && !m.Waiting:
		s.deliver(bridge.Entered{At: now.snapshot(s.self)})
	case !was && m.Waiting:
		s.deliver(bridge.Knocked{P: s.self})
	case m.Waiting || s.self.Kind.Hidden() || !s.self.In.IsZero():
		if what := bridge.ParticipantChanges(self, s.self); what != 0 {
			s.deliver(bridge.Changed{P: s.self, Changes: what})
		}
	}
	if was || m.Waiting {
		return
	}
	for _, e := range events {
		s.deliver(e)
	}
	for _, e := range bridge.DiffWaiting(knocking, s.knocking) {
		s.deliver(e)
	}
}

// deliverMissed delivers the chat messages that the client has missed, and reports whether a gap remains. The caller
// holds the mutex.
func (s *member) deliverMissed(missed bridge.MissedChat) (gap bool) {
	if gap = missed.HasGap(s.self.Joined); gap {
		s.deliver(bridge.ChatGap{})
	}
	for _, said := range missed.Messages {
		if missed.IsFor(said, s.self.Joined) {
			s.deliver(said)
		}
	}
	return gap
}

// isMoved reports whether err is a Moved error, and returns the node that it names.
func isMoved(err error) (bridge.NodeID, bool) {
	e, ok := errors.AsType[*bridge.Error](err)
	if !ok || e.Code != bridge.Moved {
		return "", false
	}
	return e.Node, true
}
