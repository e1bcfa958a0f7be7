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

// TestJoin: what clients rely on when they join (PROTOCOL.md 5.3).
func TestJoin(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		camera := mo.publishes(bridge.Camera)
		ann := w.join("ann")
		j := heard(ann, (*livekit.SignalResponse).GetJoin)
		switch {
		case j.GetRoom().GetName() != "r" || !strings.HasPrefix(j.GetRoom().GetSid(), "RM_"):
			t.Errorf("the room is %v", j.GetRoom())
		case j.GetPingInterval() == 0 || j.GetPingTimeout() == 0 || j.GetServerInfo().GetVersion() != "1.13.5" || !j.GetSubscriberPrimary():
			t.Errorf("the server is %v", j)
		case j.GetParticipant().GetIdentity() != "ann" || !j.GetParticipant().GetPermission().GetCanPublish():
			t.Errorf("oneself is %v", j.GetParticipant())
		case len(j.GetOtherParticipants()) != 1 || len(j.GetOtherParticipants()[0].GetTracks()) != 2:
			t.Errorf("the others are %v", j.GetOtherParticipants())
		}
		o := heard(ann, (*livekit.SignalResponse).GetOffer)
		if len(o.GetMidToTrackId()) != 2 || !strings.Contains(o.GetSdp(), "a=msid:"+j.GetOtherParticipants()[0].GetSid()+"|TR_") {
			t.Errorf("the offer has %v:\n%s", o.GetMidToTrackId(), o.GetSdp())
		}
		if len(w.Engine.Sending(camera)) != 1 {
			t.Error("nothing is sent")
		}
		if e, ok := last[bridge.Joined](mo); !ok || e.P.Name != "ANN" || e.P.User != "livekit:ann" || e.P.Role != bridge.Speaker {
			t.Errorf("the others are told %+v", e.P)
		}
		ann.does(&livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: 42}})
		if p := heard(ann, (*livekit.SignalResponse).GetPongResp); p.GetLastPingTimestamp() != 42 {
			t.Errorf("the pong is %v", p)
		}
		ann.does(&livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}})
		if got := ann.over(); got != "CLIENT_INITIATED DISCONNECT" {
			t.Errorf("after a goodbye: %s", got)
		}
		if e, ok := last[bridge.Left](mo); !ok || e.Reason != bridge.ByWish {
			t.Errorf("the others are told %+v", e)
		}
	})
}

// TestSingle joins with one connection: only the client offers, and is asked to (PROTOCOL.md 5.1).
func TestSingle(t *testing.T) {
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
		if j := heard(ann, (*livekit.SignalResponse).GetJoin); j == nil || j.GetSubscriberPrimary() {
			t.Errorf("the answer is %v", j)
		}
		if a := heard(ann, (*livekit.SignalResponse).GetAnswer); a.GetId() != 7 || len(a.GetMidToTrackId()) != 0 {
			t.Errorf("the first answer is %v", a)
		}
		mo.publishes(bridge.Camera)
		if q := heard(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q == nil || q.GetNumAudios()+q.GetNumVideos() != 0 {
			t.Errorf("asked for %v, and there was room", q)
		}
		ann.forget()
		mo.publishes(bridge.Screen)
		ann.does(first)
		if q := heard(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q.GetNumAudios() != 1 || q.GetNumVideos() != 1 {
			t.Errorf("asked for %v, want one more of each", q)
		}
		ann.forget()
		ann.does(offer("audio 0 -", "video 1 -", "audio 2 -", "video 3 -"))
		if a := heard(ann, (*livekit.SignalResponse).GetAnswer); len(a.GetMidToTrackId()) != 4 {
			t.Errorf("the answer has %v", a.GetMidToTrackId())
		}
		if q := heard(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement); q != nil {
			t.Errorf("asked for %v, and nothing is missing", q)
		}
		// Firefox gets a track only after it has offered once more.
		camera := mo.publishes(bridge.Camera)
		firefox := offer("audio 0 -", "video 1 -", "audio 2 -", "video 3 -", "audio 4 -", "video 5 -")
		firefox.Offer.Sdp = strings.Replace(firefox.Offer.Sdp, "o=-", "o=mozilla", 1)
		for _, held := range []bool{true, false} {
			ann.forget()
			ann.does(firefox)
			time.Sleep(time.Second) // of synctest: it takes no time
			wish, _ := w.Engine.Sending(camera)[0].Wish(camera)
			if asked := heard(ann, (*livekit.SignalResponse).GetMediaSectionsRequirement) != nil; asked != held || wish.NoMore != held {
				t.Errorf("asked to offer: %t, held back: %t, want %t", asked, wish.NoMore, held)
			}
		}
	})
}

// TestRefusals: clients read there why they may not come in, and nowhere else (PROTOCOL.md 2.1).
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
		mo.does(bridge.Lock{On: true})
		expired := sign("secret", time.Second)
		time.Sleep(2 * time.Minute) // of synctest: it takes no time
		w.guest("Nina", func(q *bridge.JoinRequest) { q.Room, q.Create = "full", &bridge.Spec{Max: 1} })
		in := func(room string) func(*auth.VideoGrant) { return func(g *auth.VideoGrant) { g.Room = room } }
		for name, c := range map[string]struct {
			token  string
			status int
			text   string
		}{
			"no token":         {"", 401, "no token"},
			"no key of ours":   {sign("guessed", time.Hour), 401, "not signed"},
			"too late":         {expired, 401, "expired"},
			"no right to join": {token(t, "x", func(g *auth.VideoGrant) { g.RoomJoin = false }), 401, "permissions denied"},
			"no room":          {token(t, "x", in("")), 400, "name is empty"},
			"another's name":   {token(t, "~x"), 400, "other dialects"},
			"no such room":     {token(t, "x", in("none")), 404, "requested room does not exist"},
			"locked":           {token(t, "x"), 403, "locked"},
			"full":             {token(t, "x", in("full")), 403, "full"},
		} {
			r := w.get(http.MethodGet, "/rtc/validate?access_token="+url.QueryEscape(c.token), nil)
			text, err := io.ReadAll(r.Body)
			if err != nil || r.StatusCode != c.status || !strings.Contains(string(text), c.text) || r.Header.Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s: %s %q %v, %v", name, r.Status, text, r.Header, err)
			}
			if c.token != "" && strings.Contains(string(text), c.token) {
				t.Errorf("%s: the answer repeats the token", name)
			}
			ws, r, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc", http.Header{"Authorization": {"Bearer " + c.token}})
			if err == nil {
				ws.Close()
			}
			if r == nil || r.StatusCode != c.status {
				t.Errorf("%s: it is let in: %v", name, err)
			}
		}
		if events, _ := last[bridge.Joined](mo); events.P.Name != "" {
			t.Errorf("%s has come", events.P.Name)
		}
	}, func(c *dialect.Config) { c.Create = false })
}

// TestValidate has no effect where one may come in.
func TestValidate(t *testing.T) {
	inBubble(t, func(w *world) {
		for range 2 {
			if r := w.get(http.MethodGet, "/rtc/validate?access_token="+token(t, "x"), nil); r.StatusCode != http.StatusOK {
				t.Errorf("who may come in: %s", r.Status)
			}
			if rooms, _ := w.Rooms.List(w.T.Context()); len(rooms) > 1 {
				t.Errorf("there are %v", rooms)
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
			t.Errorf("a preflight: %s %v", r.Status, r.Header)
		}
	})
}

// TestEnds: why a client has to go decides whether it comes back (PROTOCOL.md 14).
func TestEnds(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(w *world, mo *guest, ann *person)
		want string
	}{
		"thrown out": {func(_ *world, mo *guest, _ *person) {
			e, _ := last[bridge.Joined](mo)
			mo.does(bridge.Kick{Target: e.P.ID})
		}, "PARTICIPANT_REMOVED DISCONNECT"},
		"put back to wait": {func(_ *world, mo *guest, _ *person) {
			e, _ := last[bridge.Joined](mo)
			mo.does(bridge.SendToWaiting{Target: e.P.ID})
		}, "STATE_MISMATCH RECONNECT"},
		"the room ends":   {func(_ *world, mo *guest, _ *person) { mo.does(bridge.CloseRoom{}) }, "ROOM_DELETED DISCONNECT"},
		"the same person": {func(w *world, _ *guest, _ *person) { w.join("ann") }, "DUPLICATE_IDENTITY DISCONNECT"},
		"no connection": {func(w *world, _ *guest, _ *person) {
			for _, p := range w.Engine.Peers() {
				p.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
			}
			calm()
		}, "CONNECTION_TIMEOUT RECONNECT"},
		"the connection is closed before an offer": {func(w *world, mo *guest, _ *person) {
			camera := mo.publishes(bridge.Camera)
			w.Engine.Sending(camera)[0].Close()
			mo.does(bridge.Unpublish{ID: camera})
		}, "STATE_MISMATCH RECONNECT"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo := w.guest("Mo")
				ann := w.join("ann")
				c.do(w, mo, ann)
				if got := ann.over(); got != c.want {
					t.Errorf("%q, want %q", got, c.want)
				}
			})
		})
	}
}

// TestWaitingRoom: who waits is connected, in a room without anybody, until it is let in.
func TestWaitingRoom(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		camera := mo.publishes(bridge.Camera)
		mo.does(bridge.SetWaitingRoom{On: true})
		ann := w.join("ann")
		j := heard(ann, (*livekit.SignalResponse).GetJoin)
		if len(j.GetOtherParticipants()) != 0 || j.GetParticipant().GetPermission().GetCanPublish() || heard(ann, (*livekit.SignalResponse).GetOffer) == nil {
			t.Errorf("who waits is told %v", j)
		}
		ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
		if r := heard(ann, (*livekit.SignalResponse).GetRequestResponse); r.GetReason() != livekit.RequestResponse_NOT_ALLOWED {
			t.Errorf("who waits publishes: %v", r)
		}
		e, _ := last[bridge.Knocked](mo)
		mo.does(bridge.Admit{Target: e.P.ID, OK: true})
		if who := ann.sees("Mo"); len(who.GetTracks()) != 2 || len(w.Engine.Sending(camera)) != 1 || !ann.sees("ANN").GetPermission().GetCanPublish() {
			t.Errorf("let in, she sees %v, and is %v", who, ann.sees("ANN"))
		}
	})
}

// TestResume: a client whose socket was cut has its seat, its streams and its place among the
// others again; one that comes too late comes anew (PROTOCOL.md 14).
func TestResume(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		ann := w.join("ann")
		ann.does(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.does(offer("audio 0 mic"))
		mic := heard(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack()
		sid := ann.sees("ANN").GetSid()
		back := func() *person {
			return w.connect("ann", "/rtc?reconnect=1&sid="+sid, token(t, "ann"))
		}
		for _, cut := range []bool{true, false} { // the second time the server has not noticed yet
			if cut {
				ann.ws.Close()
				calm()
			}
			old := ann
			ann = back()
			if r := heard(ann, (*livekit.SignalResponse).GetReconnect); r == nil || ann.told[0].GetReconnect() == nil || ann.sees("Mo") == nil || heard(ann, (*livekit.SignalResponse).GetOffer) == nil {
				t.Fatalf("she is told %v", ann.told)
			}
			ann.does(&livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{Track: mic}}}})
			if got := ann.over() + old.over(); got != "" {
				t.Errorf("she has to go: %s", got)
			}
		}
		if e, gone := last[bridge.Left](mo); gone {
			t.Errorf("the others are told %+v", e)
		}
		if _, gone := last[bridge.Unpublished](mo); gone {
			t.Error("her microphone was gone")
		}
		ann.does(&livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{Track: &livekit.TrackInfo{Sid: "TR_x"}}}}})
		if got := ann.over(); got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("with a track that nobody knows: %s", got)
		}
		ann = w.join("ann")
		ann.ws.Close()
		time.Sleep(time.Minute) // of synctest: it takes no time
		if e, gone := last[bridge.Left](mo); !gone || e.Reason != bridge.ByLoss {
			t.Errorf("after a minute the others are told %+v", e)
		}
		if got := back().over(); got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("who comes too late: %s", got)
		}
	})
}

// TestFrames: JSON is answered by JSON, rubbish ends the connection, and what nobody knows is
// ignored (PROTOCOL.md 4).
func TestFrames(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for _, text := range []string{`{}`, `{"nobody": {"knows": "this"}}`} {
			if err := ann.ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		calm()
		if err := ann.ws.WriteMessage(websocket.BinaryMessage, []byte("rubbish")); err != nil {
			t.Fatal(err)
		}
		calm()
		ann.mu.Lock()
		defer ann.mu.Unlock()
		if !websocket.IsCloseError(ann.end, websocket.CloseNormalClosure) || w.Env.Counts.Refused.Load() != 1 {
			t.Errorf("%v, %d refused", ann.end, w.Env.Counts.Refused.Load())
		}
	})
}
