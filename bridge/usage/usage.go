// Package usage counts which clients use each dialect, so that an operator knows when a dialect can be switched off.
//
// Each node adds its counts to rows in the store, one for each day, dialect, client and version. A row has no personal
// data. Clients choose their own names and versions, so the rows of a day are limited; see Row.Rank.
package usage

import (
	"cmp"
	"context"
	"net/netip"
	"time"
)

const (
	// RetentionDays is the number of days, including today, for which rows are stored.
	RetentionDays = 366
	// MaxClients is the number of rows for clients in one dialect and day, besides the row Other.
	MaxClients = 500
	// MaxRequests is the same for the rows of unsupported requests.
	MaxRequests = 100
	// MaxGap is the longest time in which no node counts a dialect, and after which Coverage.Since remains.
	MaxGap = time.Hour
)

// Kind is the kind of a Use.
type Kind uint8

// The kinds.
const (
	Active      Kind = iota // a connection or session is open; only the last use changes
	Session                 // a participant has joined
	APICall                 // a call of the dialect's HTTP API
	Unsupported             // an unknown or unsupported request; it is no use of the dialect, because scanners send them too
	ViaLobby                // a participant of the lobby's meeting view has needed the dialect's address or guest rights
)

// A Use is one observation of a client.
type Use struct {
	Kind      Kind
	Dialect   string
	UserAgent string
	Remote    netip.Addr // is not stored; see Row.Rank
	Request   string     // with Unsupported
}

// Day is a date in UTC, as the number of days since 1970.
type Day int64

const secondsPerDay = 24 * 60 * 60

// DayOf returns the day of a time.
func DayOf(t time.Time) Day { return Day(t.Unix() / secondsPerDay) }

// String returns the date in the form 2006-01-02.
func (d Day) String() string { return time.Unix(int64(d)*secondsPerDay, 0).UTC().Format(time.DateOnly) }

// A Key identifies a row within its day and dialect.
type Key struct {
	Client
	Request string // set in the row of an unsupported request, which the client's own row also counts
}

// Overflow returns the key of the row that takes this row's counts beyond the limit.
func (k Key) Overflow() Key {
	if k.Request != "" {
		return Key{Client{Name: Other}, Other}
	}
	return Key{Client: Client{Name: Other}}
}

// Counts holds the numbers of one row, or the sum of several.
type Counts struct {
	Sessions    int64     `json:"sessions"`
	APICalls    int64     `json:"api_calls"`
	Unsupported int64     `json:"unsupported"`
	LastUse     time.Time `json:"last_use,omitzero"`
}

// Add adds other counts, and keeps the later use.
func (c *Counts) Add(o Counts) {
	c.Sessions, c.APICalls, c.Unsupported = c.Sessions+o.Sessions, c.APICalls+o.APICalls, c.Unsupported+o.Unsupported
	if o.LastUse.After(c.LastUse) {
		c.LastUse = o.LastUse
	}
}

// A Row has the counts of one client, or of one of its unsupported requests, in one dialect and day.
type Row struct {
	Day     Day
	Dialect string
	Key
	Counts
	// Rank is 1 for the first row that a network has caused on this day, 2 for its second, and so on. The lowest value of
	// all networks applies. Beyond the limit, the rows of the highest rank are merged into their Overflow, whose rank is 0.
	// A client that invents versions therefore displaces its own rows, and not those of other networks.
	Rank int64
}

// Coverage is the period in which all nodes have counted a dialect.
type Coverage struct {
	Since, Until time.Time
}

// Extend returns the coverage after a node has counted from start until now. The time in between may have been
// that of a release that does not count, so a gap starts a new period.
func (c Coverage) Extend(start, now time.Time) Coverage {
	if start.Sub(c.Until) > MaxGap {
		return Coverage{start, now}
	}
	if now.After(c.Until) {
		c.Until = now
	}
	return c
}

// A Store holds the rows of all nodes.
type Store interface {
	// Add adds the counts of rows that have the same day and dialect, and applies MaxClients and MaxRequests.
	Add(ctx context.Context, rows []Row) error
	// Read calls f for each row of a dialect from the first to the last day.
	Read(ctx context.Context, dialect string, first, last Day, f func(Row)) error
	// LastUse returns the last use of a dialect in any stored row, or the zero time.
	LastUse(ctx context.Context, dialect string) (time.Time, error)
	// UpdateCoverage changes the coverage of dialects, and deletes the rows beyond RetentionDays.
	UpdateCoverage(ctx context.Context, dialects []string, change func(Coverage) Coverage) error
	// Coverage returns the coverage of each dialect that has ever been enabled.
	Coverage(ctx context.Context) (map[string]Coverage, error)
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Request, b.Request))
}
