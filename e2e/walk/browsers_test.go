package walk

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	// shortLoginLife is lobby.login_life in a plan that has withExpiry. It lasts for a few bursts.
	shortLoginLife = 30 * time.Second
	// maxJoinTime covers a delayed first join. The judge cannot know the account of a join during which the sign-in expires.
	maxJoinTime = 5 * time.Second
)

// browser is the storage of a browser profile. Except for key, only the walk's goroutine accesses it.
type browser struct {
	key     string // the attendance key
	cookie  string // it outlasts the sign-in by a day
	account string // of the cookie
	expires time.Time
}

func newBrowser() *browser { return &browser{key: rand.Text()} }

// findLogin returns the account that the lobby shows as signed in, or "".
func (b *browser) findLogin() string {
	if time.Now().Before(b.expires) {
		return b.account
	}
	return ""
}

// setLogin signs in, or signs out for an empty account. The lobby offers no sign-out after the expiry, so that cookie stays.
// No account has a right to the room.
func (w *walk) setLogin(b *browser, account string) {
	if b.findLogin() == account {
		return
	}
	method, form := http.MethodPost, fmt.Sprintf(`{"user": %q, "password": "any"}`, account)
	if account == "" {
		method, form = http.MethodDelete, ""
	}
	q, err := http.NewRequestWithContext(w.t.Context(), method, w.findNode(0).URL()+"/lobby/home/api/session", strings.NewReader(form))
	w.must(err)
	q.Header = http.Header{"Content-Type": {"application/json"}, "Cookie": {b.cookie}}
	client := http.Client{Transport: &http.Transport{DialContext: w.virtual.Outside.DialContext, DisableKeepAlives: true}}
	r, err := client.Do(q)
	w.must(err)
	defer r.Body.Close()
	cookie, err := http.ParseSetCookie(r.Header.Get("Set-Cookie"))
	if err != nil {
		w.t.Fatalf("%s session has set no cookie: %s", method, r.Status)
	}
	b.cookie, b.account, b.expires = "", "", time.Time{}
	if account != "" {
		b.cookie, b.account, b.expires = cookie.Name+"="+cookie.Value, account, time.Now().Add(w.loginLife)
	}
}

// isUp reports whether a user can sign in or out.
func (s *site) isUp() bool { return s.findNode(0) != nil && !s.store.down.Load() }

// awaitExpiry waits until a browser's sign-in has expired, unless that takes longer than limit.
func (w *walk) awaitExpiry(b *browser, limit time.Duration) {
	if left := time.Until(b.expires); left > 0 && left <= limit {
		pass(left)
		w.sample()
	}
}

// expireSignIns does not prolong a failure of the site, for which the clients' timeouts are too short.
func (s step) expireSignIns() {
	for _, p := range s.persons {
		if s.isUp() {
			s.awaitExpiry(p.current.browser, shortLoginLife)
		}
	}
}

// startVisit closes the person's tab and that of the browser's previous user, signs in or out if necessary, and joins.
func (w *walk) startVisit(p *person, b *browser, asGuest bool) {
	w.awaitExpiry(b, maxJoinTime)
	account := p.account
	if asGuest {
		account = ""
	}
	if b.findLogin() != account && !w.isUp() {
		return
	}
	if other := w.findOccupant(p); other != nil {
		other.mayEnd = true
		other.unload()
	}
	old := p.current
	isOpen := old.ctx.Err() == nil
	if isOpen {
		old.unload()
	}
	w.setLogin(b, account)
	w.openTab(p, b)
	p.current.spared = old.spared && isOpen && old.browser == b
}

// reload does not renew the person's expired sign-in, so the new visit is that of a guest.
func (s step) reload() {
	b := s.who.browser
	s.awaitExpiry(b, maxJoinTime)
	s.startVisit(s.who.person, b, s.who.prefersGuest || b.account == s.who.account && b.findLogin() == "")
}

// changeBrowser joins under the same name and address, but without the browser's storage.
func (s step) changeBrowser() {
	if !s.who.atSchool {
		s.startVisit(s.who.person, newBrowser(), s.who.prefersGuest)
	}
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

// switchUser gives the school's computer to its other user.
func (s step) switchUser(asGuest bool) {
	if i := slices.IndexFunc(s.persons, func(p *person) bool { return p.atSchool && p.current.ctx.Err() != nil }); i >= 0 {
		s.persons[i].prefersGuest = asGuest
		s.startVisit(s.persons[i], s.school, asGuest)
	}
}

// toggleSignIn lets a guest sign in or out, and join again.
func (s step) toggleSignIn() {
	if i := slices.IndexFunc(s.persons, func(p *person) bool { return p.signsInLater }); i >= 0 {
		p := s.persons[i]
		p.prefersGuest = !p.prefersGuest
		s.startVisit(p, p.current.browser, p.prefersGuest)
	}
}

// useOtherTab signs in or out in a second tab, while the visit continues in the first.
func (s step) useOtherTab() {
	t, account := s.who, s.who.account
	if account == "" || t.ctx.Err() != nil || t.opened == s.burst.number || !s.isUp() {
		return
	}
	if t.prefersGuest = t.browser.findLogin() != ""; t.prefersGuest {
		account, t.signedOut = "", t.login != ""
	}
	if t.signedOut {
		t.mayEnd, t.disturbed = true, true
		s.moveUser()
	}
	s.setLogin(t.browser, account)
	t.locked(func() { t.app.(*meetingView).cookie = t.browser.cookie })
}
