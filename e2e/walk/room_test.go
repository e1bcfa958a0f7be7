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
	rooms   map[string]bridge.Snapshot
	bans    []bridge.BanRecord
}

func (r *roomState) main() bridge.Info       { return r.rooms[mainRoom].Room }
func (r *roomState) ofHost() bridge.Snapshot { return r.rooms[r.find(host).room] }

// settings are a moderator's decisions about the main room, as the meeting view receives them.
type settings struct {
	Locked, WaitingRoom, Hands, ScreensLimited bool
	Chat                                       struct{ Off, Shared bool }
	NoMicrophones, Timer                       bool
}

func (r *roomState) settings() settings {
	i := r.main()
	s := settings{
		Locked: i.Locked, WaitingRoom: i.WaitingRoom, Hands: !i.NoHands, ScreensLimited: i.ScreensLimited,
		NoMicrophones: i.Microphones != nil, Timer: r.rooms[mainRoom].Activities.Timer.IsRunning(),
	}
	s.Chat.Off, s.Chat.Shared = i.NoChat, i.ChatShared
	return s
}

type member struct {
	bridge.Participant
	room     string
	devices  [deviceCount]bridge.TrackState
	screenID bridge.PublicationID
	disabled bool // by the room's rule for all microphones
}

// showsForcedMute reports whether isForced is reliable. A snapshot shows a forced mute only as the state of a track.
func (m member) showsForcedMute() bool { return m.devices[microphone] != bridge.Absent && !m.disabled }

func (m member) isForced() bool { return m.devices[microphone] == bridge.ForceMuted && !m.disabled }

func (m member) moderates() bool { return m.Role == bridge.Moderator }
func (m member) presents() bool  { return m.Can.Has(bridge.PublishScreen) }

func (s *site) readRoom() (roomState, error) {
	r := roomState{polls: map[string]*bridge.Poll{}, rooms: map[string]bridge.Snapshot{}}
	n := s.findNode(0)
	if n == nil {
		return r, errUnreachable
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 100*time.Millisecond)
	defer cancel()
	main, err := bridge.ReadRoom(ctx, n.rooms, roomName, bridge.AccessService)
	if err != nil {
		return r, err
	}
	r.add(mainRoom, main)
	r.add(waitingRoom, bridge.Snapshot{Participants: main.Knocking})
	if main.Bans != nil {
		r.bans = *main.Bans
	}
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
	r.rooms[room] = at
	for _, p := range at.Participants {
		m := member{Participant: p, room: room, disabled: at.Room.Microphones.Disables(p)}
		for _, x := range at.Publications {
			switch {
			case x.Owner != p.ID:
			case x.Source == bridge.Screen:
				m.devices[screen], m.screenID = x.Video, x.ID
			default:
				m.addTrack(microphone, x.Audio)
				m.addTrack(camera, x.Video)
			}
		}
		r.members = append(r.members, m)
	}
	if poll := at.Activities.Poll; poll != nil && !poll.Over {
		r.polls[room] = poll
	}
}

func (m *member) addTrack(d device, state bridge.TrackState) {
	if state != bridge.Absent && m.devices[d] != bridge.Live {
		m.devices[d] = state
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
	roleFact   fact = "moderator role"
	muteFact   fact = "forced mute"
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
	all := map[fact]string{
		nameFact: m.Name, handFact: hand, roomFact: m.room, screenFact: strconv.FormatBool(m.presents()),
		roleFact: strconv.FormatBool(m.moderates()),
	}
	if m.showsForcedMute() {
		all[muteFact] = strconv.FormatBool(m.isForced())
	}
	return all
}

// expectation is the value of a fact. A request can be lost, so it binds only once the room has had the value.
type expectation struct {
	value   string
	binding bool
	applied time.Time // zero if that was in an earlier burst
}

// expectations holds the expected state of a tab. Except for the atomic fields, only the walk's goroutine accesses it.
type expectations struct {
	opened  int // the number of that burst
	facts   map[fact]*expectation
	kicked  atomic.Bool // the server has confirmed it
	excused bool        // the tab has ended in an earlier burst
	spared  bool        // its person was inside at the ban of another person, and has at most reloaded since

	// These describe the current burst.
	cleared    atomic.Bool // the server has confirmed its request to clear the chat
	startRoom  string
	startJoins int
	sentBack   bool
	signedOut  bool // the sign-in of its join has ended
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
	w.closeLines()
	for _, p := range w.persons {
		t, m := p.current, w.room.find(p.id)
		for f, value := range m.facts() {
			t.facts[f] = &expectation{value: value, binding: true}
		}
		t.startRoom, t.mayEnd, t.moved, t.disturbed = m.room, false, false, false
		t.locked(func() { t.excused, t.startJoins, t.notices = t.ended != "", t.joins, nil })
		t.locked(func() { t.restartDeviceHistories(m) })
		t.sentBack = false
		t.cleared.Store(false)
		p.mayBeBanned = p.mayBeBanned && (len(w.room.bans) > 0 || m.NearBan)
		if len(w.room.bans) == 0 && !m.NearBan {
			p.browserBan = refusesNone
		}
		if w.burst.unbanned {
			p.banned.Store(nil)
		}
	}
	if len(w.room.polls) == 0 {
		clear(w.voters)
	}
	w.burst = burstState{number: w.burst.number + 1, settings: w.room.settings(), locked: w.room.main().Locked}
	for _, at := range w.room.rooms {
		w.burst.chatOff = w.burst.chatOff || at.Room.NoChat
	}
}
