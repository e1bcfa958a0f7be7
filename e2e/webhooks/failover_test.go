package webhooks

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

// meeting is a room on three nodes. The owner has the clients a1 and a2, the next node b1 and b2, and the last c1
// and c2. The first client of each node publishes.
type meeting struct {
	*world
	a, b, c *node
	clients map[string]client
}

const (
	everybody  = "a1 a2 b1 b2 c1 c2"
	publishers = "a1 b1 c1"
)

func (w *world) startMeeting(old ...int) meeting {
	nodes := w.startCluster(old...)
	m := meeting{w, nodes[0], nodes[1], nodes[2], map[string]client{}}
	w.must(m.a.local.Create(w.Context(), bridge.Spec{ID: "r"}))
	pass(3 * time.Second)
	for name := range strings.FieldsSeq(everybody) {
		m.clients[name] = nodes[name[0]-'a'].join("r", name)
		if name[1] == '1' {
			m.clients[name].publish()
		}
	}
	w.clearEvents()
	w.expectPresent("r", everybody, publishers)
	return m
}

// expectAgreement checks that the room runs once, that the receivers agree with it, and that they still follow it.
func (m meeting) expectAgreement(present, publishers string) {
	m.Helper()
	m.expectPresent("r", present, publishers)
	probe := m.b.join("r", "probe")
	var names []string
	for _, p := range probe.At.Participants {
		names = append(names, p.Name)
	}
	if slices.Sort(names); strings.Join(names, " ") != present {
		m.Errorf("the room has %q, want %q", names, present)
	}
	m.clearEvents()
	probe.leave()
	pass(time.Second)
	m.expectEvents(m.own, "left probe left")
	m.expectEvents(m.lk, "participant_left probe CLIENT_INITIATED")
	m.b.join("r", "probe").do(bridge.CloseRoom{Reason: bridge.ByEnd})
	pass(time.Second)
	m.expectFinished("r")
}

func TestHungOwner(t *testing.T) {
	for _, hang := range []time.Duration{12 * time.Second, 40 * time.Second} { // shorter and longer than a lease
		t.Run(hang.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				m := w.startMeeting()
				m.a.hung.Store(true)
				m.a.isolate()
				pass(hang - 2*time.Second)
				m.clients["b2"].leave()
				m.c.join("r", "c3").publish()
				pass(2 * time.Second)
				m.a.hung.Store(false)
				w.cluster.Net.Heal()
				pass(time.Minute)
				m.expectAgreement("a1 a2 b1 c1 c2 c3", "a1 b1 c1 c3")
			})
		})
	}
}

// During a partition, receivers see the participants of both sides.
func TestSplit(t *testing.T) {
	inWorld(t, func(w *world) {
		m := w.startMeeting()
		m.a.isolate()
		pass(30 * time.Second)
		w.expectPresent("r", everybody, publishers)
		m.a.join("r", "a3").publish()
		m.b.join("r", "b3")
		m.clients["a2"].leave()
		m.clients["c1"].leave()
		pass(time.Second)
		w.expectPresent("r", "a1 a3 b1 b2 b3 c2", "a1 a3 b1")
		w.cluster.Net.Heal()
		pass(time.Minute)
		for _, line := range w.lk.takeLog() {
			if strings.Contains(line, "TIMEOUT") || strings.HasPrefix(line, "room_") {
				w.Errorf("the partition has caused the event %s", line)
			}
		}
		m.expectAgreement("a1 a3 b1 b2 b3 c2", "a1 a3 b1")
	})
}

func TestRoomCreatedOnBothSidesOfASplit(t *testing.T) {
	inWorld(t, func(w *world) {
		nodes := w.startCluster()
		m := meeting{world: w, a: nodes[0], b: nodes[1]}
		m.a.isolate()
		pass(20 * time.Second)
		m.a.join("r", "a1").publish()
		pass(time.Second)
		m.b.join("r", "b1").publish()
		pass(5 * time.Second)
		w.expectPresent("r", "a1 b1", "a1 b1")
		w.cluster.Net.Heal()
		pass(time.Minute)
		m.expectAgreement("a1 b1", "a1 b1")
	})
}

func TestKilledOwner(t *testing.T) {
	inWorld(t, func(w *world) {
		m := w.startMeeting()
		w.must(m.a.local.Create(w.Context(), bridge.Spec{ID: "lost"}))
		pass(3 * time.Second)
		m.a.join("lost", "a3")
		w.clearEvents()
		w.own.setResponse(respondWith(http.StatusBadGateway))
		m.clients["b2"].leave()
		pass(100 * time.Millisecond)
		m.a.kill()
		w.own.setResponse(nil)
		pass(5 * time.Second)
		m.c.join("r", "c3").leave()
		pass(20 * time.Second)
		w.expectFinished("lost")
		got := w.own.takeLog()
		slices.Sort(got)
		want := []string{"closed the room's node was lost", "joined c3", "left a1 lost", "left a2 lost", "left b2 left", "left c3 left", "unpublished"}
		if !slices.Equal(got, want) {
			w.Errorf("the events are %q, want %q", got, want)
		}
		m.expectAgreement("b1 c1 c2", "b1 c1")
	})
}

// Handovers cause no events, and the numbers continue.
func TestRollingDrain(t *testing.T) {
	inWorld(t, func(w *world) {
		m := w.startMeeting()
		for _, n := range []*node{m.a, m.b, m.c, m.a} {
			w.must(n.member.Drain(w.Context(), true))
			pass(3 * time.Second)
			w.must(n.member.Drain(w.Context(), false))
			pass(3 * time.Second)
		}
		pass(20 * time.Second)
		w.expectEvents(w.own, "")
		w.expectEvents(w.lk, "")
		m.expectAgreement(everybody, publishers)
	})
}

// A node of an older version reports its rooms itself, so the others must neither end nor repeat them.
func TestRoomOnAnOlderNode(t *testing.T) {
	inWorld(t, func(w *world) {
		m := w.startMeeting(1, 2)
		w.must(m.a.member.Drain(w.Context(), true))
		pass(time.Minute)
		w.must(m.a.member.Drain(w.Context(), false))
		m.clients["c2"].leave()
		pass(3 * time.Second)
		w.expectEvents(w.own, "")
		w.expectEvents(w.lk, "")
		for _, n := range []*node{m.b, m.c} {
			w.must(n.member.Drain(w.Context(), true))
		}
		pass(10 * time.Second)
		w.expectEvents(w.own, "left c2 lost")
		w.expectPresent("r", "a1 a2 b1 b2 c1", publishers)
	})
}
