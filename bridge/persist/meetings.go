package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// MeetingID names a meeting.
type MeetingID struct{ uuid }

// NewMeetingID returns a random id.
func NewMeetingID() MeetingID { return MeetingID{bridge.NewUUID()} }

// Answer is what somebody said to an invitation to a meeting.
type Answer uint8

// The answers.
const (
	Unanswered Answer = iota
	Accepted
	Tentative
	Declined
)

// Attendee is somebody who is invited to a meeting by name.
type Attendee struct {
	Account AccountID   // zero: known by mail only
	Contact             // empty for one who is known by account
	Role    bridge.Role // in the meeting; NoRole: whatever the room gives
	Answer  Answer
}

// Moment is a time as a person in some place wrote it.
type Moment struct {
	At   time.Time // zero: none
	Zone string    // IANA name; may be empty
}

// Bounds of meetings.
const (
	MaxAttendees  = 1000
	MaxRecurrence = 16 // rules of one meeting
)

// Meeting is something in calendars: an event of k3k, a scheduled meeting of asn.
// Each has a room; whether that is running is not stored.
type Meeting struct {
	ID         MeetingID
	Room       StoredRoom // stored with it, and gone with its last meeting
	Title      string
	About      string
	Organizer  Contact // as the invitations say; may be empty
	Timeless   bool    // at no particular time: Starts, Ends and Recurrence are empty
	AllDay     bool
	Starts     Moment
	Ends       Moment
	Recurrence []string  // rules of RFC 5545 3.8.5; none: it takes place once
	LastEnds   time.Time // of a recurring one: when its last occurrence ends; zero: for ever
	Series     MeetingID // of one that takes the place of an occurrence of a recurring one: which; zero otherwise
	Occurrence time.Time // and when that would have begun
	Adhoc      bool      // made on the spot, to be joined at once
	Cancelled  bool      // still known, but in nobody's list
	Sequence   int       // revision as invitations count it (RFC 5545 3.8.7.4); whoever changes the meeting counts
	Creator    AccountID
	Created    time.Time
	UpdatedBy  AccountID
	Updated    time.Time
	Attendees  []Attendee        // at most MaxAttendees, in the order they were invited; see Query.Attendees
	Invited    int               // how many attendees there are, when not all are told
	Attrs      map[string]string // what a dialect adds; at most MaxAttrs bytes
}

// Entry is a meeting as one account has it in its calendar.
type Entry struct {
	Meeting
	Involved bool   // made it or is invited to it
	Answer   Answer // what the account said; Accepted for the creator
	Favorite bool
}

// Query says which meetings are asked for: those that Viewer made or is invited
// to, without cancelled ones, in the order of start, creation and id. What is at
// no particular time comes first.
type Query struct {
	Viewer    AccountID
	Mail      string    // also those to which this address is invited; empty: none
	From, To  time.Time // those that end after From and start before To; zero: no bound. With a bound, timeless ones are left out
	Adhoc     *bool     // only such, or only others; nil: both
	Timeless  *bool
	Favorites bool     // only those
	Answers   []Answer // only those the viewer answered like this; none: all
	Attendees int      // at most so many of each meeting's attendees are told
	After     string   // Page.Next of the page before
	Limit     int      // meetings per page; 0: 30, at most 100
}

// Page is a part of an answer.
type Page struct {
	Entries []Entry
	Next    string // for Query.After; empty: this was the last. To be passed on, not understood
}

// Meetings are what is in calendars.
type Meetings interface {
	// Create stores a meeting, and its room if that is not stored yet.
	Create(ctx context.Context, m Meeting) error
	// Get returns a meeting with all attendees, as viewer has it; viewer may be zero.
	Get(ctx context.Context, id MeetingID, viewer AccountID) (Entry, error)
	// OfRoom returns the meeting of a room: of several, the one that is no exception
	// of a series, and was made first.
	OfRoom(ctx context.Context, room bridge.RoomID, viewer AccountID) (Entry, error)
	// Exceptions returns the meetings that take the place of occurrences of a series,
	// cancelled ones included, in the order of Occurrence.
	Exceptions(ctx context.Context, series MeetingID) ([]Meeting, error)
	List(ctx context.Context, q Query) (Page, error)
	// Change changes a meeting with its attendees and its room, but neither who made
	// it nor the ids.
	Change(ctx context.Context, id MeetingID, change func(*Meeting) error) (Meeting, error)
	// Delete removes a meeting and its exceptions, and its room with all invites and
	// history if no other meeting has it.
	Delete(ctx context.Context, id MeetingID) error
	// Favor marks a meeting for an account, or takes the mark away, and tells whether
	// that changed anything.
	Favor(ctx context.Context, who AccountID, id MeetingID, on bool) (changed bool, err error)
}
