package cluster

import (
	"hash/fnv"

	"dragoman/bridge"
)

// roomLocks serialize opening a room, restoring another node's members in it, and handing it over. Without them a
// room that leaves and returns could be opened twice. Rooms share the locks by hash; no holder waits for another
// node.
type roomLocks [64]chan struct{} // capacity 1 each

func (l *roomLocks) init() {
	for i := range l {
		l[i] = make(chan struct{}, 1)
	}
}

// lock locks a room and returns the function that unlocks it.
func (l *roomLocks) lock(room bridge.RoomID) (done func()) {
	h := fnv.New32a()
	_, _ = h.Write([]byte(room)) // never fails
	turn := l[h.Sum32()%uint32(len(l))]
	turn <- struct{}{}
	return func() { <-turn }
}
