package persist

import (
	"context"
	"crypto/sha1"
	"time"

	"dragoman/bridge"
)

// MeetingID identifies a meeting.
type MeetingID struct{ uuid }

// NewMeetingID returns a random id.
func NewMeetingID() MeetingID { return MeetingID{bridge.NewUUID()} }

// Answer is an attendee's response to a meeting invitation.
type Answer uint8

// The answers.
const (
	Unanswered Answer = iota
	Accepted
	Tentative
	Declined
)

// Attendee is a person who is invited to a meeting by name.
type Attendee struct {
	Account AccountID   // zero: identified only by email address
	Contact             // empty if the attendee is identified by account
	Role    bridge.Role // in the meeting; NoRole: the room decides
	Answer  Answer

	Invitation Invitation // zero if the attendee is stored without one, as by an import; see InvitationTo
}

// Moment is a time with the time zone in which the user entered it.
type Moment struct {
	At   time.Time // zero: none
	Zone string    // IANA name; may be empty
}

// Limits of meetings.
const (
	MaxAttendees  = 1000
	MaxRecurrence = 16 // rules per meeting
)

// Meeting is a calendar entry: a k3k event or an asn scheduled meeting. Each has a room. Whether the room is
// running is not stored.
type Meeting struct {
	ID         MeetingID
	Room       StoredRoom // stored with the meeting, and deleted with the room's last meeting
	Title      string
	About      string
	Organizer  Contact // as shown in invitations; may be empty
	Timeless   bool    // at no particular time: Starts, Ends and Recurrence are empty
	AllDay     bool
	Starts     Moment
	Ends       Moment
	Recurrence []string  // rules of RFC 5545 3.8.5; empty for a single occurrence
	LastEnds   time.Time // end of a recurring meeting's last occurrence; zero: it recurs forever, or the end is not computed yet
	Series     MeetingID // for an exception: the recurring meeting whose occurrence it replaces; otherwise zero
	Occurrence time.Time // for an exception: the original start of that occurrence
	Adhoc      bool      // created to be joined immediately
	Cancelled  bool      // still stored, but omitted from all lists
	Sequence   int       // revision number for invitations (RFC 5545 3.8.7.4); the caller of Change increments it
	Creator    AccountID
	Created    time.Time
	UpdatedBy  AccountID
	Updated    time.Time
	Attendees  []Attendee        // at most MaxAttendees, in the order they were invited; see Query.Attendees
	Invited    int               // total number of attendees, even if Attendees is truncated
	Attrs      map[string]string // dialect-specific data; at most MaxAttrs bytes
}

// AttrStandingRoom marks a timeless meeting that exists only to hold the co-hosts of a room. Its value is "true".
const AttrStandingRoom = "standing_room"

// IsStandingRoom reports whether users see the meeting as a room; see AttrStandingRoom.
func (m Meeting) IsStandingRoom() bool { return m.Timeless && m.Attrs[AttrStandingRoom] != "" }

// Entry is a meeting as it appears in one account's calendar.
type Entry struct {
	Meeting
	Involved bool   // the account created the meeting or is invited
	Answer   Answer // the account's response; Accepted for the creator
	Favorite bool
}

// Query selects among the meetings that Viewer created or is invited to, excluding cancelled ones. Results are
// sorted by start, creation time and id. Timeless meetings come first.
type Query struct {
	Viewer    AccountID
	Mail      string    // also include meetings to which this address is invited; may be empty
	From, To  time.Time // meetings that end after From and start before To; zero: no bound. A bound excludes timeless meetings
	Adhoc     *bool     // filter by Meeting.Adhoc; nil: both
	Timeless  *bool
	Favorites bool     // only the viewer's favorites
	Answers   []Answer // only meetings with one of these responses by the viewer; empty: all
	Attendees int      // maximum number of attendees returned per meeting
	After     string   // Page.Next of the previous page
	Limit     int      // meetings per page; 0: 30, at most 100
}

// Page is one page of a query's result.
type Page struct {
	Entries []Entry
	Next    string // opaque cursor for Query.After; empty on the last page
}

// MeetingReader is the part of Meetings that changes no meeting.
type MeetingReader interface {
	// Get returns a meeting with all attendees, from the perspective of viewer, which may be zero.
	Get(ctx context.Context, id MeetingID, viewer AccountID) (Entry, error)
	// OfRoom returns a room's oldest meeting that is not an exception of a series.
	OfRoom(ctx context.Context, room bridge.RoomID, viewer AccountID) (Entry, error)
	// Exceptions returns the meetings that replace occurrences of a series, including cancelled ones, sorted by
	// Occurrence.
	Exceptions(ctx context.Context, series MeetingID) ([]Meeting, error)
	List(ctx context.Context, q Query) (Page, error)
	// Count returns the number of meetings on all pages of List, but at most limit.
	Count(ctx context.Context, q Query, limit int) (int, error)
	// Favor sets or clears an account's favorite mark on a meeting, and reports whether it changed.
	Favor(ctx context.Context, who AccountID, id MeetingID, on bool) (changed bool, err error)
}

// Meetings stores the calendars.
type Meetings interface {
	MeetingReader
	// Create stores a meeting, and its room if that is not stored yet.
	Create(ctx context.Context, m Meeting) error
	// Change changes a meeting, its attendees and its room, but not the creator or the ids.
	Change(ctx context.Context, id MeetingID, change func(*Meeting) error) (Meeting, error)
	// Delete deletes a meeting and its exceptions. If no other meeting uses the room, it also deletes the room
	// with its invites and history.
	Delete(ctx context.Context, id MeetingID) error
}

// CancellationTicket returns the ticket that records the cancellation of a meeting, for its room's ID or an invite code.
func CancellationTicket(name string) bridge.Secret {
	return bridge.Secret("cancelled meeting\x00" + name)
}

// MeetingIDOfURL returns the version 5 UUID of a URL (RFC 9562, 5.5), which requires SHA-1.
func MeetingIDOfURL(url string) MeetingID {
	space := [16]byte{0x6b, 0xa7, 0xb8, 0x11, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8}
	sum := sha1.Sum(append(space[:], url...))
	return MeetingID(DerivedInviteCode([16]byte(sum[:])))
}
