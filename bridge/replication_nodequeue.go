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

// isMerged reports whether the message is empty because it was merged into a newer one.
func (p NodeMessage) isMerged() bool {
	return p.Event == nil && p.Over == nil && !p.Restart && p.Note == nil
}

// NewNodeQueue creates a queue for at most size events, or DefaultNodeQueueSize if size is 0.
func NewNodeQueue(size int) *NodeQueue {
	if size <= 0 {
		size = DefaultNodeQueueSize
	}
	return &NodeQueue{size: size, wake: make(chan struct{}, 1), at: map[string]int{}}
}

// Ready is signalled when there are messages to take.
func (q *NodeQueue) Ready() <-chan struct{} { return q.wake }

// Put adds a note from the queue's owner, in order with the room's events. A note added after a command has
// returned follows all events that the command caused.
func (q *NodeQueue) Put(note any) { q.add(NodeMessage{Note: note}) }

// Take returns all unread messages. The error is Lagged if the queue was read too slowly, or the argument of Lose.
func (q *NodeQueue) Take() ([]NodeMessage, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := slices.DeleteFunc(q.queue, NodeMessage.isMerged)
	q.reset()
	return queue, q.lost
}

// Lose makes the queue discard all current and future messages. Its members stay in the room.
func (q *NodeQueue) Lose(why error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lose(why)
}

func (q *NodeQueue) lose(why error) {
	if q.lost == nil {
		q.lost = why
		q.reset()
		q.signal()
	}
}

func (q *NodeQueue) reset() {
	q.queue, q.unread, q.bytes = nil, 0, 0
	clear(q.at)
}

func (q *NodeQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// add appends a message that is not an event.
func (q *NodeQueue) add(p NodeMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lost == nil {
		clear(q.at) // events are never merged across this message
		q.queue = append(q.queue, p)
		q.signal()
	}
}

// markStarted returns true on the first call only.
func (q *NodeQueue) markStarted() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	begun := q.begun
	q.begun = true
	return !begun
}

// pushToNode adds an event for the node itself.
func (q *NodeQueue) pushToNode(e Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lost == nil {
		q.unread++
		q.enqueue(NodeMessage{Event: e}, e.key())
	}
}

// push adds an event for the given slots. It cannot fail, because the members of a lost queue stay in the room.
func (q *NodeQueue) push(to []uint32, e Event, key string, version uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lost != nil {
		return
	}
	if q.unread >= q.size || q.bytes > maxNodeQueueBytes {
		q.lose(Errorf(Lagged, "the link to another node is too slow for this room"))
		return
	}
	q.unread++
	q.bytes += eventSize(e)
	q.enqueue(NodeMessage{Version: version, Event: e, To: to}, key)
}

// enqueue appends an event, and merges an older one with the same key and slots into it.
func (q *NodeQueue) enqueue(p NodeMessage, key string) {
	if was, ok := q.at[key]; ok && slices.Equal(q.queue[was].To, p.To) && mayMerge(q.queue[was].Event, p.Event) {
		p.Event = mergeEvents(q.queue[was].Event, p.Event)
		q.bytes -= eventSize(q.queue[was].Event)
		q.queue[was] = NodeMessage{}
		q.unread--
	}
	if key != "" {
		q.at[key] = len(q.queue)
	}
	q.queue = append(q.queue, p)
	if key != "" && len(q.queue) >= 4*q.size {
		q.compact()
	}
	q.signal()
}

// compact removes the empty entries that merging has left.
func (q *NodeQueue) compact() {
	at, n := make(map[string]int, len(q.at)), 0
	for i, p := range q.queue {
		if p.isMerged() {
			continue
		}
		q.queue[n] = p
		if p.Event != nil && p.Event.key() != "" && q.at[p.Event.key()] == i {
			at[p.Event.key()] = n
		}
		n++
	}
	clear(q.queue[n:])
	q.queue, q.at = q.queue[:n], at
}

// eventSize returns the approximate payload size of an event in bytes, without the fixed overhead.
func eventSize(e Event) int {
	switch e := e.(type) {
	case Said:
		return e.size()
	case Caption:
		return e.size()
	case Data:
		return len(e.Data) + e.Notice.size()
	case DocChanged:
		return len(e.Doc.Value)
	case PeerMessage:
		return len(e.Data)
	}
	return 0
}

// mergeEvents returns the event that replaces an unread event with the same key.
func mergeEvents(old, e Event) Event {
	switch c := e.(type) {
	case Changed:
		if what := c.Changes | old.(Changed).Changes; what != c.Changes {
			c.Changes = what
			return c
		}
	case PublicationChanged: // dialects do not send a client the mutes that name it as the actor
		was := old.(PublicationChanged)
		sameStates := was.Pub.Audio == c.Pub.Audio && was.Pub.Video == c.Pub.Video
		if sameStates && c.By == c.Pub.Owner && was.By != c.By {
			c.By = ParticipantID{} // the actor may have left between the two events
			return c
		}
	}
	return e
}
