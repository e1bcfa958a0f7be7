package roomlist

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Store reads the stored rooms. store.DB implements it.
type Store interface {
	ListOperatorRooms(context.Context) ([]bridge.RoomID, error)
	ListRoomEpochs(ctx context.Context, period time.Duration) (map[bridge.RoomID]int64, error)
	FindKeptRooms(context.Context, []bridge.RoomID) ([]persist.StoredRoom, error)
	FindLocked(context.Context, []bridge.RoomID) (map[bridge.RoomID]bool, error)
	FindRoomOwners(context.Context, []bridge.RoomID) (map[bridge.RoomID]persist.RoomOwner, error)
}

const (
	// queryTimeout limits each query, because the running rooms must be listed also during an outage.
	queryTimeout = time.Second
	// batchSize is the number of rooms in one query.
	batchSize = 500
	// scanInterval is the time after which the list finds the changes that advance no epoch: a user's name, a meeting's
	// title, and a kept room whose node has failed just after creating it.
	scanInterval = time.Minute
)

// storedRooms caches the list's results from the store.
type storedRooms struct {
	kept   map[bridge.RoomID]*bridge.Info // of rooms that do not run
	locked idSet                          // of rooms that do not run
	owners map[bridge.RoomID]persist.RoomOwner

	unread  idSet                   // the rooms to read; they stay here during an outage
	epochs  map[bridge.RoomID]int64 // of the last poll
	polled  time.Time
	scanned time.Time
}

func newStoredRooms() storedRooms {
	return storedRooms{kept: map[bridge.RoomID]*bridge.Info{}, locked: idSet{}, owners: map[bridge.RoomID]persist.RoomOwner{}, unread: idSet{}}
}

// readStore stops at the first error, which the store's health check reports. The next update continues.
func (l *list) readStore(ctx context.Context) {
	s := &l.stored
	for id := range l.touched {
		l.noteTouched(id)
	}
	err := l.pollEpochs(ctx)
	if err == nil && time.Since(s.scanned) >= scanInterval {
		err = l.scan(ctx)
	}
	if err == nil {
		err = l.readUnread(ctx)
	}
	if err != nil {
		// The scan after the outage finds the other rooms, so that the set does not grow with each room that ends.
		s.scanned = time.Time{}
		maps.DeleteFunc(s.unread, func(id bridge.RoomID, _ struct{}) bool { return s.kept[id] == nil && l.configured[id] == nil })
	}
}

// noteTouched deletes the stored data that no longer applies to a room, and requests what it lacks.
func (l *list) noteTouched(id bridge.RoomID) {
	s, n := &l.stored, l.findNode(id)
	if n == nil {
		delete(s.owners, id)
		s.unread[id] = struct{}{}
		return
	}
	delete(s.kept, id)
	delete(s.locked, id)
	if !n.rooms[id].Realm.IsAccount() {
		delete(s.owners, id)
	} else if _, known := s.owners[id]; !known {
		s.unread[id] = struct{}{}
	}
}

// pollEpochs finds the rooms that any node has changed or deleted in the store.
func (l *list) pollEpochs(ctx context.Context) error {
	s, now := &l.stored, time.Now()
	if !s.polled.IsZero() {
		epochs, err := query(ctx, l.cfg.Store.ListRoomEpochs, now.Sub(s.polled))
		if err != nil {
			return err
		}
		for id, epoch := range epochs {
			if s.epochs[id] != epoch {
				s.unread[id] = struct{}{}
			}
		}
		s.epochs = epochs
	}
	s.polled = now
	return nil
}

// scan compares the names of the kept rooms, and requests all owners again.
func (l *list) scan(ctx context.Context) error {
	s := &l.stored
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	ids, err := l.cfg.Store.ListOperatorRooms(ctx)
	if err != nil {
		return err
	}
	missing := maps.Clone(s.kept)
	for _, id := range ids {
		delete(missing, id)
		if s.kept[id] == nil && l.findNode(id) == nil {
			s.unread[id] = struct{}{}
		}
	}
	for id := range missing {
		s.unread[id] = struct{}{}
	}
	for id, room := range l.rooms {
		if room.Realm.IsAccount() {
			s.unread[id] = struct{}{}
		}
	}
	s.scanned = time.Now()
	return nil
}

func (l *list) readUnread(ctx context.Context) error {
	var stopped, owned []bridge.RoomID
	for id := range l.stored.unread {
		switch n := l.findNode(id); {
		case n == nil:
			stopped = append(stopped, id)
		case n.rooms[id].Realm.IsAccount():
			owned = append(owned, id)
		default:
			delete(l.stored.unread, id)
		}
	}
	if err := l.readBatches(ctx, stopped, l.readStopped); err != nil {
		return err
	}
	if err := l.readBatches(ctx, owned, l.readOwners); err != nil {
		return err
	}
	l.stored.unread = idSet{} // an emptied map would keep its size, which each iteration pays for
	return nil
}

func (l *list) readBatches(ctx context.Context, ids []bridge.RoomID, read func(context.Context, []bridge.RoomID) error) error {
	for batch := range slices.Chunk(ids, batchSize) {
		if err := read(ctx, batch); err != nil {
			return err
		}
		for _, id := range batch {
			delete(l.stored.unread, id)
			l.touched[id] = struct{}{}
		}
	}
	return nil
}

func (l *list) readStopped(ctx context.Context, ids []bridge.RoomID) error {
	s := &l.stored
	kept, err := query(ctx, l.cfg.Store.FindKeptRooms, ids)
	if err != nil {
		return err
	}
	found := map[bridge.RoomID]*bridge.Info{}
	for _, r := range kept {
		found[r.Spec.ID] = new(r.Info())
	}
	defined := slices.DeleteFunc(slices.Clone(ids), func(id bridge.RoomID) bool { return found[id] == nil && l.configured[id] == nil })
	locked, err := query(ctx, l.cfg.Store.FindLocked, defined)
	if err != nil {
		return err
	}
	for _, id := range ids {
		delete(s.kept, id)
		delete(s.locked, id)
		if locked[id] {
			s.locked[id] = struct{}{}
		}
	}
	maps.Copy(s.kept, found)
	return nil
}

func (l *list) readOwners(ctx context.Context, ids []bridge.RoomID) error {
	owners, err := query(ctx, l.cfg.Store.FindRoomOwners, ids)
	if err != nil {
		return err
	}
	for _, id := range ids {
		l.stored.owners[id] = owners[id]
	}
	return nil
}

func query[Q, A any](ctx context.Context, run func(context.Context, Q) (A, error), q Q) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return run(ctx, q)
}
