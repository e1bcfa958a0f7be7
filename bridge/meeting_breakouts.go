package bridge

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// SelfMoveTimeout is how long a client with ShowsBreakouts has to change rooms by itself after breakout rooms open
// or close. The server then moves it. OpenTalk's web client counts down 60 s.
const SelfMoveTimeout = 70 * time.Second

// MaxBreakoutMessage is the size limit of MessageBreakouts.Text, in bytes.
const MaxBreakoutMessage = 1000

// groupRoomPrefix starts the id of a group's room, which makes the id Internal.
const groupRoomPrefix = "breakout*"

// GroupID identifies one breakout group. The zero id stands for the main room.
type GroupID struct{ uuid }

// NewGroupID returns a random id.
func NewGroupID() GroupID { return GroupID{NewUUID()} }

// Group is one breakout room.
type Group struct {
	ID   GroupID `json:"id"`
	Name string  `json:"name"`
	// Room is the room in which the group meets. It runs only while it is used. Only internal services can join it by
	// this id, which must not be sent to clients.
	Room RoomID `json:"room"`
}

// Breakouts is the state of a room's breakout groups. It is shared and must not be modified. Its methods accept nil,
// which means that the room has never had groups. The JSON form is the stored form.
type Breakouts struct {
	Version  uint64                    `json:"version"` // counts all changes
	Round    uint64                    `json:"round"`   // counts how often groups were opened, replaced or closed
	Groups   []Group                   `json:"groups"`  // empty after they were closed
	Assigned map[ParticipantID]GroupID `json:"assigned"`
	Ends     time.Time                 `json:"ends"`    // when the groups close; zero: when a moderator closes them
	Expired  bool                      `json:"expired"` // the groups were closed because they reached Ends
}

// IsOpen reports whether the room has groups.
func (b *Breakouts) IsOpen() bool { return b != nil && len(b.Groups) > 0 }

// Find returns the open group with this id.
func (b *Breakouts) Find(id GroupID) (Group, bool) {
	groups := b.orZero().Groups
	if i := slices.IndexFunc(groups, func(g Group) bool { return g.ID == id }); i >= 0 {
		return groups[i], true
	}
	return Group{}, false
}

// GroupOf returns the group that a participant is assigned to, or the zero id. Participant.In is where the participant
// is now.
func (b *Breakouts) GroupOf(id ParticipantID) GroupID { return b.orZero().Assigned[id] }

// SameRound reports whether no groups were opened, replaced or closed between two states.
func (b *Breakouts) SameRound(other *Breakouts) bool { return b.orZero().Round == other.orZero().Round }

func (b *Breakouts) orZero() Breakouts {
	if b == nil {
		return Breakouts{}
	}
	return *b
}

// GroupPlan is a group to open, with its participants. Session.Do generates a zero ID, and always sets Room.
type GroupPlan struct {
	Group
	Members []ParticipantID
}

// Commands that concern breakout groups. They require Managing, and can be sent from the main room or from a group.
// Every change is broadcast as RoomChanged.
type (
	// OpenBreakouts opens groups, and replaces any that are open. It ignores members that are not in the meeting. A
	// member that cannot be moved stays in the main room, which is reported with MoveFailed.
	OpenBreakouts struct {
		Groups   []GroupPlan
		Duration time.Duration // until the groups close; 0: no limit
		// Follow is like Kick.Follow. An absent member enters its group when it returns.
		Follow bool
	}
	// AssignGroup moves a participant, who may be the sender, to a group or to the main room immediately. It returns
	// NotSupported if the participant cannot be moved.
	AssignGroup struct {
		Target ParticipantID
		Group  GroupID
		Follow bool // see OpenBreakouts
	}
	// CloseBreakouts closes the groups and recalls their participants. It returns NotFound if none are open.
	CloseBreakouts struct{}
	// MessageBreakouts changes nothing, and sends a notice to the main room and all groups: a Data with TopicNotice and
	// without From. It returns NotFound if no groups are open.
	MessageBreakouts struct {
		Text string // at most MaxBreakoutMessage bytes
		Name string // of the author, if the sender is an internal service; may be empty
		// FromChat is refused from a hidden participant, which may post the messages of any user.
		FromChat bool
	}
)

func (c OpenBreakouts) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if err := c.check(r); err != nil {
		return err
	}
	next := Breakouts{Assigned: map[ParticipantID]GroupID{}}
	for _, plan := range c.Groups {
		next.Groups = append(next.Groups, Group{ID: plan.ID, Name: SingleLine(plan.Name), Room: plan.Room})
	}
	if slices.Equal(next.Groups, r.breakouts.orZero().Groups) {
		return nil // a retry after a lost response
	}
	if c.Duration > 0 {
		next.Ends = time.Now().Add(c.Duration)
	}
	c.assignMembers(r, next.Assigned)
	r.startRound(next, m.actorID())
	return nil
}

// assignMembers fills in the groups' members. A participant's own assignment overrides that of its predecessor.
func (c OpenBreakouts) assignMembers(r *room, assigned map[ParticipantID]GroupID) {
	for _, plan := range c.Groups {
		for _, id := range plan.Members {
			t := r.members.byID[id]
			if t == nil && c.Follow {
				t = r.attendances.findPerson(r.attendances.follow(id))
			}
			if t == nil || t.Kind.Hidden() || t.grant.Captions {
				continue
			}
			if err := t.checkMovable(); err != nil {
				r.reportMoveFailure(t, err)
			} else if t.ID == id || assigned[t.ID].IsZero() {
				assigned[t.ID] = plan.ID
			}
		}
	}
}

func (c OpenBreakouts) check(r *room) error {
	switch {
	case r.spec.Parent != "":
		return Errorf(NotSupported, "a breakout room cannot have breakout rooms").WithReason("refusal.nestedGroups")
	case len(c.Groups) == 0:
		return Errorf(BadRequest, "at least one breakout room is required").WithReason("refusal.needsGroup")
	case c.Duration < 0:
		return Errorf(BadRequest, "the duration of breakout rooms must not be negative")
	}
	seen := map[GroupID]bool{}
	for _, g := range c.Groups {
		if g.ID.IsZero() || seen[g.ID] || !strings.HasPrefix(string(g.Room), groupRoomPrefix) {
			return Errorf(BadRequest, "each breakout room needs its own id")
		}
		if err := checkName(g.Name); err != nil {
			return err
		}
		seen[g.ID] = true
	}
	return nil
}

func (c AssignGroup) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	find := r.members.find
	if c.Follow {
		find = r.attendances.findFollowed
	}
	t, err := find(c.Target)
	if err != nil {
		return err
	}
	if err := r.breakouts.checkGroup(c.Group); err != nil {
		return err
	}
	if err := t.checkMovable(); err != nil {
		return err
	}
	r.assign(t.ID, c.Group, m.actorID())
	return nil
}

func (CloseBreakouts) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if !r.breakouts.IsOpen() {
		return Errorf(NotFound, "no breakout rooms are open").WithReason("refusal.noGroups")
	}
	r.startRound(Breakouts{}, m.actorID())
	return nil
}

func (c MessageBreakouts) apply(r *room, m *member) error {
	if !m.isService() {
		c.Name = m.Name
	}
	if err := cmp.Or(m.checkPermission(Managing), checkName(c.Name), checkAnnouncement(c.Text)); err != nil {
		return err
	}
	switch {
	case c.FromChat && m.Kind.Hidden():
		return Errorf(Forbidden, "a hidden participant cannot send chat commands")
	case !r.breakouts.IsOpen():
		return Errorf(NotFound, "no breakout rooms are open").WithReason("refusal.noGroups")
	}
	r.broadcast(newAnnouncement("command.broadcast.message", c.Name, c.Text).Event(ParticipantID{}))
	return nil
}

// checkGroup returns NotFound unless the id is that of an open group or of the main room.
func (b *Breakouts) checkGroup(id GroupID) error {
	if _, open := b.Find(id); !open && !id.IsZero() {
		return Errorf(NotFound, "there is no such breakout room").WithReason("refusal.noGroup")
	}
	return nil
}

// closeBreakouts closes the groups, if any are open, without a moderator's command.
func (r *room) closeBreakouts(expired bool) {
	if r.breakouts.IsOpen() {
		r.startRound(Breakouts{Expired: expired}, ParticipantID{})
	}
}

// startRound replaces the groups.
func (r *room) startRound(next Breakouts, by ParticipantID) {
	was := r.breakouts.orZero()
	next.Version, next.Round = was.Version+1, was.Round+1
	r.log.Info("breakout rooms changed", "groups", len(next.Groups), "assigned", len(next.Assigned))
	r.setBreakouts(&next, by)
}

func (r *room) setBreakouts(next *Breakouts, by ParticipantID) {
	r.breakouts, r.changes.unsaved = next, true
	r.broadcast(RoomChanged{Room: r.info(), By: by})
}

// assign changes one participant's assignment.
func (r *room) assign(id ParticipantID, group GroupID, by ParticipantID) {
	if r.breakouts.GroupOf(id) == group {
		return
	}
	next := r.breakouts.orZero()
	next.Version++
	next.Assigned = make(map[ParticipantID]GroupID, len(next.Assigned)+1)
	maps.Copy(next.Assigned, r.breakouts.orZero().Assigned)
	if len(next.Assigned) > 2*(len(r.members.byID)+len(r.attendances.absent)) {
		attends := map[ParticipantID]bool{}
		r.attendances.each(func(a *Attendance, _ *member) { attends[a.Visitor.ID] = true })
		maps.DeleteFunc(next.Assigned, func(id ParticipantID, _ GroupID) bool { return !attends[id] })
	}
	if next.Assigned[id] = group; group.IsZero() {
		delete(next.Assigned, id)
	}
	r.setBreakouts(&next, by)
}

// mergeBreakouts takes over the groups of another instance of the room, if they are newer.
func (r *room) mergeBreakouts(other *Breakouts) {
	if other.orZero().Version > r.breakouts.orZero().Version {
		r.setBreakouts(other, ParticipantID{})
	}
}
