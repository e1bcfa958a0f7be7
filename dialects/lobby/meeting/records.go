package meeting

import (
	"context"
	"maps"
	"time"

	"dragoman/bridge"
)

// recordLife is how long the pages that return to a room share a read of its record.
const recordLife = 5 * time.Second

// recordCache holds the decisions of recently read rooms. A record has all attendances, so a read costs more than a join.
type recordCache struct {
	lock  chan struct{}
	reads map[bridge.RoomID]*recordRead
}

type recordRead struct {
	started time.Time
	done    chan struct{}
	record  bridge.RoomRecord // only the fields for FindEnd; zero after a failure
}

// find returns a read that has started less than maxAge ago, or else a new one, which the caller must complete.
func (c *recordCache) find(room bridge.RoomID, maxAge time.Duration) (_ *recordRead, isNew bool) {
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	if r := c.reads[room]; r != nil && time.Since(r.started) < maxAge {
		return r, false
	}
	maps.DeleteFunc(c.reads, func(_ bridge.RoomID, r *recordRead) bool { return time.Since(r.started) >= recordLife })
	c.reads[room] = &recordRead{started: time.Now(), done: make(chan struct{})}
	return c.reads[room], true
}

func (c *recordCache) evict(room bridge.RoomID) {
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	delete(c.reads, room)
}

// readRecord returns a completed read of a room's record. Its results are zero if the store is unavailable.
func (srv *Server) readRecord(ctx context.Context, room bridge.RoomID, maxAge time.Duration) *recordRead {
	r, isNew := srv.records.find(room, maxAge)
	if !isNew {
		<-r.done
		return r
	}
	defer close(r.done)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout) // other pages may wait for the result
	defer cancel()
	whole, err := srv.Env.Store.Checkpoints().Read(ctx, room)
	if err != nil {
		srv.records.evict(room)
		srv.Env.Log.Warn("could not read the room's record; a reconnecting page will join again", "room", room, "err", err)
	}
	r.record.Closed = whole.Closed
	if c := whole.Checkpoint; c != nil {
		r.record.Checkpoint = &bridge.Checkpoint{Decided: c.Decided}
	}
	return r
}
