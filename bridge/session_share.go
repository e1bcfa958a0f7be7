package bridge

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The size of a room's cache of encodings, in bytes.
const (
	encodedPerSession = 2 << 10
	encodedOverhead   = 256 // counted for each entry's key
)

// When all participants take a step, each session reads the same few events for each of them, but at another time. The cache
// may then be encodedBurst times as large, for encodedBurstTime.
const (
	encodedBurst     = 8
	encodedBurstTime = 10 * time.Second
)

// roomShare is the state that this node's sessions of one room have in common. A session keeps it after a move,
// because its content is found by value.
type roomShare struct {
	room     RoomID
	sessions atomic.Int64
	detached atomic.Int64 // of sessions
	tables   sync.Map     // each *rosterTable by its type
	wakeups  wakeupQueue

	mu      sync.Mutex
	encoded map[any][]byte
	bytes   int64
	inBurst bool // endBurst is scheduled
}

// roomShares holds the roomShare of each room that has sessions on this node.
type roomShares struct {
	mu     sync.Mutex
	byRoom map[RoomID]*roomShare
}

func (rs *roomShares) acquire(room RoomID) *roomShare {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byRoom[room] == nil {
		rs.byRoom[room] = &roomShare{room: room, encoded: map[any][]byte{}}
	}
	rs.byRoom[room].sessions.Add(1)
	return rs.byRoom[room]
}

func (rs *roomShares) release(share *roomShare) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if share.sessions.Add(-1) == 0 {
		delete(rs.byRoom, share.room)
	}
}

func (s *Session) share() *roomShare {
	if s == nil {
		return nil
	}
	return s.state.share
}

// EncodeOnce returns the result of encode, or the cached result of another session of the room on this node. The
// result must not be modified. The key must have a type that only one caller uses, and contain everything that the
// result depends on. A nil key or session disables the cache. Finding a cached result does not allocate.
func (s *Session) EncodeOnce[K comparable](key K, encode func() ([]byte, error)) ([]byte, error) {
	share := s.share()
	if share == nil || any(key) == nil {
		return encode()
	}
	if data, ok := share.loadEncoded(key); ok {
		return data, nil
	}
	data, err := encode()
	if data = slices.Clip(data); err == nil {
		share.storeEncoded(key, data)
	}
	return data, err
}

func (share *roomShare) loadEncoded(key any) ([]byte, bool) {
	share.mu.Lock()
	defer share.mu.Unlock()
	data, ok := share.encoded[key]
	return data, ok
}

// storeEncoded caches an encoding. It empties a full cache first.
func (share *roomShare) storeEncoded(key any, data []byte) {
	size, limit := int64(len(data)+encodedOverhead), (share.sessions.Load()-1)*encodedPerSession
	if size > limit {
		return
	}
	share.mu.Lock()
	defer share.mu.Unlock()
	if share.bytes += size; share.bytes > encodedBurst*limit {
		share.encoded, share.bytes = map[any][]byte{}, size
	}
	share.encoded[key] = data
	if share.bytes > limit && !share.inBurst {
		share.inBurst = true
		time.AfterFunc(encodedBurstTime, share.endBurst)
	}
}

func (share *roomShare) endBurst() {
	share.mu.Lock()
	defer share.mu.Unlock()
	share.encoded, share.bytes, share.inBurst = map[any][]byte{}, 0, false
}
