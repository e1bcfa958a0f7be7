package bridge

import (
	"sync"
	"time"
)

const (
	// maxConcurrentMoves limits the moves between a meeting's rooms on one node. On a busy node, hundreds of
	// concurrent moves would all exceed their timeouts.
	maxConcurrentMoves = 32
	// turnRetry is how long a session without a turn waits before it tries again. It reads its events meanwhile.
	turnRetry = 250 * time.Millisecond
)

// moveTurns counts the running moves of each meeting. The zero value is ready for use.
type moveTurns struct {
	mu      sync.Mutex
	running map[RoomID]int
}

// tryStart reports whether a move may start. If so, the caller must call finish.
func (t *moveTurns) tryStart(room RoomID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running[room] >= maxConcurrentMoves {
		return false
	}
	if t.running == nil {
		t.running = map[RoomID]int{}
	}
	t.running[room]++
	return true
}

func (t *moveTurns) finish(room RoomID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running[room]--
	if t.running[room] == 0 {
		delete(t.running, room)
	}
}

// wakeForTurn makes the session's goroutine call Drain after turnRetry, or later if the node is short of CPU time.
func (st *sessionState) wakeForTurn() {
	if st.awaitsTurn.Swap(true) {
		return
	}
	time.AfterFunc(turnRetry, func() {
		st.share.wakeups.add(func() {
			st.awaitsTurn.Store(false)
			st.wake()
		})
	})
}
