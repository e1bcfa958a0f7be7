package bridge

import (
	"slices"
	"time"
)

// ReplicatedSettings is a room's settings, times, bans and attendances: all that another node needs to reopen it,
// apart from members, chat and documents. It contains the room's secrets. As an Event it is sent to nodes through
// a NodeQueue, never to sessions.
type ReplicatedSettings struct {
	Spec        Spec // the current settings
	Created     time.Time
	Joined      time.Time // time of the first join
	Ends        time.Time // the end time; may be zero
	Locked      bool
	Banned      []Ban
	Rejoining   []Visitor // disconnected by the server; they may bypass the lock
	Attendances []Attendance
	Decided     Decisions
	Defined     *Settings
	Meeting     MeetingDecisions
	Ballots     []Ballot
	Vacancy     Vacancy
	Outages     Outages
}

func (ReplicatedSettings) key() string { return "estate" }

// Member is a participant together with the room's internal state for it.
type Member struct {
	Participant Participant
	Most        Role        // see Grant.Role
	Extra       Permissions // see Grant.Add
	Waiting     bool
	Admitted    bool          // is waiting and may Enter
	Of          ParticipantID // see JoinRequest.Of
	Records     bool          // this member is recording the room
	Grant       Grant
	Key         string // see Attendance.Key
}

// State is the complete state of a room, as needed by a node that represents several members. It includes waiting
// and hidden members.
type State struct {
	Version      uint64
	Settings     ReplicatedSettings
	Room         Info
	Members      []Member
	Publications []Publication
	Chat         []Said
	Docs         []Doc
	Recent       []Said // the latest public messages, regardless of Spec.KeepChat; see RecentChat
	Gone         []Departed
	Earlier      []Said // precedes Recent; only a node of the previous release sends it
	Marks        []ChatMark
	Refused      []Removal // in the result of ClaimMembers: the claims that a decision has ended

	Unconfirmed []UnconfirmedMessage // only in the result of HandOver
}

// Claim is a membership that a node claims for its client. The room may not know the member, because it was
// reopened or has already removed the member.
type Claim struct {
	Seat          uint32 // the member's slot number in the NodeQueue
	Member        Member
	Since         time.Time // when the client joined; of two claims for one participant, the later wins
	Publications  []Publication
	Subscriptions []Subscription
	Recording     bool // this member is recording the room
	LastSaid      MessageID
	Confirmed     ChatPosition  // the latest ConfirmChat.Public
	Leaving       *EndAdmission // the member has sent this command; may be nil
}

// Subscription is a stream that a member receives, and the layer that it wants.
type Subscription struct {
	ID    PublicationID
	Layer string
}

// replicatedSettings returns the room's ReplicatedSettings. It runs in the loop.
func (r *room) replicatedSettings() ReplicatedSettings {
	c := r.encode()
	return ReplicatedSettings{
		Spec: c.Spec, Defined: c.Defined, Created: c.Created, Joined: c.Joined, Ends: r.ends, Decided: c.Decided, Meeting: c.Meeting,
		Locked: c.Locked, Rejoining: c.Rejoining, Banned: c.Banned, Attendances: c.Attendances, Ballots: c.Ballots, Vacancy: c.Vacancy,
		Outages: r.outages.clone(),
	}
}

// checkpoint returns the result of room.encode from which e was filled.
func (e ReplicatedSettings) checkpoint() Checkpoint {
	return Checkpoint{
		Spec: e.Spec, Defined: e.Defined, Created: e.Created, Joined: e.Joined, Decided: e.Decided, Meeting: e.Meeting,
		Locked: e.Locked, Rejoining: slices.Clone(e.Rejoining), Banned: e.Banned, Attendances: e.Attendances, Ballots: e.Ballots, Vacancy: e.Vacancy,
	}
}

// state returns the complete room state. It runs in the loop.
func (r *room) state() State {
	s := State{Version: r.version, Settings: r.replicatedSettings(), Room: r.info(), Chat: slices.Clone(r.chat.stored), Gone: slices.Clip(r.gone)}
	r.chat.recent.CopyTo(&s)
	for _, m := range r.members.order {
		s.Members = append(s.Members, Member{
			Participant: m.Participant, Most: m.maxRole, Extra: m.extra, Waiting: m.waiting, Admitted: m.admitted, Of: m.parent,
			Records: slices.Contains(r.recorders, m), Grant: m.grant, Key: m.attendance.Key,
		})
	}
	for _, p := range r.pubOrder {
		s.Publications = append(s.Publications, p.Publication)
	}
	s.Docs = r.docs.list()
	return s
}

// replicateSettings sends the ReplicatedSettings to all nodes with members.
func (r *room) replicateSettings() {
	told := map[*NodeQueue]bool{}
	var e ReplicatedSettings
	for _, m := range r.members.order {
		q := m.out.nodeQueue
		if q == nil || told[q] {
			continue
		}
		if len(told) == 0 {
			e = r.replicatedSettings()
			r.commits.encoded = len(e.Attendances)
		}
		told[q] = true
		q.pushToNode(e)
	}
}

// pendingChanges records what a room has yet to replicate and to store.
type pendingChanges struct {
	unsent  bool      // the ReplicatedSettings have changed
	unsaved bool      // the checkpoint has changed
	mayWait bool      // the current request may share a later commit
	urgent  bool      // overrides mayWait
	due     time.Time // when the room must call mark; may be zero
}

// mark records that the ReplicatedSettings have changed. See commitChanges.
func (p *pendingChanges) mark() { p.unsent, p.unsaved = true, true }

// markSoon schedules mark within arrivalDelay.
func (p *pendingChanges) markSoon() {
	if p.due.IsZero() {
		p.due = time.Now().Add(arrivalDelay)
	}
}
