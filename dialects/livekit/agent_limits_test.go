package livekit_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// closeReason returns why the worker's connection has ended, or "".
func (x *testWorker) closeReason() string {
	if settle(); len(x.ended) == 0 {
		return ""
	}
	return fmt.Sprint(<-x.ended)
}

// inProduction runs a test against a node that is not in development mode.
func inProduction(t *testing.T, f func(*world, *dialect.Dialect)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w, d := &world{dialecttest.New(t, dialecttest.Options{})}, dialect.New()
		w.Engine.Connects, w.Env.Dev = true, false
		w.Env.Config = dialecttest.Section(func(c *dialect.Config) { c.Keys = []dialect.Key{{Key: "devkey", Secret: "secret"}} })
		w.Open(d)
		defer w.Close()
		f(w, d)
	})
}

func TestParticipantTokenCannotRegisterWorker(t *testing.T) {
	inBubble(t, func(w *world) {
		x := w.worker("a", livekit.JobType_JT_ROOM)
		w.dispatch("a")
		_, bot := x.accept("bot")
		for name, text := range map[string]string{
			"refreshed job token": bot.refreshedToken(),
			"only a room":         token(w.T, "ann", workerGrant, func(g *auth.VideoGrant) { g.Room = "r" }),
			"only roomJoin":       token(w.T, "ann", workerGrant, func(g *auth.VideoGrant) { g.RoomJoin = true }),
		} {
			ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/agent", http.Header{"Authorization": {"Bearer " + text}})
			if resp.Body.Close(); err == nil {
				ws.Close()
			}
			if resp.StatusCode != http.StatusUnauthorized {
				w.T.Errorf("%s: status %d", name, resp.StatusCode)
			}
		}
	})
}

func TestSimulatedJobNeedsDevelopmentMode(t *testing.T) {
	simulate := func(w *world) *testWorker {
		w.join("ann")
		x := w.worker("a", livekit.JobType_JT_ROOM)
		x.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_SimulateJob{SimulateJob: &livekit.SimulateJobRequest{Room: &livekit.Room{Name: "r"}}}})
		return x
	}
	inBubble(t, func(w *world) { simulate(w).accept("bot") })
	inProduction(t, func(w *world, _ *dialect.Dialect) {
		x := simulate(w)
		if m, why := x.next(), x.closeReason(); m != nil || !strings.Contains(why, "development mode") {
			w.T.Errorf("message %v, close reason %q", m, why)
		}
	})
}

func TestWorkerWithRemovedKey(t *testing.T) {
	inProduction(t, func(w *world, d *dialect.Dialect) {
		x := w.worker("a", livekit.JobType_JT_ROOM)
		d.SetKeys(dialect.Config{})
		time.Sleep(time.Minute) // virtual time
		if why := x.closeReason(); !strings.Contains(why, "API key") {
			w.T.Errorf("close reason %q", why)
		}
	})
}

func TestMaxJobs(t *testing.T) {
	inBubble(t, func(w *world) {
		x := w.worker("a", livekit.JobType_JT_ROOM)
		w.dispatch("a")
		x.accept("one")
		if w.dispatch("a"); x.next() != nil {
			w.T.Error("a second job was offered")
		}
		other := w.worker("a", livekit.JobType_JT_ROOM)
		w.dispatch("a")
		other.accept("two")
	}, func(c *dialect.Config) { c.Agents.MaxJobs = 1 })
}

func TestDispatchForReturningParticipant(t *testing.T) {
	inBubble(t, func(w *world) {
		w.guest("Service", func(r *bridge.JoinRequest) { r.Kind, r.Create.EmptyTimeout = bridge.Service, time.Hour })
		x := w.worker("", livekit.JobType_JT_ROOM)
		leave := &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}
		for range 3 {
			ann := w.join("ann")
			x.answer(false, "")
			ann.do(leave)
			time.Sleep(30 * time.Second) // virtual time
		}
		ann := w.join("ann")
		x.answer(false, "")
		w.join("bob").do(leave)
		time.Sleep(time.Minute) // virtual time
		ann.do(leave)
		if w.join("ann"); x.next() != nil {
			w.T.Error("a short absence started a new meeting")
		}
	})
}

func TestDispatchEviction(t *testing.T) {
	inBubble(t, func(w *world) {
		w.guest("Gus")
		x, request := w.worker("a", livekit.JobType_JT_ROOM), &livekit.CreateAgentDispatchRequest{Room: "r", AgentName: "a"}
		w.dispatch("a")
		x.accept("stays")
		for i := range 3 {
			w.dispatch("a")
			job, _ := x.accept(fmt.Sprint("bot", i))
			x.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{JobId: job.Id, Status: livekit.JobStatus_JS_SUCCESS}}})
			settle()
		}
		w.dispatch("without a worker")
		_, err := w.dispatchService().CreateDispatch(w.T.Context(), request)
		wantTwirpError(t, "a new dispatch", err, twirp.ResourceExhausted, "max_dispatches")
		time.Sleep(time.Minute) // virtual time
		w.dispatch("a")
		if x.accept("last"); x.next() != nil {
			w.T.Error("a running job was terminated")
		}
	}, func(c *dialect.Config) { c.Agents.MaxDispatches = 2 })
}

func TestJobForEncryptedPublisher(t *testing.T) {
	inBubble(t, func(w *world) {
		x, ann := w.worker("a", livekit.JobType_JT_PUBLISHER), w.join("ann")
		w.dispatch("a")
		settle()
		mic := addTrack("mic", livekit.TrackSource_MICROPHONE)
		mic.AddTrack.Encryption = livekit.Encryption_GCM
		ann.do(mic)
		ann.do(offer("audio 0 mic"))
		if job, _ := x.accept("bot"); len(job.GetParticipant().GetTracks()) != 1 {
			w.T.Errorf("job: %v", job)
		}
	})
}

func TestRefreshKeepsRoomConfiguration(t *testing.T) {
	inBubble(t, func(w *world) {
		x := w.worker("a", livekit.JobType_JT_ROOM)
		text, _ := dialect.Key{Key: "devkey", Secret: "secret"}.JoinToken(dialect.JoinClaims{Room: "r", Identity: "ann", Agents: []string{"a"}}, time.Hour)
		ann := w.connect("ann", "/rtc?protocol=17", string(text))
		x.answer(false, "")
		ann.do(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
		time.Sleep(time.Minute) // virtual time; the room ends
		w.connect("ann", "/rtc?protocol=17", ann.refreshedToken())
		x.accept("bot")
	})
}

func TestValidateDoesNotCountAgents(t *testing.T) {
	inBubble(t, func(w *world) {
		if _, err := w.roomService().CreateRoom(w.T.Context(), &livekit.CreateRoomRequest{Name: "r", MaxParticipants: 1}); err != nil {
			w.T.Fatal(err)
		}
		agent := func(g *auth.VideoGrant) { g.Agent = true }
		if w.join("bot", agent); !w.acceptsToken(token(w.T, "ann")) {
			w.T.Error("an agent fills the room")
		}
		w.join("ann")
		if bob, bot, ann := w.acceptsToken(token(w.T, "bob")), w.acceptsToken(token(w.T, "bot2", agent)), w.acceptsToken(token(w.T, "ann")); bob || !bot || !ann {
			w.T.Errorf("a full room accepts: a new participant %t, an agent %t, the same identity %t", bob, bot, ann)
		}
	})
}

func TestLongRoomMetadata(t *testing.T) {
	inBubble(t, func(w *world) {
		ctx, api, long := w.T.Context(), w.roomService(), strings.Repeat("m", bridge.MaxMetadata-1)
		if _, err := api.CreateRoom(ctx, &livekit.CreateRoomRequest{Name: "r", Metadata: long}); err != nil {
			w.T.Error(err)
		}
		if _, err := api.UpdateRoomMetadata(ctx, &livekit.UpdateRoomMetadataRequest{Room: "r", Metadata: long + "m"}); err != nil {
			w.T.Error(err)
		}
	})
}
