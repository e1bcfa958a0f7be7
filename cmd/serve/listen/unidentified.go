package listen

import (
	"container/list"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// UnidentifiedStats counts the connections of a shared port that have started neither a request nor media.
type UnidentifiedStats struct {
	Open    int64
	Expired int64 // closed after http.header_timeout
	Evicted int64 // closed at http.max_unidentified
}

// unidentified limits the number and the lifetime of unidentified connections. At the limit it closes the oldest. A
// client needs only a few round trips, so idle connections cannot lock it out, and no limit per address is needed.
type unidentified struct {
	limit   int
	timeout time.Duration
	log     *slog.Logger
	warning rate.Sometimes

	mu    sync.Mutex
	conns list.List // of net.Conn, oldest first; a removed element has no value
	stats UnidentifiedStats
}

// add limits a connection until settle is called, which may happen more than once.
func (u *unidentified) add(c net.Conn) (settle func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.conns.Len() >= u.limit {
		u.remove(u.conns.Front()).Close()
		u.stats.Evicted++
		u.warning.Do(func() {
			u.log.Warn("connection closed: too many have sent neither a request nor media", "limit", "http.max_unidentified")
		})
	}
	entry := u.conns.PushBack(c)
	timer := time.AfterFunc(u.timeout, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.remove(entry) != nil {
			c.Close()
			u.stats.Expired++
		}
	})
	return func() {
		timer.Stop()
		u.mu.Lock()
		defer u.mu.Unlock()
		u.remove(entry)
	}
}

// remove returns an entry's connection, or nil if it was removed before. The lock is held.
func (u *unidentified) remove(entry *list.Element) net.Conn {
	c, _ := u.conns.Remove(entry).(net.Conn)
	entry.Value = nil
	return c
}

// Unidentified returns the counters of the port that is shared with media.
func (g *Group) Unidentified() UnidentifiedStats {
	u := &g.unidentified
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stats.Open = int64(u.conns.Len())
	return u.stats
}
