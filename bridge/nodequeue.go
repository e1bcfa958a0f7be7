package bridge

import (
	"slices"
	"sync"
)

// DefaultNodeQueueSize is the default number of unread events that a NodeQueue holds.
const DefaultNodeQueueSize = 4096

// maxNodeQueueBytes is the approximate limit of message bytes in a NodeQueue.
const maxNodeQueueBytes = 16 << 20

// NodeQueue carries a room's events to another node, for all of that node's members. Each member has a slot
// number. An event for several members is queued once, with all their slots. Like an Outbox, it never blocks. If
// it is read too slowly, the whole queue is lost but its members stay in the room; the reader recovers them with
// Local.ClaimMembers and a new queue.
type NodeQueue struct {
	size int
	wake chan struct{} // capacity 1

	mu     sync.Mutex
	queue  []NodeMessage
	unread int // number of events in queue
	bytes  int
	at     map[string]int // index in queue of the last event for each key
	lost   error          // why the queue was lost; nil while it works
	begun  bool
}

// NodeMessage is one entry of a NodeQueue. Exactly one of Event, Over, Restart and Note is set.
type NodeMessage struct {
	Version uint64 // the room's version, with an Event
	Event   Event
	To      []uint32 // the recipients' slots; empty: the node itself
	Over    error    // the membership in slot To[0] has ended
	Restart bool     // the events for slot To[0] restart here; see Outbox.Restart
	Note    any      // the argument of Put
}

// NewNodeQueue creates a queue for at most size events, or DefaultNodeQueueSize if size is 0.
func NewNodeQueue(size int) *NodeQueue {
	if size <= 0 {
		size = DefaultNodeQueueSize
	}
	return &NodeQueue{size: size, wake: make(chan struct{}, 1), at: map[string]int{}}
}

// Ready is signalled when there are messages to take.
func (t *NodeQueue) Ready() <-chan struct{} { return t.wake }

// Put adds a note from the queue's owner, in order with the room's events. A note added after a command has
// returned follows all events that the command caused.
func (t *NodeQueue) Put(note any) { t.add(NodeMessage{Note: note}) }

// Take returns all unread messages. The error is Lagged if the queue was read too slowly, or the argument of Lose.
func (t *NodeQueue) Take() ([]NodeMessage, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := slices.DeleteFunc(t.queue, func(p NodeMessage) bool {
		return p.Event == nil && p.Over == nil && !p.Restart && p.Note == nil // merged into a newer one
	})
	t.reset()
	return queue, t.lost
}

// Lose makes the queue discard all current and future messages. Its members stay in the room.
func (t *NodeQueue) Lose(why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lose(why)
}

func (t *NodeQueue) lose(why error) {
	if t.lost == nil {
		t.lost = why
		t.reset()
		t.signal()
	}
}

func (t *NodeQueue) reset() {
	t.queue, t.unread, t.bytes = nil, 0, 0
	clear(t.at)
}

func (t *NodeQueue) signal() {
	select {
	case t.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// add appends a message that is not an event.
func (t *NodeQueue) add(p NodeMessage) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost == nil {
		clear(t.at) // events are never merged across this message
		t.queue = append(t.queue, p)
		t.signal()
	}
}

// markStarted returns true on the first call only.
func (t *NodeQueue) markStarted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := t.begun
	t.begun = true
	return !begun
}

// pushToNode adds an event for the node itself.
func (t *NodeQueue) pushToNode(e Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost == nil {
		t.unread++
		t.enqueue(NodeMessage{Event: e}, e.key())
	}
}

// push adds an event for the given slots. It cannot fail, because the members of a lost queue stay in the room.
func (t *NodeQueue) push(to []uint32, e Event, key string, version uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost != nil {
		return
	}
	if t.unread >= t.size || t.bytes > maxNodeQueueBytes {
		t.lose(Errorf(Lagged, "the link to another node is too slow for this room"))
		return
	}
	t.unread++
	t.bytes += eventSize(e)
	t.enqueue(NodeMessage{Version: version, Event: e, To: to}, key)
}

// enqueue appends an event, and merges an older one with the same key and slots into it.
func (t *NodeQueue) enqueue(p NodeMessage, key string) {
	if was, ok := t.at[key]; ok && slices.Equal(t.queue[was].To, p.To) {
		p.Event = mergeEvents(t.queue[was].Event, p.Event)
		t.bytes -= eventSize(t.queue[was].Event)
		t.queue[was] = NodeMessage{}
		t.unread--
	}
	if key != "" {
		t.at[key] = len(t.queue)
	}
	t.queue = append(t.queue, p)
	if key != "" && len(t.queue) >= 4*t.size {
		t.compact()
	}
	t.signal()
}

// compact removes the empty entries that merging has left.
func (t *NodeQueue) compact() {
	at, n := make(map[string]int, len(t.at)), 0
	for i, p := range t.queue {
		if p.Event == nil && p.Over == nil && !p.Restart && p.Note == nil {
			continue
		}
		t.queue[n] = p
		if p.Event != nil && p.Event.key() != "" && t.at[p.Event.key()] == i {
			at[p.Event.key()] = n
		}
		n++
	}
	clear(t.queue[n:])
	t.queue, t.at = t.queue[:n], at
}

// eventSize returns the approximate payload size of an event in bytes, without the fixed overhead.
func eventSize(e Event) int {
	switch e := e.(type) {
	case Said:
		return e.size()
	case Data:
		return len(e.Data)
	case DocChanged:
		return len(e.Doc.Value)
	case PeerMessage:
		return len(e.Data)
	}
	return 0
}

// mergeEvents returns the event that replaces an unread event with the same key.
func mergeEvents(old, e Event) Event {
	if c, ok := e.(Changed); ok {
		if what := c.Changes | old.(Changed).Changes; what != c.Changes {
			c.Changes = what
			return c
		}
	}
	return e
}
