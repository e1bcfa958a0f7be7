package webhooks

import (
	"context"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// stopReplication returns a function that fails over to a standby with the store's current content.
func (w *world) stopReplication() (failOver func()) {
	pass(time.Second)
	promote := storetest.Standby(w.T, w.url)
	return func() {
		pass(time.Second)
		promote()
		w.failovers.Add(1)
	}
}

func (w *world) expectSilence() {
	w.Helper()
	pass(time.Minute)
	w.expectEvents(w.own, "")
	w.expectEvents(w.lk, "")
}

// The receivers fail the test for a repeated number, start or join.
func TestLaggingStandby(t *testing.T) {
	for name, lag := range map[string]time.Duration{"short": 0, "longer than a lease": time.Minute, "longer than the cache of events": time.Hour / 5} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				m := w.startMeeting()
				ending := m.b.join("ending", "e1")
				failOver := w.stopReplication()
				m.clients["a2"].leave()
				m.c.join("r", "c3").publish()
				m.b.join("new", "n1")
				pass(lag)
				ending.do(bridge.CloseRoom{Reason: bridge.ByEnd})
				w.clearEvents()
				failOver()
				w.expectSilence()

				w.must(m.a.member.Drain(w.Context(), true))
				w.expectSilence()
				m.b.join("new", "n2")
				pass(time.Second)
				w.expectEvents(w.own, "joined n2")
				m.c.join("ending", "e2")
				pass(time.Second)
				w.expectEvents(w.own, "room, joined e2")
				m.expectAgreement("a1 b1 b2 c1 c2 c3", "a1 b1 c1 c3")
			})
		})
	}
}

// A write notices the loss before the node has counted the failover, or if it cannot.
func TestWriteToLaggingStandby(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		ann := n.join("r", "Ann")
		pass(time.Second)
		promote := storetest.Standby(w.T, w.url)
		n.ambiguous.Store(1)
		n.join("r", "Ben")
		n.join("new", "Cleo")
		w.clearEvents()
		promote()
		ann.leave()
		pass(time.Minute)
		w.expectEvents(w.own, "left Ann left")
		n.join("new", "Dan")
		pass(time.Second)
		w.expectEvents(w.own, "joined Dan")
	})
}

func TestHandoverDuringLag(t *testing.T) {
	for name, stops := range map[string]bool{"the former owner runs": false, "it has stopped": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				m := w.startMeeting()
				failOver := w.stopReplication()
				m.clients["a1"].leave()
				m.clients["a2"].leave()
				w.must(m.a.member.Drain(w.Context(), true))
				pass(10 * time.Second)
				if stops {
					m.a.kill()
				}
				m.c.join("r", "c3")
				w.clearEvents()
				failOver()
				w.expectSilence()
				m.expectAgreement("b1 b2 c1 c2 c3", "b1 c1")
			})
		})
	}
}

func TestPostOfAnotherNodeDuringLag(t *testing.T) {
	inWorld(t, func(w *world) {
		owner, other := w.start(), w.start()
		failOver := w.stopReplication()
		owner.join("r", "Ann")
		pass(time.Second)
		w.must(other.hooks.PostOwn(context.Background(), bridge.Info{ID: "r"}, persist.WebhookMessage{Type: "recording_ready", Body: []byte("{}")}))
		w.clearEvents()
		owner.cut.Store(true) // the other node restores the record first
		failOver()
		pass(3 * time.Second)
		owner.cut.Store(false)
		w.expectSilence()
		owner.join("r", "Ben")
		pass(time.Second)
		w.expectEvents(w.own, "joined Ben")
	})
}

func TestQueuesOfLaggingStandby(t *testing.T) {
	refuse := func(string, http.Header) int { return http.StatusBadGateway }
	t.Run("lost events are queued again", func(t *testing.T) {
		inWorld(t, func(w *world) {
			n := w.start()
			n.join("r", "Ann")
			w.clearEvents()
			w.own.setResponse(refuse)
			w.lk.setResponse(refuse)
			n.join("r", "Ben")
			failOver := w.stopReplication()
			n.join("r", "Cleo")
			failOver()
			n.join("r", "Dan")
			pass(3 * time.Second)
			w.own.setResponse(nil)
			w.lk.setResponse(nil)
			pass(time.Minute)
			w.expectEvents(w.own, "joined Ben, joined Cleo, joined Dan")
			w.expectPresent("r", "Ann Ben Cleo Dan", "")
			if n := w.own.countRequests(); n != 3 {
				t.Errorf("%d requests for 3 events", n)
			}
		})
	})
	t.Run("only the standby's own events are repeated, with their IDs", func(t *testing.T) {
		inWorld(t, func(w *world) {
			n := w.start()
			n.join("r", "Ann")
			w.clearEvents()
			w.own.setResponse(refuse)
			n.join("r", "Ben")
			failOver := w.stopReplication()
			w.own.setResponse(nil)
			n.join("r", "Cleo")
			pass(10 * time.Second)
			w.clearEvents()
			w.own.setResponse(nil)
			failOver()
			w.expectSilence()
			if n := w.own.countRequests(); n != 1 {
				t.Errorf("%d events are repeated, want 1", n)
			}
		})
	})
}

// A pruned record is no loss: the receivers have been notified of the room's end.
func TestNodeReturnsAfterItsRecordWasPruned(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		w.start()
		n.join("r", "Ann")
		pass(time.Second)
		n.cut.Store(true)
		pass(25 * time.Minute)
		w.expectFinished("r")
		n.cut.Store(false)
		pass(5 * time.Second)
		w.expectPresent("r", "Ann", "")
	})
}

func TestErasedEventsAreNotQueuedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		n.join("r", "Ann")
		w.clearEvents()
		w.own.setResponse(func(string, http.Header) int { return http.StatusBadGateway })
		failOver := w.stopReplication()
		n.join("r", "Jane", func(r *bridge.JoinRequest) { r.User = "file:jane" })
		n.join("r", "Ben")
		pass(time.Second)
		n.cut.Store(true) // the erasure precedes the node's check
		failOver()
		_, _, err := w.db.Erase(w.Context(), store.Person{Users: []bridge.UserID{"file:jane"}})
		w.must(err)
		n.cut.Store(false)
		w.own.setResponse(nil)
		pass(time.Minute)
		w.expectEvents(w.own, "gap, joined Ben")
	})
}
