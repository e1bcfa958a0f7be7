package cluster

import (
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// mirror is an edge's copy of a remote room's state, built from the events for its clients. It is used to reopen
// the room when the owner fails, and to compute the missed events after a reconnect.
type mirror struct {
	live     bool // a local member is past the waiting room, so this node receives the room's broadcasts
	catchUp  bridge.CatchUpLimit
	version  uint64
	settings bridge.ReplicatedSettings
	room     bridge.Info
	people   []bridge.Participant // excludes waiting and hidden participants; oldest first
	inGroups []bridge.Participant // the participants in breakout groups
	knocking []bridge.Participant
	pubs     []bridge.Publication
	chat     []bridge.Said
	recent   bridge.RecentChat
	docs     []bridge.Doc // sorted by key
	gone     []bridge.Departed

	activities bridge.Activities

	// started is when enter initialized the mirror, or zero. recent lacks the earlier messages, which a member may have
	// received through another node before it resumed on this one.
	started time.Time
}

// mirrorOf builds a mirror from a room's state.
func mirrorOf(s bridge.State, catchUp bridge.CatchUpLimit) mirror {
	m := mirror{
		version: s.Version, settings: s.Settings, room: s.Room, live: true, catchUp: catchUp,
		pubs: slices.Clone(s.Publications), chat: slices.Clone(s.Chat), docs: slices.Clone(s.Docs), recent: bridge.RecentChatOf(s), gone: s.Gone,
	}
	m.activities = s.Settings.Meeting.Activities()
	for _, p := range s.Members {
		switch {
		case p.Participant.Kind.Hidden():
		case !p.Participant.In.IsZero():
			m.inGroups = append(m.inGroups, p.Participant)
		case !p.Waiting:
			m.people = append(m.people, p.Participant)
		case !p.Admitted:
			m.knocking = append(m.knocking, p.Participant)
		}
	}
	return m
}

// enter initializes the mirror from the snapshot of a member that enters the room. A live mirror is already up to
// date.
func (m *mirror) enter(at bridge.Snapshot) {
	if m.live {
		return
	}
	m.live, m.version, m.room, m.activities = true, at.Version, at.Room, at.Activities
	m.people, m.pubs = slices.Clone(at.Participants), slices.Clone(at.Publications)
	m.chat, m.docs, m.inGroups = slices.Clone(at.Chat), slices.Clone(at.Docs), slices.Clone(at.Elsewhere)
	m.knocking, m.recent, m.gone = slices.Clone(at.Knocking), bridge.RecentChat{}, at.Gone
	m.started = time.Now()
	for _, said := range at.Chat {
		m.recent.Add(said, m.catchUp)
	}
}

// add adds a local member that has entered the room, because a member receives no Joined event for itself.
func (m *mirror) add(self bridge.Participant) {
	if !self.Kind.Hidden() {
		m.putParticipant(self)
	}
}

// state returns the state from which the room would be reopened, including the expected participants.
func (m *mirror) state() bridge.State {
	s := bridge.State{Version: m.version, Settings: m.settings, Room: m.room, Publications: m.pubs, Chat: m.chat, Docs: m.docs, Gone: m.gone}
	m.recent.CopyTo(&s)
	if !m.live {
		// The participants are unknown, and the rest of the meeting is stale. The new owner reads it from the store.
		s.Room.Breakouts = nil
		s.Docs = slices.DeleteFunc(slices.Clone(s.Docs), func(d bridge.Doc) bool { return d.Lifetime == bridge.ForMeeting })
		return s
	}
	s.Settings.Locked = m.room.Locked
	for _, p := range slices.Concat(m.people, m.inGroups) {
		s.Members = append(s.Members, bridge.Member{Participant: p})
	}
	for _, p := range m.knocking {
		s.Members = append(s.Members, bridge.Member{Participant: p, Waiting: true})
	}
	return s
}

// apply updates the mirror with an event.
func (m *mirror) apply(e bridge.Event) {
	switch e := e.(type) {
	case bridge.ReplicatedSettings:
		m.settings = e
	case bridge.Ballot:
		m.settings.Ballots = append(m.settings.Ballots, e)
	case bridge.RoomChanged:
		m.room = e.Room
	case bridge.Ending:
		m.room.Ends = e.At
	case bridge.Recording:
		m.room.Recording = e.On
	case bridge.Said:
		m.storeMessage(e)
	case bridge.ChatCleared:
		m.chat = nil
		m.recent.Clear()
	case bridge.DocChanged:
		m.putDoc(e.Doc)
	case bridge.Published:
		m.putPublication(e.Pub)
	case bridge.PublicationChanged:
		m.putPublication(e.Pub)
	case bridge.Unpublished:
		m.pubs = slices.DeleteFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == e.Pub.ID })
	default:
		m.activities.Apply(e)
		m.applyPeople(e)
	}
}

func (m *mirror) applyPeople(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Joined:
		m.putParticipant(e.P)
		m.gone = bridge.RemoveDeparted(m.gone, e.P.ID)
	case bridge.Left:
		m.people = without(m.people, e.P.ID)
		if e.P.In.IsZero() {
			m.gone = bridge.AddDeparted(m.gone, e.P, time.Now())
		}
	case bridge.Elsewhere:
		if m.inGroups = without(m.inGroups, e.P.ID); !e.Gone {
			m.inGroups = append(m.inGroups, e.P)
		}
	case bridge.ChangedElsewhere:
		replaceParticipant(m.inGroups, e.P)
	case bridge.Changed:
		replaceParticipant(m.people, e.P)
	case bridge.Talking:
		if i := indexOf(m.people, e.ID); i >= 0 {
			m.people[i].Talking = e.On
		}
	case bridge.Quality:
		if i := indexOf(m.people, e.ID); i >= 0 {
			m.people[i].Quality = uint8(e.Score)
		}
	case bridge.Knocked:
		m.knocking = withKnock(m.knocking, e)
	}
}

// withKnock applies an event to a waiting room list.
func withKnock(waiting []bridge.Participant, e bridge.Knocked) []bridge.Participant {
	if waiting = without(waiting, e.P.ID); e.Gone {
		return waiting
	}
	return append(waiting, e.P)
}

// knockingFor returns a copy of the waiting room list, or nil for a participant who may not admit.
func (m *mirror) knockingFor(self bridge.Participant) []bridge.Participant {
	if !self.Can.Has(bridge.Admitting) {
		return nil
	}
	return slices.Clone(m.knocking)
}

// storeMessage stores a public chat message by the same rules as the room.
func (m *mirror) storeMessage(e bridge.Said) {
	if e.Number == 0 { // the room numbers only public messages
		return
	}
	if m.recent.Add(e, m.catchUp); m.settings.Spec.KeepChat == 0 {
		return
	}
	m.chat = append(m.chat, e)
	m.chat = m.chat[max(0, len(m.chat)-m.settings.Spec.KeepChat):]
}

func (m *mirror) putDoc(d bridge.Doc) {
	i, found := slices.BinarySearchFunc(m.docs, d.Key, func(d bridge.Doc, key string) int { return strings.Compare(d.Key, key) })
	switch {
	case len(d.Value) == 0 && found:
		m.docs = slices.Delete(m.docs, i, i+1)
	case len(d.Value) == 0:
	case found:
		m.docs[i] = d
	default:
		m.docs = slices.Insert(m.docs, i, d)
	}
}

func (m *mirror) putPublication(p bridge.Publication) {
	if i := slices.IndexFunc(m.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }); i >= 0 {
		m.pubs[i] = p
		return
	}
	m.pubs = append(m.pubs, p)
}

func (m *mirror) putParticipant(p bridge.Participant) {
	if m.inGroups = without(m.inGroups, p.ID); !p.In.IsZero() {
		m.people, m.inGroups = without(m.people, p.ID), append(m.inGroups, p)
		return
	}
	if i := indexOf(m.people, p.ID); i >= 0 {
		m.people[i] = p
		return
	}
	m.people = append(m.people, p)
}

// published returns the publications that a member sends.
func (m *mirror) published(id bridge.ParticipantID) (pubs []bridge.Publication) {
	for _, p := range m.pubs {
		if p.SentBy() == id {
			pubs = append(pubs, p)
		}
	}
	return pubs
}

// snapshot returns the room as seen by a local member that is past the waiting room.
func (m *mirror) snapshot(self bridge.Participant) bridge.Snapshot {
	s := bridge.Snapshot{
		Version: m.version, Room: m.room, Self: self, Activities: m.activities,
		Participants: without(slices.Clone(m.people), self.ID), Chat: slices.Clone(m.chat), Docs: slices.Clone(m.docs), Gone: slices.Clip(m.gone),
	}
	s.Room.Members, s.Knocking, s.Elsewhere = len(m.people)+len(m.inGroups), m.knockingFor(self), slices.Clone(m.inGroups)
	for _, p := range m.pubs {
		if p.Owner != self.ID {
			s.Publications = append(s.Publications, p)
		}
	}
	return s
}

func indexOf(people []bridge.Participant, id bridge.ParticipantID) int {
	return slices.IndexFunc(people, func(p bridge.Participant) bool { return p.ID == id })
}

func replaceParticipant(people []bridge.Participant, p bridge.Participant) {
	if i := indexOf(people, p.ID); i >= 0 {
		people[i] = p
	}
}

func without(people []bridge.Participant, id bridge.ParticipantID) []bridge.Participant {
	return slices.DeleteFunc(people, func(p bridge.Participant) bool { return p.ID == id })
}
