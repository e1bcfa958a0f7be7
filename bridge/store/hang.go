package store

import (
	"context"
	"sync"
	"sync/atomic"
)

// hangState records whether the database responds. A join reads several records in sequence, so it would otherwise
// wait for the sum of their timeouts. The zero value means that it responds.
type hangState struct {
	responses atomic.Uint64 // queries that have succeeded

	mu       sync.Mutex
	responds context.Context // ends when a hang starts
	cancel   context.CancelFunc
}

func (h *hangState) current() (context.Context, context.CancelFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.responds == nil {
		h.responds, h.cancel = context.WithCancel(context.Background())
	}
	return h.responds, h.cancel
}

func (h *hangState) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.responds != nil && h.responds.Err() != nil {
		h.responds = nil
	}
}

// interrupt runs query unless the database hangs, and cancels it when a hang starts. The error is then a timeout.
func (h *hangState) interrupt(ctx context.Context, query func(context.Context) error) error {
	responds, _ := h.current()
	if responds.Err() != nil {
		return context.DeadlineExceeded
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(responds, cancel)()
	err := query(ctx)
	if err == nil {
		h.responses.Add(1)
	} else if ctx.Err() != nil && responds.Err() != nil {
		return context.DeadlineExceeded
	}
	return err
}

// Probe is Ready for a periodic health check. If PostgreSQL does not respond before the deadline of ctx, all reads fail
// immediately until a later call gets a response.
func (db *DB) Probe(ctx context.Context) error {
	before := db.hang.responses.Load()
	err := db.Ready(ctx)
	onlyBusy := db.hang.responses.Load() != before || db.hasRecentResponse() || db.backlog.excusesTimeout()
	if err == nil || onlyBusy || db.isSQLite() || !hasTimedOut(ctx) {
		db.hang.reset()
		return err
	}
	if responds, startHang := db.hang.current(); responds.Err() == nil {
		startHang()
		db.closeIdleConnections() // after a failover, each of them would make one more check fail
	}
	return err
}
