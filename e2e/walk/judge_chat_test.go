package walk

import (
	"regexp"
	"slices"
)

// chatLine is a line that a user has written. Its text is unique.
type chatLine struct {
	text     string
	from, to *tab // to is nil for a public line
	burst    int
	sent     bool // the sender's client has reported no error

	beforeStop bool // no node had stopped in its burst yet

	// These are set after its burst.
	room         string // empty if it is uncertain
	mayBeCleared bool
}

var (
	undeliveredNotice = regexp.MustCompile(`not delivered|not have arrived|cannot read private|has left|not in the room`)
	gapNotice         = regexp.MustCompile(`messages (are|may be) missing`)
)

func (t *tab) hasNotice(pattern *regexp.Regexp) bool {
	return slices.ContainsFunc(t.notices, pattern.MatchString)
}

func (v *verdict) checkLine(l *chatLine) {
	for _, p := range v.persons {
		switch t := p.current; {
		case t.shown[l.text] > 1:
			v.report(t, "line repeated", "shows %s of %s %d times", l.text, l.from.id, t.shown[l.text])
		case t == l.from:
		case t.received[l.text] && !v.mayRead(t, l):
			v.report(t, "line leaked", "has received %s of %s", l.text, l.from.id)
		case !t.received[l.text] && v.mustRead(t, l):
			v.report(t, "line lost", "lacks %s of %s", l.text, l.from.id)
		}
	}
	if l.to == nil || l.burst != v.burst.number || !v.hasReachedServer(l) {
		return
	}
	// A line that arrives while its page closes is lost in any protocol. A new tab may not be the one that was addressed.
	wasOpen := l.to.ended == "" && l.to.opened < l.burst
	if wasOpen && !l.to.received[l.text] && !l.from.hasNotice(undeliveredNotice) {
		v.report(l.to, "private line lost", "lacks %s, and %s has only the notices %q", l.text, l.from.id, l.from.notices)
	}
}

// hasReachedServer reports whether a line of the current burst has certainly done so.
func (v *verdict) hasReachedServer(l *chatLine) bool {
	if !l.from.disturbed && !l.from.moved && !v.burst.stopped && !v.burst.chatOff {
		return l.sent && l.from.startRoom != waitingRoom
	}
	return slices.ContainsFunc(v.persons, func(p *person) bool { return p != l.from.person && p.current.received[l.text] })
}

func (v *verdict) mayRead(t *tab, l *chatLine) bool {
	switch {
	case l.to != nil:
		return t.isKnownAs(l.to) || t.isKnownAs(l.from)
	case l.burst < v.burst.number:
		return t.opened <= l.burst || v.spec.KeepChat > 0
	case t.moved:
		return true
	}
	return t.startRoom != waitingRoom && (l.from.moved || t.startRoom == l.from.startRoom)
}

func (v *verdict) mustRead(t *tab, l *chatLine) bool {
	if l.to != nil || l.burst != v.burst.number || t.ended != "" || !t.kind.can(chatting) || v.burst.cleared {
		return false
	}
	together := !t.moved && !l.from.moved && t.startRoom == l.from.startRoom
	knowsOfGap := v.burst.stopped && t.hasNotice(gapNotice)
	endedWithNode := l.beforeStop && v.burst.stopped && v.cluster == nil && v.spec.KeepChat == 0 && t.disturbed
	return together && v.hasReachedServer(l) && !knowsOfGap && !endedWithNode
}

// checkHistory checks that a newcomer to the main room has the stored lines.
func (v *verdict) checkHistory(t *tab, self member) {
	wasMoved := t.facts[roomFact] != nil // a move brings no history
	isNewcomer := t.opened == v.burst.number && self.room == mainRoom && !wasMoved
	if !isNewcomer || !t.kind.can(chatting) || !t.kind.can(readingHistory) {
		return
	}
	for _, said := range v.room.rooms[mainRoom].Chat {
		if linePattern.MatchString(said.Text) && !t.received[said.Text] {
			v.report(t, "history", "lacks the stored %s", said.Text)
		}
	}
}

// checkClearing checks that a public line disappears if a moderator clears its room's chat, and not otherwise.
func (v *verdict) checkClearing(l *chatLine) {
	moderator := v.findTab(host)
	isCleared := moderator.cleared.Load() && !moderator.moved && l.room == moderator.startRoom
	for _, p := range v.persons {
		switch t := p.current; {
		case l.to != nil || t.ended != "" || !t.kind.can(clearingChat):
		case isCleared && !t.moved && t.startRoom == l.room && t.shown[l.text] > 0:
			v.report(t, "line not cleared", "still shows %s", l.text)
		case t.kind == view && t.received[l.text] && t.shown[l.text] == 0 && !l.mayBeCleared && !v.burst.cleared:
			v.report(t, "line cleared", "no longer shows %s", l.text)
		}
	}
}

// closeLines is part of closeBurst.
func (w *walk) closeLines() {
	for _, l := range w.chat {
		if l.burst == w.burst.number && !l.from.moved {
			l.room = l.from.startRoom
		}
		if l.room != mainRoom && w.burst.regrouped { // new groups have the same names
			l.room = ""
		}
		l.mayBeCleared = l.mayBeCleared || w.burst.cleared
	}
}
