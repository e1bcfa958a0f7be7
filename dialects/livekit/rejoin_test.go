package livekit_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

const (
	joinPath   = "/rtc?protocol=17"
	resumePath = joinPath + "&reconnect=1"
)

// forEachInterruption runs a test for each event that can precede a full reconnect. interrupt causes it.
func forEachInterruption(t *testing.T, test func(w *world, mo *guest, ann *testClient, interrupt func())) {
	for name, interrupt := range map[string]func(*testClient){
		"unnoticed":   func(*testClient) {},
		"reset":       func(p *testClient) { p.ws.Close() },
		"leave":       func(p *testClient) { p.send(`{"leave":{}}`) },
		"failed peer": func(p *testClient) { p.w.Engine.Peers()[0].Fire(bridge.PeerChanged{State: bridge.PeerFailed}) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo, ann := w.guest("Mo"), w.join("ann")
				test(w, mo, ann, func() {
					interrupt(ann)
					settle()
				})
			})
		})
	}
}

func (p *testClient) reconnect() *testClient {
	return p.w.connect(p.name, joinPath, p.refreshedToken())
}

func (g *guest) lastJoinedID() bridge.ParticipantID {
	e, _ := last[bridge.Joined](g)
	return e.P.ID
}

func (g *guest) sayTo(to bridge.ParticipantID, text string) {
	g.do(bridge.Say{ID: bridge.NewMessageID(), To: to, Text: text})
}

// getsDeliveryNotice waits until the guest's private messages are overdue.
func (g *guest) getsDeliveryNotice() bool {
	g.Events()
	time.Sleep(bridge.DeliveryTimeout + time.Second) // virtual time
	e, _ := last[bridge.Data](g)
	return e.AsNotice().Kind == bridge.NoticeUnconfirmed
}

func (p *testClient) expectTexts(want ...string) {
	p.w.T.Helper()
	var got []string
	for _, line := range p.chatLines() {
		_, text, _ := strings.Cut(line, ": ")
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		p.w.T.Errorf("%s has the chat %q, want %q", p.name, got, want)
	}
}

func TestRejoinKeepsHandUnlessLowered(t *testing.T) {
	for _, isLowered := range []bool{false, true} {
		forEachInterruption(t, func(w *world, mo *guest, ann *testClient, interrupt func()) {
			ann.do(`{"updateMetadata":{"attributes":{"handRaisedAt":"noon"}}}`)
			raised, _ := last[bridge.Changed](mo)
			want, wantAttributes, refreshed := raised.P.Hand, 2, ann.refreshedToken()
			interrupt()
			if isLowered {
				mo.do(bridge.LowerHands{})
				want, wantAttributes = time.Time{}, 0
			}
			attributes := w.connect("ann", joinPath, refreshed).participantNamed("ANN").GetAttributes()
			if got := w.guest("Zed").At.Participants[1].Hand; !got.Equal(want) || len(attributes) != wantAttributes {
				w.T.Errorf("the room has the hand %v, want %v; the client has %v", got, want, attributes)
			}
			if got := w.join("ann").participantNamed("ANN").GetAttributes(); len(got) > 0 {
				w.T.Errorf("a reloaded page has %v", got)
			}
		})
	}
}

func TestRejoinKeepsGivenNameAndBreakoutRoom(t *testing.T) {
	forEachInterruption(t, func(w *world, mo *guest, ann *testClient, interrupt func()) {
		id, refreshed := mo.lastJoinedID(), ann.refreshedToken()
		host := &guest{w.Join(bridge.ServiceRequest("r", "test"))}
		host.do(bridge.Amend{Target: id, Name: "Ann Lee"})
		host.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{id}}}})
		ann.do(`{"updateMetadata":{"attributes":{"bridge.hand":"1"}}}`)
		interrupt()
		j := lastReceived(w.connect("ann", joinPath, refreshed), (*livekit.SignalResponse).GetJoin)
		if self := j.GetParticipant(); self.GetName() != "Ann Lee" || len(self.GetAttributes()) != 1 || len(j.GetOtherParticipants()) > 0 {
			w.T.Errorf("the client returns as %v, with %v", self, j.GetOtherParticipants())
		}
		ann = w.connect("ann", joinPath, refreshed)
		ann.do(`{"updateMetadata":{"name":"Annie"}}`)
		if ann.reconnect().participantNamed("Annie") == nil {
			w.T.Error("the given name has replaced a later one")
		}
	})
}

func TestRejoinAfterKickIsOnlyManual(t *testing.T) {
	for _, isReset := range []bool{false, true} {
		inBubble(t, func(w *world) {
			mo, original := w.guest("Mo"), token(w.T, "ann")
			ann := w.connect("ann", joinPath, original)
			if isReset {
				ann.ws.Close()
				settle()
			}
			mo.do(bridge.Kick{Target: mo.lastJoinedID()})
			if got := w.connect("ann", resumePath, ann.refreshedToken()).leaveStatus(); got != "PARTICIPANT_REMOVED DISCONNECT" {
				w.T.Errorf("the resume ends with %q", got)
			}
			if w.acceptsToken(ann.refreshedToken()) {
				w.T.Error("a full reconnect undoes the kick")
			}
			ann = w.connect("ann", joinPath, original)
			ann.do(`{"leave":{}}`)
			if got := w.connect("ann", resumePath, ann.refreshedToken()).leaveStatus(); got != "STATE_MISMATCH RECONNECT" {
				w.T.Errorf("after a manual join, the resume ends with %q", got)
			}
			ann.reconnect()
		})
	}
}

func TestRejoinDeliversMissedChatOnce(t *testing.T) {
	forEachInterruption(t, func(w *world, mo *guest, ann *testClient, interrupt func()) {
		id, all, bob := mo.lastJoinedID(), bridge.ParticipantID{}, w.join("bob")
		mo.sayTo(all, "seen")
		mo.sayTo(id, "seen alone")
		ann.peer().StallChannels(true) // the WebSocket still responds to pings
		mo.sayTo(id, "private")
		ann.sendPacket("_reliable", header("1", "own", false))
		bob.sendPacket("_reliable", header("2", "forwarded", false, "ann"))
		bob.sendPacket("_reliable", user("raw"))
		interrupt()
		mo.sayTo(all, "public")
		ann = ann.reconnect()
		ann.expectTexts("private", "forwarded", "public")
		if slices.ContainsFunc(ann.packets(), func(p *livekit.DataPacket) bool { return p.GetUser() != nil }) {
			w.T.Error("an application's packet was repeated")
		}
		if mo.getsDeliveryNotice() {
			w.T.Error("the sender of a delivered message has got a notice")
		}
		ann.reconnect().expectTexts()
		w.join("ann").expectTexts("seen", "own", "public")
	})
}

func TestResumeConfirmsChatWithoutRepeats(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.peer().StallChannels(true)
		mo.sayTo(mo.lastJoinedID(), "in flight")
		ann.ws.Close()
		settle()
		mo.sayTo(mo.lastJoinedID(), "retained")
		ann = w.connect("ann", resumePath, ann.refreshedToken())
		ann.peer().StallChannels(false)
		if mo.getsDeliveryNotice() {
			w.T.Error("the sender of a delivered message has got a notice")
		}
		ann.expectTexts("in flight", "retained")
		ann.reconnect().expectTexts()
	})
}

func TestRejoinWithMoreChatThanFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Dev, w.Env.Limits.DataBuffer = true, true, 64<<10
		w.Open(dialect.New())
		defer w.Close()
		mo := w.guest("Mo", func(q *bridge.JoinRequest) { q.Create.KeepChat = 0 })
		ann := w.join("ann")
		ann.peer().StallChannels(true)
		mo.sayTo(mo.lastJoinedID(), "private")
		ann.do(`{"leave":{}}`)
		for range 300 {
			mo.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "."})
			mo.Events()
		}
		mo.sayTo(bridge.ParticipantID{}, "latest")
		lines := strings.Join(ann.reconnect().chatLines(), "\n")
		if !strings.Contains(lines, "messages are missing") || !strings.Contains(lines, "latest") {
			w.T.Errorf("the chat lacks the notice or the latest message: %.200s", lines)
		}
		if strings.Contains(lines, "private") || !mo.getsDeliveryNotice() {
			w.T.Error("want a notice to the sender instead of the private message")
		}
	})
}

func TestUnconfirmedChatNotifiesClientsAndPuppets(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob, puppet := w.join("ann"), w.join("bob"), w.joinPuppet("east/1", "eve")
		ann.peer().StallChannels(true)
		bob.sendPacket("_reliable", header("1", "to the puppet", false, "east/1"))
		for _, sender := range []*testClient{bob, puppet} {
			sender.sendPacket("_reliable", header("2", "lost", false, "ann"))
			time.Sleep(bridge.DeliveryTimeout + time.Second) // virtual time
			if got := strings.Join(sender.chatLines(), "\n"); strings.Count(got, "may not have arrived") != 1 || !strings.Contains(got, "lost") {
				w.T.Errorf("%s has the chat %q", sender.name, got)
			}
		}
	})
}

func TestResumeInBreakoutRoomRepeatsEarlierDepartures(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, bob, ann := w.guest("Mo"), w.join("bob"), w.join("ann")
		bob.do(`{"leave":{}}`)
		mo.do(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{mo.lastJoinedID()}}}})
		update := lastReceived(w.connect("ann", resumePath, ann.refreshedToken()), (*livekit.SignalResponse).GetUpdate)
		isDeparture := func(p *livekit.ParticipantInfo) bool {
			return p.GetIdentity() == "bob" && p.GetState() == livekit.ParticipantInfo_DISCONNECTED
		}
		if !slices.ContainsFunc(update.GetParticipants(), isDeparture) {
			w.T.Errorf("the update lacks a departure from the main room: %v", update)
		}
	})
}
