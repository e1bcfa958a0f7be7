package cluster_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

const (
	overloadTime = 20 * time.Second
	// recoveryTime covers the last call that hangs, its late commit, and the next attempt.
	recoveryTime = 35 * time.Second
)

// overload is a room with a waiting room on the first of three nodes, whose database times out. All nodes have guests.
type overload struct {
	*testCluster
	random  *rand.Rand // of the test's goroutine
	store   *bridgetest.Checkpoints
	stores  []*bridgetest.OverloadedCheckpoints // by node
	crashes []context.CancelFunc                // by node
	start   time.Time                           // of the burst and the timeouts
	room    bridge.RoomID
	host    *attendee
	guests  []*attendee

	wasSplit bool
	crashed  [3]time.Time // by node
}

type attendee struct {
	*bridge.Session
	node    int
	request bridge.JoinRequest
	script  []string // see standing.decide
	done    int      // the number of acknowledged decisions; the next one may or may not apply
	log     string
}

// standing is the treatment of a guest who joins again.
type standing struct{ banned, admitted, objects, muted bool }

// decide returns the command with the given name, and updates s to its result.
func (s *standing) decide(name string, id bridge.ParticipantID) bridge.Command {
	switch name {
	case "admit":
		s.admitted = true
		return bridge.Admit{Target: id, OK: true}
	case "ban", "kick":
		s.admitted, s.banned = false, name == "ban"
		return bridge.Kick{Target: id, Ban: s.banned}
	case "send back":
		s.admitted = false
		return bridge.SendToWaiting{Target: id}
	case "object":
		s.objects = true
		return bridge.SetConsent{Consent: bridge.ConsentNo}
	case "consent":
		s.objects = false
		return bridge.SetConsent{Consent: bridge.ConsentYes}
	case "mute", "unmute":
		s.muted = name == "mute"
		return bridge.Mute{Targets: []bridge.ParticipantID{id}, Track: bridge.Audio, Force: s.muted, Off: !s.muted}
	case "leave":
		s.admitted = false
		return bridge.EndAdmission{}
	}
	return bridge.Enter{}
}

var overloadScripts = [][]string{
	{"admit"},
	{"ban"},
	{"admit", "enter"},
	{"admit", "enter", "ban"},
	{"admit", "enter", "kick"},
	{"admit", "enter", "send back"},
	{"admit", "enter", "object"},
	{"admit", "enter", "object", "consent"},
	{"admit", "enter", "mute"},
	{"admit", "enter", "mute", "unmute"},
	{"admit", "enter", "leave"},
	{"admit", "enter", "leave", "reload"},
	{"admit", "enter", "leave", "reload", "admit"},
	{"admit", "enter", "reload", "leave"},
	{"admit", "enter", "mute", "object", "reload"},
	{"admit", "enter", "mute", "object", "leave"},
}

var overloadFaults = []struct {
	name  string
	cause func(*overload)
}{
	{"none", func(*overload) {}},
	{"owner crashes", func(o *overload) { o.crash(0) }},
	{"edge crashes", func(o *overload) { o.crash(1) }},
	{"successor crashes", func(o *overload) {
		o.crash(0)
		o.pause(8 * time.Second)
		o.crash(append(o.listOwners(), 1)[0])
	}},
	{"owner drains", func(o *overload) { o.must(o.Nodes[0].Drain(o.t.Context(), true)) }},
	{"links reset", func(o *overload) { o.Net.Reset() }},
	{"owner is cut off", func(o *overload) { o.cutOff(0) }},
	{"edge is cut off", func(o *overload) { o.cutOff(1) }},
}

// Each acknowledged decision applies when the database has recovered, both in the running room and after a crash of all nodes.
// A seed fixes the plan and the timeouts, but not the order of goroutines, so repeat a failed one with -count.
func TestDatabaseTimeoutsDuringABurst(t *testing.T) {
	for i, fault := range overloadFaults {
		for seed := range bridgetest.Seeds(2) {
			t.Run(fmt.Sprint(fault.name, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					o := newOverload(t, uint64(seed)<<8|uint64(i))
					defer o.Close()
					o.fillRoom()
					o.playBurst(fault.cause)
					owner := o.expectSettled()
					o.checkRestored()
					o.checkRunning(owner)
				})
			})
		}
	}
}

func newOverload(t *testing.T, seed uint64) *overload {
	o := &overload{random: rand.New(rand.NewPCG(seed, 0)), store: &bridgetest.Checkpoints{}, start: time.Now().Add(10 * time.Second)}
	nodes, err := clustertest.NewCluster(3, nil, func() bridge.LocalConfig { return o.connectStore(o.store, o.start) })
	o.testCluster = &testCluster{Cluster: nodes, t: t}
	o.must(err)
	return o
}

// connectStore configures the next node. From the given time on, none, some or all of its calls are slow or time out.
func (o *overload) connectStore(store bridge.Checkpoints, from time.Time) bridge.LocalConfig {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(o.random.Uint64(), 0))
	share := []float64{0, 0.3, 0.7, 1, 1}[random.IntN(5)]
	life, crash := context.WithCancel(context.Background())
	own := &bridgetest.OverloadedCheckpoints{Checkpoints: store, Life: life, Plan: func(bool) (bridgetest.Outcome, time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		if since := time.Since(from); since < 0 || since > overloadTime || random.Float64() >= share {
			return bridgetest.Succeeds, 0
		}
		return bridgetest.Outcome(random.IntN(int(bridgetest.CommitsLate) + 1)), 15 * time.Second >> random.IntN(7)
	}}
	o.stores, o.crashes = append(o.stores, own), append(o.crashes, crash)
	return bridge.LocalConfig{Media: &bridgetest.Media{}, Checkpoints: own}
}

func (o *overload) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *overload) pause(most time.Duration) {
	time.Sleep(time.Duration(o.random.Int64N(int64(most)))) // virtual time
}

func (o *overload) crash(node int) {
	o.crashed[node] = time.Now()
	o.t.Logf("node %d crashes after %s", node, time.Since(o.start))
	o.crashes[node]()
	o.Kill(o.Nodes[node])
}

func (o *overload) hasCrashed(node int) bool { return o.stores[node].Life.Err() != nil }

func (o *overload) cutOff(node int) {
	o.wasSplit = true
	o.isolate(o.Nodes[node])
	o.pause(15 * time.Second)
	o.Net.Heal()
}

func (o *overload) listOwners() (nodes []int) {
	for i, n := range o.Nodes {
		if slices.Contains(n.Local.Rooms(), o.room) {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

func (o *overload) attend(node int, req bridge.JoinRequest) *attendee {
	req.Room, req.Key = o.room, bridge.Secret(req.Name)
	s, err := o.Nodes[node].Join(o.t.Context(), req)
	o.must(err)
	return &attendee{Session: s, node: node, request: req}
}

func (o *overload) fillRoom() {
	o.must(o.Settle(time.Until(o.start)))
	o.room = o.roomOf(o.Nodes[0])
	spec := &bridge.Spec{Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}}
	o.host = o.attend(o.random.IntN(3), bridge.JoinRequest{Create: spec, Name: "Host", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
	scripts := overloadScripts
	if o.random.IntN(4) == 0 { // more departures than the 20 that a room always stores
		scripts = [][]string{{"admit", "enter", "leave"}}
	}
	for i := range 33 {
		g := o.attend(i%3, bridge.JoinRequest{Name: fmt.Sprint("Guest ", i), Kind: bridge.Guest})
		g.script = scripts[o.random.IntN(len(scripts))]
		if i < len(o.Nodes) { // keeps a copy of the room on each node
			g.script = []string{"admit", "enter"}
		}
		o.guests = append(o.guests, g)
	}
}

func (o *overload) playBurst(fault func(*overload)) {
	time.Sleep(time.Until(o.start)) // virtual time
	var tasks sync.WaitGroup
	for _, g := range o.guests {
		random := rand.New(rand.NewPCG(o.random.Uint64(), 0))
		tasks.Go(func() { o.playScript(g, random) })
	}
	o.pause(6 * time.Second)
	o.t.Logf("the host is on node %d; the fault starts after %s", o.host.node, time.Since(o.start))
	fault(o)
	tasks.Wait()
	time.Sleep(time.Until(o.start.Add(overloadTime + recoveryTime))) // virtual time
}

// playScript stops at the first command that fails.
func (o *overload) playScript(g *attendee, random *rand.Rand) {
	for _, name := range g.script {
		time.Sleep(time.Duration(random.Int64N(int64(time.Second)))) // virtual time
		sent := time.Since(o.start)
		sender, err := o.playStep(g, name)
		g.log += fmt.Sprintf("\n%s from %.3f to %.3f s: %v", name, sent.Seconds(), time.Since(o.start).Seconds(), err)
		if err != nil || o.hasCrashed(sender.node) {
			return
		}
		if g.done++; name == "leave" {
			_ = g.Leave(o.t.Context(), bridge.ByWish) // its node may crash
		}
	}
}

func (o *overload) playStep(g *attendee, name string) (sender *attendee, err error) {
	ctx := o.t.Context()
	if name == "reload" {
		_ = g.Leave(ctx, bridge.ByLoss) // it may have left already
		s, err := o.Nodes[g.node].Join(ctx, g.request)
		if bridge.CodeOf(err) == bridge.Unavailable { // the node drains or has crashed
			g.node = 2
			s, err = o.Nodes[g.node].Join(ctx, g.request)
		}
		g.Session = cmp.Or(s, g.Session)
		return g, err
	}
	sender, command := g, new(standing).decide(name, g.At.Self.ID)
	if bridge.IsSeriesCommand(command) {
		sender = o.host
	}
	var series bridge.Series
	return sender, errors.Join(sender.Do(series.Bind(ctx), command), series.Wait())
}

// expectSettled returns the room's only owner.
func (o *overload) expectSettled() *clustertest.Node {
	before := o.store.Writes.Load()
	time.Sleep(5 * time.Second) // virtual time
	owners, writes := o.listOwners(), o.store.Writes.Load()-before
	if len(owners) != 1 || writes != 0 {
		o.t.Fatalf("the room has not settled: it runs on the nodes %v, and was written %d more times", owners, writes)
	}
	return o.Nodes[owners[0]]
}

// checkRestored opens a copy of the stored room on a new node, whose database times out too.
func (o *overload) checkRestored() {
	ctx, store := o.t.Context(), &bridgetest.Checkpoints{}
	rec, _ := o.store.Read(ctx, o.room)
	rec.Epoch = 0
	_, err := store.Replace(ctx, o.room, rec, time.Time{})
	o.must(err)
	rooms := bridge.NewLocal(o.connectStore(store, time.Now()))
	defer rooms.Close(ctx)
	for _, err = rooms.Join(ctx, o.host.request); bridge.CodeOf(err) == bridge.Unavailable; {
		_, err = rooms.Join(ctx, o.host.request)
	}
	o.must(err)
	for _, g := range o.guests {
		o.checkStanding("restored", rooms, g)
	}
}

func (o *overload) checkRunning(owner *clustertest.Node) {
	for _, g := range o.guests {
		stays := !slices.Contains([]string{"leave", "kick", "ban"}, g.script[len(g.script)-1])
		if _, err := g.Drain(o.t.Context()); err != nil && stays && g.done == len(g.script) && !o.hasCrashed(g.node) {
			o.t.Errorf("the room has disconnected a guest of node %d: %v%s", g.node, err, g.log)
		}
		mayFail := o.wasSplit || o.hasCrashed(g.node) || o.hasCrashed(o.host.node)
		if g.done < len(g.script) && !mayFail {
			o.t.Errorf("the room has refused a command for a guest of node %d%s", g.node, g.log)
		}
		_ = g.Leave(o.t.Context(), bridge.ByLoss) // it may have left already
		o.checkStanding("running", owner.Local, g)
	}
}

func (o *overload) checkStanding(room string, rooms *bridge.Local, g *attendee) {
	s, err := rooms.Join(o.t.Context(), g.request)
	got := standing{banned: bridge.CodeOf(err) == bridge.Banned}
	if !got.banned {
		o.must(err)
		got = standing{admitted: !s.At.Waiting, objects: s.At.Self.Consent == bridge.ConsentNo}
		state, _, err := rooms.ClaimMembers(o.t.Context(), o.room, nil, nil, nil, nil) // a waiting guest cannot see its mute
		o.must(err)
		got.muted = slices.ContainsFunc(state.Settings.Attendances, func(a bridge.Attendance) bool { return a.Visitor.ID == s.At.Self.ID && a.Mutes != 0 })
	}
	var want standing
	for _, name := range g.script[:g.done] {
		want.decide(name, g.At.Self.ID)
	}
	possible := want
	if g.done < len(g.script) {
		possible.decide(g.script[g.done], g.At.Self.ID)
	}
	if o.hasCrashed(g.node) && g.At.Waiting && o.crashed[g.node].Sub(g.At.Self.Joined) < time.Second {
		possible.admitted = possible.admitted && got.admitted // the room has not replicated the guest's key yet
	}
	if got != want && got != possible {
		o.t.Errorf("%s room: after %q, the guest of node %d is %+v%s", room, g.script[:g.done], g.node, got, g.log)
	}
}
