package livekit_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// TestJoin checks the parts of the join that clients rely on (PROTOCOL.md 5.3).
func TestJoin(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		camera := mo.publish(bridge.Camera)
		ann := w.join("ann")
		j := lastReceived(ann, (*livekit.SignalResponse).GetJoin)
		switch {
		case j.GetRoom().GetName() != "r" || !strings.HasPrefix(j.GetRoom().GetSid(), "RM_"):
			t.Errorf("unexpected room in the join response: %v", j.GetRoom())
		case j.GetPingInterval() == 0 || j.GetPingTimeout() == 0 || j.GetServerInfo().GetVersion() != "1.13.5" || !j.GetSubscriberPrimary():
			t.Errorf("unexpected server info or ping settings in the join response: %v", j)
		case j.GetParticipant().GetIdentity() != "ann" || !j.GetParticipant().GetPermission().GetCanPublish():
			t.Errorf("unexpected participant in the join response: %v", j.GetParticipant())
		case len(j.GetOtherParticipants()) != 1 || len(j.GetOtherParticipants()[0].GetTracks()) != 2:
			t.Errorf("unexpected other participants in the join response: %v", j.GetOtherParticipants())
		}
		o := lastReceived(ann, (*livekit.SignalResponse).GetOffer)
		if len(o.GetMidToTrackId()) != 2 || !strings.Contains(o.GetSdp(), "a=msid:"+j.GetOtherParticipants()[0].GetSid()+"|TR_") {
			t.Errorf("the offer has %v:\n%s", o.GetMidToTrackId(), o.GetSdp())
		}
		if len(w.Engine.Sending(camera)) != 1 {
			t.Error("the camera is not sent to the client")
		}
		if e, ok := last[bridge.Joined](mo); !ok || e.P.Name != "ANN" || e.P.User != "livekit:ann" || e.P.Role != bridge.Speaker {
			t.Errorf("unexpected Joined event: %+v", e.P)
		}
		ann.do(&livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: 42}})
		if p := lastReceived(ann, (*livekit.SignalResponse).GetPongResp); p.GetLastPingTimestamp() != 42 {
			t.Errorf("unexpected pong: %v", p)
		}
		ann.do(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
		if got := ann.leaveStatus(); got != "CLIENT_INITIATED DISCONNECT" {
			t.Errorf("response to leave = %s, want CLIENT_INITIATED DISCONNECT", got)
		}
		if e, ok := last[bridge.Left](mo); !ok || e.Reason != bridge.ByWish {
			t.Errorf("unexpected Left event: %+v", e)
		}
	})
}

// TestSinglePeerConnection joins with one peer connection: only the client offers, at the server's request
// (PROTOCOL.md 5.1).
func TestSinglePeerConnection(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		first := offer("audio 0 -", "video 1 -")
		raw, err := proto.Marshal(&livekit.JoinRequest{PublisherOffer: first.Offer, ConnectionSettings: &livekit.ConnectionSettings{AutoSubscribe: true}})
		if err != nil {
			t.Fatal(err)
		}
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := z.Write(raw); err != nil || z.Close() != nil {
			t.Fatal(err)
		}
		raw, err = proto.Marshal(&livekit.WrappedJoinRequest{Compression: livekit.WrappedJoinRequest_GZIP, JoinRequest: packed.Bytes()})
		if err != nil {
			t.Fatal(err)
		}
		ann := w.connect("ann", "/rtc/v1?join_request="+url.QueryEscape(base64.URLEncoding.EncodeToString(raw)), token(t, "ann"))
		if j := lastReceived(ann, (*livekit.SignalResponse).GetJoin); j == nil || j.GetSubscriberPrimary() {
			t.Errorf("unexpected join response: %v", j)
		}
		if a := lastReceived(ann, (*livekit.SignalResponse).GetAnswer); a.GetId() != 7 || len(a.GetMidToTrackId()) != 0 {
			t.Errorf("unexpected first answer: %v", a)
		}
		mo.publish(bridge.Camera)
		if q := lastReceived(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q == nil || q.GetNumAudios()+q.GetNumVideos() != 0 {
			t.Errorf("media_sections_requirement = %v, want an empty one", q)
		}
		ann.clearReceived()
		mo.publish(bridge.Screen)
		if q := lastReceived(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q.GetNumAudios() != 1 || q.GetNumVideos() != 1 {
			t.Errorf("media_sections_requirement = %v, want one audio and one video", q)
		}
		ann.clearReceived()
		ann.do(first) // this offer has crossed the request, whose m-lines must not be added twice
		if q := lastReceived(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q == nil || q.GetNumAudios()+q.GetNumVideos() != 0 {
			t.Errorf("media_sections_requirement = %v, want an empty one", q)
		}
		ann.clearReceived()
		ann.do(offer("audio 0 -", "video 1 -", "audio 2 -", "video 3 -"))
		if a := lastReceived(ann, (*livekit.SignalResponse).GetAnswer); len(a.GetMidToTrackId()) != 4 {
			t.Errorf("the answer has %v", a.GetMidToTrackId())
		}
		if q := lastReceived(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q != nil {
			t.Errorf("media_sections_requirement = %v, want none", q)
		}
		// Firefox gets a track only after it has offered once more.
		camera := mo.publish(bridge.Camera)
		firefox := offer("audio 0 -", "video 1 -", "audio 2 -", "video 3 -", "audio 4 -", "video 5 -")
		firefox.Offer.Sdp = strings.Replace(firefox.Offer.Sdp, "o=-", "o=mozilla", 1)
		for _, held := range []bool{true, false} {
			ann.clearReceived()
			ann.do(firefox)
			time.Sleep(time.Second) // virtual time
			wish, _ := w.Engine.Sending(camera)[0].Wish(camera)
			if asked := lastReceived(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement) != nil; asked != held || wish.NoMore != held {
				t.Errorf("asked to offer: %t, held back: %t, want %t", asked, wish.NoMore, held)
			}
		}
	})
}

// TestRefusals checks that the validate path reports why a client may not join (PROTOCOL.md 2.1).
func TestRefusals(t *testing.T) {
	sign := func(secret string, life time.Duration) string {
		text, err := auth.NewAccessToken("devkey", secret).SetIdentity("x").SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r"}).SetValidFor(life).ToJWT()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		mo.do(bridge.Lock{On: true})
		expired := sign("secret", time.Second)
		time.Sleep(2 * time.Minute) // virtual time
		w.guest("Nina", func(q *bridge.JoinRequest) {
			q.Room, q.Create = "full", &bridge.Spec{Settings: bridge.Settings{Max: 1}}
		})
		in := func(room string) func(*auth.VideoGrant) { return func(g *auth.VideoGrant) { g.Room = room } }
		for name, c := range map[string]struct {
			token  string
			status int
			text   string
		}{
			"no token":          {"", 401, "no token"},
			"wrong key":         {sign("guessed", time.Hour), 401, "not signed"},
			"expired":           {expired, 401, "expired"},
			"no right to join":  {token(t, "x", func(g *auth.VideoGrant) { g.RoomJoin = false }), 401, "permissions denied"},
			"no room":           {token(t, "x", in("")), 400, "name is empty"},
			"reserved identity": {token(t, "~x"), 400, "other dialects"},
			"no such room":      {token(t, "x", in("none")), 404, "requested room does not exist"},
			"locked":            {token(t, "x"), 403, "locked"},
			"full":              {token(t, "x", in("full")), 403, "full"},
		} {
			r := w.get(http.MethodGet, "/rtc/validate?access_token="+url.QueryEscape(c.token), nil)
			text, err := io.ReadAll(r.Body)
			if err != nil || r.StatusCode != c.status || !strings.Contains(string(text), c.text) || r.Header.Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s: %s %q %v, %v", name, r.Status, text, r.Header, err)
			}
			if c.token != "" && strings.Contains(string(text), c.token) {
				t.Errorf("%s: the response contains the token", name)
			}
			ws, r, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc", http.Header{"Authorization": {"Bearer " + c.token}})
			if err == nil {
				ws.Close()
			}
			if r == nil || r.StatusCode != c.status {
				t.Errorf("%s: the WebSocket was not refused with the same status: %v", name, err)
			}
		}
		if events, _ := last[bridge.Joined](mo); events.P.Name != "" {
			t.Errorf("%s joined although it was refused", events.P.Name)
		}
	}, func(c *dialect.Config) { c.Create = false })
}

// TestValidate checks that a successful validate request has no side effects.
func TestValidate(t *testing.T) {
	inBubble(t, func(w *world) {
		for range 2 {
			if r := w.get(http.MethodGet, "/rtc/validate?access_token="+token(t, "x"), nil); r.StatusCode != http.StatusOK {
				t.Errorf("validate with a valid token: %s", r.Status)
			}
			if rooms, _ := w.Rooms.List(w.T.Context()); len(rooms) > 1 {
				t.Errorf("validate created a room: %v", rooms)
			}
			w.guest("Mo")
		}
		for path, want := range map[string]int{"/": 200, "/rtc": 404, "/settings/regions": 404, "/rtc/v1/validate?access_token=" + token(t, "x"): 400} {
			if r := w.get(http.MethodGet, path, nil); r.StatusCode != want {
				t.Errorf("%s: %s", path, r.Status)
			}
		}
		r := w.get(http.MethodOptions, "/rtc/validate", http.Header{"Access-Control-Request-Headers": {"authorization"}})
		if r.StatusCode != http.StatusNoContent || r.Header.Get("Access-Control-Allow-Headers") != "authorization" {
			t.Errorf("unexpected preflight response: %s %v", r.Status, r.Header)
		}
	})
}

// TestLeaveActions checks the reason and action of the leave message for each way that a session ends (PROTOCOL.md
// 14).
func TestLeaveActions(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(w *world, mo *guest, ann *testClient)
		want string
	}{
		"kicked": {func(_ *world, mo *guest, _ *testClient) {
			e, _ := last[bridge.Joined](mo)
			mo.do(bridge.Kick{Target: e.P.ID})
		}, "PARTICIPANT_REMOVED DISCONNECT"},
		"sent to the waiting room": {func(_ *world, mo *guest, _ *testClient) {
			e, _ := last[bridge.Joined](mo)
			mo.do(bridge.SendToWaiting{Target: e.P.ID})
		}, "STATE_MISMATCH RECONNECT"},
		"the room ends":      {func(_ *world, mo *guest, _ *testClient) { mo.do(bridge.CloseRoom{}) }, "ROOM_DELETED DISCONNECT"},
		"duplicate identity": {func(w *world, _ *guest, _ *testClient) { w.join("ann") }, "DUPLICATE_IDENTITY DISCONNECT"},
		"peer connection failed": {func(w *world, _ *guest, _ *testClient) {
			for _, p := range w.Engine.Peers() {
				p.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
			}
			settle()
		}, "CONNECTION_TIMEOUT RECONNECT"},
		"the connection is closed before an offer": {func(w *world, mo *guest, _ *testClient) {
			camera := mo.publish(bridge.Camera)
			w.Engine.Sending(camera)[0].Close()
			mo.do(bridge.Unpublish{ID: camera})
		}, "STATE_MISMATCH RECONNECT"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo := w.guest("Mo")
				ann := w.join("ann")
				c.do(w, mo, ann)
				if got := ann.leaveStatus(); got != c.want {
					t.Errorf("%q, want %q", got, c.want)
				}
			})
		})
	}
}

// TestWaitingRoom checks that a waiting client is connected but sees an empty room until it is admitted.
func TestWaitingRoom(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		camera := mo.publish(bridge.Camera)
		mo.do(bridge.SetWaitingRoom{On: true})
		ann := w.join("ann")
		j := lastReceived(ann, (*livekit.SignalResponse).GetJoin)
		if len(j.GetOtherParticipants()) != 0 || j.GetParticipant().GetPermission().GetCanPublish() || lastReceived(ann, (*livekit.SignalResponse).GetOffer) == nil {
			t.Errorf("unexpected join response in the waiting room: %v", j)
		}
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		if r := lastReceived(ann, (*livekit.SignalResponse).GetRequestResponse); r.GetReason() != livekit.RequestResponse_NOT_ALLOWED {
			t.Errorf("add_track in the waiting room: %v, want NOT_ALLOWED", r)
		}
		e, _ := last[bridge.Knocked](mo)
		mo.do(bridge.Admit{Target: e.P.ID, OK: true})
		if who := ann.participantNamed("Mo"); len(who.GetTracks()) != 2 || len(w.Engine.Sending(camera)) != 1 || !ann.participantNamed("ANN").GetPermission().GetCanPublish() {
			t.Errorf("after admission the client sees %v, and itself as %v", who, ann.participantNamed("ANN"))
		}
	})
}

// TestResume checks that a client whose socket was cut resumes with its membership and tracks, and that a late
// resume becomes a full reconnect (PROTOCOL.md 14).
func TestResume(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(offer("audio 0 mic"))
		mic := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack()
		sid := ann.participantNamed("ANN").GetSid()
		back := func() *testClient {
			return w.connect("ann", "/rtc?reconnect=1&sid="+sid, token(t, "ann"))
		}
		for _, cut := range []bool{true, false} { // the second time, the server has not yet noticed the loss
			if cut {
				ann.ws.Close()
				settle()
			}
			old := ann
			ann = back()
			if r := lastReceived(ann, (*livekit.SignalResponse).GetReconnect); r == nil || ann.received[0].GetReconnect() == nil || ann.participantNamed("Mo") == nil || lastReceived(ann, (*livekit.SignalResponse).GetOffer) == nil {
				t.Fatalf("unexpected messages after the resume: %v", ann.received)
			}
			ann.do(&livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{Track: mic}}}})
			if got := ann.leaveStatus() + old.leaveStatus(); got != "" {
				t.Errorf("the client was disconnected: %s", got)
			}
		}
		if e, gone := last[bridge.Left](mo); gone {
			t.Errorf("unexpected Left event: %+v", e)
		}
		if _, gone := last[bridge.Unpublished](mo); gone {
			t.Error("the microphone was unpublished")
		}
		ann.do(&livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{Track: &livekit.TrackInfo{Sid: "TR_x"}}}}})
		if got := ann.leaveStatus(); got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("sync_state with an unknown track: got %s, want STATE_MISMATCH RECONNECT", got)
		}
		ann = w.join("ann")
		ann.ws.Close()
		time.Sleep(time.Minute) // virtual time
		if e, gone := last[bridge.Left](mo); !gone || e.Reason != bridge.ByLoss {
			t.Errorf("Left event after a minute = %+v, want reason ByLoss", e)
		}
		if got := back().leaveStatus(); got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("late resume: got %s, want STATE_MISMATCH RECONNECT", got)
		}
	})
}

// TestFrames checks that unknown JSON fields are ignored, and that an invalid frame closes the connection
// (PROTOCOL.md 4).
func TestFrames(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for _, text := range []string{`{}`, `{"nobody": {"knows": "this"}}`} {
			if err := ann.ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		settle()
		if err := ann.ws.WriteMessage(websocket.BinaryMessage, []byte("rubbish")); err != nil {
			t.Fatal(err)
		}
		settle()
		ann.mu.Lock()
		defer ann.mu.Unlock()
		if !websocket.IsCloseError(ann.end, websocket.CloseNormalClosure) || w.Env.Counts.Refused.Load() != 1 {
			t.Errorf("%v, %d refused", ann.end, w.Env.Counts.Refused.Load())
		}
	})
}

func TestCORSNamesTheOrigin(t *testing.T) {
	const origin = "https://app.example.org"
	inBubble(t, func(w *world) {
		for _, method := range []string{http.MethodPost, http.MethodOptions} {
			h := w.get(method, "/", http.Header{"Origin": {origin}}).Header
			if h.Get("Access-Control-Allow-Origin") != origin || h.Get("Vary") != "Origin" || h.Get("Access-Control-Allow-Credentials") != "" {
				t.Errorf("%s: the headers are %v", method, h)
			}
		}
	})
}
