package load

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

func TestBurstIsAdmittedUpToTheCapacity(t *testing.T) {
	for _, b := range []burst{
		{cores: 0.1, idle: 0.005, each: 0.0045, clients: 56, meetings: 14, within: 5 * time.Second},
		{cores: 0.1, idle: 0.005, each: 0.0045, clients: 56, meetings: 14},
		{cores: 2, idle: 0.01, each: 0.0045, clients: 1200, meetings: 300, within: time.Second},
		{cores: 2, idle: 0.01, each: 0.017, clients: 400, meetings: 40, within: 20 * time.Second},
		{cores: 2, idle: 0.01, each: 0.017, clients: 400, meetings: 40},
		{cores: 2, idle: 0.01, each: 0.01, clients: 400, meetings: 1, within: 20 * time.Second},
		{cores: 2, idle: 0.01, each: 0.0045, present: 10, clients: 1200, meetings: 300, within: time.Second, waits: seconds(3)},
		{cores: 2, idle: 0.01, each: 0.0045, present: 10, clients: 1200, meetings: 300, within: time.Second, waits: seconds(4)},
		{cores: 2, idle: 0.01, each: 0.002, present: 10, clients: 2500, meetings: 625, within: time.Second},
		{mbit: 100, each: 2, present: 10, clients: 150, meetings: 38, within: time.Second, waits: seconds(3)},
		{mbit: 100, each: 2, present: 10, clients: 150, meetings: 1, within: time.Second, waits: seconds(3)},
		{mbit: 100, each: 2, present: -1, clients: 150, meetings: 38, within: time.Second, waits: seconds(3)},
		randomBurst(50067, true, seconds(12)), // large meetings are still incomplete when the wait ends
	} {
		got := b.run(t)
		t.Logf("%d clients at %v: %+v", b.clients, b.each, got)
		if got.load < 0.6 || got.load > 1.2 {
			t.Errorf("%+v: %+v", b, got)
		}
	}
}

func TestGroupThatFitsDoesNotWait(t *testing.T) {
	for name, b := range map[string]burst{
		"a class":                 {cores: 2, idle: 0.03, each: 0.006, clients: 200, meetings: 1, within: time.Second},
		"a class on a small node": {cores: 0.5, idle: 0.03, each: 0.01, clients: 30, meetings: 1},
		"a class beside a backup": {cores: 2, idle: 1.2, each: 0.001, clients: 200, meetings: 1, within: 10 * time.Second},
		"three classes":           {cores: 2, idle: 0.01, each: 0.012, clients: 90, meetings: 3},
		"four classes":            {cores: 2, idle: 0.03, each: 0.006, clients: 120, meetings: 4},
		"a webinar's handshakes":  {cores: 2, idle: 0.03, each: 0.0005, handshake: 0.015, clients: 1500, meetings: 1, within: 30 * time.Second},
		"a class on an uplink":    {mbit: 100, each: 1.5, clients: 30, meetings: 1, within: 10 * time.Second},
		"two webinars":            {cores: 2, idle: 0.03, each: 0.0005, clients: 2000, meetings: 2, within: 10 * time.Second},
	} {
		got := b.run(t)
		if got.admitted != b.clients || got.longest > 0 {
			t.Errorf("%s: %d of %d clients are admitted within %s", name, got.admitted, b.clients, got.longest)
		}
	}
}

func TestClientsThatProveCheapAreNotRefused(t *testing.T) {
	oneImpatient := append(slices.Repeat(seconds(12), 108), 3*time.Second)
	for name, b := range map[string]burst{
		"cheap":                      {cores: 0.5, idle: 0.03, each: 0.0005, clients: 500, meetings: 250},
		"free, beside other work":    {cores: 2, idle: 1, present: 10, clients: 1000, meetings: 250},
		"free, beside other traffic": {mbit: 100, idle: 50, present: 10, clients: 200, meetings: 50},
		"the last cannot wait":       {cores: 0.25, idle: 0.01, handshake: 0.002, present: -1, clients: 109, meetings: 109, within: time.Second / 2, waits: oneImpatient},
	} {
		got := b.run(t)
		if got.admitted != b.clients {
			t.Errorf("%s: %d of %d clients are admitted", name, got.admitted, b.clients)
		}
	}
}

// A sample can include the connections of a whole burst, but only its first few participants.
func TestConnectionsOfABurstAreNoLastingCost(t *testing.T) {
	for name, cores := range map[string][2]float64{"before the joins": {0.15, 0.01}, "during the joins": {0.01, 0.25}} {
		withNode(t, func(n *node) {
			n.run(10, 0.01, 0)
			n.limits = func() Limits { return Limits{Cores: 0.25, Busy: 0.75, Full: 0.9} }
			n.expect("first", "Ann", "")
			n.run(1, cores[0], 0)
			var pending []func(bool)
			for range 13 {
				done, _ := n.Admit(n.t.Context(), bridge.Arrival{Room: "first"}, nil)
				pending = append(pending, done)
			}
			n.run(1, cores[1], 0)
			for _, done := range pending {
				done(true)
				n.sessions = append(n.sessions, bridge.LocalSession{Room: "first"})
			}
			n.run(1, 0.01, 0)
			n.expect("other", name, "")
		})
	}
}

func TestWaitEndsBeforeTheCallersDeadline(t *testing.T) {
	withNode(t, func(n *node) {
		n.expect("daily", "Ann", "")
		n.run(10, 0, 45)
		n.expect("daily", "Ben", "")
		n.run(3, 0, 45)
		ctx, cancel := context.WithTimeout(n.t.Context(), 4*time.Second)
		defer cancel()
		start := time.Now()
		err := admit(ctx, n.Controller, bridge.Arrival{Room: "daily", MaxWait: maxJoinDelay}, bridge.MeetingHere)
		if err != nil || time.Since(start) != 3*time.Second {
			n.t.Errorf("%v after %s", err, time.Since(start))
		}
	})
}

func TestCancelledWaitReservesNothing(t *testing.T) {
	withNode(t, func(n *node) {
		n.Record(Usage{Period: time.Second, Overloaded: true})
		ctx, cancel := context.WithCancel(n.t.Context())
		time.AfterFunc(time.Second, cancel)
		err := admit(ctx, n.Controller, bridge.Arrival{Room: "daily"}, bridge.NewMeeting)
		n.run(1, 0, 0)
		if err == nil || n.recent.total != 0 || n.Refusals() != (Refusals{}) {
			n.t.Errorf("%v, %d reserved, %+v", err, n.recent.total, n.Refusals())
		}
	})
}

func TestBreakoutRoomsAreNoBurst(t *testing.T) {
	withNode(t, func(n *node) {
		n.sessions = make([]bridge.LocalSession, 200)
		n.run(10, 1.2, 60)
		for i := range n.sessions {
			n.sessions[i].Room = bridge.RoomID(fmt.Sprint(i / 4))
		}
		if n.run(1, 1.2, 60); n.Status().Level != Open {
			n.t.Errorf("%+v", n.Status())
		}
	})
}

func TestOverloadedNodeAdmitsOnlyToItsOwnMeetings(t *testing.T) {
	withNode(t, func(n *node) {
		n.expect("daily", "Ann", "")
		for range cpuSamples {
			n.Record(Usage{Period: time.Second, Sessions: n.sessions, Overloaded: true})
		}
		n.expect("daily", "Moderator", "")
		if n.join("remote", bridge.MeetingElsewhere) == nil {
			n.t.Error("a meeting of another node was admitted")
		}
		n.run(1, 0, 0)
		n.expect("other", "Ben", "")
	})
}

func TestBriefOverloadOnlyDelaysNewMeetings(t *testing.T) {
	withNode(t, func(n *node) {
		n.Record(Usage{Period: time.Second, Overloaded: true})
		start := time.Now()
		time.AfterFunc(time.Second, func() { n.Record(Usage{Period: time.Second}) })
		if n.expect("daily", "Ann", ""); time.Since(start) != time.Second {
			n.t.Errorf("the join took %s", time.Since(start))
		}
	})
}

func TestOneClassDoesNotMakeTheNodeBusy(t *testing.T) {
	withNode(t, func(n *node) {
		n.sessions = make([]bridge.LocalSession, 60)
		n.run(10, 1.1, 0)
		for i := range 30 {
			n.expect("class", fmt.Sprint(i), "")
		}
		if s := n.Status(); s.Level != Open {
			n.t.Errorf("%+v", s)
		}
	})
}
