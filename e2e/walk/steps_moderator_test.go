package walk

import (
	"context"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

func (s step) moderate(request string, fields object) {
	use(s.findTab(host), func(v *meetingView) { v.client.Post(request, fields) })
}

// decide is moderate for a decision that binds once the server has confirmed it. It calls confirmed without a lock.
func (s step) decide(request string, fields object, confirmed func()) {
	use(s.findTab(host), func(v *meetingView) {
		if v.request(request, fields) == nil {
			go confirmed()
		}
	})
}

// configure changes a switch of the room.
func (s step) configure(request string, on bool) {
	s.burst.configured = true
	s.moderate(request, object{"on": on})
}

// moderateAsChair sends a request that only k3k has.
func (s step) moderateAsChair(request string, fields object) {
	if t := s.findTab(chair); t != nil {
		s.burst.configured = true
		use(t, func(o *openTalk) { o.act("moderation", request, fields) })
	}
}

// operate runs a command that neither moderator's client has, as the admin API does.
func (s step) operate(c bridge.Command) {
	if n := s.findNode(0); n != nil {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		err := bridge.RunCommands(ctx, n.rooms, roomName, "admin", c)
		if s.strict {
			s.must(err)
		}
	}
}

// moveUser records that a step may move each device of its person.
func (s step) moveUser() {
	for _, t := range s.who.listTabs() {
		t.requestMove(anyValue)
	}
}

func (s step) moderateTarget(request string, fields object) {
	if id := s.room.find(s.who.id).ID; !id.IsZero() {
		fields["target"] = id
		s.moderate(request, fields)
	}
}

func (s step) admitAll() {
	for _, m := range s.room.members {
		if t := s.findTab(personOf(m.Name)); t != nil && m.room == waitingRoom {
			s.who = t
			s.moveUser()
			s.moderate("admit", object{"target": m.ID})
		}
	}
}

// sendBack needs the chair, because only k3k has that request.
func (s step) sendBack() {
	moderator := s.findTab(chair)
	if moderator == nil || s.who.password != "" {
		return
	}
	s.burst.configured = true // it turns the waiting room on
	for _, t := range s.who.listTabs() {
		t.sentBack = true
		t.requestMove(waitingRoom)
	}
	s.who.mayEnd = s.who.mayEnd || !s.who.kind.can(waitingAgain)
	use(moderator, func(o *openTalk) {
		if id := o.findID(s.who.person); id != "" {
			o.act("moderation", "send_to_waiting_room", object{"target": id})
		}
	})
}

// remove kicks or bans a participant.
func (s step) remove(request string, confirmed func()) {
	t, id := s.who, s.room.find(s.who.id).ID
	if t.id == host || id.IsZero() {
		return
	}
	for _, own := range t.listTabs() {
		own.mayEnd = true // a kick also removes the user's disconnected devices
	}
	s.moveUser()
	isOwnID := t.opened < s.burst.number // otherwise it may be that of the previous tab
	s.decide(request, object{"target": id}, func() {
		if isOwnID {
			t.kicked.Store(true)
			confirmed()
		}
	})
}

func (s step) ban() {
	if t := s.who; t.password == "" {
		t.mayBeBanned = true
		s.banBrowsers(t)
		s.remove("ban", func() { t.banned.Store(t) })
	}
}

func (s step) liftBans() {
	s.burst.unbanned = true
	s.moveWaiting()
	if s.number < len(s.room.bans) {
		s.moderate("liftBan", object{"ban": s.room.bans[s.number].ID})
	} else {
		s.moderate("liftBans", nil)
	}
}

func (s step) debrief() {
	if s.findTab(chair) == nil {
		return
	}
	for _, p := range s.persons {
		if p.password == "" {
			p.current.mayEnd = true
			p.current.requestMove(anyValue)
		}
	}
	s.moderateAsChair("debrief", object{"kick_scope": "users_and_guests"})
}

func (s step) endMeeting() {
	s.burst.configured, s.burst.unbanned = true, true
	s.moveAll()
	var inside []*tab
	for _, p := range s.persons {
		t := p.current
		t.mayEnd, t.disturbed = true, true
		if t.opened < s.burst.number {
			inside = append(inside, t)
		}
	}
	use(s.findTab(host), func(v *meetingView) {
		if v.request("end", nil) != nil && !strings.Contains(v.ended, `"ended"`) { // the end can overtake the result
			return
		}
		for _, t := range inside {
			t.kicked.Store(true)
		}
	})
}

func (s step) toggleLock() {
	s.burst.locked = true
	s.configure("lock", !s.room.main().Locked)
}

func (s step) toggleWaitingRoom() {
	s.moveWaiting()
	s.configure("waitingRoom", !s.room.main().WaitingRoom)
}

// moveWaiting records that a step may admit the waiting participants.
func (s step) moveWaiting() {
	for _, p := range s.persons {
		if t := p.current; t.moved || t.startRoom == waitingRoom {
			t.requestMove(anyValue)
		}
	}
}

func (s step) toggleModerator() {
	if s.who.password != "" {
		return
	}
	s.who.roleDecided = true
	role, request := bridge.Moderator, "promote"
	if s.room.find(s.who.id).moderates() {
		role, request = bridge.Speaker, "demote"
	}
	for _, t := range s.who.listTabs() {
		t.request(roleFact, strconv.FormatBool(role == bridge.Moderator))
		t.request(screenFact, anyValue)
		t.suspectDevice(screen)
		t.suspectDevice(microphone)
	}
	s.moderateTarget(request, object{})
}

func (s step) toggleForcedMute() {
	m := s.room.find(s.who.id)
	if m.ID.IsZero() {
		return
	}
	lifts := m.isForced() || !m.showsForcedMute() && s.who.forced
	s.who.muteDecided, s.who.forced = true, !lifts
	for _, t := range s.who.listTabs() {
		t.request(muteFact, anyValue)
		t.suspectDevice(microphone)
	}
	s.operate(bridge.Mute{Targets: []bridge.ParticipantID{m.ID}, Track: bridge.Audio, Force: !lifts, Off: lifts})
}

func (s step) toggleMicrophones() {
	for _, p := range s.persons {
		p.current.suspectDevice(microphone)
	}
	s.configure("noMicrophones", s.room.ofHost().Room.Microphones == nil)
}

func (s step) toggleHands() {
	for _, p := range s.persons {
		p.current.request(handFact, anyValue)
	}
	s.moderateAsChair(map[bool]string{true: "enable_raise_hands", false: "disable_raise_hands"}[s.room.main().NoHands], nil)
}

func (s step) toggleChat() {
	s.burst.chatOff = true
	s.configure("noChat", !s.room.ofHost().Room.NoChat)
}

func (s step) clearChat() {
	moderator := s.findTab(host)
	s.burst.cleared = true
	s.decide("clearChat", nil, func() { moderator.cleared.Store(true) })
}

func (s step) toggleTimer() {
	s.burst.configured = true
	if timer := s.room.ofHost().Activities.Timer; timer.IsRunning() {
		s.moderate("stopTimer", object{"activity": timer.ID})
		return
	}
	s.moderate("startTimer", object{"seconds": 3600})
}

func (s step) changeTitle() {
	s.burst.configured = true
	s.operate(bridge.Describe{Title: new(s.newText("title"))})
}

func (s step) changeListenerPassword() {
	password := bridge.Secret(s.newText("for listeners"))
	s.operate(bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: moderatorPassword, bridge.Listener: password}})
}

func (s step) giveName() {
	if len(s.who.persons) > 1 || s.who.atSchool { // the name would pass to another person, and the judge tells persons apart by name
		return
	}
	name := s.newText(s.who.id)
	s.who.request(nameFact, name)
	s.moderateTarget("renameGuest", object{"name": name})
}

func (s step) lowerHand() {
	s.who.request(handFact, handDown)
	s.moderateTarget("lowerHand", object{})
}

func (s step) toggleScreenLimit() {
	for _, p := range s.persons {
		p.current.request(screenFact, anyValue)
		p.current.suspectDevice(screen)
	}
	s.configure("limitScreens", !s.room.main().ScreensLimited)
}

func (s step) togglePresenter() {
	if s.who.password != "" {
		return
	}
	s.who.screenDecided = true
	for _, t := range s.who.listTabs() {
		t.request(screenFact, anyValue)
		t.suspectDevice(screen)
	}
	s.moderateTarget("allowScreen", object{"on": !s.room.find(s.who.id).presents()})
}

func (s step) togglePoll() {
	if poll := s.room.polls[s.room.find(host).room]; poll != nil {
		s.moderate("stopPoll", object{"activity": poll.ID})
		return
	}
	s.moderate("startPoll", object{"text": "Which day?", "choices": []string{"Monday", "Tuesday", "Friday"}, "seconds": 3600, "live": true})
}

// openGroups distributes the persons over the main room and two groups.
func (s step) openGroups() {
	var members [3][]bridge.ParticipantID
	for i, r := range roles {
		if m := s.room.find(r.id); !m.ID.IsZero() && m.room != waitingRoom {
			group := (i + s.number) % len(members)
			members[group] = append(members[group], m.ID)
		}
	}
	s.moveAll()
	s.moderate("openBreakouts", object{"groups": []object{{"name": "Red", "assignments": members[1]}, {"name": "Blue", "assignments": members[2]}}})
}

func (s step) closeGroups() {
	s.moveAll()
	s.moderate("closeBreakouts", nil)
}

func (s step) moveAll() {
	s.burst.regrouped = true
	for _, p := range s.persons {
		p.current.requestMove(anyValue)
	}
}

func (s step) assign() {
	if len(s.room.groups) > 0 {
		s.moveUser()
		s.moderateTarget("assign", withOptional(object{}, "group", s.room.findGroup(s.number)))
	}
}
