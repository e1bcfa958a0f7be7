package bridge

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// ReplicatedSettings is a room's settings, times, bans and forced mutes: all that another node needs to
// reopen it, apart from members, chat and documents. It holds the room's secrets. As an
// Event it goes to nodes through a Trunk, never to sessions. The type's name is part of the
// protocol between nodes.
type ReplicatedSettings struct {
	Spec        Spec // as the settings are now
	Created     time.Time
	Joined      time.Time // the first join ever
	Ends        time.Time // the end, if there is one
	Locked      bool
	Banned      []Ban
	ForcedMutes []ForcedMute
	Sent        []Ban     // who was put into the waiting room, and waits whenever it comes
	Rejoining   []Visitor // disconnected by the server; they may pass the lock
}

func (ReplicatedSettings) key() string { return "estate" }

// Ban identifies a banned person: by user, or a guest by address.
type Ban struct {
	User UserID
	From netip.Prefix
}

// ForcedMute records which tracks of one source a moderator has muted by force.
type ForcedMute struct {
	ID           ParticipantID
	Source       Source
	Audio, Video bool
	Of           Visitor
}

// Member is a participant with all that its room knows of it.
type Member struct {
	Participant Participant
	Most        Role        // see JoinRequest.AtMost
	Extra       Permissions // see JoinRequest.Add
	Waiting     bool
	Admitted    bool          // waits, and may Enter
	Of          ParticipantID // see JoinRequest.Of
	Records     bool          // the room is being recorded by this one
}

// State is a room with everything that is in it: what a node that speaks for
// several seats has to know. Waiting and hidden members are among the others.
type State struct {
	Version      uint64
	Settings     ReplicatedSettings
	Room         Info
	Members      []Member
	Publications []Publication
	Chat         []Said
	Docs         []Doc
	Recent       []Said // what all were told last, whatever is kept: see AppendRecent
	Gone         []Departed
}

// Claim is a seat that a node claims for its client, in a room that may not know of
// it: because it was opened anew, or gave the client up.
type Claim struct {
	Seat          uint32 // of the trunk
	Member        Member
	Since         time.Time // when the client took the seat: of two claims of one participant the later counts
	Publications  []Publication
	Subscriptions []Subscription
	Recording     bool // it is the one who records
	LastSaid      MessageID
}

// Subscription is a stream that a seat receives, and the layer that it wants.
type Subscription struct {
	ID    PublicationID
	Layer string
}

// estate returns the room's. It runs in the loop.
func (r *room) estate() ReplicatedSettings {
	e := ReplicatedSettings{
		Spec: r.spec, Created: r.created, Joined: r.joined, Ends: r.clock.ends, Locked: r.locked,
	}
	e.Banned, e.Sent = listKeys(r.banned), listKeys(r.sent)
	e.ForcedMutes, e.Rejoining = r.listMutes(), slices.Clone(r.rejoining)
	return e
}

// listKeys lists by what people are known again, in a fixed order.
func listKeys(keys map[banKey]struct{}) []Ban {
	var all []Ban
	for k := range keys {
		all = append(all, Ban{User: k.user, From: k.from})
	}
	slices.SortFunc(all, func(a, b Ban) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.From.String(), b.From.String()))
	})
	return all
}

// setOfKeys is the same the other way round.
func setOfKeys(all []Ban) map[banKey]struct{} {
	keys := make(map[banKey]struct{}, len(all))
	for _, b := range all {
		keys[banKey{user: b.User, from: b.From}] = struct{}{}
	}
	return keys
}

// state returns everything. It runs in the loop.
func (r *room) state() State {
	s := State{Version: r.version, Settings: r.estate(), Room: r.info(), Chat: slices.Clone(r.chat), Recent: slices.Clone(r.recent), Gone: slices.Clip(r.gone)}
	for _, m := range r.order {
		s.Members = append(s.Members, Member{
			Participant: m.Participant, Most: m.maxRole, Extra: m.extra, Waiting: m.waiting, Admitted: m.admitted, Of: m.of, Records: r.recorder == m,
		})
	}
	for _, p := range r.pubOrder {
		s.Publications = append(s.Publications, p.Publication)
	}
	for _, key := range slices.Sorted(maps.Keys(r.docs)) {
		s.Docs = append(s.Docs, r.docs[key])
	}
	return s
}

// SnapshotFor is the room as a member sees it, and false if it is not in it.
func (s State) SnapshotFor(id ParticipantID) (Snapshot, bool) {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Participant.ID == id })
	if i < 0 {
		return Snapshot{}, false
	}
	self := s.Members[i]
	at := Snapshot{Version: s.Version, Room: s.Room, Self: self.Participant, Waiting: self.Waiting}
	if at.Waiting {
		at.Room.Speaker = ParticipantID{}
		return at, true
	}
	for _, m := range s.Members {
		switch {
		case m.Participant.ID == id || m.Participant.Kind.Hidden():
		case !m.Waiting:
			at.Participants = append(at.Participants, m.Participant)
		case !m.Admitted && self.Participant.Can.Has(Admitting):
			at.Knocking = append(at.Knocking, m.Participant)
		}
	}
	at.Publications = slices.DeleteFunc(slices.Clone(s.Publications), func(p Publication) bool { return p.Owner == id })
	at.Chat, at.Docs, at.Gone = s.Chat, s.Docs, s.Gone
	return at, true
}

// flush tells nodes the estate if it has changed.
func (r *room) flush() {
	if !r.dirty {
		return
	}
	r.dirty = false
	told := map[*NodeQueue]bool{}
	var e ReplicatedSettings
	for _, m := range r.order {
		t := m.out.trunk
		if t == nil || told[t] {
			continue
		}
		if len(told) == 0 {
			e = r.estate()
		}
		told[t] = true
		t.tell(e)
	}
}
