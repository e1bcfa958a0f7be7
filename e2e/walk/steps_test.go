package walk

import (
	"fmt"
	"time"
)

// verb is a kind of step. Its parameters are persons (p) and numbers from 0 to 2 (n).
type verb struct {
	name, parameters string
	weight           int
	take             func(step)
}

var verbs = append(listActionVerbs(), []verb{
	{"say", "p", 12, step.write},
	{"whisper", "pp", 12, step.write},
	{"rename", "p", 4, step.rename},
	{"mute", "p", 3, func(s step) { s.toggleDevice(microphone) }},
	{"camera", "p", 3, func(s step) { s.toggleDevice(camera) }},
	{"share", "p", 4, func(s step) { s.toggleDevice(screen) }},
	{"hand", "p", 6, step.toggleHand},
	{"vote", "pn", 3, step.vote},
	{"vote-all", "n", 1, step.voteAll},
	{"visit", "pn", 3, step.visit},
	{"leave", "p", 2, step.leave},
	{"reload", "p", 4, step.reload},
	{"namesake", "p", 1, step.changeBrowser},
	{"switch-user", "", 2, func(s step) { s.switchUser(false) }},
	{"switch-guest", "", 1, func(s step) { s.switchUser(true) }},
	{"expire", "", 1, step.expireSignIns},
	{"sign-in", "", 2, step.toggleSignIn},
	{"other-tab", "p", 3, step.useOtherTab},
	{"join-all", "", 4, step.joinAll},

	{"reset", "p", 6, step.reset},
	{"stall", "p", 6, func(s step) { s.stall(shortFault) }},
	{"stall-all", "", 0, step.stallAll},
	{"stall-reset", "p", 2, func(s step) { s.interrupt(shortFault, (*line).reset) }},
	{"roam", "p", 3, step.roam},
	{"delay", "p", 2, func(s step) { s.interrupt(shortFault, func(l *line) { l.setStalled(false) }) }},
	{"drain", "n", 1, func(s step) { s.stopNode(false) }},
	{"crash", "n", 1, func(s step) { s.stopNode(true) }},
	{"outage", "", 1, step.stopStore},
}...)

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
	s.voters[s.who.voterKey()] = s.who.user
	if !use(s.who, func(c voter) { c.vote(s.number) }) {
		use(s.who, func(c writer) { c.write("", fmt.Sprint("/vote ", s.number+1)) })
	}
}

func (s step) voteAll() {
	for _, p := range s.persons {
		s.who = p.current
		s.vote()
	}
}

func (s step) visit() {
	group := s.room.findGroup(s.number)
	if len(s.room.groups) > 0 {
		s.moveUser()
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

func (t *tab) unload() {
	t.moved, t.disturbed = true, true
	t.locked(func() {
		if t.kind == liveKit { // the SDK leaves when its page unloads
			t.app.leave()
		}
		t.end("closed")
	})
}

// joinAll lets all users who are out of the meeting join again.
func (s step) joinAll() {
	for _, p := range s.persons {
		if p.current.ctx.Err() != nil && p.current.excused && s.findOccupant(p) == nil {
			s.startVisit(p, p.current.browser, p.prefersGuest)
		}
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

func (s step) stallAll() {
	for _, p := range s.persons {
		if s.who = p.current; p.id != host {
			s.stall(shortFault)
		}
	}
}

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
		p.current.locked(p.current.excuseRecentStops)
	}
}

func (s step) stopStore() {
	s.burst.outage = true
	s.store.stop()
}
