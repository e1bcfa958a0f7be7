package bridge

import (
	"slices"
	"sync"
)

// DefaultTrunk is how many events a trunk may leave unread.
const DefaultTrunk = 4096

// maxTrunkBytes is about how many bytes of messages they may hold.
const maxTrunkBytes = 16 << 20

// NodeQueue carries what a room tells several seats to whoever speaks for them all, as
// another node does for its clients: an event that many are told is in it once,
// with all the seats that it is for. Like an Outbox it never blocks; one that nobody
// reads fast enough is lost as a whole, and its seats stay: whoever reads it gets
// them back with Local.ClaimSeats and another trunk.
type NodeQueue struct {
	size int
	wake chan struct{} // capacity 1

	mu     sync.Mutex
	queue  []NodeMessage
	unread int // events in it
	bytes  int
	at     map[string]int // where in queue the last event of a key is
	lost   error          // why nothing is taken any more
	begun  bool
}

// NodeMessage is one thing that a Trunk carries: one of Event, Over, Restart and Note.
type NodeMessage struct {
	Version uint64   // of the room, at an Event
	Event   Event    // what is told
	To      []uint32 // the seats that it is for; none: the node itself
	Over    error    // the seat To[0] is lost
	Restart bool     // the seat To[0] is told anew from here on: see Outbox.Restart
	Note    any      // what Put was given
}

// NewNodeQueue makes a trunk for at most size events, DefaultTrunk if 0.
func NewNodeQueue(size int) *NodeQueue {
	if size <= 0 {
		size = DefaultTrunk
	}
	return &NodeQueue{size: size, wake: make(chan struct{}, 1), at: map[string]int{}}
}

// Ready is signalled when there is something to take.
func (t *NodeQueue) Ready() <-chan struct{} { return t.wake }

// Put adds something of its owner's, in its place between what the room tells:
// behind everything that followed from a command, if it is put after the command was
// answered.
func (t *NodeQueue) Put(note any) { t.add(NodeMessage{Note: note}) }

// Take returns all that is unread. The error is Lagged when the trunk was lost
// because it was not read fast enough, and what Lose was given.
func (t *NodeQueue) Take() ([]NodeMessage, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := slices.DeleteFunc(t.queue, func(p NodeMessage) bool {
		return p.Event == nil && p.Over == nil && !p.Restart && p.Note == nil // merged into a newer one
	})
	t.reset()
	return queue, t.lost
}

// Lose makes the trunk throw away whatever comes. Its seats stay.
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
	default: // a signal is waiting already
	}
}

// add appends something that is no event for many.
func (t *NodeQueue) add(p NodeMessage) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost == nil {
		clear(t.at) // nothing moves from in front of it to behind it
		t.queue = append(t.queue, p)
		t.signal()
	}
}

// begins reports whether this is the first time that it is asked.
func (t *NodeQueue) begins() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := t.begun
	t.begun = true
	return !begun
}

// tell adds an event for the node itself.
func (t *NodeQueue) tell(e Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost == nil {
		t.unread++
		t.enqueue(NodeMessage{Event: e}, e.key())
	}
}

// push adds an event for seats. It always stands: a trunk that is lost keeps its seats.
func (t *NodeQueue) push(to []uint32, e Event, key string, version uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lost != nil {
		return
	}
	if t.unread >= t.size || t.bytes > maxTrunkBytes {
		t.lose(Errorf(Lagged, "the link to another node is too slow for this room"))
		return
	}
	t.unread++
	t.bytes += weight(e)
	t.enqueue(NodeMessage{Version: version, Event: e, To: to}, key)
}

// enqueue appends an event, and merges what it makes old: one of the same key for the same seats.
func (t *NodeQueue) enqueue(p NodeMessage, key string) {
	if was, ok := t.at[key]; ok && slices.Equal(t.queue[was].To, p.To) {
		p.Event = merged(t.queue[was].Event, p.Event)
		t.bytes -= weight(t.queue[was].Event)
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

// compact closes the gaps that merging has left.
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

// weight is about what an event takes, in bytes, beyond what all take.
func weight(e Event) int {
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

// merged returns what replaces an unread event of the same key.
func merged(old, e Event) Event {
	if c, ok := e.(Changed); ok {
		if what := c.Changes | old.(Changed).Changes; what != c.Changes {
			c.Changes = what
			return c
		}
	}
	return e
}
