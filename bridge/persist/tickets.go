package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// TicketKind names the purpose of a ticket. It is stored unencrypted, so it must not identify a user or a room.
type TicketKind string

// The kinds of tickets. Their values are stored, and must not change.
const (
	TicketRevocation   TicketKind = "revocation"   // of a user, a grant or an issuer, and their generation
	TicketExemption    TicketKind = "exemption"    // from a revocation
	TicketLink         TicketKind = "link"         // a link or a code that admits to a room
	TicketRoomName     TicketKind = "room name"    // its reservation, spelling or deletion
	TicketHistory      TicketKind = "history"      // earlier admin keys, password stamps and revocations
	TicketSignIn       TicketKind = "sign-in"      // an identity provider's claims and tokens
	TicketSession      TicketKind = "session"      // lets a client join, resume or follow a move
	TicketTokenPart    TicketKind = "token part"   // claims that are too large for a client's token
	TicketImage        TicketKind = "image"        // a part of an uploaded image
	TicketCheckpoint   TicketKind = "checkpoint"   // a room's state
	TicketSchedule     TicketKind = "schedule"     // a cancelled meeting, or an unfinished change of one
	TicketRecording    TicketKind = "recording"    // a recording's plan, or the credentials of its bucket
	TicketImport       TicketKind = "import"       // an item's state at its source
	TicketHousekeeping TicketKind = "housekeeping" // marks a finished conversion of stored data
)

// Ticket holds the arguments of Tickets.Put.
type Ticket struct {
	Kind    TicketKind
	Secret  bridge.Secret
	Value   []byte
	Expires time.Time
}

// Tickets stores values under short-lived secrets that are valid on every node. The secrets are stored as hashes,
// and the values are encrypted.
type Tickets interface {
	// Put stores a ticket's value, of at most 64 KiB, until it expires. It replaces an existing ticket. A TicketTokenPart
	// may have 4 MiB.
	Put(ctx context.Context, kind TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error
	// Get returns a ticket's value. It returns NotFound if the ticket is unknown, taken or expired.
	Get(ctx context.Context, ticket bridge.Secret) ([]byte, error)
	// Take atomically returns and deletes a ticket's value. Of several concurrent calls, only one succeeds.
	Take(ctx context.Context, ticket bridge.Secret) ([]byte, error)
}
