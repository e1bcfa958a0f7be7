package bridge

import (
	"context"
	"net/netip"
	"time"
)

// JoinRequest is what a client brings when it joins.
type JoinRequest struct {
	Room   RoomID
	Create *Spec // make the room of this, if there is none; Room names it
	// ID is zero for a random one. One who is seated in the room under it already is
	// replaced: its session reads Relocated and its streams end; the others are not
	// told that it left. It is believed: never take it from a client without proof.
	ID ParticipantID
	// New answers Exists instead of replacing one who is seated under ID already.
	New bool
	// Again takes the seat under ID as it is, for a client that has proved to another
	// node of the cluster that it is its own (see Local.Release): neither a secret nor a
	// lock holds it up, its streams end, and the others are told that it is not Away any
	// more. NotFound: nobody is inside under ID.
	Again   bool
	User    UserID
	Name    string
	Kind    Kind
	Dialect string
	Shows   Features
	Remote  netip.Addr
	Attrs   map[string]string
	Secret  Secret      // the room's, as the client gave it; empty: none
	AtMost  Role        // what the gate grants; NoRole: whatever the room gives
	Add     Permissions // what the gate grants above the role
	Without Permissions // what of all that is not permitted at first; it can be permitted later
	// Since is when the client took the seat; zero: now. Nodes of a cluster say so, to
	// tell which of them has the client: see Claim.
	Since time.Time
	// Wake is signalled whenever there is something to Drain; nil: a channel of the
	// session's own. A dialect that holds several sessions gives the same to all.
	// Its capacity is 1.
	Wake chan struct{}
	// Invited says that the dialect has seen an invitation to the room (Spec.Invited),
	// or found the client among those who are invited by name. It is believed.
	Invited bool
	// Of makes a hidden seat one of the client that is inside under that id: it is
	// permitted no more, and ends when that one leaves, waits or is thrown out.
	// NotFound: nobody is inside under it.
	Of ParticipantID
	// Authorized says that the dialect has seen a proof of the operator's that the client may
	// come in, as what AtMost says: neither a secret nor an invitation nor an account is
	// asked for then. Bans, locks, the waiting room and the maximum hold, and it can be given
	// another role later. It is believed.
	Authorized bool
	// Private refuses the join with Forbidden if the room is public (Spec.Public).
	Private bool
}

// A Admitter seats clients: a room of this process, or one of another node.
type Admitter interface {
	AddMember(ctx context.Context, req JoinRequest, out *Outbox) (Link, Snapshot, error)
}

// A Link is a seat in a room, wherever the room runs.
type Link interface {
	// Do posts a command and waits until it was applied.
	Do(ctx context.Context, c Command) error
	// Leave gives up the seat. The others are told Left. It is idempotent.
	Leave(ctx context.Context, r Reason) error
	// Away says whether the client's connection is lost, and for how long the seat
	// is kept without it.
	Away(ctx context.Context, away bool, grace time.Duration) error
}

// A Resumer is a Link whose seat a client can take again after Away.
type Resumer interface {
	// Retake ends Away and returns the room as it is now. At that moment it calls
	// Restart on the outbox, which then takes all events that are newer. NotFound:
	// the seat is gone.
	Retake(ctx context.Context, out *Outbox) (Snapshot, error)
}

// checkRequest tells whether a participant may be like that.
func checkRequest(req JoinRequest) error {
	if id, err := Normalize(string(req.Room)); err != nil {
		return err
	} else if id != req.Room {
		return Errorf(BadRequest, "the room name begins or ends with white space")
	}
	switch {
	case req.AtMost > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case req.Kind > Service:
		return Errorf(BadRequest, "there is no such kind of participant")
	case len(req.Secret) > maxSecret:
		return Errorf(BadRequest, "the password is longer than %d bytes", maxSecret)
	}
	if err := checkName(req.Name); err != nil {
		return err
	}
	return checkAttrs(req.Attrs, MaxAttrs)
}

// Check tells what is wrong with a request by itself, whatever the room is like:
// BadRequest.
func (req JoinRequest) Check() error { return checkRequest(req) }
