package bridge

import (
	"sync"
	"sync/atomic"
	"time"
)

// stallTime is how long a session may leave the end of a stream, or its new audience, unread before the stream is paused for it.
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
		time.AfterFunc(0, st.pausePictures) // a pictureLine's lock is taken before outMu, which another check may hold
		st.pauseSubscriptions()
	}
	for _, e := range current.listWithdrawals() {
		switch e := e.(type) {
		case Unpublished:
			st.forgetAudience(e.Pub.ID)
		case PublicationChanged:
			st.narrowAudience(e.Pub)
		}
	}
}

// narrowAudience is applyAudience without resuming a track.
func (st *sessionState) narrowAudience(pub Publication) {
	st.mu.Lock()
	denied := st.denied[pub.ID]
	for _, t := range tracks() {
		denied[t] = denied[t] || !st.isInAudience(pub, t)
	}
	st.mu.Unlock()
	st.denyTracks(pub.ID, denied)
	st.updateMixes(pub.Owner)
}

// mayWithdrawStream reports whether an event can end a session's right to receive a stream.
func mayWithdrawStream(e Event) bool {
	switch e := e.(type) {
	case Unpublished:
		return true
	case PublicationChanged:
		return e.Pub.Audience != nil
	}
	return false
}

// listWithdrawals returns the unread events for which mayWithdrawStream is true.
func (o *Outbox) listWithdrawals() (found []Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.events {
		if mayWithdrawStream(e) {
			found = append(found, e)
		}
	}
	return found
}
