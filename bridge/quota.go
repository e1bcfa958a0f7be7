package bridge

import (
	"sync"
	"time"
)

// quotaTime is the counting window of a Quota. maxCounted limits the users and addresses that it tracks.
const (
	quotaTime  = time.Minute
	maxCounted = 100_000
)

// Quota limits how often one user or one address may perform an expensive operation per minute, across all its
// connections. It is safe for concurrent use.
type Quota struct {
	what string
	most int

	mu    sync.Mutex
	since time.Time
	count map[banKey]int
}

// NewQuota allows most operations per minute. The what argument appears in the error for clients; it names the
// operation and the configuration key that changes the limit.
func NewQuota(most int, what string) *Quota {
	return &Quota{what: what, most: most, count: map[banKey]int{}}
}

// Take counts one operation. It returns TooMany if the quota is exhausted.
func (q *Quota) Take(who Creator) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now := time.Now(); now.Sub(q.since) >= quotaTime || len(q.count) >= maxCounted {
		q.since = now
		clear(q.count)
	}
	keys := allBanKeys(Participant{User: who.User, Remote: who.Remote})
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
