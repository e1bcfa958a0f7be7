package walk

import (
	"crypto/rand"
	"fmt"
	"time"

	"dragoman/bridge"
)

// verb is a kind of step. Its parameters are persons (p) and numbers from 0 to 2 (n).
type verb struct {
	name, parameters string
	weight           int
	take             func(step)
}

var verbs = []verb{
	{"say", "p", 12, step.write},
	{"whisper", "pp", 12, step.write},
	{"rename", "p", 4, step.rename},
	{"mute", "p", 3, step.mute},
	{"hand", "p", 6, step.toggleHand},
	{"vote", "pn", 3, step.vote},
	{"visit", "pn", 3, step.visit},
	{"leave", "p", 2, step.leave},
	{"reload", "p", 4, func(s step) { s.replaceTab(s.who.browser) }},
	{"namesake", "p", 1, func(s step) { s.replaceTab(rand.Text()) }},
	{"join-all", "", 4, step.joinAll},

	{"admit-all", "", 6, step.admitAll},
	{"send-back", "p", 3, step.sendBack},
	{"kick", "p", 3, step.kick},
	{"give-name", "p", 3, step.giveName},
	{"force-mute", "p", 1, func(s step) { s.moderateTarget("mute", object{}) }},
	{"lower-hand", "p", 1, step.lowerHand},
	{"limit-screens", "", 2, step.toggleScreenLimit},
	{"presenter", "p", 2, step.togglePresenter},
	{"poll", "", 2, step.togglePoll},
	{"open-groups", "n", 3, step.openGroups},
	{"assign", "pn", 3, step.assign},
	{"close-groups", "", 2, step.closeGroups},

	{"reset", "p", 6, step.reset},
	{"stall", "p", 6, func(s step) { s.stall(shortFault) }},
	{"roam", "p", 3, step.roam},
	{"delay", "p", 2, func(s step) { s.interrupt(shortFault, func(l *line) { l.setStalled(false) }) }},
	{"drain", "n", 1, func(s step) { s.stopNode(false) }},
	{"crash", "n", 1, func(s step) { s.stopNode(true) }},
	{"outage", "", 1, step.stopStore},
}

const shortFault = 3 * time.Second

// step is a verb's arguments. A step that is impossible at its time does nothing.
type step struct {
	*walk
	who, other *tab
	number     int
}

// use operates a control, and reports whether the tab displays that control now.
func use[C any](t *tab, f func(C)) bool {
	t.mu.Lock()
	control, ok := t.app.(C)
	if !ok || !t.online {
		t.mu.Unlock()
		return false
	}
	go func() {
		defer t.mu.Unlock()
		f(control)
	}()
	return true
}

func (s step) newText(prefix string) string {
	s.serial++
	return fmt.Sprintf("%s-%d", prefix, s.serial)
}

func (s step) write() {
	l := &chatLine{text: s.newText("line"), from: s.who, to: s.other, burst: s.burst.number, beforeStop: !s.burst.stopped}
	var id string
	if l.to != nil {
		s.who.locked(func() { id = s.who.findID(l.to.person) })
		if id == "" || !s.who.kind.can(whispering) {
			return
		}
	}
	s.chat = append(s.chat, l)
	use(s.who, func(c writer) { l.sent = c.write(id, l.text) == nil })
}

func (s step) rename() {
	name := s.newText(s.who.id)
	if use(s.who, func(c renamer) { c.rename(name) }) {
		s.who.request(nameFact, name)
	}
}

func (s step) mute() { use(s.who, func(c muter) { c.mute(!s.who.muted) }) }

func (s step) toggleHand() {
	up := s.room.find(s.who.id).Hand.IsZero()
	if use(s.who, func(c handOwner) { c.raiseHand(up) }) {
		s.who.request(handFact, map[bool]string{true: handUp, false: handDown}[up])
	}
}

func (s step) vote() {
	if s.room.polls[s.room.find(s.who.id).room] == nil {
		return
	}
	s.voters[fmt.Sprintf("%p", s.who)] = true
	if !use(s.who, func(c voter) { c.vote(s.number) }) {
		use(s.who, func(c writer) { c.write("", fmt.Sprint("/vote ", s.number+1)) })
	}
}

func (s step) visit() {
	group := s.room.findGroup(s.number)
	if len(s.room.groups) > 0 {
		s.who.requestMove(anyValue)
		use(s.who, func(c visitor) { c.visit(group) })
	}
}

func (s step) leave() {
	t := s.who
	if t.id == host { // the meeting would end without its last participant
		return
	}
	t.mayEnd, t.moved, t.disturbed = true, true, true
	pressed := use(t, func(c app) {
		c.leave()
		t.end("left")
	})
	if !pressed {
		t.locked(func() { t.end("closed") })
	}
}

func (s step) replaceTab(browser string) {
	t := s.who
	t.moved, t.disturbed = true, true
	t.locked(func() {
		if t.kind == liveKit { // the SDK leaves when its page unloads
			t.app.leave()
		}
		t.end("closed")
	})
	s.openTab(t.person, browser)
}

// joinAll lets all users who are out of the meeting join again.
func (s step) joinAll() {
	for _, p := range s.persons {
		if p.current.ctx.Err() != nil && p.current.excused {
			s.openTab(p, p.current.browser)
		}
	}
}

func (s step) moderate(request string, fields object) {
	use(s.findTab(host), func(v *meetingView) { v.client.Post(request, fields) })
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
			t.requestMove(anyValue)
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
	s.who.requestMove(waitingRoom)
	s.who.mayEnd = s.who.mayEnd || !s.who.kind.can(waitingAgain)
	use(moderator, func(o *openTalk) {
		if id := o.findID(s.who.person); id != "" {
			o.act("moderation", "send_to_waiting_room", object{"target": id})
		}
	})
}

func (s step) kick() {
	t, id := s.who, s.room.find(s.who.id).ID
	if t.id == host || id.IsZero() {
		return
	}
	t.mayEnd = true
	t.requestMove(anyValue)
	isOwnID := t.opened < s.burst.number // otherwise it may be that of the previous tab
	use(s.findTab(host), func(v *meetingView) {
		err := v.request("kick", object{"target": id})
		if err == nil && isOwnID {
			t.kicked.Store(true)
		}
	})
}

func (s step) giveName() {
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
	}
	s.moderate("limitScreens", object{"on": !s.room.screensLimited})
}

func (s step) togglePresenter() {
	if s.who.password != "" {
		return
	}
	s.who.screenDecided = true
	s.who.request(screenFact, anyValue)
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
	for _, p := range s.persons {
		p.current.requestMove(anyValue)
	}
}

func (s step) assign() {
	if len(s.room.groups) > 0 {
		s.who.requestMove(anyValue)
		s.moderateTarget("assign", withOptional(object{}, "group", s.room.findGroup(s.number)))
	}
}

func (s step) interrupt(d time.Duration, end func(*line)) {
	s.who.disturbed = true
	s.who.interrupt(s.who.conns.list(), d, end)
}

// reset ends the connections for both sides.
func (s step) reset() {
	s.stall(shortFault)
	for _, l := range s.who.conns.list() {
		l.reset()
	}
}

// stall ends the connections only for the client, after a time in which nothing arrives.
func (s step) stall(d time.Duration) { s.interrupt(d, func(l *line) { l.Close() }) }

// roam is a stall that lasts until a heartbeat fails, and after which the client reaches another node.
func (s step) roam() {
	s.who.slot.Add(1)
	s.stall(12 * time.Second)
}

// stopNode stops at most one node in a burst.
func (s step) stopNode(crash bool) {
	if s.burst.stopped {
		return
	}
	s.burst.stopped = true
	if !crash {
		s.drain(s.number % len(s.slots))
		return
	}
	s.crash(s.number % len(s.slots))
	for _, p := range s.persons {
		if e := p.current.facts[handFact]; e != nil && time.Since(e.applied) < time.Second { // no checkpoint has it yet
			delete(p.current.facts, handFact)
		}
	}
}

func (s step) stopStore() {
	s.burst.outage = true
	s.store.stop()
}
