package livekit_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

func TestSilentPeerMakesClientResume(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.connect("ann", "/rtc?protocol=17&sdk=js", token(t, "ann"))
		peer := w.Engine.Peers()[0]
		closesAtSilence := func(c *testClient) bool {
			peer.Fire(bridge.PeerPath{Silent: true})
			time.Sleep(2 * time.Second) // virtual time
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.end != nil
		}
		peer.Fire(bridge.PeerCandidate{Candidate: bridge.Candidate{Text: "candidate:7"}})
		if !closesAtSilence(ann) || ann.leaveStatus() != "CONNECTION_TIMEOUT RESUME" {
			t.Error("the client was not asked to resume")
		}
		got := lastReceived(ann, (*livekit.SignalResponse).GetTrickle)
		if got.GetTarget() != livekit.SignalTarget_SUBSCRIBER || !strings.Contains(got.GetCandidateInit(), `"candidate:7"`) {
			t.Errorf("trickle = %v", got)
		}
		ann = w.connect("ann", "/rtc?reconnect=1", token(t, "ann"))
		if lastReceived(ann, (*livekit.SignalResponse).GetReconnect) == nil || closesAtSilence(ann) {
			t.Error("the client could not resume, or had no time to restart ICE")
		}
	})
}

// awaitLeave connects a client that answers only its first offers, and returns the leave message that it receives.
func (w *world) awaitLeave(answers int, afterAnswer func()) *livekit.LeaveRequest {
	header := http.Header{"Authorization": {"Bearer " + token(w.T, "ann")}}
	ws, _, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc?protocol=17", header)
	if err != nil {
		w.T.Fatal(err)
	}
	defer ws.Close()
	client, m := &testClient{w: w, ws: ws}, &livekit.SignalResponse{}
	for m.GetLeave() == nil {
		_, data, err := ws.ReadMessage()
		if err != nil || proto.Unmarshal(data, m) != nil {
			w.T.Fatalf("no leave message: %v", err)
		}
		if m.GetOffer() == nil || answers == 0 {
			continue
		}
		answers--
		answer, err := transcript.Wish{Type: "answer"}.Answer(m.GetOffer().GetSdp())
		if err != nil {
			w.T.Fatal(err)
		}
		client.do(&livekit.SignalRequest_Answer{Answer: &livekit.SessionDescription{Type: "answer", Sdp: answer}})
		afterAnswer()
	}
	return m.GetLeave()
}

func TestUnansweredOffer(t *testing.T) {
	for name, c := range map[string]struct {
		answers  int
		connects bool
		want     string
	}{
		"the first":                       {0, true, "JOIN_FAILURE DISCONNECT 1m0s"},
		"the second, without a transport": {1, false, "JOIN_FAILURE DISCONNECT 1m0s"},
		"the second, with a transport":    {1, true, "STATE_MISMATCH RECONNECT 15s"},
	} {
		inBubble(t, func(w *world) {
			w.Engine.Connects = c.connects
			mo, start := w.guest("Mo"), time.Now()
			leave := w.awaitLeave(c.answers, func() { mo.publish(bridge.Camera) })
			if got := fmt.Sprint(leave.GetReason(), leave.GetAction(), time.Since(start).Truncate(time.Second)); got != c.want {
				w.T.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestFirstOfferMayTakeAMinute(t *testing.T) {
	inBubble(t, func(w *world) {
		connect := func(name string, resumes bool) *testClient {
			request, _ := proto.Marshal(&livekit.JoinRequest{Reconnect: resumes, ClientInfo: &livekit.ClientInfo{Protocol: 17}})
			wrapped, _ := proto.Marshal(&livekit.WrappedJoinRequest{JoinRequest: request})
			return w.connect(name, "/rtc/v1?join_request="+base64.URLEncoding.EncodeToString(wrapped), token(w.T, name))
		}
		connect("resumed", false)
		resumed, silent, slow := connect("resumed", true), connect("silent", false), connect("slow", false)
		time.Sleep(59 * time.Second) // virtual time
		slow.do(offer("audio 0 -"))
		time.Sleep(2 * time.Second) // virtual time
		for c, want := range map[*testClient]string{resumed: "JOIN_FAILURE DISCONNECT", silent: "JOIN_FAILURE DISCONNECT", slow: ""} {
			if got := c.leaveStatus(); got != want {
				w.T.Errorf("%s: got %q, want %q", c.name, got, want)
			}
		}
	})
}
