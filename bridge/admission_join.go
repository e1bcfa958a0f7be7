package bridge

import (
	"cmp"
	"context"
	"net/netip"
	"time"
)

// JoinRequest holds the parameters with which a client joins a room.
type JoinRequest struct {
	Room   RoomID
	Create *Spec // if the room does not exist, create it from this spec, with Room as its id
	// ID is the participant's id; zero generates a random one. An existing member with this id is replaced: its
	// session receives Relocated and its streams end, but the others receive no Left. The id is trusted, so never
	// take it from a client without a credential.
	ID ParticipantID
	// New makes the join fail with Exists instead of replacing a member with the same ID.
	New bool
	// Again resumes the existing membership with this ID, for a client that another node of the cluster has
	// authenticated as its owner (see Local.Release). Secrets and the lock do not apply. The member's streams end,
	// and the others are notified that it is no longer Away. The join fails with NotFound if no such participant
	// is inside or waiting.
	Again   bool
	User    UserID
	Name    string
	Kind    Kind
	Dialect string
	Shows   Features
	Remote  netip.Addr
	Attrs   map[string]string
	Secret  Secret // the room secret that the client gave; may be empty
	// Grant is the credential that the dialect has verified. With the zero Grant, the room's passwords alone decide.
	Grant Grant
	// Key is a random secret that the client stores, by which the room recognizes a guest who returns; see Attendance. It
	// admits no client by itself. It may be empty.
	Key Secret
	// Since is when the client joined; zero means now. Cluster nodes set it to determine which of them has the
	// client's latest connection; see Claim.
	Since time.Time
	// Wake is signalled whenever there are events to Drain. Its capacity is 1. If it is nil, the session creates
	// its own channel. A dialect that holds several sessions passes the same channel to all of them.
	Wake chan struct{}
	// Of is the parent of a companion; see CompanionTicket.Request. The join fails with Forbidden if the parent has left.
	Of ParticipantID
	// Dependent marks a visible program that serves the other participants. It does not keep the room open or
	// locked, does not start its time limit, and does not count towards its maximum.
	Dependent bool
	// Group is the breakout group that a client with ShowsBreakouts joins; zero means the main room. The join fails with
	// NotFound if that group is not open. Once the room has had groups, such a client keeps the role of the member
	// that it replaces (see ID) and bypasses the waiting room. Any other client joins the group that it is assigned to.
	Group GroupID
	// Parent is set by the session. It is the main room when Room is that of a group.
	Parent RoomID
	// Person is the name of the person for whom this client joins, if Name differs from it, as for a second connection
	// that sends a screen.
	Person string
	// Removed is set by the Host if the room has left the configuration. Only the persons of its meeting can join then.
	Removed bool
	// TemporaryKey reports that the client loses its Key when it reloads. It is then recognized by address and name.
	TemporaryKey bool
	// Knocks lets an unknown guest at a banned address wait for a moderator instead of being refused.
	Knocks bool
	// AsGuest marks a User who has no right to the room, and joins with a guest's credential. The account identifies the
	// person like any other; see EntitledUser.
	AsGuest bool
	// RoleCapped passes Participant.RoleCapped to a breakout group. The main room enforces it.
	RoleCapped bool
	// Voter and Origin pass those fields of Participant to a breakout group.
	Voter, Origin ParticipantID
	// CallerKey replaces Key for a caller.
	CallerKey Secret
	// OfJoined is CompanionTicket.Joined.
	OfJoined time.Time
	// OfVersion is CompanionTicket.Version or, with Parent, the session's latest Snapshot.Version of the main room.
	OfVersion uint64
	// Probe is set by ProbeJoin. The room checks the request, and adds no member.
	Probe *JoinProbe
	// Reconnects is set for a client that has lost its connection and joins again by itself, with the same ID. It is a
	// verified time at which the client was connected, at the latest that of its previous join. The client continues its
	// Stay. The join fails if a moderator has removed the participant or has ended a meeting since; see IsKicked and HasMissedEnd.
	Reconnects time.Time
	// Alias is the room that a reconnecting client has named, if it was moved from there to Room; see Session.Move. The
	// join fails with NotFound unless the client continues its stay in Room.
	Alias *Info
	// ListedAs makes the client a player, which only receives. All players with this id are one participant, whose name
	// ends with their number. The waiting room, the maximum, audiences and moderators act on that participant. The id is
	// trusted like ID, and all requests with it must have the same User and Grant.
	ListedAs ParticipantID
	// PersonID passes Participant.PersonID from the main room to a breakout group.
	PersonID ParticipantID
	// Only limits the snapshot of a service to the room's Info and a selection of participants with their publications. A
	// Host may ignore it.
	Only *Selection
}

// An Admitter adds members to rooms, either in this process or on another node.
type Admitter interface {
	AddMember(ctx context.Context, req JoinRequest, out *Outbox) (Link, Snapshot, error)
}

// A Link is a member's handle to its room, which may be local or remote.
type Link interface {
	// Do sends a command and waits until it is applied.
	Do(ctx context.Context, c Command) error
	// Leave removes the member from the room; the others receive Left. It is idempotent.
	Leave(ctx context.Context, r Reason) error
	// Away reports whether the client's connection is lost, and how long the room keeps the member without it.
	Away(ctx context.Context, away bool, grace time.Duration) error
}

// A Resumer is a Link that a client can resume after Away.
type Resumer interface {
	// Retake ends Away and returns a current snapshot. At the same moment it calls Restart on the outbox, which
	// then receives all newer events. It returns NotFound if the member was removed.
	Retake(ctx context.Context, out *Outbox) (Snapshot, error)
}

// Check validates the request independently of any room. It returns BadRequest for an invalid one.
func (req JoinRequest) Check() error {
	if id, err := Normalize(string(req.Room)); err != nil {
		return err
	} else if id != req.Room {
		return Errorf(BadRequest, "the room name begins or ends with white space")
	}
	switch {
	case req.Grant.Role > Moderator:
		return Errorf(BadRequest, "there is no such role")
	case req.Kind > Service:
		return Errorf(BadRequest, "there is no such kind of participant")
	case len(req.Key) > maxSecret:
		return Errorf(BadRequest, "the attendance key is longer than %d bytes", maxSecret)
	case len(req.Secret) > maxSecret:
		return Errorf(BadRequest, "the password is longer than %d bytes", maxSecret)
	}
	if err := checkName(req.Name); err != nil {
		return err
	}
	return checkParticipantAttrs(req.Attrs)
}

// EntitledUser is like Participant.EntitledUser.
func (req JoinRequest) EntitledUser() UserID {
	return Participant{User: req.User, AsGuest: req.AsGuest}.EntitledUser()
}

// EntitledUser returns User for a rule that gives a right to an account. It is empty for a signed-in guest.
func (p Participant) EntitledUser() UserID {
	if p.AsGuest {
		return ""
	}
	return p.User
}

// IsAuxiliary reports whether the request is for a service, an observer or a companion, and so adds no client to a meeting.
func (req JoinRequest) IsAuxiliary() bool {
	return req.Kind.Hidden() && !req.Grant.ReplacesPassword() || req.IsCompanion()
}

// IsProgram reports whether the request is for a hidden session that the server opens for itself, or for a client that has joined.
func (req JoinRequest) IsProgram() bool {
	return req.unwrapProbe().Kind.Hidden() && req.Grant.Role != NoRole && !req.Grant.ReplacesPassword()
}

// Member returns the state of a member that follows from its request alone.
func (req JoinRequest) Member() Member {
	m := Member{Extra: req.Grant.Add, Of: req.Of, Grant: req.Grant, Key: hashKey(req.Room, cmp.Or(req.CallerKey, req.Key))}
	if !req.Grant.ReplacesPassword() {
		m.Most = req.Grant.Role
	}
	return m
}
