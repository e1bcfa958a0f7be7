package walk

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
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

// signIn returns the cookie of a new sign-in. No account has a right to the room.
func (w *walk) signIn(account string) string {
	client := http.Client{Transport: &http.Transport{DialContext: w.virtual.Outside.DialContext, DisableKeepAlives: true}}
	form := fmt.Sprintf(`{"user": %q, "password": "any"}`, account)
	r, err := client.Post(w.findNode(0).URL()+"/lobby/home/api/session", "application/json", strings.NewReader(form))
	w.must(err)
	defer r.Body.Close()
	cookie, err := http.ParseSetCookie(r.Header.Get("Set-Cookie"))
	w.must(err)
	return cookie.Name + "=" + cookie.Value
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

// findOccupant returns the open tab of another person on p's browser, or nil.
func (w *walk) findOccupant(p *person) *tab {
	for _, o := range w.persons {
		if o != p && o.atSchool && p.atSchool && o.current.ctx.Err() == nil {
			return o.current
		}
	}
	return nil
}

// changeBrowser joins under the same name and address, but without the browser's storage.
func (s step) changeBrowser() {
	if !s.who.atSchool {
		s.replaceTab(rand.Text())
	}
}

// switchUser gives the school's computer to its other user.
func (s step) switchUser() {
	if i := slices.IndexFunc(s.persons, func(p *person) bool { return p.atSchool && p.current.ctx.Err() != nil }); i >= 0 {
		s.who = s.persons[i].current
		s.replaceTab(s.who.browser)
	}
}

// toggleSignIn lets a guest sign in or out, and join again.
func (s step) toggleSignIn() {
	if i := slices.IndexFunc(s.persons, func(p *person) bool { return p.signsInLater }); i >= 0 {
		s.who = s.persons[i].current
		s.who.signedIn = !s.who.signedIn
		s.replaceTab(s.who.browser)
	}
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
		return t.browser
	}
	return cmp.Or(t.login, t.browser)
}

// checkUser checks that the decisions about a user apply to all of its devices, and to no other user.
func (v *verdict) checkUser(t *tab, m member) {
	if target := t.banned.Load(); target != nil && !v.burst.unbanned && t.isKnownAs(target) {
		v.report(t, "ban evaded", "is in %s after the ban of %s", m.room, target.id)
	}
	if m.NearBan && m.room == waitingRoom && !t.mayBeBanned {
		v.report(t, "foreign ban", "waits because of another user's ban")
	}
	if m.isForced() && !t.muteDecided {
		v.report(t, "foreign mute", "has another user's forced mute")
	}
	if m.moderates() != (t.password != "") && !t.roleDecided {
		v.report(t, "foreign role", "moderates: %t", m.moderates())
	}
	for _, other := range t.listTabs() {
		if o := v.room.find(other.id); o.isForced() && m.showsForcedMute() && !m.isForced() {
			v.report(t, "mute evaded", "lacks the forced mute of %s", other.id)
		}
	}
}
