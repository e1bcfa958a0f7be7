package usage

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"dragoman/bridge"
)

// networkSlots is the number of counters by which a table ranks its rows. Networks with the same hash share one.
const networkSlots = 4096

// Config holds the dependencies of a Counter.
type Config struct {
	Store    Store
	Dialects []string // the enabled ones
	// HasOlderPeer reports whether another node of the cluster runs a release that does not count.
	HasOlderPeer func() bool
}

// A Counter collects a node's counts until they are written. Its methods may be called from any goroutine.
type Counter struct {
	cfg     Config
	seed    maphash.Seed
	started time.Time

	writing    chan struct{} // semaphore of Flush; it guards the next two fields
	covered    time.Time     // the last update of the coverage
	incomplete time.Time     // when an older peer was last seen

	mu     sync.Mutex // never held while the store is called
	tables map[tableKey]*table
}

type tableKey struct {
	day      Day
	dialect  string
	requests bool
}

// A table has the rows to which one limit applies. Their counts are those that have not been written.
type table struct {
	rows   map[Key]*Row
	opened *[networkSlots]uint32 // how many rows each network has caused
}

// NewCounter returns an empty counter. Run writes its counts.
func NewCounter(cfg Config) *Counter {
	return &Counter{cfg: cfg, started: time.Now(), seed: maphash.MakeSeed(), writing: make(chan struct{}, 1), tables: map[tableKey]*table{}}
}

// Count counts a use, unless it comes from a test client or a health check. It never waits for the store.
func (c *Counter) Count(u Use) {
	client, now := Identify(u.UserAgent), time.Now()
	if !client.isCounted() {
		return
	}
	r := Row{Day: DayOf(now), Dialect: u.Dialect, Key: Key{Client: client}, Counts: Counts{LastUse: now.Truncate(time.Second).UTC()}}
	switch u.Kind {
	case Active:
	case ViaLobby:
		r.Client = Client{Name: Lobby}
	case Session:
		r.Sessions = 1
	case APICall:
		r.APICalls = 1
	case Unsupported:
		r.Counts = Counts{Unsupported: 1}
	}
	slot := c.findSlot(u.Remote)
	c.addRow(r, slot)
	if u.Kind == Unsupported {
		r.Request = cleanRequest(u.Request)
		c.addRow(r, slot)
	}
}

// CountCall counts the report of a client's call, which a session sends every few seconds.
func (c *Counter) CountCall(r *bridge.CallReport) {
	if !r.HasClient || r.Kind == bridge.Federated { // the federation names the remote server as the client
		return
	}
	u := Use{Dialect: r.Dialect, UserAgent: r.Client, Remote: r.Address}
	if r.Arrived {
		u.Kind = Session
	}
	c.Count(u)
}

// findSlot groups addresses by the network that one customer of a provider usually has.
func (c *Counter) findSlot(a netip.Addr) uint64 {
	const siteBits = 48
	if a.Is6() {
		a = netip.PrefixFrom(a, siteBits).Masked().Addr()
	}
	return maphash.Comparable(c.seed, a) % networkSlots
}

func (c *Counter) addRow(r Row, slot uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.findTable(r)
	opened := &t.opened[slot]
	r.Rank = int64(*opened) + 1
	// A network pays for each row that it opens or promotes, so that it has at most one row of each rank.
	if old := t.rows[r.Key]; old == nil || r.Rank < old.Rank {
		*opened = max(*opened, *opened+1) // does not wrap
	}
	t.merge(r)
}

// findTable returns the table for a row. The lock is held.
func (c *Counter) findTable(r Row) *table {
	key := tableKey{r.Day, r.Dialect, r.Request != ""}
	if c.tables[key] == nil {
		c.tables[key] = &table{rows: map[Key]*Row{}, opened: new([networkSlots]uint32)}
	}
	return c.tables[key]
}

// merge adds a row, and applies the limit.
func (t *table) merge(r Row) {
	if old := t.rows[r.Key]; old != nil {
		old.Add(r.Counts)
		old.Rank = min(old.Rank, r.Rank)
		return
	}
	t.rows[r.Key] = &r
	limit := MaxClients
	if r.Request != "" {
		limit = MaxRequests
	}
	if t.rows[r.Overflow()] != nil {
		limit++
	}
	if len(t.rows) <= limit {
		return
	}
	last := &r
	for _, other := range t.rows {
		if other.Rank >= last.Rank && cmp.Or(cmp.Compare(other.Rank, last.Rank), compareKeys(other.Key, last.Key)) > 0 {
			last = other
		}
	}
	t.overflow(*last)
}

// overflow moves a row's counts to its Overflow.
func (t *table) overflow(r Row) {
	delete(t.rows, r.Key)
	r.Key, r.Rank = r.Overflow(), 0
	if old := t.rows[r.Key]; old != nil {
		r.Add(old.Counts)
	}
	t.rows[r.Key] = &r
}
