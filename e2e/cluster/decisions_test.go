//go:build long && !race

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
)

var (
	faultSeed   = flag.Uint64("faults.seed", 1, "seed of TestDecisionsSurviveFaults")
	faultRounds = flag.Int("faults.rounds", 6, "number of faults in TestDecisionsSurviveFaults")
)

// round is one fault. Its rooms run on the victim, and have a participant there and one on the survivor.
type round struct {
	*testCluster
	victim, survivor *node
	db               *store.DB
	people           map[string][]*person // the expected roster, by room
}

// A decision prepares a room before the fault. It returns the step during the fault, and the check afterwards.
type decision func(r *round, room string) (decide, check func())

// TestDecisionsSurviveFaults kills, stops and isolates nodes of a cluster of five, and moderates their rooms meanwhile.
// All clients have one address, so each decision has its own room.
func TestDecisionsSurviveFaults(t *testing.T) {
	t.Parallel()
	c, random := newTestCluster(t), rand.New(rand.NewPCG(*faultSeed, 0))
	c.noMedia = true
	wall := &firewall{c: c, pids: map[string]int{}}
	for i := range 5 {
		name := fmt.Sprint("n", i)
		wall.register(c.add(name, wall.guard(name)...))
	}
	c.waitForCluster()
	db, err := store.Open(t.Context(), store.Config{URL: c.database, Key: "a key that all nodes share"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for i, n := range random.Perm(*faultRounds) {
		order, fault := random.Perm(len(c.nodes)), []string{"stop", "partition", "kill"}[n%3]
		r := &round{testCluster: c, victim: c.nodes[order[0]], survivor: c.nodes[order[1]], db: db, people: map[string][]*person{}}
		t.Logf("seed %d, round %d: %s %s", *faultSeed, i, fault, r.victim.name)
		var during, afterwards []func()
		for j, d := range []decision{(*round).ban, (*round).lock, (*round).deleteRoom, (*round).revoke, (*round).object, (*round).chat} {
			decide, check := d(r, r.openRoom(fmt.Sprintf("room-%d-%d", i, j)))
			during, afterwards = append(during, decide), append(afterwards, check)
		}
		repair := r.startFault(fault, wall)
		for _, j := range random.Perm(len(during)) {
			during[j]()
		}
		repair()
		c.waitForCluster()
		for room, people := range r.people {
			c.waitForRoster(time.Minute, room, names(people)...)
		}
		for _, check := range afterwards {
			check()
		}
	}
}

func (r *round) openRoom(prefix string) string {
	for i := range 200 {
		room := fmt.Sprint(prefix, "-", i)
		r.survivor.do(http.MethodPost, "rooms", map[string]any{"id": room, "keep": true})
		if r.owner(room) == r.victim {
			ahoy := dialect(r.TB, "ahoy")
			r.people[room] = []*person{r.enter(r.survivor, ahoy, room, "Near"), r.enter(r.victim, ahoy, room, "Far")}
			return room
		}
		r.survivor.do(http.MethodDelete, "rooms/"+room, nil)
	}
	r.Fatalf("no room was placed on %s", r.victim.name)
	return ""
}

// startFault returns when the rooms have failed over.
func (r *round) startFault(fault string, wall *firewall) (repair func()) {
	switch fault {
	case "stop":
		r.victim.signal(syscall.SIGSTOP)
		repair = func() { r.victim.signal(syscall.SIGCONT) }
	case "partition":
		wall.setCut(r.victim.name, allNodes)
		repair = func() { wall.setCut("", "") }
	case "kill":
		r.victim.signal(syscall.SIGKILL)
		for room, people := range r.people {
			r.people[room] = people[:1]
		}
		repair = func() {
			r.victim.extra = append(r.victim.extra, "DRAGOMAN_CLUSTER_SEEDS="+r.survivor.ports.Gossip)
			r.victim.start()
			wall.register(r.victim)
		}
	}
	for room := range r.people {
		r.within(time.Minute, room+" has failed over", func() bool {
			present := r.survivor.people(room)
			return slices.Contains(present, "Near") && !slices.Contains(present, "Far")
		})
	}
	return repair
}

func (r *round) join(n *node, room, name, secret string) error {
	o := driver.Options{Addr: n.ports.HTTP, Path: "/ahoy", Name: name}
	if secret != "" {
		o.Secrets = map[bridge.Role]string{bridge.Speaker: secret}
	}
	client := dialect(r.TB, "ahoy").New(o)
	r.Cleanup(client.Close)
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	return client.Join(ctx, room, bridge.Speaker)
}

func (r *round) expectRefusal(room, secret string, want bridge.Code) {
	for _, n := range r.nodes {
		err := r.join(n, room, "Newcomer", secret)
		if got, ok := errors.AsType[*driver.Refused](err); !ok || got.Code != dialect(r.TB, "ahoy").Refusals[want] {
			r.Errorf("joining %s on %s: %v, want %s", room, n.name, err, want)
		}
	}
}

func (r *round) ban(room string) (decide, check func()) {
	r.enter(r.survivor, dialect(r.TB, "ahoy"), room, "Guest")
	kick := map[string]any{"participant": r.survivor.id(room, "Guest"), "ban": true}
	decide = func() { r.survivor.do(http.MethodPost, "rooms/"+room+"/kick", kick) }
	return decide, func() { r.expectRefusal(room, "", bridge.Banned) }
}

func (r *round) lock(room string) (decide, check func()) {
	decide = func() { r.survivor.do(http.MethodPost, "rooms/"+room+"/lock", map[string]any{"on": true}) }
	return decide, func() { r.expectRefusal(room, "", bridge.RoomLocked) }
}

func (r *round) deleteRoom(room string) (decide, check func()) {
	decide = func() {
		r.survivor.do(http.MethodDelete, "rooms/"+room, nil)
		r.people[room] = nil
	}
	return decide, func() {
		r.until("the deleted room runs nowhere", func() bool {
			list := r.victim.list()
			return len(list) > 0 && !slices.ContainsFunc(list, func(n admin.Node) bool { return slices.Contains(n.Rooms, room) })
		})
	}
}

func (r *round) revoke(room string) (decide, check func()) {
	var link admin.Link
	if err := r.survivor.call(http.MethodPost, "rooms/"+room+"/links", admin.LinkRequest{}, &link); err != nil {
		r.Fatal(err)
	}
	if err := r.join(r.victim, room, "Holder", link.Key); err != nil {
		r.Fatal(err)
	}
	decide = func() { r.survivor.do(http.MethodPost, "rooms/"+room+"/links/revoke", link) }
	return decide, func() { r.expectRefusal(room, link.Key, bridge.WrongSecret) }
}

func (r *round) object(room string) (decide, check func()) {
	isStored := func(locked bool) bool {
		c, err := r.db.Checkpoints().Load(r.Context(), bridge.RoomID(room))
		return err == nil && c.Locked == locked && slices.ContainsFunc(c.Attendances, func(a bridge.Attendance) bool {
			return a.Visitor.Name == "Near" && a.Consent == bridge.ConsentNo
		})
	}
	decide = func() {
		r.survivor.do(http.MethodPost, "recorder", admin.StartRecording{Room: room, AudioOnly: true})
		r.until("the objection is stored", func() bool {
			r.say(r.people[room][0], bridge.ChatConsentNo)
			return isStored(false)
		})
	}
	return decide, func() {
		r.victim.do(http.MethodPost, "rooms/"+room+"/lock", map[string]any{"on": true}) // makes the merged room store its state
		r.until("the merged room has the objection", func() bool { return isStored(true) })
	}
}

func (r *round) chat(room string) (decide, check func()) {
	near := r.people[room][0]
	return func() { r.say(near, "during the fault") }, func() {
		people := append(r.people[room], r.enter(r.victim, near.d, room, "Late"))
		r.say(near, "afterwards")
		r.waitForEvent(people, driver.Sight{What: driver.Said, Who: near.Name, Text: "afterwards"})
		r.expectCount(r.people[room], driver.Sight{What: driver.Said, Who: near.Name, Text: "during the fault"}, 1)
	}
}
