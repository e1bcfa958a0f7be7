package dialects

import (
	"context"
	"hash/crc32"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// A class of 30 with a peer connection for each person needs 900 handshakes. If they run concurrently, all finish late,
// and their retransmissions add to the load. Offers therefore take turns while a room has many handshakes.
// On a node without spare CPU time, a newcomer has one turn at a time, which lasts until maxBusyTurn.

const (
	// handshakesPerCore is a room's budget of concurrent handshakes on a node, for each core. A handshake needs about
	// 2 ms of CPU time, but lasts for more than 50 ms, which ICE waits before it nominates a pair.
	handshakesPerCore = 20
	// minHandshakes lets one late joiner connect to a whole class without waiting.
	minHandshakes = 32
	// urgentHandshakes is how many handshakes a client may have beyond the budget for urgent offers. For others it is one.
	urgentHandshakes = 2
	// maxTurn is how long a handshake counts, so that distant or unresponsive clients hold nothing up.
	maxTurn = 100 * time.Millisecond
	// maxBusyTurn replaces maxTurn while timers run more than busyLag late. On an idle host they are up to 1 ms late.
	maxBusyTurn = 500 * time.Millisecond
	busyLag     = 2 * time.Millisecond
)

// Offer is an SDP offer for a subscription with its own peer connection.
type Offer struct {
	Key     any // identifies the subscription within the connection, which bounds the queue
	Session *bridge.Session
	// Urgent reports whether the offer goes before the others, because its publisher is talking.
	Urgent func() bool
	// Send creates the peer connection and sends the offer. It returns nil if it has created none.
	Send func(context.Context) (bridge.Peer, error)
}

// Handshakes holds the number of running handshakes of each room. A nil value counts nothing.
type Handshakes struct {
	budget int
	lag    timerLag
	rooms  [4096]atomic.Int32 // by a hash of the name; a collision only makes two rooms share a budget
}

func defaultHandshakeBudget() int { return max(minHandshakes, handshakesPerCore*runtime.NumCPU()) }

// NewHandshakes returns counts with a budget for each room.
func NewHandshakes(budget int) *Handshakes { return &Handshakes{budget: budget} }

func (h *Handshakes) countOf(room bridge.RoomID) *atomic.Int32 {
	return &h.rooms[crc32.ChecksumIEEE([]byte(room))%uint32(len(h.rooms))]
}

// acquire counts a handshake, unless the room's budget is spent and force is not set.
func (h *Handshakes) acquire(room bridge.RoomID, force bool) bool {
	if h == nil {
		return true
	}
	running := int(h.countOf(room).Add(1))
	if running > h.budget && !force {
		h.release(room)
		return false
	}
	return true
}

func (h *Handshakes) release(room bridge.RoomID) {
	if h != nil {
		h.countOf(room).Add(-1)
	}
}

// offerQueue is a connection's part of the turns. It has a running turn whenever an offer waits, so no other connection
// has to wake it.
type offerQueue struct {
	waiting []Offer
	running []*offerTurn
}

type offerTurn struct {
	peer    bridge.PeerID
	room    bridge.RoomID
	started time.Time
	cancel  func() // cancels the expiry
}

// QueueOffer sends an offer in its turn, which is immediately unless the room has many handshakes. It replaces a waiting
// offer with the same key.
func (c *Conn) QueueOffer(ctx context.Context, o Offer) error {
	c.TakeOffer(o.Key)
	c.offers.waiting = append(c.offers.waiting, o)
	return c.sendDueOffers(ctx)
}

// TakeOffer removes a waiting offer from the queue.
func (c *Conn) TakeOffer(key any) (o Offer, found bool) {
	q := &c.offers
	i := slices.IndexFunc(q.waiting, func(o Offer) bool { return o.Key == key })
	if i < 0 {
		return o, false
	}
	o = q.waiting[i]
	q.waiting = slices.Delete(q.waiting, i, i+1)
	return o, true
}

func (c *Conn) sendDueOffers(ctx context.Context) error {
	q := &c.offers
	q.waiting = slices.DeleteFunc(q.waiting, func(o Offer) bool { return !c.Has(o.Session) })
	for len(q.waiting) > 0 {
		next, allowed := q.waiting[0], 1
		if i := slices.IndexFunc(q.waiting, func(o Offer) bool { return o.Urgent() }); i >= 0 {
			next, allowed = q.waiting[i], urgentHandshakes
		}
		room, isOwed := next.Session.At.Room.ID, len(q.running) < allowed
		if !isOwed && c.mustYield() || !c.Env.Handshakes.acquire(room, isOwed) {
			return nil
		}
		c.TakeOffer(next.Key)
		peer, err := next.Send(ctx)
		c.startTurn(peer, room)
		if err != nil {
			return err
		}
	}
	return nil
}

// mustYield reports whether the waiting offers have to leave the CPU time to running calls.
func (c *Conn) mustYield() bool {
	waiting := c.offers.waiting
	return len(waiting) > 0 && c.Env.MustYield != nil && c.Env.MustYield(waiting[0].Session)
}

func (c *Conn) startTurn(peer bridge.Peer, room bridge.RoomID) {
	if peer == nil {
		c.Env.Handshakes.release(room)
		return
	}
	t := &offerTurn{peer: peer.ID(), room: room, started: time.Now()}
	c.offers.running = append(c.offers.running, t)
	c.scheduleExpiry(t)
}

// scheduleExpiry ends a turn after maxTurn, or extends it if the node is busy. More offers would then only queue.
func (c *Conn) scheduleExpiry(t *offerTurn) {
	due := time.Now().Add(maxTurn)
	t.cancel = c.After(maxTurn, func(ctx context.Context) error {
		busy := c.Env.Handshakes.recordLag(time.Since(due))
		if (busy || c.mustYield()) && time.Since(t.started) < maxBusyTurn {
			c.scheduleExpiry(t)
			return nil
		}
		return c.endTurn(ctx, t.peer)
	})
}

func (h *Handshakes) recordLag(lag time.Duration) (busy bool) { return h != nil && h.lag.record(lag) }

// timerLag is a moving average of how late timers run, in ns.
type timerLag struct{ atomic.Int64 }

// record adds a timer's lag, and reports whether recent timers have waited for a core.
func (l *timerLag) record(lag time.Duration) (busy bool) {
	const weight = 8
	average := l.Add((int64(min(lag, maxTurn)) - l.Load()) / weight)
	return average > int64(busyLag)
}

// endTurn ends the turn of a peer, if it has one, and sends the next offers.
func (c *Conn) endTurn(ctx context.Context, peer bridge.PeerID) error {
	q := &c.offers
	i := slices.IndexFunc(q.running, func(t *offerTurn) bool { return t.peer == peer })
	if i < 0 {
		return nil
	}
	q.running[i].cancel()
	c.Env.Handshakes.release(q.running[i].room)
	q.running = slices.Delete(q.running, i, i+1)
	return c.sendDueOffers(ctx)
}

// handleEvent passes an event to the handler. The end of a handshake also ends its turn, unless the next offer must yield.
func (c *Conn) handleEvent(ctx context.Context, s ConnHandler, x *bridge.Session, e bridge.Event) error {
	switch e.(type) { //nolint:gocritic // an assertion would copy the event to the stack
	case bridge.SessionMoved:
		c.storeMove(ctx, x, e)
	}
	err := s.Event(ctx, c, x, c.translateChat(e))
	if changed, ok := e.(bridge.PeerChanged); ok && err == nil && !c.mustYield() {
		return c.endTurn(ctx, changed.Peer)
	}
	return err
}

// releaseTurns returns the turns of a connection that has ended.
func (c *Conn) releaseTurns() {
	for _, t := range c.offers.running {
		c.Env.Handshakes.release(t.room)
	}
	c.offers = offerQueue{}
}

// PutTalkersFirst reorders a long list of members, because a client connects to them one after another.
func PutTalkersFirst[T any](members []T, isTalking func(T) bool) []T {
	const maxUnordered = 8
	if len(members) <= maxUnordered {
		return members
	}
	var talking, silent []T
	for _, m := range members {
		if isTalking(m) {
			talking = append(talking, m)
		} else {
			silent = append(silent, m)
		}
	}
	return append(talking, silent...)
}
