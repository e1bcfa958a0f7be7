package model

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/store/storetest"
)

func TestMain(m *testing.M) {
	flag.Parse()
	checks := max(10, bridgetest.Seeds(10)) // with -short, rapid runs a fifth of them
	defaults := map[string]string{"rapid.seed": "1", "rapid.checks": fmt.Sprint(checks), "rapid.steps": "80", "rapid.nofailfile": "true"}
	flag.Visit(func(f *flag.Flag) { delete(defaults, f.Name) })
	for name, value := range defaults {
		flag.Set(name, value)
	}
	os.Exit(m.Run())
}

func TestMeetings(t *testing.T) { checkMeetings(t, false) }

func checkMeetings(t *testing.T, pinned bool) {
	rapid.Check(t, func(rt *rapid.T) {
		url := storetest.URL(t)
		rapid.SyncTest(rt, func(t *rapid.T) {
			r := &run{model: newModel(), system: startSystem(t, url), pinned: pinned}
			if pinned {
				r.model.people = r.model.people[:3]
				r.model.people[0].address = 3
			}
			defer r.system.close()
			r.createRoom(t)
			t.Repeat(r.actions())
		})
	})
}

// TestRareMeetings repeats meetings that few seeds generate. A new draw must not apply to them; see run.pinned.
func TestRareMeetings(t *testing.T) {
	setFlag(t, "rapid.checks", "1")
	for name, seed := range map[string]string{
		"a participant that was revoked in a partition does not pass the lock": "110006",
		"a ban removes a guest's tab on a node that has hung":                  "580036",
		"a breakout assignment survives a failover to a waiting participant":   "120000",
	} {
		setFlag(t, "rapid.seed", seed)
		t.Run(name, func(t *testing.T) { checkMeetings(t, true) })
	}
}

// setFlag changes a flag until the test ends.
func setFlag(t *testing.T, name, value string) {
	was := flag.Lookup(name).Value.String()
	t.Cleanup(func() { flag.Set(name, was) })
	flag.Set(name, value)
}

// run applies each action to the model and to the cluster.
type run struct {
	model  *model
	system *system
	pinned bool // draw only the persons and steps for which the seeds of TestRareMeetings were found

	subject *person          // whom the current step concerns; may be nil
	before  map[string]state // the cluster's states after the previous step

	reachable func(*tab) bool // selects the connections on the moderator's side of a fault; nil without a fault
}

// actions returns the steps. Rapid prefers the names that sort first.
func (r *run) actions() map[string]func(*rapid.T) {
	all := map[string]func(*rapid.T){
		"":             r.compare,
		"1 join":       r.join,
		"2 reload":     r.reload,
		"3 issue":      r.issue,
		"4 admit":      r.admit,
		"5 second tab": r.secondTab,
		"6 object":     r.object,
		"7 record":     r.record,
		"8 fault":      r.inMeeting(r.fault),
		"breakout":     r.breakout,
		"expire":       r.expire,
		"kick or ban":  r.kick,
		"kill a node":  r.inMeeting(r.killNode),
		"leave":        r.leave,
		"lift bans":    r.liftBans,
		"lock":         r.inMeeting(r.lock),
		"mute":         r.mute,
		"promote":      r.promote,
		"re-create":    r.inMeeting(r.createRoom),
		"restart":      r.inMeeting(r.restart),
		"revoke":       r.inMeeting(r.revoke),
	}
	if !r.pinned {
		all["5 press Leave"], all["5 return"], all["absence"] = r.pressLeave, r.comeBack, r.waitOutAbsences
	}
	return all
}

// inMeeting skips a disruptive action while there is little to disrupt.
func (r *run) inMeeting(action func(*rapid.T)) func(*rapid.T) {
	return func(t *rapid.T) {
		if len(r.model.tabs) < 2 && !r.model.locked {
			t.Skip("there is no meeting")
		}
		action(t)
	}
}

func (r *run) compare(t *rapid.T) {
	got := r.system.states()
	r.checkBystanders(t, got)
	if want := r.model.states(); !reflect.DeepEqual(got, want) {
		t.Fatalf("the cluster differs from the model\n got %+v\nwant %+v", got, want)
	}
	r.subject, r.before = nil, got
	// The model does not know when exactly the cluster has noticed a failure, so no step runs close to a deadline.
	if at := r.model.displacedAt; !at.IsZero() && time.Since(at) > 4*time.Minute {
		time.Sleep(10 * time.Minute) // virtual time
		r.model.setLock(r.model.locked)
	}
	if r.model.hasAbsence(100 * time.Second) {
		r.waitOutAbsences(t)
	}
	r.passExpiries(5 * time.Second) // no credential expires in the middle of a step
}

// checkBystanders checks, without the model's rules, that a step on one person has changed nothing for another.
func (r *run) checkBystanders(t *rapid.T, after map[string]state) {
	if r.subject == nil {
		return
	}
	isSubject := func(id string) bool { return strings.HasPrefix(id, r.subject.name) }
	describe := func(s state) string {
		s.Hears = slices.DeleteFunc(slices.Clone(s.Hears), isSubject)
		return fmt.Sprintf("%+v", s)
	}
	for id, was := range r.before {
		if is, present := after[id]; !isSubject(id) && (!present || describe(is) != describe(was)) {
			t.Fatalf("a step on %s has changed %s from %+v to %+v (present: %t)", r.subject.name, id, was, is, present)
		}
	}
}

func (r *run) waitOutAbsences(t *rapid.T) {
	if !r.model.hasAbsence(0) {
		t.Skip("no admitted person is absent")
	}
	time.Sleep(2*time.Minute + failoverTime) // virtual time
	r.model.endAdmissions(r.model.people...)
}

// pickTab draws the connection whose person is the subject of the step.
func (r *run) pickTab(t *rapid.T, label string, match func(*tab) bool) *tab {
	o := pick(t, label, r.reachableTabs(), match)
	if r.reachable == nil {
		r.subject = o.person
	}
	return o
}

// passExpiries waits for the credentials that expire within the given time.
func (r *run) passExpiries(within time.Duration) {
	for _, c := range r.model.credentials {
		if at := r.system.issued[c].expires; !at.IsZero() && time.Until(at) <= within {
			time.Sleep(time.Until(at) + time.Millisecond) // virtual time
			c.expired = true
		}
	}
}

// pick draws one of the matching values, or skips the action.
func pick[T any](t *rapid.T, label string, all []T, match func(T) bool) T {
	all = slices.DeleteFunc(slices.Clone(all), func(v T) bool { return match != nil && !match(v) })
	if len(all) == 0 {
		t.Skip("there is no", label)
	}
	return all[len(all)-1-rapid.IntRange(0, len(all)-1).Draw(t, label+", counted from the latest")]
}

func (r *run) pickInside(t *rapid.T) *tab {
	return r.pickTab(t, "participant", func(o *tab) bool { return !o.waiting })
}

func (r *run) createRoom(t *rapid.T) {
	reserved := slices.ContainsFunc(r.model.credentials, func(c *credential) bool { return c.kind == code && !c.expired })
	creator := pick(t, "creator", []string{stranger, user, application, operator}, func(c string) bool {
		return !reserved || c == operator || c == application
	})
	r.model.createRoom(creator, rapid.Bool().Draw(t, "waiting room"))
	t.Log("the room is created by the", creator)
	r.system.createRoom(creator, r.model.waitingRoom)
}

func (r *run) issue(t *rapid.T) {
	in := r.model.creator
	kind := pick(t, "kind", []string{token, pin, streamKey, moderatorLink, code, link}, func(kind string) bool {
		return (kind != code || in == application) && (kind != link && kind != moderatorLink || in != stranger)
	})
	c := &credential{kind: kind, issuedIn: in}
	r.model.credentials = append(r.model.credentials, c)
	r.system.issue(c, rapid.Bool().Draw(t, "expires soon"))
}

func (r *run) revoke(t *rapid.T) {
	c := pick(t, "credential", r.model.credentials, (*credential).canRevoke)
	c.revoked = true
	before := slices.Clone(r.model.tabs)
	r.model.remove(func(o *tab) bool { return o.credential == c })
	for _, o := range before {
		if o.credential == c {
			r.model.dropPrivileges(o.person)
		}
	}
	r.system.revoke(c)
}

func (r *run) expire(*rapid.T) { r.passExpiries(shortLife) }

func (r *run) join(t *rapid.T) {
	p, anyCredential := pick(t, "person", r.model.people, nil), rapid.Bool().Draw(t, "any credential")
	r.joinAs(t, p, pick(t, "credential", r.model.credentials, func(c *credential) bool {
		// In a room without invitations, a code is only a password.
		return r.model.opens(c, p) && !c.revoked || anyCredential && c.kind != code
	}))
}

func (r *run) joinAs(t *rapid.T, p *person, c *credential) {
	if r.model.needsExclusivePrivileges(p, c) {
		t.Log("the model cannot predict this join")
		return
	}
	t.Logf("%s joins by %+v", p.name, *c)
	at := rapid.IntRange(0, nodes-1).Draw(t, "node")
	if r.reachable != nil {
		at = slices.Index(r.system.nodes, r.system.moderator.node)
	}
	session, node, err := r.system.join(p, c, at)
	switch joined := r.model.join(p, c); {
	case joined == nil && err == nil:
		t.Fatalf("%s was admitted", p.name)
	case joined != nil && err != nil, bridge.CodeOf(err) == bridge.Unavailable, bridge.CodeOf(err) == bridge.Internal:
		t.Fatalf("%s was refused: %v", p.name, err)
	case joined != nil:
		r.system.clients[joined.id] = newClient(session, node)
	}
}

func (r *run) closeTab(t *rapid.T) *tab {
	o := r.pickTab(t, "connection", nil)
	r.model.remove(func(x *tab) bool { return x == o })
	r.system.leave(o.id)
	return o
}

func (r *run) leave(t *rapid.T) { r.closeTab(t) }

func (r *run) pressLeave(t *rapid.T) {
	o := r.pickTab(t, "connection", nil)
	r.model.remove(func(x *tab) bool { return x == o })
	r.model.endAdmissions(o.person)
	if o.recognizable() {
		o.displaced = 0
	}
	r.system.clients[o.id].EndAdmission(t.Context(), bridge.EndAdmission{})
	r.system.leave(o.id)
}

// comeBack joins as a connection that has ended.
func (r *run) comeBack(t *rapid.T) {
	o := pick(t, "ended connection", r.model.ended, nil)
	r.subject = o.person
	r.joinAs(t, o.person, o.credential)
}

func (r *run) reload(t *rapid.T) {
	o := r.closeTab(t)
	r.joinAs(t, o.person, o.credential)
}

func (r *run) secondTab(t *rapid.T) {
	o := r.pickTab(t, "connection", nil)
	r.joinAs(t, o.person, o.credential)
}

func (r *run) admit(t *rapid.T) {
	o := r.pickTab(t, "waiting participant", func(o *tab) bool { return o.waiting })
	r.model.grant(o, func(o *tab, p *privileges) { o.waiting, p.admitted = false, true })
	r.system.moderate(bridge.Admit{Target: r.system.id(o), OK: true})
}

func (r *run) promote(t *rapid.T) {
	o := r.pickInside(t)
	r.model.grant(o, func(o *tab, p *privileges) { o.moderator, p.promoted = true, true })
	r.system.moderate(bridge.SetRole{Target: r.system.id(o), Role: bridge.Moderator})
}

func (r *run) mute(t *rapid.T) {
	o := r.pickInside(t)
	o.muted = !o.muted
	r.system.moderate(bridge.Mute{Targets: []bridge.ParticipantID{r.system.id(o)}, Force: o.muted, Off: !o.muted})
}

func (r *run) kick(t *rapid.T) {
	o := r.pickTab(t, "connection", nil)
	ban := rapid.Bool().Draw(t, "ban")
	o.banned = o.banned || ban
	r.model.remove(func(x *tab) bool { return x == o || ban && x.person == o.person })
	r.model.dropPrivileges(o.person)
	r.system.moderate(bridge.Kick{Target: r.system.id(o), Ban: ban})
}

func (r *run) liftBans(*rapid.T) {
	for _, p := range r.model.people {
		p.banned = false
	}
	r.system.moderate(bridge.LiftBans{})
}

func (r *run) lock(*rapid.T) {
	if !r.model.locked && r.model.hasAbsence(15*time.Second) {
		time.Sleep(20 * time.Second) // virtual time
		for _, had := range r.model.absences(r.model.people...) {
			had.lockedOut = true
		}
	}
	r.model.setLock(!r.model.locked)
	r.system.moderate(bridge.Lock{On: r.model.locked})
}

func (r *run) record(*rapid.T) {
	r.model.recording = !r.model.recording
	r.system.record(r.model.recording)
}

func (r *run) object(t *rapid.T) {
	o, answer := r.pickInside(t), bridge.ConsentYes
	if o.objects = !o.objects || !o.recognizable(); o.objects {
		answer = bridge.ConsentNo
	}
	r.system.must(r.system.clients[o.id].Do(t.Context(), bridge.SetConsent{Consent: answer}))
}

// breakout replaces the groups by one with some of the persons who are connected.
func (r *run) breakout(t *rapid.T) {
	var group bridge.GroupPlan
	for _, p := range r.model.people {
		p.inGroup = false
		chosen := rapid.Bool().Draw(t, p.name)
		for _, o := range r.model.tabs {
			if o.person == p && chosen {
				p.inGroup, group.Members = true, append(group.Members, r.system.id(o))
			}
		}
	}
	r.system.moderate(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{group}})
}

// killNode replaces a node other than that of the moderator and the recorder.
func (r *run) killNode(t *rapid.T) {
	i := rapid.IntRange(1, nodes-1).Draw(t, "node")
	r.model.disconnect(func(o *tab) bool { return r.system.clients[o.id].node == r.system.nodes[i] })
	r.system.replaceNode(i)
}

func (r *run) restart(*rapid.T) {
	r.model.recording = false
	r.model.disconnect(func(*tab) bool { return true })
	r.system.restart()
}
