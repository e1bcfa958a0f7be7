package bridge

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
)

// maxIndexLog is the number of changes after which a reader gets the whole list again.
const maxIndexLog = 8192

// RoomChanges is the difference between two versions of a node's room list.
type RoomChanges struct {
	Version uint64   // for the next request; 0 if the node has no versions
	Partial bool     // the rooms that are in neither list are unchanged; otherwise Rooms has all rooms
	Rooms   []Info   // sorted by ID; without Speaker
	Ended   []RoomID // with Partial
	Moved   []RoomID // those of Ended that were handed over to another node, sorted
}

// roomIndex has the last known Info of each room. A room's loop only marks its entry as outdated, and a reader
// requests the marked rooms. A quiet room therefore costs nothing, and neither does an index without readers.
type roomIndex struct {
	mu       sync.Mutex
	outdated map[RoomID]struct{}
	rooms    map[RoomID]*Info
	version  uint64
	log      []indexChange // of the latest versions, oldest first
}

type indexChange struct {
	room  RoomID
	moved bool // the room was handed over
}

func newRoomIndex() *roomIndex {
	return &roomIndex{outdated: map[RoomID]struct{}{}, rooms: map[RoomID]*Info{}, version: 1}
}

func (x *roomIndex) markOutdated(id RoomID) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.outdated[id] = struct{}{}
}

// remove runs before the room's name is free again.
func (x *roomIndex) remove(id RoomID, moved bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.outdated, id)
	if x.rooms[id] != nil {
		delete(x.rooms, id)
		x.addVersion(indexChange{id, moved})
	}
}

func (x *roomIndex) put(info Info) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.outdated, info.ID)
	if !reflect.DeepEqual(x.rooms[info.ID], &info) {
		x.rooms[info.ID] = &info
		x.addVersion(indexChange{room: info.ID})
	}
}

func (x *roomIndex) addVersion(c indexChange) {
	if len(x.log) == maxIndexLog {
		x.log = slices.Delete(x.log, 0, maxIndexLog/2)
	}
	x.log = append(x.log, c)
	x.version++
}

func (x *roomIndex) listOutdated() []RoomID {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Collect(maps.Keys(x.outdated))
}

func (x *roomIndex) changesSince(version uint64) RoomChanges {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := RoomChanges{Version: x.version, Partial: version > 0 && x.version-version <= uint64(len(x.log))}
	var ids []RoomID
	moved := map[RoomID]bool{}
	if c.Partial {
		for _, change := range x.log[len(x.log)-int(x.version-version):] {
			ids, moved[change.room] = append(ids, change.room), change.moved
		}
	} else {
		ids = slices.Collect(maps.Keys(x.rooms))
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	c.Rooms = slices.Grow(c.Rooms, len(ids))
	for _, id := range ids {
		if info := x.rooms[id]; info != nil {
			c.Rooms = append(c.Rooms, *info)
			continue
		}
		if c.Ended = append(c.Ended, id); moved[id] {
			c.Moved = append(c.Moved, id)
		}
	}
	return c
}

// lookUp returns the public state with the counts that no event announces. It must be all that a request does.
func (r *room) lookUp() Info {
	r.onlyRead = true
	info := r.info()
	info.Waiting, info.Census = r.members.waiting, takeCensus(r.members.order)
	return info
}

// outdateIndex runs in the loop for each step except a lookup, since any of them may change the room's Info.
func (r *room) outdateIndex() {
	if r.indexed != nil {
		r.indexed.markOutdated(r.id)
		r.indexed = nil
	}
}

// ListChanges returns how the rooms, including the unlisted ones, have changed since a version that it has returned.
// Version 0 requests all rooms.
func (l *Local) ListChanges(ctx context.Context, since uint64) (RoomChanges, error) {
	x := l.index
	for _, id := range x.listOutdated() {
		err := l.call(ctx, id, func(r *room) error {
			info := r.lookUp()
			info.Speaker = ParticipantID{} // it changes with each turn
			x.put(info)
			r.indexed, r.indexedAt = x, r.version
			return nil
		})
		if IgnoreCode(err, NotFound) != nil {
			return RoomChanges{}, err
		}
	}
	return x.changesSince(since), nil
}
