package walk

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// The rooms of a meeting besides its groups.
const (
	mainRoom    = "the main room"
	waitingRoom = "the waiting room"
)

// roomState is the meeting as the server has it.
type roomState struct {
	err     error // of the latest attempt to read it
	members []member
	groups  []bridge.Group
	polls   map[string]*bridge.Poll // the running ones, by room
	history []bridge.Said           // of the main room

	screensLimited bool
}

type member struct {
	bridge.Participant
	room    string
	audible bool
}

func (m member) presents() bool { return m.Can.Has(bridge.PublishScreen) }

func (s *site) readRoom() (roomState, error) {
	r := roomState{polls: map[string]*bridge.Poll{}}
	n := s.findNode(0)
	if n == nil {
		return r, errUnreachable
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 100*time.Millisecond)
	defer cancel()
	main, err := bridge.ReadRoom(ctx, n.rooms, roomName, "admin")
	if err != nil {
		return r, err
	}
	r.add(mainRoom, main)
	r.add(waitingRoom, bridge.Snapshot{Participants: main.Knocking})
	r.history, r.screensLimited = main.Chat, main.Room.ScreensLimited
	if main.Room.Breakouts.IsOpen() {
		r.groups = main.Room.Breakouts.Groups
	}
	for _, g := range r.groups {
		at, err := bridge.ReadRoom(ctx, n.rooms, g.Room, "admin")
		if bridge.IgnoreCode(err, bridge.NotFound) != nil { // a group's room runs only while it is used
			return r, err
		}
		r.add(g.Name, at)
	}
	return r, nil
}

func (r *roomState) add(room string, at bridge.Snapshot) {
	for _, p := range at.Participants {
		audible := slices.ContainsFunc(at.Publications, func(x bridge.Publication) bool { return x.Owner == p.ID && x.Audio == bridge.Live })
		r.members = append(r.members, member{p, room, audible})
	}
	if poll := at.Activities.Poll; poll != nil && !poll.Over {
		r.polls[room] = poll
	}
}

func (r *roomState) findAll(id string) []member {
	return slices.DeleteFunc(slices.Clone(r.members), func(m member) bool { return personOf(m.Name) != id })
}

// find returns a person's participant. It is zero if the meeting has none or several.
func (r *roomState) find(id string) member {
	if all := r.findAll(id); len(all) == 1 {
		return all[0]
	}
	return member{}
}

// findGroup returns the ID of a group, counted from 1, or "" for the main room.
func (r *roomState) findGroup(number int) string {
	if number == 0 || number > len(r.groups) {
		return ""
	}
	return r.groups[number-1].ID.String()
}

// fact is a property of a participant that only a step may change, and no fault.
type fact string

const (
	nameFact   fact = "name"
	handFact   fact = "hand"
	roomFact   fact = "room"
	screenFact fact = "permission to share"
)

// Values of facts.
const (
	handUp   = "up"
	handDown = "down"
	anyValue = "any"
)

func (m member) facts() map[fact]string {
	hand := handDown
	if !m.Hand.IsZero() {
		hand = handUp + m.Hand.UTC().Format(" since 04:05.000") // the time is its place in the queue
	}
	return map[fact]string{nameFact: m.Name, handFact: hand, roomFact: m.room, screenFact: strconv.FormatBool(m.presents())}
}

// expectation is the value of a fact. A request can be lost, so it binds only once the room has had the value.
type expectation struct {
	value   string
	binding bool
	applied time.Time // zero if that was in an earlier burst
}

// expectations holds the expected state of a tab. Except for kicked, only the walk's goroutine accesses it.
type expectations struct {
	opened  int // the number of that burst
	facts   map[fact]*expectation
	kicked  atomic.Bool // the server has confirmed it
	excused bool        // the tab has ended in an earlier burst

	// These describe the current burst.
	startRoom  string
	startJoins int
	mayEnd     bool
	moved      bool // it may have entered or left a room
	disturbed  bool // its connection had a fault, or was closed
}

func (e *expectations) request(f fact, value string) {
	if old := e.facts[f]; old == nil || !old.binding { // either request may win
		value = anyValue
	}
	e.facts[f] = &expectation{value: value}
}

func (e *expectations) requestMove(room string) {
	e.moved = true
	e.request(roomFact, room)
	e.request(handFact, anyValue) // hands belong to a room
}

// sample reads the room, and makes the requests binding that it has applied.
func (w *walk) sample() {
	room, err := w.readRoom()
	if err != nil {
		w.room.err = err
		return
	}
	w.room = room
	for _, p := range w.persons {
		m := room.find(p.id)
		for f, value := range m.facts() {
			e := p.current.facts[f]
			if e != nil && !e.binding && !m.ID.IsZero() && strings.HasPrefix(value, e.value) {
				*e = expectation{value, true, time.Now()}
			}
		}
	}
}

// closeBurst makes the state that the judge has accepted the start of the next burst.
func (w *walk) closeBurst() {
	for _, p := range w.persons {
		t, m := p.current, w.room.find(p.id)
		for f, value := range m.facts() {
			t.facts[f] = &expectation{value: value, binding: true}
		}
		t.startRoom, t.mayEnd, t.moved, t.disturbed = m.room, false, false, false
		t.locked(func() { t.excused, t.startJoins, t.notices = t.ended != "", t.joins, nil })
	}
	w.burst = burstState{number: w.burst.number + 1}
}
