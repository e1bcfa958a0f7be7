package webhooks

import (
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func respondWith(status int, header ...string) func(string, http.Header) int {
	return func(_ string, h http.Header) int {
		if len(header) > 0 {
			h.Set(header[0], header[1])
		}
		return status
	}
}

// No time passes during this meeting, so polling could not see it.
func TestEventsOfAShortMeeting(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		mo := n.join("r", "Mo")
		camera := mo.publish()
		mo.do(bridge.Publish{Publication: bridge.Publication{ID: camera, Audio: bridge.Muted}})
		mo.do(bridge.Publish{Publication: bridge.Publication{ID: camera, Video: bridge.Live}})
		n.join("r", "Hidden", func(r *bridge.JoinRequest) { r.Kind, r.Grant.Role = bridge.Service, bridge.Moderator })
		id := bridge.NewParticipantID()
		var ann client
		for _, session := range []string{"1", "2"} {
			ann = n.join("r", "Ann", func(r *bridge.JoinRequest) { r.ID, r.Attrs = id, map[string]string{"livekit/session": session} })
		}
		ann.leave()
		mo.do(bridge.SetWaitingRoom{On: true})
		ben := n.join("r", "Ben", func(r *bridge.JoinRequest) { r.Grant.Role = bridge.Speaker })
		mo.do(bridge.Admit{Target: ben.At.Self.ID, OK: true})
		ben.do(bridge.Enter{})
		ben.leave()
		mo.do(bridge.CloseRoom{Reason: bridge.ByEnd})
		pass(time.Second)
		w.expectEvents(w.own, "room, joined Mo, stream, stream, stream, joined Ann, participant Ann, left Ann left, "+
			"changed, joined Ben, left Ben waited, joined Ben, left Ben left, closed the room has ended")
		w.expectEvents(w.lk, "room_started, participant_joined Mo, track_published Mo MICROPHONE, track_published Mo CAMERA, "+
			"track_unpublished Mo CAMERA, track_unpublished Mo MICROPHONE, track_published Mo CAMERA, "+
			"participant_joined Ann, participant_left Ann DUPLICATE_IDENTITY, participant_joined Ann, participant_left Ann CLIENT_INITIATED, "+
			"participant_joined Ben, participant_left Ben CLIENT_INITIATED, "+
			"track_unpublished Mo CAMERA, participant_left Mo ROOM_DELETED, room_finished")
		n.join("r", "Pia")
		pass(time.Second)
		w.expectEvents(w.own, "room, joined Pia")
	})
}

func TestRoomFilter(t *testing.T) {
	inWorld(t, func(w *world) {
		w.settings.Rooms = []string{"team-*"}
		n := w.start()
		n.join("other", "Ann")
		n.join("team-a", "Ben")
		pass(time.Second)
		w.expectEvents(w.own, "room, joined Ben")
	})
}

func TestFailingEventBlocksOnlyItsRoom(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		w.own.setResponse(reject(http.StatusInternalServerError, "Poison"))
		w.lk.setResponse(reject(http.StatusBadGateway, "Poison"))
		n.join("a", "Poison")
		n.join("a", "Ann")
		pass(time.Second)
		n.join("b", "Ben")
		pass(100 * time.Millisecond)
		w.expectPresent("b", "Ben", "")
		pass(15 * time.Minute)
		w.expectPresent("a", "", "")
		w.own.setResponse(nil)
		w.lk.setResponse(nil)
		pass(time.Minute)
		w.expectPresent("a", "Ann Poison", "")
		if s := n.hooks.Stats(); s.Sent != 10 || s.Failed+s.Lost != 0 || s.Queued != 0 || s.Retried < 30 || w.logged.count("s3cret") > 0 {
			w.Errorf("%+v", s)
		}
	})
}

func TestRejectedAndExpiredEventsAreDropped(t *testing.T) {
	for status, requests := range map[int]int{http.StatusBadRequest: 1, http.StatusBadGateway: 4} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.settings.RetryFor = 10 * time.Second
				n := w.start()
				n.join("r", "Ann")
				w.clearEvents()
				w.own.setResponse(respondWith(status))
				n.join("r", "Ben")
				pass(30 * time.Second)
				if got := w.own.countRequests(); got != requests || n.hooks.Stats().Failed != 1 {
					w.Errorf("%d requests, want %d; %+v", got, requests, n.hooks.Stats())
				}
				w.own.setResponse(nil)
				n.join("r", "Cem")
				pass(time.Second)
				w.expectEvents(w.own, "gap, joined Cem")
			})
		})
	}
}

func TestRetryAfterPausesTheReceiver(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		w.own.setResponse(respondWith(http.StatusTooManyRequests, "Retry-After", "90"))
		w.lk.setResponse(respondWith(http.StatusServiceUnavailable, "Retry-After", time.Now().Add(90*time.Second).UTC().Format(http.TimeFormat)))
		n.join("a", "Ann")
		pass(500 * time.Millisecond)
		w.own.setResponse(nil)
		w.lk.setResponse(nil)
		n.join("b", "Ben")
		pass(89 * time.Second)
		w.expectEvents(w.own, "")
		w.expectEvents(w.lk, "")
		pass(time.Second)
		w.expectPresent("a", "Ann", "")
		w.expectPresent("b", "Ben", "")
	})
}

func TestGoneDisablesTheReceiver(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		w.own.setResponse(respondWith(http.StatusGone))
		n.join("r", "Ann")
		pass(time.Second)
		n.join("r", "Ben")
		pass(time.Minute)
		if requests := w.own.countRequests(); requests != 1 || n.hooks.Stats().Gone != 1 || w.logged.count("410 Gone") != 1 {
			w.Errorf("%d requests; %+v", requests, n.hooks.Stats())
		}
		w.expectEvents(w.lk, "room_started, participant_joined Ann, participant_joined Ben")
		n.stop()
		w.own.setResponse(nil)
		w.start().join("r", "Cem")
		pass(time.Second)
		w.expectEvents(w.own, "room, joined Cem")
	})
}

func TestFullQueueNamesItsKey(t *testing.T) {
	inWorld(t, func(w *world) {
		w.settings.Queue = 3
		n := w.start()
		w.own.setResponse(respondWith(http.StatusInternalServerError))
		n.hung.Store(true) // so that no event is tried before all are queued
		for range 4 {
			n.join("r", "Ann")
		}
		n.hung.Store(false)
		pass(10 * time.Second)
		if s := n.hooks.Stats(); s.Queued < 1 || s.Queued > 3 || s.Queued+int64(s.Lost) != 5 || w.logged.count("webhooks[].queue") != 1 {
			w.Errorf("%+v", s)
		}
	})
}

func TestRestartKeepsTheQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		w.own.setResponse(respondWith(http.StatusBadGateway))
		n := w.start()
		n.join("r", "Ann")
		n.stop()
		w.expectEvents(w.lk, "room_started, participant_joined Ann, participant_left Ann ROOM_DELETED, room_finished")
		w.own.setResponse(nil)
		w.start().join("r", "Ben")
		pass(2 * time.Second)
		w.expectEvents(w.own, "room, joined Ann, closed the room has ended, room, joined Ben")
		w.expectPresent("r", "Ben", "")
	})
}

func TestRestartAfterACrash(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		n.join("again", "Ann").publish()
		n.join("lost", "Ben").publish()
		w.clearEvents()
		n.kill()
		w.start().join("again", "Cem")
		pass(20 * time.Second)
		w.expectFinished("lost")
		w.expectPresent("again", "Cem", "")
	})
}

// Events wait in memory while the store is unavailable, and a transaction whose response is lost is not repeated.
func TestStoreOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		a, b := w.start(), w.start()
		a.join("r", "Ann")
		w.clearEvents()
		a.cut.Store(true)
		b.cut.Store(true)
		a.join("r", "Ben").leave()
		pass(time.Minute)
		b.cut.Store(false) // it finds that the lease of the room has expired
		pass(3 * time.Second)
		a.ambiguous.Store(2)
		a.cut.Store(false)
		pass(20 * time.Second)
		w.expectEvents(w.own, "joined Ben, left Ben left")
		w.expectPresent("r", "Ann", "")
	})
}

// After more changes than fit the memory, receivers get the difference to the current state.
func TestLongStoreOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		ben := n.join("r", "Ben")
		observe := n.hooks.Observe(bridge.Snapshot{Room: bridge.Info{ID: "busy"}})
		w.clearEvents()
		n.cut.Store(true)
		for range 11_000 {
			observe(bridge.Recording{}) // changes nothing
		}
		ben.leave()
		n.join("r", "Cem").publish()
		pass(time.Second)
		n.cut.Store(false)
		pass(5 * time.Second)
		w.expectPresent("r", "Cem", "Cem")
		if n.hooks.Stats().Lost == 0 || w.logged.count("cannot be stored fast enough") == 0 {
			w.Errorf("%+v", n.hooks.Stats())
		}
	})
}

func TestPostJoinsTheQueueOfTheRoom(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		n.join("r", "Ann")
		w.clearEvents()
		w.must(n.hooks.Post(w.Context(), "", "r", persist.WebhookMessage{Type: "other", Body: []byte("{}")}))
		n.join("r", "Ben")
		pass(time.Second)
		w.expectEvents(w.own, "other, joined Ben")
		w.expectEvents(w.lk, "participant_joined Ben")
	})
}

func TestCompanionIsNoParticipant(t *testing.T) {
	inWorld(t, func(w *world) {
		n := w.start()
		ann := n.join("r", "Ann")
		media := n.join("r", "", func(r *bridge.JoinRequest) { *r = ann.CompanionTicket().Request("livekit") })
		media.publish()
		pass(time.Second)
		w.expectPresent("r", "Ann", "Ann")
		media.leave()
		pass(time.Second)
		w.expectPresent("r", "Ann", "")
	})
}
