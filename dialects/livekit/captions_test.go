package livekit_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// withCaptionAgent runs a test in production mode, with the caption agent "a".
func withCaptionAgent(t *testing.T, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w, d := &world{dialecttest.New(t, dialecttest.Options{})}, dialect.New()
		w.Engine.Connects = true
		w.Env.Store, w.Env.Config = &ticketStore{all: map[bridge.Secret][]byte{}}, dialecttest.Section(func(c *dialect.Config) {
			c.Keys, c.Agents.Captions = []dialect.Key{{Key: "devkey", Secret: "secret"}}, "a"
		})
		w.Open(d)
		defer w.Close()
		w.Rooms.Locals()[0].SetCaptionAgent(d.CaptionAgent())
		f(w)
	})
}

func (w *world) hiddenWorker(name string) *testWorker {
	hidden := &livekit.ParticipantPermission{Hidden: true, CanSubscribe: true, CanPublishData: true}
	return w.register(&livekit.RegisterWorkerRequest{AgentName: name, AllowedPermissions: hidden})
}

func (p *testClient) transcribe(speaker *guest, text string) {
	p.sendPacket("_reliable", &livekit.DataPacket{Value: &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{
		TranscribedParticipantIdentity: "~" + speaker.At.Self.ID.String(), Segments: []*livekit.TranscriptionSegment{{Id: text, Text: text, Final: true}},
	}}})
}

func (p *testClient) hasText(text string) bool {
	return slices.ContainsFunc(p.packets(), func(d *livekit.DataPacket) bool {
		return strings.Contains(string(d.GetStreamChunk().GetContent()), text)
	})
}

func (w *world) expectCaption(g *guest, want string) {
	w.T.Helper()
	if c, _ := last[bridge.Caption](g); c.Text != want {
		w.T.Errorf("the last caption of %s is %q, want %q", g.At.Self.Name, c.Text, want)
	}
}

func (w *world) startCaptions(g *guest, want bridge.Code) {
	w.T.Helper()
	if err := g.StartCaptions(w.T.Context()); bridge.CodeOf(err) != want {
		w.T.Errorf("StartCaptions: %v, want %v", err, want)
	}
}

func (w *world) expectRefusedToken(token string) {
	w.T.Helper()
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc?protocol=17", http.Header{"Authorization": {"Bearer " + token}})
	if resp.Body.Close(); err == nil {
		ws.Close()
		w.T.Error("the agent has joined")
	}
}

func TestRequestedAgentPassesWaitingRoomAndLock(t *testing.T) {
	inBubble(t, func(w *world) {
		x, unnamed, mo, ann := w.hiddenWorker("a"), w.hiddenWorker(""), w.guest("Mo"), w.join("ann")
		mo.do(bridge.SetWaitingRoom{On: true})
		mo.do(bridge.Lock{On: true})
		unnamed.answer(true, "automatic")
		w.expectRefusedToken(unnamed.next().GetAssignment().GetToken())

		w.dispatch("a")
		job, bot := x.accept("bot")
		refreshed := bot.received[slices.IndexFunc(bot.received, func(r *livekit.SignalResponse) bool { return r.GetRefreshToken() != "" })].GetRefreshToken()
		bot = w.connect("bot", "/rtc?protocol=17", refreshed)
		if settle(); !ann.hasText("An agent listens to this room (bot)") {
			w.T.Error("the hidden agent was not announced")
		}
		mo.do(bridge.StopAgents{})
		if x.next().GetTermination().GetJobId() != job.Id || bot.leaveStatus() != "PARTICIPANT_REMOVED DISCONNECT" || !ann.hasText("The agent no longer listens to this room.") {
			w.T.Error("the job has not ended, the agent has stayed, or its end was not announced")
		}
		w.expectRefusedToken(refreshed)
	})
}

func TestWaitingClientRequestsNoAdmission(t *testing.T) {
	inBubble(t, func(w *world) {
		x := w.hiddenWorker("a")
		w.guest("Mo").do(bridge.SetWaitingRoom{On: true})
		text, _ := dialect.Key{Key: "devkey", Secret: "secret"}.JoinToken(dialect.JoinClaims{Room: "r", Identity: "ann", Agents: []string{"a"}}, time.Hour)
		w.connect("ann", "/rtc?protocol=17", string(text))
		x.answer(true, "bot")
		w.expectRefusedToken(x.next().GetAssignment().GetToken())
	})
}

func TestDeclinedDispatchGivesWay(t *testing.T) {
	inBubble(t, func(w *world) {
		x := w.worker("a", livekit.JobType_JT_ROOM)
		w.guest("Mo")
		w.dispatch("a")
		_, bot := x.accept("bot")
		for range 39 {
			w.dispatch("a")
			x.answer(false, "")
		}
		if m := x.next(); m != nil || bot.leaveStatus() != "" {
			w.T.Errorf("the running job was evicted: %v", m)
		}
	})
}

// The room is a guest's, so it admits no other token.
func TestCaptionAgent(t *testing.T) {
	withCaptionAgent(t, func(w *world) {
		mo, gus := w.guest("Mo", func(r *bridge.JoinRequest) { r.Create.Creator.Client = true }), w.guest("Gus")
		w.expectRefusedToken(token(w.T, "ann"))
		w.startCaptions(mo, bridge.Unavailable)
		x := w.hiddenWorker("a")
		w.startCaptions(mo, 0)
		x.answer(false, "")
		settle()
		var presses sync.WaitGroup
		for range 40 {
			presses.Go(func() { w.startCaptions(gus, 0) })
		}
		presses.Wait()
		_, bot := x.accept("bot")
		time.Sleep(35 * time.Second) // virtual time
		if w.startCaptions(mo, 0); x.next() != nil {
			w.T.Error("a second agent was dispatched")
		}
		bot.transcribe(mo, "to all")
		w.expectCaption(gus, "to all")

		gus.do(bridge.Say{ID: bridge.NewMessageID(), Text: "/captions on"})
		mo.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{gus.At.Self.ID}}}})
		gus.Events()
		_, second := x.accept("second")
		second.room = gus.Room()
		second.transcribe(gus, "in the group")
		w.expectCaption(mo, "to all")
		bot.transcribe(mo, "in the main room")
		w.expectCaption(gus, "in the group")
		if e, _ := last[bridge.RoomChanged](gus); !slices.Equal(e.Room.Agents, []bridge.Agent{{Name: "second", Hidden: true, Captions: true}}) {
			w.T.Errorf("the group's agents are %v", e.Room.Agents)
		}
	})
}

func TestCaptionAgentEndsWithMeeting(t *testing.T) {
	withCaptionAgent(t, func(w *world) {
		w.Rooms.Create(w.T.Context(), bridge.Spec{ID: "r", Keep: true})
		x, mo := w.hiddenWorker("a"), w.guest("Mo")
		w.startCaptions(mo, 0)
		x.answer(true, "bot")
		assigned := x.next().GetAssignment()
		job, bot := assigned.GetJob(), w.connect("bot", "/rtc?protocol=17", assigned.GetToken())
		mo.Leave(w.T.Context(), bridge.ByWish)
		time.Sleep(15 * time.Minute) // virtual time
		if m := x.next(); m.GetTermination().GetJobId() != job.Id || bot.leaveStatus() == "" {
			w.T.Errorf("the agent has stayed in the empty room: %v", m)
		}
		w.expectRefusedToken(assigned.GetToken())
	})
}
