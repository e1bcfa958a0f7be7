package walk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
)

// user is the human behind one person, or behind several with one account. Its fields record the moderators' requests.
type user struct {
	persons []*person

	screenDecided bool // a step has given or taken the presenter role
	roleDecided   bool
	muteDecided   bool
	forced        bool // the latest decision
	mayBeBanned   bool
	banned        atomic.Pointer[tab] // the target of a ban that the server has confirmed
}

func (w *walk) findOrCreateUser(r role) *user {
	for _, p := range w.persons {
		if r.account != "" && p.account == r.account {
			return p.user
		}
	}
	return &user{}
}

// listTabs returns the latest tab on each device.
func (u *user) listTabs() (all []*tab) {
	for _, p := range u.persons {
		all = append(all, p.current)
	}
	return all
}

func (u *user) usesSchool() bool {
	return slices.ContainsFunc(u.persons, func(p *person) bool { return p.atSchool })
}

// isAmbiguous reports whether the server may take a guest for a tab's user. Only accounts distinguish the users of one browser.
func (w *walk) isAmbiguous(t *tab) bool { return w.schoolHadGuest && t.usesSchool() }

// mayInherit reports whether a restriction of a tab's user, or of a user whom the server cannot tell from it, may apply.
func (w *walk) mayInherit(t *tab, restricted func(*user) bool) bool {
	return restricted(t.user) || w.isAmbiguous(t) &&
		slices.ContainsFunc(w.persons, func(p *person) bool { return p.atSchool && restricted(p.user) })
}

// mayInheritLate reports whether a fact's value is such a restriction, which the room applies at the next reconnection.
func (w *walk) mayInheritLate(t *tab, f fact, value string) bool {
	return w.isAmbiguous(t) && (t.disturbed || t.moved || w.burst.stopped) && w.mayInherit(t, func(u *user) bool {
		return f == muteFact && value == "true" && u.muteDecided || f == screenFact && value == "false" && u.screenDecided
	})
}

// browserBan is the set of visits that a ban may refuse because of their browser.
type browserBan int

const (
	refusesNone browserBan = iota
	refusesGuests
	refusesAll // the ban names no account, so signing in does not help
)

// banBrowsers records a ban's effect on the browsers of its target's user.
func (w *walk) banBrowsers(target *tab) {
	mayBeGuest := target.login == "" || target.opened == w.burst.number // the ban may hit the previous tab
	for _, p := range w.persons {
		sharesBrowser := p.user == target.user || p.atSchool && target.usesSchool()
		if p == target.person || !sharesBrowser {
			continue
		}
		t := p.current
		t.spared = t.ctx.Err() == nil && t.opened < w.burst.number && t.startRoom != waitingRoom && !t.sentBack
		p.browserBan = max(p.browserBan, refusesGuests)
		if t.browser == target.browser && mayBeGuest {
			p.browserBan = refusesAll
		}
		if t.browser == target.browser && t.mayShareBan() { // the ban also removes a successor who has just joined
			t.mayEnd = true
		}
	}
}

// mayShareBan reports whether the ban of another person may refuse a tab.
func (t *tab) mayShareBan() bool {
	return !t.spared && (t.browserBan == refusesAll || t.browserBan == refusesGuests && t.login == "")
}

// isKnownAs reports whether the server has evidence that two tabs belong to one user.
func (t *tab) isKnownAs(other *tab) bool {
	return t.user == other.user && (t.browser == other.browser || t.login != "" && t.login == other.login)
}

// voterKey is equal for the tabs that must have only one vote together.
func (t *tab) voterKey() string {
	switch {
	case t.kind != view:
		return fmt.Sprintf("%p", t)
	case t.signsInLater:
		return t.browser.key
	}
	return cmp.Or(t.login, t.browser.key+t.id)
}

// hasMissedSignOut reports whether a page continues after its sign-out, or blames the link.
func (t *tab) hasMissedSignOut() bool {
	end := decode[object]([]byte(t.ended))
	return t.signedOut && (t.ended == "" || end["reason"] == "revoked" && end["signedOut"] != true)
}

// checkIdentity checks that a visit has the account of its join, whichever cookie its browser sends later.
func (v *verdict) checkIdentity(t *tab, m member) {
	if account := strings.TrimPrefix(string(m.User), "open:"); t.kind == view && account != t.login {
		v.report(t, "identity changed", "has joined with the account %q, and now has %q", t.login, account)
	}
}

// checkUser checks that the decisions about a user apply to all of its devices, and to no other user.
func (v *verdict) checkUser(t *tab, m member) {
	if target := t.banned.Load(); target != nil && !v.burst.unbanned && t.isKnownAs(target) {
		v.report(t, "ban evaded", "is in %s after the ban of %s", m.room, target.id)
	}
	if m.NearBan && m.room == waitingRoom && !t.mayBeBanned && !t.mayShareBan() {
		v.report(t, "foreign ban", "waits because of another user's ban")
	}
	if m.moderates() != (t.password != "") && !t.roleDecided {
		v.report(t, "foreign role", "moderates: %t", m.moderates())
	}
	v.checkForcedMute(t, m)
}

func (v *verdict) checkForcedMute(t *tab, m member) {
	if m.isForced() && !v.mayInherit(t, func(u *user) bool { return u.muteDecided }) {
		v.report(t, "foreign mute", "has another user's forced mute")
	}
	for _, other := range t.listTabs() {
		if o := v.room.find(other.id); !v.isAmbiguous(t) && o.isForced() && m.showsForcedMute() && !m.isForced() {
			v.report(t, "mute evaded", "lacks the forced mute of %s", other.id)
		}
	}
}
