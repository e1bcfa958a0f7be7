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
	proxy  *roomProxy
	number uint32
	req    bridge.JoinRequest
	out    *bridge.Outbox

	link          bridge.Link // used while the room runs on this node
	self          bridge.Participant
	waiting       bool
	admitted      bool
	subscriptions map[bridge.PublicationID]string // subscriptions and their requested layers
	knocking      []bridge.Participant            // the waiting room list as this client knows it; empty unless it may admit
	recording     bool
	lastSaid      bridge.MessageID
	confirmed     bridge.ChatPosition
	lastPrivate   time.Time            // see trackPrivate
	leaving       *bridge.EndAdmission // see bridge.Claim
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
func (mb *member) localLink() (in bridge.Link, moves uint64) {
	mb.proxy.mu.Lock()
	defer mb.proxy.mu.Unlock()
	if !mb.proxy.local {
		return nil, mb.proxy.moves
	}
	if mb.proxy.moving { // the current handover is already counted
		return mb.link, mb.proxy.moves - 1
	}
	return mb.link, mb.proxy.moves
}

// waitForPause waits for the end of reopenPause if the room was reopened on this node.
func (mb *member) waitForPause(ctx context.Context) {
	mb.proxy.mu.Lock()
	t := mb.proxy.pausedUntil
	mb.proxy.mu.Unlock()
	pauseUntil(ctx, t)
}

// movedSince waits for a running handover to finish and reports whether the handover count differs from since.
func (mb *member) movedSince(ctx context.Context, since uint64) bool {
	for {
		mb.proxy.mu.Lock()
		moving, moved, changed := mb.proxy.moving, mb.proxy.moves != since, mb.proxy.changed
		mb.proxy.mu.Unlock()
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
func (mb *member) execute(ctx context.Context, body any) (at bridge.Snapshot, err error) {
	for {
		if in, moves := mb.localLink(); in != nil {
			var reportsClosed bool
			at, reportsClosed, err = mb.executeLocal(ctx, in, body)
			if reportsClosed && bridge.CodeOf(err) != bridge.Closed || !mb.movedSince(ctx, moves) {
				return at, err
			}
		}
		if at, err = mb.proxy.roundTrip(ctx, mb, body); !errors.Is(err, errHere) {
			return at, err
		}
	}
}

// executeLocal runs a request in a local room. reportsClosed is true if the request returns Closed from a stopped
// room; Leave and Away do not.
func (mb *member) executeLocal(ctx context.Context, in bridge.Link, body any) (at bridge.Snapshot, reportsClosed bool, err error) {
	switch body := body.(type) {
	case link.Leave:
		return at, false, in.Leave(ctx, body.Reason)
	case link.Away:
		return at, false, in.Away(ctx, body.Away, body.Grace)
	case link.Retake:
		mb.proxy.mu.Lock()
		out := mb.out
		mb.proxy.mu.Unlock()
		at, err = in.(bridge.Resumer).Retake(ctx, out)
		return at, true, err
	case bridge.Command:
		mb.waitForPause(ctx)
		return at, true, in.Do(ctx, body)
	}
	return at, true, bridge.Errorf(bridge.BadRequest, "unsupported request type for a room member")
}

// Do sends a command and waits until it is applied. It returns Unavailable if the room's owner does not respond.
func (mb *member) Do(ctx context.Context, c bridge.Command) error {
	if c == nil {
		return bridge.Errorf(bridge.BadRequest, "the command is nil")
	}
	if err := ctx.Err(); err != nil {
		return interrupted(err)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if end, ok := c.(bridge.EndAdmission); ok { // a claim may precede the response
		mb.proxy.mu.Lock()
		mb.leaving = &end
		mb.proxy.mu.Unlock()
	}
	_, err := mb.execute(ctx, c)
	return mb.recordCommand(c, err)
}

// recordCommand records the effects of a successful command that a claim must restore at a new owner.
func (mb *member) recordCommand(c bridge.Command, err error) error {
	mb.proxy.mu.Lock()
	defer mb.proxy.mu.Unlock()
	if confirm, ok := c.(bridge.ConfirmChat); ok { // true even if the owner has failed
		mb.confirmed = mb.confirmed.Max(confirm.Public)
	}
	if err != nil {
		return err
	}
	switch c := c.(type) {
	case bridge.Subscribe:
		if _, ok := mb.subscriptions[c.ID]; !ok {
			mb.subscriptions[c.ID] = ""
		}
	case bridge.Want:
		mb.subscriptions[c.ID] = c.Layer
	case bridge.Unsubscribe:
		delete(mb.subscriptions, c.ID)
	case bridge.Record:
		mb.recording = c.On
	}
	return nil
}

// Leave leaves the room even if ctx is done. If the owner is unreachable, the leave takes effect when the node
// reconnects.
func (mb *member) Leave(ctx context.Context, why bridge.Reason) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ownerTimeout)
	defer cancel()
	_, err := mb.execute(ctx, link.Leave{Reason: why})
	mb.proxy.release(mb)
	if code := bridge.CodeOf(err); code == bridge.Unavailable || code == bridge.Closed {
		return nil
	}
	return err
}

// Away sets whether the client is temporarily disconnected.
func (mb *member) Away(ctx context.Context, away bool, grace time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ownerTimeout)
	defer cancel()
	_, err := mb.execute(ctx, link.Away{Away: away, Grace: grace})
	switch bridge.CodeOf(err) {
	case bridge.Closed:
		return nil
	case bridge.Unavailable: // the claim carries the state after the reconnect
		mb.proxy.mu.Lock()
		defer mb.proxy.mu.Unlock()
		mb.self.Away = away
		return nil
	}
	return err
}

// Retake attaches the outbox of a reconnected client and returns a fresh snapshot.
func (mb *member) Retake(ctx context.Context, out *bridge.Outbox) (bridge.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	mb.proxy.mu.Lock()
	mb.out, mb.leaving = out, nil
	mb.proxy.mu.Unlock()
	at, err := mb.execute(ctx, link.Retake{})
	if bridge.CodeOf(err) == bridge.Closed {
		err = bridge.Errorf(bridge.NotFound, "session not found")
	}
	return at, err
}

// claim returns the state needed to restore the member at an owner. The caller holds the mutex.
func (mb *member) claim() bridge.Claim {
	c := bridge.Claim{
		Seat: mb.number, Since: mb.req.Since, Recording: mb.recording, LastSaid: mb.lastSaid, Confirmed: mb.confirmed,
		Leaving:      mb.leaving,
		Member:       mb.req.Member(),
		Publications: mb.proxy.mirror.published(mb.self.ID),
	}
	c.Member.Participant, c.Member.Waiting, c.Member.Admitted = mb.self, mb.waiting, mb.admitted
	if !mb.self.ListedAs.IsZero() { // the owner may have to create the player's entry again
		c.Member.Participant.Kind = mb.req.Kind
	}
	for _, id := range slices.SortedFunc(maps.Keys(mb.subscriptions), func(a, b bridge.PublicationID) int {
		return strings.Compare(a.String(), b.String())
	}) {
		c.Subscriptions = append(c.Subscriptions, bridge.Subscription{ID: id, Layer: mb.subscriptions[id]})
	}
	return c
}

// deliver pushes an event to the client. A client that reads too slowly is disconnected, as in a local room. The
// caller holds the mutex.
func (mb *member) deliver(e bridge.Event) {
	if mb.over != nil || mb.out.Push(e) {
		return
	}
	mb.over = bridge.Errorf(bridge.Lagged, "the connection is too slow for this room")
	mb.proxy.sendAsync(mb, link.Leave{Reason: bridge.TooSlow})
}

// end delivers the final events and ends the session. The caller holds the mutex.
func (mb *member) end(err error, last ...bridge.Event) {
	if mb.over != nil {
		return
	}
	for _, e := range last {
		mb.out.Push(e)
	}
	mb.over = err
	mb.out.End(err)
}

// updateState updates the member's own state from an event. The caller holds the mutex.
func (mb *member) updateState(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Changed:
		if e.P.ID == mb.self.ID {
			mb.self = e.P
		}
	case bridge.Knocked:
		if e.P.ID == mb.self.ID {
			mb.self, mb.waiting, mb.admitted = e.P, true, false
		} else {
			mb.knocking = withKnock(mb.knocking, e)
		}
	case bridge.Admitted:
		mb.admitted = true
	case bridge.Entered:
		mb.self, mb.waiting, mb.admitted = e.At.Self, false, false
		mb.knocking = slices.Clone(e.At.Knocking)
	case bridge.Recording:
		mb.recording = mb.recording && e.On
	case bridge.Unpublished:
		delete(mb.subscriptions, e.Pub.ID)
	default:
		mb.updateActivity(e)
	}
}

// updateActivity updates the member's talking state, quality and last message. The caller holds the mutex.
func (mb *member) updateActivity(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Talking:
		if e.ID == mb.self.ID {
			mb.self.Talking = e.On
		}
	case bridge.Quality:
		if e.ID == mb.self.ID {
			mb.self.Quality = uint8(e.Score)
		}
	case bridge.Said:
		if e.From == mb.self.ID {
			mb.lastSaid = e.ID
			mb.trackPrivate(e)
		}
	}
}

// resync sends the client the changes to the room (events), to the waiting room and to its own participant. The
// caller holds the mutex.
func (mb *member) resync(m bridge.Member, events []bridge.Event, now *mirror) {
	was, self, knocking := mb.waiting, mb.self, mb.knocking
	mb.self, mb.waiting, mb.admitted = m.Participant, m.Waiting, m.Admitted
	mb.knocking = now.knockingFor(mb.self)
	switch {
	case was && !m.Waiting:
		mb.deliver(bridge.Entered{At: now.snapshot(mb.self)})
	case !was && m.Waiting:
		mb.deliver(bridge.Knocked{P: mb.self})
	case m.Waiting || mb.self.Kind.Hidden() || !mb.self.In.IsZero():
		if what := bridge.ParticipantChanges(self, mb.self); what != 0 {
			mb.deliver(bridge.Changed{P: mb.self, Changes: what})
		}
	}
	if was || m.Waiting {
		return
	}
	for _, e := range events {
		mb.deliver(e)
	}
	for _, e := range bridge.DiffWaiting(knocking, mb.knocking) {
		mb.deliver(e)
	}
}

// deliverMissed delivers the chat messages that the client has missed, and reports whether a gap remains. The caller
// holds the mutex.
func (mb *member) deliverMissed(missed bridge.MissedChat, since time.Time) (gap bool) {
	if mb.self.Joined.After(since) {
		since = mb.self.Joined
	}
	if gap = missed.HasGap(since); gap {
		mb.deliver(bridge.ChatGap{})
	}
	for _, said := range missed.Messages {
		if missed.IsFor(said, since) {
			mb.deliver(said)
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
