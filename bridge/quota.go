package bridge

import (
	"sync"
	"time"
)

// quotaTime is for how long a Quota counts, and maxCounted how many users and addresses.
const (
	quotaTime  = time.Minute
	maxCounted = 100_000
)

// Quota bounds how often one user, or one address, may have a server do something within a
// minute that costs others, whatever the number of connections. It may be used by many.
type Quota struct {
	what string
	most int

	mu    sync.Mutex
	since time.Time
	count map[banKey]int
}

// NewQuota allows most times a minute. What names the thing, and the key of the
// configuration that changes the limit: it is told to who has used it up.
func NewQuota(most int, what string) *Quota {
	return &Quota{what: what, most: most, count: map[banKey]int{}}
}

// Take counts one more. TooMany: there have been enough.
func (q *Quota) Take(who Maker) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now := time.Now(); now.Sub(q.since) >= quotaTime || len(q.count) >= maxCounted {
		q.since = now
		clear(q.count)
	}
	keys := keysOf(Participant{User: who.User, Remote: who.Remote})
	for _, k := range keys {
		if q.count[k] >= q.most {
			return Errorf(TooMany, "rate limit exceeded: more than %d per minute: %s", q.most, q.what)
		}
	}
	for _, k := range keys {
		q.count[k]++
	}
	return nil
}
