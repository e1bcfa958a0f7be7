package model

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"pgregory.net/rapid"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/cluster/clustertest"
)

// storeLink is a node's connection to the checkpoints and the revocations.
type storeLink struct {
	bridge.Checkpoints
	gate.TicketStore
	down atomic.Bool
}

var errOutage = bridge.Errorf(bridge.Unavailable, "the database is down")

func (l *storeLink) Read(ctx context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	if l.down.Load() {
		return bridge.RoomRecord{}, errOutage
	}
	return l.Checkpoints.Read(ctx, room)
}

func (l *storeLink) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	if l.down.Load() {
		return 0, errOutage
	}
	return l.Checkpoints.Replace(ctx, room, rec, expires)
}

func (l *storeLink) Changes(ctx context.Context, cursor int64) (map[bridge.RoomID]int64, int64, error) {
	if l.down.Load() {
		return nil, 0, errOutage
	}
	return l.Checkpoints.Changes(ctx, cursor)
}

func (l *storeLink) Get(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	if l.down.Load() {
		return nil, errOutage
	}
	return l.TicketStore.Get(ctx, ticket)
}

// A fault separates one node from the others, from the store, or from both. A node that hangs reaches neither, and its
// clients do nothing.
type fault struct {
	name                 string
	split, hangs, outage bool
}

var faults = []fault{
	{name: "hang", split: true, hangs: true},
	{name: "partition", split: true},
	{name: "partition and store outage", split: true, outage: true},
	{name: "store outage", outage: true},
}

// fault makes decisions on both sides of a fault, and repairs it. The model knows nothing of the fault: each
// acknowledged decision must be in force afterwards.
func (r *run) fault(t *rapid.T) {
	s, f := r.system, rapid.SampledFrom(faults).Draw(t, "fault")
	r.passExpiries(shortLife)
	cut := rapid.IntRange(0, nodes-1).Draw(t, "separated node")
	first, other := s.moderator, max(cut, 1)
	s.joinModerator(s.nodes[other])
	second := s.moderator
	s.settle()
	sides := []*client{first, second}
	if f.hangs {
		sides = slices.DeleteFunc(sides, func(c *client) bool { return c.node == s.nodes[cut] })
	}
	s.startFault(f, s.nodes[cut])
	divided := false // a kick takes the privileges of a connection on the other side, unless that connection returns
	for range rapid.IntRange(1, 5).Draw(t, "decisions") {
		s.moderator = pick(t, "side", sides, nil)
		r.reachable = func(o *tab) bool {
			c := s.clients[o.id]
			return c.view.Waiting == o.waiting && (!f.split || (c.node == s.nodes[cut]) == (s.moderator.node == s.nodes[cut]))
		}
		divided = divided || r.hasDividedPerson()
		r.decide(t, f)
		s.settle()
	}
	deleted := rapid.IntRange(0, 5).Draw(t, "delete the room if 5") == 5
	if deleted {
		s.moderate(bridge.CloseRoom{})
	}
	r.reachable, s.moderator = nil, first
	if f.split && !f.outage && cut != 0 && rapid.Bool().Draw(t, "the node dies") && !r.model.locked && !divided {
		r.model.disconnect(func(o *tab) bool { return deleted || s.clients[o.id].node == s.nodes[cut] })
		s.replaceNode(cut)
	}
	s.endFault(rapid.Bool().Draw(t, "the store returns first"))
	s.must(second.Leave(s.ctx, bridge.ByWish))
	if deleted {
		s.expectNoRoom()
		r.createRoom(t)
	}
}

// decide runs one of the actions that are possible on the moderator's side.
func (r *run) decide(t *rapid.T, f fault) {
	possible := map[string]func(*rapid.T){"lock": r.lock, "lift bans": r.liftBans}
	for _, o := range r.reachableTabs() {
		if possible["1 kick"] = r.kick; o.waiting {
			possible["admit"] = r.admit
		} else {
			possible["2 object"], possible["mute"], possible["promote"] = r.object, r.mute, r.promote
		}
		if !r.pinned && !r.hasDividedPerson() {
			possible["press Leave"] = r.pressLeave
		}
		if f.hangs && !r.model.locked {
			possible["3 reload"] = r.reload
		}
	}
	if f.split && r.hasDividedPerson() { // a later kick takes the new privileges from the connections on the other side too
		delete(possible, "promote")
		delete(possible, "admit")
	}
	if !f.outage && slices.ContainsFunc(r.model.credentials, (*credential).canRevoke) {
		possible["revoke"] = r.revoke
	}
	possible[rapid.SampledFrom(slices.Sorted(maps.Keys(possible))).Draw(t, "decision")](t)
}

// hasDividedPerson reports whether a person has connections on both sides of the fault.
func (r *run) hasDividedPerson() bool {
	return slices.ContainsFunc(r.reachableTabs(), func(near *tab) bool {
		return slices.ContainsFunc(r.model.tabs, func(o *tab) bool { return o.person == near.person && !r.reachable(o) })
	})
}

func (r *run) reachableTabs() []*tab {
	return slices.DeleteFunc(slices.Clone(r.model.tabs), func(o *tab) bool { return r.reachable != nil && !r.reachable(o) })
}

func (s *system) startFault(f fault, cut *node) {
	s.t.Log("the node runs", cut.Local.Rooms())
	for _, n := range s.nodes {
		n.store.down.Store(f.outage || f.hangs && n == cut)
	}
	if f.split {
		s.cluster.Net.Split([]*clustertest.Host{cut.Machine})
		time.Sleep(rapid.SampledFrom([]time.Duration{6 * time.Second, failoverTime}).Draw(s.t, "wait")) // virtual time
	}
}

func (s *system) endFault(storeFirst bool) {
	repairs := []func(){
		func() {
			s.cluster.Net.Heal()
			s.must(s.cluster.Settle(2 * time.Minute))
			time.Sleep(failoverTime) // virtual time
		},
		func() {
			for _, n := range s.nodes {
				n.store.down.Store(false)
			}
			time.Sleep(5 * time.Second) // virtual time
		},
	}
	if storeFirst {
		slices.Reverse(repairs)
	}
	for _, repair := range repairs {
		repair()
	}
}

func (s *system) expectNoRoom() {
	s.settle()
	for _, n := range s.nodes {
		if _, err := n.rooms.Lookup(s.ctx, room); bridge.CodeOf(err) != bridge.NotFound || len(s.clients) > 0 {
			s.t.Fatalf("the deleted room has %d clients, and its lookup returns %v", len(s.clients), err)
		}
	}
	s.record(false)
	s.moderator = nil
}
