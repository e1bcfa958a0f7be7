package load

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// node is a controller with two cores, 100 Mbit/s and 100 connections.
type node struct {
	*Controller
	t        *testing.T
	open     int
	memory   uint64
	sessions []bridge.LocalSession
}

func withNode(t *testing.T, f func(n *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t}
		n.Controller = New(func() Limits {
			return Limits{Cores: 2, Bandwidth: 100e6, Memory: 1000, Connections: 100, Busy: 0.75, Full: 0.9}
		}, func() int { return n.open }, noCPUTime)
		f(n)
	})
}

// run records a constant usage for some seconds.
func (n *node) run(seconds int, cores, mbit float64) {
	for range seconds {
		<-time.After(time.Second)
		n.Record(Usage{Period: time.Second, CPU: time.Duration(cores * 1e9), Sent: uint64(mbit * 1e6 / 8), Memory: n.memory, Sessions: n.sessions})
	}
}

// admit makes a client with a standing join.
func admit(ctx context.Context, c *Controller, a bridge.Arrival, standing bridge.Standing) error {
	done, err := c.Admit(ctx, a, func() bridge.Standing { return standing })
	if err == nil {
		done(true)
	}
	return err
}

func (n *node) join(room bridge.RoomID, standing bridge.Standing) error {
	err := admit(n.t.Context(), n.Controller, bridge.Arrival{Room: room}, standing)
	if err == nil {
		n.sessions = append(n.sessions, bridge.LocalSession{Room: room})
	}
	return err
}

// expect joins, and checks that the refusal contains a text, or that there is none.
func (n *node) expect(room bridge.RoomID, name, refusal string) {
	n.t.Helper()
	err := n.join(room, bridge.NewMeeting)
	if (err == nil) != (refusal == "") || err != nil && (bridge.CodeOf(err) != bridge.Unavailable || !strings.Contains(err.Error(), refusal)) {
		n.t.Errorf("%s joins %s: %v, want %q", name, room, err, refusal)
	}
}

func TestNewMeetingsAreRefusedFirst(t *testing.T) {
	for key, use := range map[string]func(n *node, load float64){
		"load.cores":          func(n *node, load float64) { n.run(10, 2*load, 0) },
		"load.bandwidth_mbit": func(n *node, load float64) { n.run(10, 0, 100*load) },
		"runtime.gomemlimit":  func(n *node, load float64) { n.memory = uint64(1000 * load); n.run(10, 0, 0) },
		"limits.connections":  func(n *node, load float64) { n.open = int(100 * load) },
	} {
		withNode(t, func(n *node) {
			n.expect("daily", "Ann", "")
			use(n, 0.8)
			n.expect("other", "Ben", "another meeting ("+key+")")
			n.expect("daily", "Carla", "")
			use(n, 0.8)
			if err := n.join("remote", bridge.MeetingElsewhere); err != nil {
				n.t.Errorf("a late joiner with no other node: %v", err)
			}
			use(n, 0.95)
			n.expect("daily", "Eve", "full ("+key+")")
			if err := n.join("daily", bridge.Returning); err != nil {
				n.t.Errorf("a returning participant: %v", err)
			}
			use(n, 0.3)
			n.expect("other", "Ben", "")
			if got := n.Refusals(); got != (Refusals{1, 1}) {
				n.t.Errorf("%s: %+v", key, got)
			}
		})
	}
}

func TestOpenNodeNeedsNoStanding(t *testing.T) {
	withNode(t, func(n *node) {
		if _, err := n.Admit(n.t.Context(), bridge.Arrival{Room: "daily"}, nil); err != nil {
			n.t.Error(err)
		}
	})
}

func TestOnlyNewParticipantsAreReserved(t *testing.T) {
	withNode(t, func(n *node) {
		for _, a := range []bridge.Arrival{{Probe: true}, {Hidden: true}, {Counted: true}} {
			err := admit(n.t.Context(), n.Controller, a, bridge.NewMeeting)
			if err != nil || n.recent.total != 0 {
				n.t.Errorf("%+v: %v, %d reserved", a, err, n.recent.total)
			}
		}
	})
}

func TestProbeNeitherWaitsNorCounts(t *testing.T) {
	withNode(t, func(n *node) {
		probe := bridge.Arrival{Room: "daily", Probe: true}
		n.Record(Usage{Period: time.Second, Overloaded: true})
		start := time.Now()
		err := admit(n.t.Context(), n.Controller, probe, bridge.NewMeeting)
		if err != nil || time.Since(start) > 0 {
			n.t.Errorf("while a join would wait: %v after %s", err, time.Since(start))
		}
		n.expect("daily", "Ann", "another meeting")
		err = admit(n.t.Context(), n.Controller, probe, bridge.NewMeeting)
		if err == nil {
			n.t.Error("the probe passes after the join was refused")
		}
		n.run(10, 2, 0)
		err = admit(n.t.Context(), n.Controller, probe, bridge.MeetingHere)
		if err == nil || n.Refusals() != (Refusals{Busy: 1}) {
			n.t.Errorf("on a full node: %v, %+v", err, n.Refusals())
		}
	})
}

// The standing of a crashed node's client rises during its wait, when no better node is left.
func TestProbeRepeatsItsClientsRefusal(t *testing.T) {
	withNode(t, func(n *node) {
		n.run(10, 1.6, 0)
		ann, ben := bridge.NewParticipantID(), bridge.NewParticipantID()
		refusal := admit(n.t.Context(), n.Controller, bridge.Arrival{Room: "daily", Client: ann}, bridge.NewMeeting)
		if admit(n.t.Context(), n.Controller, bridge.Arrival{Room: "daily"}, bridge.NewMeeting) == nil {
			n.t.Fatal("a client without an ID is admitted")
		}
		expect := func(a bridge.Arrival, standing bridge.Standing, want error) {
			n.t.Helper()
			if err := admit(n.t.Context(), n.Controller, a, standing); !errors.Is(err, want) || refusal == nil {
				n.t.Errorf("after the refusal %v, %+v with standing %d gets %v", refusal, a, standing, err)
			}
		}
		probe := bridge.Arrival{Room: "daily", Client: ann, Probe: true}
		expect(probe, bridge.MeetingElsewhere, refusal)
		expect(probe, bridge.Returning, nil)
		expect(bridge.Arrival{Room: "weekly", Client: ann, Probe: true}, bridge.MeetingElsewhere, nil)
		expect(bridge.Arrival{Room: "daily", Client: ben, Probe: true}, bridge.MeetingElsewhere, nil)
		expect(bridge.Arrival{Room: "daily", Probe: true}, bridge.MeetingElsewhere, nil) // decides on a telephone call
		expect(bridge.Arrival{Room: "daily", Client: ann}, bridge.MeetingElsewhere, nil)
		<-time.After(refusalMemory)
		expect(probe, bridge.MeetingElsewhere, nil)
		n.run(1, 1.6, 0)
		if left := len(n.recentRefusals); left > 0 {
			n.t.Errorf("%d old refusals are stored", left)
		}
	})
}

func TestAGroupCountsBeforeItsMediaFlows(t *testing.T) {
	withNode(t, func(n *node) {
		for i := range 10 {
			n.expect("daily", fmt.Sprint(i), "")
		}
		n.run(10, 0, 50)
		for range 20 { // failed joins reserve nothing
			done, _ := n.Admit(n.t.Context(), bridge.Arrival{Room: "daily"}, nil)
			done(false)
		}
		admitted := 0
		for range 30 {
			if n.join("other", bridge.NewMeeting) == nil {
				admitted++
			}
		}
		if admitted != 8 { // 5 Mbit/s each, from 50 to 90
			n.t.Errorf("%d of 30 were admitted, want 8", admitted)
		}
		n.run(10, 0, 55)
		if s := n.Status(); s.Level != Open {
			n.t.Errorf("the group needs less than expected, but the status is %+v", s)
		}
	})
}

func TestQuickJoinsWaitForTheMeasurement(t *testing.T) {
	for mbit, want := range map[float64]bool{20: true, 95: false} {
		withNode(t, func(n *node) {
			n.expect("daily", "Ann", "")
			n.expect("daily", "Ben", "")
			n.run(10, 0, 20)
			for i := range 7 {
				n.expect("daily", fmt.Sprint(i), "")
			}
			if s := n.Status(); s.Level != Busy {
				n.t.Errorf("before the measurement: %+v", s)
			}
			result := make(chan error)
			go func() {
				result <- admit(n.t.Context(), n.Controller, bridge.Arrival{Room: "daily", MaxWait: maxJoinDelay}, bridge.MeetingHere)
			}()
			n.run(10, 0, mbit)
			if err := <-result; (err == nil) != want {
				n.t.Errorf("at %v Mbit/s: %v", mbit, err)
			}
		})
	}
}

func TestLevelIgnoresSpikesAndJitter(t *testing.T) {
	withNode(t, func(n *node) {
		for _, step := range []struct {
			seconds     int
			cores, mbit float64
			want        Level
		}{{3, 2, 0, Open}, {10, 0, 40, Open}, {1, 0, 120, Open}, {10, 0, 76, Busy}, {5, 0, 40, Busy}, {10, 0, 73, Busy}, {10, 0, 70, Open}, {10, 0, 91, Full}, {10, 0, 87, Full}, {10, 0, 80, Busy}} {
			if n.run(step.seconds, step.cores, step.mbit); n.Status().Level != step.want {
				n.t.Errorf("after %+v: %+v", step, n.Status())
			}
		}
	})
}

func TestOneSaturatedLoopFillsTheNode(t *testing.T) {
	for cores, want := range map[float64]Level{16: Full, -1: Open} {
		c := New(func() Limits { return Limits{Cores: cores, Busy: 0.75, Full: 0.9} }, func() int { return 0 }, noCPUTime)
		for range cpuSamples {
			c.Record(Usage{Period: time.Second, CPU: time.Second, Loop: time.Second})
		}
		if s := c.Status(); s.Level != want {
			t.Errorf("load.cores %v: %+v, want the level %v", cores, s, want)
		}
	}
}
