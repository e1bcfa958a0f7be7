package history

import (
	"context"
	"time"

	"dragoman/bridge"
)

// MaxDuration is the longest time from Record.Joined to Record.Until. A longer session continues in a new record. A
// search by time can therefore use an index on Joined.
const MaxDuration = 24 * time.Hour

// A Store holds the records of all nodes.
type Store interface {
	// Save inserts the records, or replaces those with the same ID. Room and Joined never change.
	// After an error, some of the records may be stored.
	Save(ctx context.Context, records []Record) error
	// Get returns a record with its series, or bridge.NotFound.
	Get(ctx context.Context, id bridge.UUID) (Record, error)
	// Search returns the matching records in descending order of Joined and ID.
	Search(ctx context.Context, q Query) ([]Record, error)
	// Titles returns the titles of those rooms that have a scheduled meeting.
	Titles(ctx context.Context, rooms []bridge.RoomID) (map[bridge.RoomID]string, error)
}

const (
	// NoVersion is the Query.Version that selects the clients without a version.
	NoVersion = "-"
	// MaxTitledRooms is the number of rooms, among the newest meetings, that Query.Title selects at least.
	MaxTitledRooms = 1000
)

// A Query selects records. A zero field matches all records.
type Query struct {
	Room bridge.RoomID
	Name string    // the start of a word of the name, ignoring case and accents; at least 3 bytes or a whole word
	From time.Time // Until is not before it
	To   time.Time // Joined is not after it

	Title           string // a part of the title of the room's scheduled meeting, ignoring case
	Dialect         string
	Client, Version string // as usage.Identify derives them from Record.Client

	After      Cursor // the last record of the previous page
	Limit      int    // must be positive; at most MaxRecords+1
	WithSeries bool   // otherwise Record.Series is zero
}

// A Cursor is the position of a record in search results.
type Cursor struct {
	Joined time.Time
	ID     bridge.UUID
}
