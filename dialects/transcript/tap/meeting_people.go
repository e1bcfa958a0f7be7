package tap

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript/record"
)

// personEntry is a participant that a connection is, or has seen.
type personEntry struct {
	ID, Name, Dialect string
	Self              bool
}

// joinEntry is a successful join.
type joinEntry struct {
	HasAccount bool
	Secret     string
	Grant      bridge.GrantKind
	Role       string
	Account    string
	Owner      bool
}

// roomEntry has the fields of a transcript.Room.
type roomEntry struct {
	admin.Room
	Hosted      string
	OpenAddress bool
}

func (l *meetingLog) newRoomEntry(room bridge.Info) *roomEntry {
	e := &roomEntry{Room: admin.DescribeRoom(room), OpenAddress: room.OpenAddress}
	if room.Invited && room.HidesEarlierChat { // the APIs of k3k and asn create rooms with other rules
		e.Hosted = l.hosted
	}
	return e
}

// findMeeting returns the running tap of a room's meeting, or nil.
func (h *Hub) findMeeting(room bridge.RoomID) *tap {
	for _, t := range *h.running.Load() {
		if t.meeting != nil && t.of.Room == string(room) {
			return t
		}
	}
	return nil
}

// note queues an entry. c may be nil.
func (t *tap) note(c *conn, e entry) { t.push(event{kind: noted, conn: c, at: time.Now(), note: &e}) }

// NoteIntervention implements admin.MeetingTaps.
func (h *Hub) NoteIntervention(room bridge.RoomID, action string) {
	if t := h.findMeeting(room); t != nil {
		t.note(nil, entry{Operator: action})
	}
}

// mainRoom returns the room that a session has joined, or the main room if that is a breakout room.
func mainRoom(s *bridge.Session) bridge.RoomID { return cmp.Or(s.At.Room.Parent, s.At.Room.ID) }

// noteSession records who a connection is, its room, and who is already there.
func (c *conn) noteSession(s *bridge.Session) {
	t, room := c.hub.findMeeting(mainRoom(s)), s.At.Room
	if t == nil {
		return
	}
	existed := room.Keep || room.Invited || room.Realm == bridge.OperatorRealm || room.Created.Equal(t.meeting.created)
	if existed && room.Parent == "" {
		t.note(c, entry{Room: t.meeting.newRoomEntry(room)})
	}
	t.push(event{kind: joining, conn: c, at: time.Now()}) // a client that resumes does not join
	c.notePoll(t, s.At.Activities.Poll)
	c.notePeople(t, c.last, slices.Concat([]bridge.Participant{s.At.Self}, s.At.Participants, s.At.Elsewhere, s.At.Knocking)...)
}

func (c *conn) notePeople(t *tap, self membership, people ...bridge.Participant) {
	for _, p := range people {
		if id := p.ID.String(); id == self.id || !p.Kind.Hidden() {
			t.note(c, entry{Person: &personEntry{id, p.Name, p.Dialect, id == self.id}})
		}
	}
}

// Admitted implements dialects.RoomObserver.
func (c *conn) Admitted(req bridge.JoinRequest, s *bridge.Session) {
	if t := c.hub.findMeeting(req.Room); t != nil {
		_, account, _ := strings.Cut(string(req.EntitledUser()), ":")
		t.note(c, entry{Join: &joinEntry{
			Account: account, Owner: s.At.Self.Owner,
			HasAccount: req.EntitledUser() != "", Secret: string(req.Secret), Grant: s.Grant().Kind, Role: bridge.RoleNames()[s.At.Self.Role],
		}})
	}
}

// Event implements dialects.RoomObserver.
func (c *conn) Event(s *bridge.Session, e bridge.Event) {
	if len(*c.hub.running.Load()) == 0 {
		return
	}
	c.mu.Lock()
	self := c.memberships[s]
	c.mu.Unlock()
	t := c.hub.findMeeting(self.room)
	if t == nil {
		return
	}
	switch e := e.(type) {
	case bridge.Joined:
		c.notePeople(t, self, e.P)
	case bridge.Knocked:
		c.notePeople(t, self, e.P)
	case bridge.Entered:
		c.notePeople(t, self, e.At.Participants...)
		c.notePoll(t, e.At.Activities.Poll)
	case bridge.PollChanged:
		c.notePoll(t, e.Poll)
	case bridge.Changed:
		c.notePeople(t, self, e.P)
	case bridge.Restarting:
		t.note(c, entry{Cut: "a node was drained"})
	}
}

func (c *conn) notePoll(t *tap, p *bridge.Poll) { t.note(c, entry{Poll: new(record.DescribePoll(p))}) }
