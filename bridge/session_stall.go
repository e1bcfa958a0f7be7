package bridge

import (
	"sync"
	"sync/atomic"
	"time"
)

// stallTime is how long a session may leave the end of a stream unread before the stream is paused for it.
const stallTime = 100 * time.Millisecond

// stallGuard pauses the streams that a session may no longer receive while its dialect does not call Drain, for example
// because the client has stopped reading. Such a stream may continue in another room.
type stallGuard struct {
	session atomic.Pointer[sessionState] // nil for an outbox without a session
	armed   atomic.Bool
	mu      sync.Mutex // held to pause, to take events and to change groups, so that no pause follows a resumption
}

// arm schedules a check. It never blocks.
func (g *stallGuard) arm() {
	if g.session.Load() != nil && !g.armed.Swap(true) {
		time.AfterFunc(stallTime, g.pauseEndedStreams)
	}
}

func (g *stallGuard) pauseEndedStreams() {
	g.armed.Store(false)
	st := g.session.Load()
	st.outMu.Lock()
	home := st.out
	g.mu.Lock()
	defer g.mu.Unlock()
	current, over := home, home.Over()
	st.outMu.Unlock()
	st.mu.Lock()
	if st.group != nil {
		current = st.group.out
	}
	st.mu.Unlock()
	if over || current.Over() {
		st.pauseSubscriptions()
	}
	for _, pub := range current.endedStreams() {
		st.forgetAudience(pub)
	}
}

// endedStreams returns the publications of the unread Unpublished events.
func (o *Outbox) endedStreams() (ended []PublicationID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.events {
		if e, ok := e.(Unpublished); ok {
			ended = append(ended, e.Pub.ID)
		}
	}
	return ended
}
