package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	dialect "dragoman/dialects/livekit"
)

// awaitOffer reports whether the worker receives a message within a minute.
func (x *testWorker) awaitOffer() bool {
	for end := time.Now().Add(time.Minute); len(x.received) == 0 && time.Now().Before(end); {
		settle()
	}
	return len(x.received) > 0
}

func (w *world) countJobs(dispatch string, status livekit.JobStatus) (n int) {
	list, err := w.dispatchService().ListDispatch(w.T.Context(), &livekit.ListAgentDispatchRequest{Room: "r", DispatchId: dispatch})
	w.succeeds(list, err)
	for _, j := range list.AgentDispatches[0].State.Jobs {
		if j.State.Status == status {
			n++
		}
	}
	return n
}

func TestJobOfDeadWorkerRestarts(t *testing.T) {
	for _, kind := range []livekit.JobType{livekit.JobType_JT_ROOM, livekit.JobType_JT_PARTICIPANT} {
		inBubble(t, func(w *world) {
			w.guest("Gus")
			x := w.worker("a", kind)
			id := w.dispatch("a")
			for deaths := 1; deaths <= 4; deaths++ {
				job, bot := x.accept("bot")
				x.ws.Close()
				bot.ws.Close()
				time.Sleep(25 * time.Second) // virtual time
				if failed := w.countJobs(id, livekit.JobStatus_JS_FAILED); failed != deaths || job.Metadata != "data" {
					w.T.Fatalf("%d failed jobs after %d deaths; the last was %v", failed, deaths, job)
				}
				if x = w.worker("a", kind); x.awaitOffer() != (deaths < 4) {
					w.T.Fatalf("%s after %d deaths: want three restarts", kind, deaths)
				}
			}
		})
	}
}

func TestAgentOutlivesItsWorker(t *testing.T) {
	for _, end := range []string{"lost", "kicked", "never"} {
		inBubble(t, func(w *world) {
			w.guest("Gus")
			x := w.worker("a", livekit.JobType_JT_ROOM)
			q := &livekit.CreateAgentDispatchRequest{Room: "r", AgentName: "a"}
			if end == "never" {
				q.RestartPolicy = livekit.JobRestartPolicy_JRP_NEVER
			}
			w.succeeds(w.dispatchService().CreateDispatch(w.T.Context(), q))
			job, bot := x.accept("bot")
			spare := w.worker("a", livekit.JobType_JT_ROOM)
			if x.ws.Close(); spare.awaitOffer() || w.countJobs(job.DispatchId, livekit.JobStatus_JS_RUNNING) != 1 {
				w.T.Fatal("the job of a present agent has ended")
			}
			if end == "kicked" {
				w.succeeds(w.roomService().RemoveParticipant(w.T.Context(), &livekit.RoomParticipantIdentity{Room: "r", Identity: "bot"}))
			}
			bot.ws.Close()
			spare.awaitOffer()
			if m := spare.next(); (m.GetAvailability() != nil) != (end == "lost") || w.countJobs(job.DispatchId, livekit.JobStatus_JS_FAILED) != 1 {
				t.Errorf("%s: the job has not failed, or the other worker wrongly got %v", end, m)
			}
		})
	}
}

func TestTokenAgentAfterCreateRoom(t *testing.T) {
	inBubble(t, func(w *world) {
		a, b := w.worker("a", livekit.JobType_JT_ROOM), w.worker("b", livekit.JobType_JT_ROOM)
		w.succeeds(w.roomService().CreateRoom(w.T.Context(), &livekit.CreateRoomRequest{Name: "r", Agents: []*livekit.RoomAgentDispatch{{AgentName: "a"}}}))
		for _, name := range []string{"ann", "bob"} {
			text, _ := dialect.Key{Key: "devkey", Secret: "secret"}.JoinToken(dialect.JoinClaims{Room: "r", Identity: name, Agents: []string{"a", "b"}}, time.Hour)
			w.connect(name, "/rtc?protocol=17", string(text))
		}
		if len(a.received) != 1 || len(b.received) != 1 {
			t.Errorf("the agents got %d and %d offers, want one each", len(a.received), len(b.received))
		}
	})
}
