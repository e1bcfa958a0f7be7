package walk

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// finding is a broken rule. Shrinking keeps the rule and the kind of client.
type finding struct{ rule, detail string }

type verdict struct {
	*walk
	found []finding
}

func (v *verdict) report(t *tab, rule, format string, args ...any) {
	detail := fmt.Sprintf("after burst %d, %s ", v.burst.number, t.id) + fmt.Sprintf(format, args...)
	v.found = append(v.found, finding{fmt.Sprintf("%s (%s)", rule, t.kind), detail})
}

func (w *walk) judge() []finding {
	if w.room.err != nil {
		return []finding{{"no room", w.room.err.Error()}}
	}
	synctest.Wait()
	v := &verdict{walk: w}
	for _, p := range w.persons {
		p.current.mu.Lock()
		defer p.current.mu.Unlock()
		v.checkPresence(p.current)
	}
	if len(v.found) > 0 {
		return v.found
	}
	for _, p := range w.persons {
		if t, m := p.current, w.room.find(p.id); t.ended == "" {
			v.checkIdentity(t, m)
			v.checkFacts(t, m)
			v.checkOwnView(t, m)
			v.checkPeople(t, m)
			v.checkPoll(t, m)
			v.checkScreen(t, m)
			v.checkHistory(t, m)
			v.checkDevices(t, m)
			v.checkUser(t, m)
			v.checkPage(t, m)
		}
	}
	v.checkSettings()
	for _, l := range w.chat {
		v.checkClearing(l)
		v.checkLine(l)
	}
	return v.found
}

func (v *verdict) checkSettings() {
	want, now := v.burst.settings, v.room.settings()
	if v.mayHaveBeenEmpty() { // a lock ends when the last participant leaves
		want.Locked = want.Locked && now.Locked
	}
	if now != want && !v.burst.configured && v.burst.number > 0 {
		v.report(v.findTab(host), "settings changed", "had set %+v, and now has %+v", v.burst.settings, now)
	}
}

// mayHaveBeenEmpty reports whether the host has reloaded in this burst, and no client has stayed inside on one connection.
func (v *verdict) mayHaveBeenEmpty() bool {
	stayed := func(p *person) bool {
		t := p.current
		return t.opened < v.burst.number && t.ended == "" && t.startRoom != waitingRoom && t.joins == t.startJoins
	}
	return v.findTab(host).opened == v.burst.number && !slices.ContainsFunc(v.persons, stayed)
}

func (v *verdict) checkPresence(t *tab) {
	all := v.room.findAll(t.id)
	switch {
	case t.ended != "" && !v.mayBeOut(t):
		v.checkDrop(t)
	case t.ended != "" && len(all) > 0, len(all) > 1:
		v.report(t, "ghost", "has left, but is still in %s", all[0].room)
	case t.hasMissedSignOut():
		v.report(t, "sign-out", "has not learned that its sign-in has ended; its end: %q", t.ended)
	case t.ended != "":
	case t.kicked.Load():
		v.report(t, "kick undone", "has not learned of its kick, or of the meeting's end")
	case len(all) == 0:
		v.report(t, "absent", "is in no room, and was not told; online: %t", t.online)
	case all[0].Away, t.moving, !t.online && all[0].room != waitingRoom:
		v.report(t, "not back", "has not returned to %s", all[0].room)
	case t.namesDue > 0 && t.name != all[0].Name:
		v.report(t, "not back", "has yet to send its name")
	}
}

// checkDrop judges a tab that has ended without a step or a fault that explains it.
func (v *verdict) checkDrop(t *tab) {
	switch {
	case !strings.Contains(t.ended, "banned"):
		v.report(t, "dropped", "is out of the meeting: %s", t.ended)
	case !t.mayShareBan():
		v.report(t, "shut out", "is refused because of another person's ban; inside at that time: %t", t.spared)
	}
}

func (v *verdict) mayBeOut(t *tab) bool {
	lostConnection := t.disturbed || v.burst.stopped
	mayBeRefused := t.mayBeBanned || v.burst.locked
	failedToJoin := t.opened == v.burst.number && t.joins == 0 && (lostConnection || v.burst.outage || mayBeRefused)
	cannotReturn := lostConnection && !t.kind.can(reconnecting) || v.burst.stopped && !t.kind.can(outlastingNode)
	lockedOut := lostConnection && v.burst.locked && (t.startRoom == waitingRoom || t.sentBack) // only an admission passes a lock
	mayBeNewcomer := v.burst.stopped && v.burst.outage && (t.kind == openTalk1 || t.kind == openTalk2)
	lockedOut = lockedOut || mayBeNewcomer && v.burst.locked
	return t.excused || t.mayEnd || lockedOut || failedToJoin || cannotReturn
}

func (v *verdict) checkFacts(t *tab, m member) {
	for _, f := range []fact{roomFact, nameFact, handFact, screenFact, roleFact, muteFact} {
		want := t.facts[f]
		got, isKnown := m.facts()[f]
		mayFall := f == handFact && got == handDown && t.joins > t.startJoins && !t.kind.can(keepingHand)
		if isKnown && want != nil && want.binding && want.value != got && !mayFall && !v.mayInheritLate(t, f, got) {
			v.report(t, string(f)+" changed", "had the %s %q, and now has %q", f, want.value, got)
		}
	}
}

func (v *verdict) checkOwnView(t *tab, m member) {
	showsOwnHand := m.room != waitingRoom && (t.kind == view || t.kind == liveKit)
	if showsOwnHand && t.hand == m.Hand.IsZero() {
		v.report(t, "own hand", "shows its hand as raised: %t, but it is %s", t.hand, m.facts()[handFact])
	}
	if t.flicker != "" {
		v.report(t, "name flickered", "has shown %s without a name", t.flicker)
	}
}

func (v *verdict) checkScreen(t *tab, m member) {
	want := !v.room.main().ScreensLimited || m.moderates()
	if !v.mayInherit(t, func(u *user) bool { return u.screenDecided }) && m.presents() != want {
		v.report(t, "screen limit", "may share: %t, but screens are limited: %t", m.presents(), v.room.main().ScreensLimited)
	}
}

// screenSuffixes has the clients that list a screen as a participant.
var screenSuffixes = map[kind]string{ahoy: " (screen)", nkMedia: ""}

// hasSecondEntry reports whether such a client lists the member beside its screen. NkMEDIA has one entry for each stream.
func (m member) hasSecondEntry(k kind) bool {
	hasCameraStream := m.devices[microphone] != bridge.Absent || m.devices[camera] != bridge.Absent
	return !m.screenID.IsZero() && (k != nkMedia || hasCameraStream)
}

func (v *verdict) checkPeople(t *tab, self member) {
	got, want := map[place][]string{}, map[place][]string{}
	for id, e := range t.people {
		if t.kind == openTalk2 {
			e.audible = t.app.(*openTalk).hears(id)
		}
		isNotice := e.name == notice.ServerName || strings.Count(e.name, " ") > 1
		if t.online && !isNotice {
			got[e.place] = append(got[e.place], e.describeFor(t.kind))
		}
	}
	for _, m := range v.room.members {
		e := entry{m.Name, placeFor(t, self, m), !m.Hand.IsZero(), m.devices[microphone] == bridge.Live, m.presents()}
		want[e.place] = append(want[e.place], e.describeFor(t.kind))
		if suffix, listed := screenSuffixes[t.kind]; listed && m.hasSecondEntry(t.kind) {
			want[e.place] = append(want[e.place], m.Name+suffix)
		}
	}
	for _, where := range []place{here, elsewhere, waiting} {
		slices.Sort(got[where])
		slices.Sort(want[where])
		if !slices.Equal(got[where], want[where]) {
			v.report(t, "list "+string(where), "in %s shows %q, but the room has %q", self.room, got[where], want[where])
		}
	}
}

// placeFor returns where a tab must list a member, or "" if it must not.
func placeFor(t *tab, self, m member) place {
	switch {
	case m.ID == self.ID, self.room == waitingRoom:
		return ""
	case m.room == self.room:
		return here
	case m.room == waitingRoom && self.moderates() && t.kind.can(listingOthers):
		return waiting
	case t.kind == view && !self.moderates():
		return ""
	case m.room != waitingRoom && t.kind.can(listingOthers):
		return elsewhere
	}
	return ""
}

func (e entry) describeFor(k kind) string {
	text := e.name
	if e.place == here && e.hand && k.can(showingHands) {
		text += "+hand"
	}
	if e.place == here && e.audible && k.can(showingMutes) {
		text += "+audio"
	}
	if e.place == here && e.presents && (k == view || k == openTalk1) {
		text += "+presenter"
	}
	return text
}

func (v *verdict) checkPoll(t *tab, self member) {
	poll := v.room.polls[self.room]
	switch {
	case !t.online || !t.kind.can(listingOthers):
	case (poll == nil) != (t.poll == ""):
		v.report(t, "poll", "shows the poll %q, but the room has %+v", t.poll, poll)
	case poll == nil:
	case poll.Voters > len(v.voters):
		v.report(t, "votes", "has a poll with %d votes of %d voters", poll.Voters, len(v.voters))
	case poll.Voters > 0 && !slices.Equal(t.counts, poll.Counts):
		v.report(t, "votes", "shows the result %v, but the room has %v", t.counts, poll.Counts)
	}
}

// checkPage checks the state that only the meeting view keeps.
func (v *verdict) checkPage(t *tab, self member) {
	page, ok := t.app.(*meetingView)
	if !ok {
		return
	}
	if want := v.room.settings(); self.room == mainRoom && page.settings != want {
		v.report(t, "settings", "shows %+v, but the room has %+v", page.settings, want)
	}
	hasVoted := func(u *user) bool { return slices.Contains(slices.Collect(maps.Values(v.voters)), u) }
	if t.online && t.poll != "" && page.votedIn == t.poll && !v.mayInherit(t, hasVoted) {
		v.report(t, "foreign vote", "is told that it has voted")
	}
	if v.strict && t.id == host && page.refusal != "" {
		v.report(t, "refused", "has received %s", page.refusal)
	}
}
