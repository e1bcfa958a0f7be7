package walk

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/config"
)

// The moderators. The host is in every meeting.
const (
	host  = "host"
	chair = "chair"
)

// role is a person whom plans can name.
type role struct {
	id       string
	kind     kind
	password string
	patient  bool // lets countdowns run out

	account      string
	signsInLater bool // starts without its account
	atSchool     bool // shares browser and address with the other such person, one at a time
}

var roles = []role{
	{id: host, kind: view, password: moderatorPassword},
	{id: chair, kind: openTalk1, password: moderatorPassword},
	{id: "view1", kind: view},
	{id: "view2", kind: view, account: "dana", signsInLater: true},
	{id: "k3k1", kind: openTalk1},
	{id: "k3k2", kind: openTalk1, patient: true},
	{id: "opentalk1", kind: openTalk2},
	{id: "opentalk2", kind: openTalk2, patient: true},
	{id: "spreed1", kind: spreed},
	{id: "spreed2", kind: spreed},
	{id: "livekit1", kind: liveKit},
	{id: "livekit2", kind: liveKit},
	{id: "asn1", kind: asn},
	{id: "asn2", kind: asn},
	{id: "ahoy1", kind: ahoy},
	{id: "ahoy2", kind: ahoy},
	{id: "nkmedia1", kind: nkMedia},
	{id: "nkmedia2", kind: nkMedia},
	{id: "max1", kind: view, account: "max", atSchool: true},
	{id: "max2", kind: view, account: "max"},
	{id: "cleo", kind: view, account: "cleo", atSchool: true},
}

var apps = map[kind]func(*tab) app{
	view: newMeetingView, openTalk1: newOpenTalk, openTalk2: newOpenTalk, spreed: newSpreedPage,
	liveKit: newLiveKitApp, asn: newAsnApp, ahoy: newAhoyPage, nkMedia: newNkMediaApp, telephone: newPhone, whip: newEncoder,
}

// person is a user at one device.
type person struct {
	role
	route
	*user
	current      *tab
	prefersGuest bool // does not sign in for its next visit
	browserBan   browserBan
}

// walk plays one plan.
type walk struct {
	*site
	persons []*person
	room    roomState // the latest sample
	chat    []*chatLine
	serial  int              // of names and lines
	voters  map[string]*user // of the running polls, by voterKey
	strict  bool             // see withoutRefusals
	burst   burstState

	school         *browser // see role.atSchool
	schoolHadGuest bool     // one of its users has joined without an account
}

type burstState struct {
	number          int
	stopped, outage bool
	settings        settings // at its start

	// These may hold for a part of the burst.
	locked, chatOff bool
	// These may have been done by a moderator.
	configured, cleared, unbanned, regrouped bool
}

// play returns the first findings that outlast a burst. It must be called in a synctest bubble.
func play(t *testing.T, p plan, log *slog.Logger) []finding {
	w := startWalk(t, p, log)
	defer w.stop()
	// The last burst shows the effects of the server's timeouts.
	return w.playBursts(slices.Concat([]string{"wait 2s, admit-all"}, p.bursts(), []string{"wait 70s"})...)
}

// startWalk starts the site and the persons of a plan's first part.
func startWalk(t *testing.T, p plan, log *slog.Logger, edits ...func(*config.Config)) *walk {
	w := &walk{site: startSite(t, p, log, edits), voters: map[string]*user{}, strict: p.has(withoutRefusals), school: newBrowser()}
	for i, r := range roles {
		if r.id == host || p.has(r.id) {
			w.addPerson(i, r)
		}
	}
	return w
}

func (w *walk) stop() {
	for _, who := range w.persons {
		who.current.cancel()
	}
	w.close()
}

func (w *walk) playBursts(bursts ...string) []finding {
	for _, burst := range bursts {
		for text := range strings.SplitSeq(burst, ",") {
			w.log.Info("STEP " + text)
			w.take(strings.Fields(text))
		}
		if found := w.settle(); len(found) > 0 {
			return found
		}
		w.closeBurst()
	}
	return nil
}

func (w *walk) addPerson(number int, r role) {
	p := &person{role: r, route: route{site: w.site, address: net.IPv4(192, 0, 2, byte(1+number))}, user: w.findOrCreateUser(r), prefersGuest: r.signsInLater}
	p.slot.Store(int32(number))
	p.persons = append(p.persons, p)
	w.persons = append(w.persons, p)
	b := newBrowser()
	if r.atSchool {
		p.address, b = net.IPv4(192, 0, 2, 200), w.school
	}
	if w.findOccupant(p) == nil {
		if !p.prefersGuest {
			w.setLogin(b, p.account)
		}
		w.openTab(p, b)
		return
	}
	w.createTab(p, b).end("the computer is in use")
	p.current.excused = true
}

func (w *walk) openTab(p *person, b *browser) {
	t := w.createTab(p, b)
	w.schoolHadGuest = w.schoolHadGuest || p.usesSchool() && t.login == ""
	t.spawn(t.app.run)
}

func (w *walk) createTab(p *person, b *browser) *tab {
	t := newTab(context.Background(), p)
	t.browser, t.login = b, b.findLogin()
	t.expectations = expectations{opened: w.burst.number, facts: map[fact]*expectation{}, moved: true, disturbed: p.cuts.Load() > 0}
	if old := p.current; old != nil {
		t.mayEnd = old.mayEnd // a kick may still be on its way
	}
	t.app = apps[p.kind](t)
	p.current = t
	return t
}

// findTab returns a person's latest tab, or nil if the plan lacks that person.
func (w *walk) findTab(id string) *tab {
	for _, p := range w.persons {
		if p.id == id {
			return p.current
		}
	}
	return nil
}

// take starts a step, and does not wait for its effects.
func (w *walk) take(words []string) {
	if words[0] == "wait" {
		d, err := time.ParseDuration(words[1])
		w.must(err)
		pass(d)
		w.sample()
		return
	}
	i := slices.IndexFunc(verbs, func(v verb) bool { return v.name == words[0] && len(v.parameters) == len(words)-1 })
	if i < 0 {
		w.t.Fatalf("unknown step %q", words)
	}
	s := step{walk: w}
	for _, word := range words[1:] {
		number, err := strconv.Atoi(word)
		switch t := w.findTab(word); {
		case err == nil:
			s.number = number
		case t == nil:
			w.t.Fatalf("%s is not in the first part of the plan", word)
		case s.who == nil:
			s.who = t
		default:
			s.other = t
		}
	}
	verbs[i].take(s)
}

// forgetState treats all clients as newcomers. A node that stops during an outage has had the only copy of its state.
func (w *walk) forgetState() {
	for _, p := range w.persons {
		clear(p.current.facts)
		p.current.moved = true
		p.current.kicked.Store(false)
		p.roleDecided = p.roleDecided || p.id == chair // OpenTalk reconnects without its password
		p.current.locked(func() { clear(p.current.devices[:]) })
	}
	w.burst.configured, w.burst.unbanned = true, true
}

// settle repairs the site, and waits until the judge has no findings. The longest timeout that it must outlast is the
// 70 s after which the server moves OpenTalk's page.
func (w *walk) settle() (found []finding) {
	pass(2 * time.Second)
	if w.burst.stopped && w.burst.outage {
		w.forgetState()
	}
	w.repair()
	if w.burst.outage {
		pass(10 * time.Second) // the nodes store what they have held in memory
	}
	for slices.ContainsFunc(w.persons, func(p *person) bool { return p.cuts.Load() > 0 }) {
		pass(time.Second)
	}
	for _, seconds := range []time.Duration{2, 4, 8, 16, 16, 16, 16, 32, 32} {
		pass(seconds * time.Second)
		w.sample()
		found = w.judge()
		if len(found) == 0 {
			break
		}
	}
	return found
}
