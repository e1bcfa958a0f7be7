package bridge

import (
	"slices"
	"sync"
	"time"
)

// DefaultOutbox is the default number of events that a session may leave unread for longer than LagTimeout.
const DefaultOutbox = 256

// LagTimeout is how long a session may have more unread events than its outbox size. It keeps a burst from being
// mistaken for a slow reader. Roster events do not count: those of a lecture can occupy the node or a client's line for longer.
const LagTimeout = 10 * time.Second

// Hard limits that apply even within LagTimeout: a multiple of the outbox size, and an approximate number of
// message bytes.
const (
	burst         = 64
	maxBurstBytes = 16 << 20
)

// Outbox holds the unread events of one session. The room (or a link to it) and the session's peers push events,
// and the session drains them. Pushing never blocks. An event that reports a state replaces the unread event for
// the same state. If too many events remain unread for too long, the outbox ends with Lagged and the member is
// removed.
//
// A merged event takes the position of the newer event. In the older one's position, it could refer to a
// participant that has not joined yet, or be overwritten by an event in between that carries the same state.
type Outbox struct {
	size      int
	count     *counters
	nodeQueue *NodeQueue // if not nil, events go to this queue instead, addressed to slot
	slot      uint32
	stall     *stallGuard // shared by the outboxes of one session

	mu     sync.Mutex
	wake   chan struct{}
	woken  bool           // signalled since the last take
	events []Event        // nil entries were merged into a newer event
	unread int            // number of non-nil events
	urgent int            // the sum of their urgency
	bytes  int            // total size of the messages in events
	full   time.Time      // when urgent first exceeded size; zero if it has not
	at     map[string]int // index in events by event key
	old    []Event        // events removed by Restart
	end    error          // why the outbox has ended; nil while it is open
	sealed bool           // has received its last event
	pushed uint64         // added to count in batches, because an atomic add costs more than a push
	merges uint64
	intake intake
	roster rosterPace

	elsewhere elsewhereFilter
}

// NewOutbox creates an outbox for size events, or DefaultOutbox if size is 0. It signals wake, which has a
// capacity of 1, whenever there are events to drain. If wake is nil, it creates its own channel.
func NewOutbox(size int, wake chan struct{}) *Outbox {
	return newOutbox(size, wake, new(counters))
}

func newOutbox(size int, wake chan struct{}, count *counters) *Outbox {
	if size <= 0 {
		size = DefaultOutbox
	}
	if wake == nil {
		wake = make(chan struct{}, 1)
	}
	return &Outbox{size: size, count: count, wake: wake, stall: new(stallGuard), at: map[string]int{}}
}

// Push adds an event and never blocks. It returns false if the reader lags or the outbox has ended.
func (o *Outbox) Push(e Event) bool { return o.push(e, e.key(), 0) }

// push is Push for a caller that sends one event to many outboxes and computes its key once. A NodeQueue carries
// the room's version with the event; it is 0 for events that are not from the room.
func (o *Outbox) push(e Event, key string, version uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.end != nil {
		return false
	}
	if o.sealed { // End follows, but other goroutines may push first
		return true
	}
	o.sealed = isLastEvent(e)
	if o.nodeQueue != nil {
		o.nodeQueue.push([]uint32{o.slot}, e, key, version)
		return true
	}
	if o.skips(e) {
		return true
	}
	if mayWithdrawStream(e) {
		o.stall.arm()
	}
	if i, ok := o.at[key]; ok && mayMerge(o.events[i], e) {
		o.merges++
		o.urgent -= urgency(o.events[i])
		e = mergeEvents(o.events[i], e)
		if i == len(o.events)-1 {
			o.events[i] = e
			o.urgent += urgency(e)
			o.signalFor(e)
			return true
		}
		o.events[i] = nil
		o.unread--
	} else if o.unread >= o.size && o.lags() {
		o.count.lagged.Add(1)
		o.finish(Errorf(Lagged, "the connection is too slow for this room"))
		return false
	}
	if len(o.events) >= 2*max(o.size, o.unread) {
		o.compact()
	}
	o.add(e, key)
	o.pushed++
	o.signalFor(e)
	return true
}

// lags reports whether a reader with too many unread events must be dropped.
func (o *Outbox) lags() bool {
	now := time.Now()
	if o.full.IsZero() && o.urgent >= o.size {
		o.full = now
	}
	isLate := !o.full.IsZero() && now.Sub(o.full) >= LagTimeout
	return isLate || o.unread >= burst*o.size || o.bytes > maxBurstBytes
}

// add appends an event.
func (o *Outbox) add(e Event, key string) {
	if key != "" {
		o.at[key] = len(o.events)
	}
	o.events = append(o.events, e)
	o.unread++
	o.urgent += urgency(e)
	o.bytes += eventSize(e)
	if m, ok := e.(PeerMessage); ok {
		o.intake.messages++
		o.intake.bytes += len(m.Data)
	}
}

// compact removes the nil entries that merging has left.
func (o *Outbox) compact() {
	events := o.reset()
	for _, e := range events {
		if e != nil {
			o.add(e, e.key())
		}
	}
}

// reset empties the outbox and returns its previous entries.
func (o *Outbox) reset() []Event {
	events := o.events
	o.events, o.unread, o.urgent, o.bytes, o.full = nil, 0, 0, 0, time.Time{}
	o.intake.messages, o.intake.bytes = 0, 0
	clear(o.at)
	return events
}

// End refuses all further events. Drain returns the unread ones with err. Only the
// first End counts.
func (o *Outbox) End(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.end == nil {
		o.finish(err)
		if o.nodeQueue != nil {
			o.nodeQueue.add(NodeMessage{Over: err, To: []uint32{o.slot}})
		}
	}
}

// Over reports whether the outbox has ended.
func (o *Outbox) Over() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.end != nil
}

// Ready is signalled when there are events to drain.
func (o *Outbox) Ready() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.wake
}

// Drain returns the unread events, and the error that the outbox ended with.
func (o *Outbox) Drain() ([]Event, error) { return o.take(nil) }

// Restart removes the unread room events, because a new snapshot supersedes them. Events of the session's peers
// remain. Implementations of Resumer call it atomically with taking the snapshot. It returns the error with which
// the outbox ended, if any.
func (o *Outbox) Restart() error {
	old, err := o.take(isPeerEvent)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.nodeQueue != nil && err == nil {
		o.nodeQueue.add(NodeMessage{Restart: true, To: []uint32{o.slot}})
	}
	o.sealed = false // a lost owner may have sent a last event without ending the membership
	o.old = append(o.old, old...)
	return err
}

// takeDiscarded returns the events that Restart removed.
func (o *Outbox) takeDiscarded() []Event {
	o.mu.Lock()
	defer o.mu.Unlock()
	old := o.old
	o.old = nil
	return old
}

// take removes and returns the unread events. If keep is not nil, the events that it selects and retained messages
// stay queued.
func (o *Outbox) take(keep func(Event) bool) ([]Event, error) {
	o.stall.mu.Lock()
	defer o.stall.mu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.woken = false
	o.count.events.Add(o.pushed)
	o.count.merged.Add(o.merges)
	o.pushed, o.merges = 0, 0
	taken := slices.DeleteFunc(o.reset(), func(e Event) bool {
		if e == nil {
			return true
		}
		if keep == nil || !keep(e) && !o.retains(e) {
			return false
		}
		o.add(e, e.key())
		return true
	})
	o.intake.wakeReaders()
	return taken, o.end
}

// setWakeChannel replaces the wake channel, and signals the new one immediately if there is anything to drain.
func (o *Outbox) setWakeChannel(wake chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.wake, o.woken = wake, false
	if o.unread > 0 || o.end != nil {
		o.signal()
	}
}

func (o *Outbox) finish(err error) {
	o.end, o.woken = err, false
	o.stall.arm()
	o.intake.wakeReaders()
	o.signal()
}

func (o *Outbox) signal() {
	if o.woken {
		return
	}
	o.woken = true
	select {
	case o.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// peerOf returns the id of the peer that an event belongs to.
func peerOf(e Event) (id PeerID, ok bool) {
	switch e := e.(type) {
	case PeerCandidate:
		return e.Peer, true
	case PeerChanged:
		return e.Peer, true
	case PeerPath:
		return e.Peer, true
	case PeerNegotiate:
		return e.Peer, true
	case PeerTrack:
		return e.Peer, true
	case PeerStarved:
		return e.Peer, true
	case PeerChannel:
		return e.Peer, true
	case PeerMessage:
		return e.Peer, true
	}
	return plainPeerOf(e)
}

// isPeerEvent reports whether an event comes from the session's own peers.
func isPeerEvent(e Event) bool {
	switch e.(type) {
	case PeerAudio, PeerHeard, PeerSilence, PeerCodec, PeerUndecodable:
		return true
	}
	_, ok := peerOf(e)
	return ok
}

// Branch returns an outbox that forwards a member's events into the queue, addressed to the given slot number. The
// outbox is passed to an Admitter and is never drained.
func (q *NodeQueue) Branch(slot uint32) *Outbox {
	o := NewOutbox(1, nil)
	o.nodeQueue, o.slot = q, slot
	return o
}

// discardOutbox returns an outbox that discards all events.
func discardOutbox() *Outbox {
	q := NewNodeQueue(1)
	q.Lose(Errorf(Closed, "the node queue has no reader"))
	return q.Branch(0)
}

// discards reports whether the outbox belongs to a NodeQueue that has no reader.
func (o *Outbox) discards() bool {
	q := o.nodeQueue
	if q == nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lost != nil
}
