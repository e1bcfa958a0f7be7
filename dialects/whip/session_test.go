package whip_test

import (
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects/transcript"
	"dragoman/dialects/whip"
	"dragoman/e2e/dialecttest"
)

// world is a service with a fake media engine, and the room "demo" with a moderator.
type world struct {
	*dialecttest.World
	service   *whip.Service
	moderator *dialecttest.Guest

	endedCalls *atomic.Int64 // of the service's sessions, for the call history
}

func inWorld(t *testing.T, f func(*testing.T, world)) { inWorldWith(t, func(*whip.Options) {}, f) }

func inWorldWith(t *testing.T, change func(*whip.Options), f func(*testing.T, world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: dialecttest.Key})
		check(t, err)
		w := world{endedCalls: new(atomic.Int64)}
		w.World = dialecttest.New(t, dialecttest.Options{Rooms: bridge.LocalConfig{ReportCall: func(r bridge.CallReport) {
			if r.Dialect == whip.Name && r.Ended {
				w.endedCalls.Add(1)
			}
		}}})
		o := whip.Options{Env: w.Env, Keys: db.StreamKeys(), MaxSessions: 2, MaxKeys: 3}
		change(&o)
		w.service = whip.New(o)
		defer func() {
			w.service.Close()
			check(t, w.Rooms.Close(t.Context()))
			check(t, db.Close())
		}()
		w.moderator = w.Join(bridge.JoinRequest{Room: "demo", Create: &bridge.Spec{}, Name: "Mo"})
		f(t, w)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func offer(direction string) string {
	return transcript.Wish{Type: "offer", Audio: direction, Video: direction}.Offer()
}

// key stores a key for the room "demo" and returns its secret.
func (w world) key(k persist.StreamKey) string {
	secret := rand.Text()
	k.ID, k.Room, k.Hash = bridge.NewUUID(), "demo", persist.HashStreamKey(bridge.Secret(secret))
	if err := w.service.Keys().Create(w.T.Context(), k); err != nil {
		w.T.Fatal(err)
	}
	return secret
}

// request sends a request and checks its status. header lists names and values.
func (w world) request(want int, method, path, body string, header ...string) *httptest.ResponseRecorder {
	w.T.Helper()
	r, res := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w.service.Handler(http.NotFoundHandler()).ServeHTTP(res, r)
	if synctest.Wait(); res.Code != want {
		w.T.Fatalf("%s %s: status %d, want %d: %s", method, path, res.Code, want, res.Body)
	}
	return res
}

func (w world) post(want int, path, key, sdp string) *httptest.ResponseRecorder {
	w.T.Helper()
	return w.request(want, "POST", path, sdp, "Content-Type", "application/sdp", "Authorization", "Bearer "+key)
}

func (w world) connect(path, key, direction string) *bridgetest.Peer {
	w.T.Helper()
	return w.PeerOf(w.post(201, path, key, offer(direction)).Body.String())
}

// room returns the state of the room.
func (w world) room() bridge.Snapshot {
	synctest.Wait()
	g := w.Join(bridge.JoinRequest{Room: "demo", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
	defer func() { _ = g.Leave(w.T.Context(), bridge.ByWish) }()
	return g.At
}

func TestRefusals(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		publish, play, sends := w.key(persist.StreamKey{}), w.key(persist.StreamKey{Play: true}), offer("sendonly")
		w.post(401, "/whip/demo", "", sends)
		w.post(401, "/whip/demo", "guessed", sends)
		w.post(401, "/whip/other", publish, sends)
		w.post(401, "/whip/demo", play, sends)
		w.post(401, "/whep/demo", publish, offer("recvonly"))
		w.post(401, "/whip/demo", w.key(persist.StreamKey{Dialect: "livekit"}), sends)
		if n := w.Gate.Failures(); n != 5 {
			t.Errorf("%d failed logins, want 5", n)
		}
		w.post(400, "/whip/", publish, sends)
		w.post(400, "/whip/demo", publish, "hello")
		w.post(400, "/whip/demo", publish, offer("recvonly"))
		w.post(400, "/whip/demo", publish, sends+"m=broken\r\n")
		w.post(422, "/whip/demo", publish, sends+"m=video 9 UDP/TLS/RTP/SAVPF 96\r\n")
		w.post(413, "/whip/demo", publish, sends+strings.Repeat("a=x\r\n", 60_000))
		w.request(415, "POST", "/whip/demo", sends, "Authorization", "Bearer "+publish)
		w.request(405, "PUT", "/whip/demo", "")
		w.request(404, "DELETE", "/whip/demo/"+strings.Repeat("A", 43), "")
		w.request(204, "OPTIONS", "/whip/demo", "")
		if n := len(w.room().Participants); n != 1 || w.service.Stats().Sessions != 0 {
			t.Errorf("refused requests left %d participants and %+v", n-1, w.service.Stats())
		}

		w.connect("/whep/demo", play, "recvonly")
		w.connect("/whep/demo", play, "recvonly")
		if res := w.post(503, "/whip/demo", publish, sends); res.Header().Get("Retry-After") == "" || !strings.Contains(res.Body.String(), "whip.max_sessions") {
			t.Errorf("at the limit: %v %s", res.Header(), res.Body)
		}
		err := w.service.Keys().Create(t.Context(), persist.StreamKey{ID: bridge.NewUUID(), Room: "demo", Hash: "third"})
		check(t, err)
		if err := w.service.Keys().Create(t.Context(), persist.StreamKey{}); !strings.Contains(bridge.MessageOf(err), "whip.max_keys") {
			t.Errorf("fourth key: %v", err)
		}
	})
}

func TestBasicPasswordAndTrailingSlash(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		key := w.key(persist.StreamKey{})
		for login, status := range map[string]int{"any:" + key: 201, ":" + key: 201, "any:guessed": 401} {
			w.request(status, "POST", "/whip/demo", offer("sendonly"),
				"Content-Type", "application/sdp", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
		}
		w.request(200, "DELETE", w.post(201, "/whip/demo/", key, offer("sendonly")).Header().Get("Location"), "")
		w.post(401, "/whip/demo%2F", key, offer("sendonly"))

		w.Join(bridge.JoinRequest{Room: "demo/", Create: &bridge.Spec{}})
		check(t, w.service.Keys().Create(t.Context(), persist.StreamKey{ID: bridge.NewUUID(), Room: "demo/", Hash: persist.HashStreamKey("slash")}))
		if room := w.connect("/whip/demo/", "slash", "sendonly").Config.Room; room != "demo/" {
			t.Errorf("the key of a room whose name ends in a slash opens %q", room)
		}
	})
}

func TestTrickleAndDelete(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		res := w.post(201, "/whip/demo", w.key(persist.StreamKey{}), offer("sendonly"))
		session, peer := res.Header().Get("Location"), w.PeerOf(res.Body.String())
		const candidate = "a=candidate:1 1 udp 1 192.0.2.1 9 typ host\r\n"
		patch := func(want int, match, body string) {
			t.Helper()
			w.request(want, "PATCH", session, body, "Content-Type", "application/trickle-ice-sdpfrag", "If-Match", match)
		}
		patch(428, "", candidate)
		patch(412, `"old"`, candidate)
		patch(400, "*", "nonsense")
		patch(400, "*", "a=ice-ufrag:other\r\n")
		patch(400, "*", "a=ice-ufrag:other\ra=x\r\na=ice-pwd:secret\r\n")
		patch(204, res.Header().Get("ETag"), candidate)
		if got := peer.Candidates(); len(got) != 1 {
			t.Errorf("candidates: %v", got)
		}
		w.request(200, "DELETE", session, "")
		w.request(404, "DELETE", session, "")
		if !peer.Closed() || len(w.room().Participants) != 1 {
			t.Error("the session outlives its DELETE")
		}
	})
}

// Another copy of the room has stopped the recording and started the next one.
func TestEncoderConsentsAfterMerge(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.connect("/whip/demo", w.key(persist.StreamKey{Consent: true}), "sendonly")
		w.moderator.Must(bridge.Record{On: true})
		synctest.Wait()
		other, _, err := w.Rooms.Locals()[0].ClaimMembers(t.Context(), "demo", nil, nil, nil, nil)
		check(t, err)
		latest := other.Settings.Decided.Latest
		other.Settings.Decided.Recording, other.Settings.Attendances = bridge.RecordingDecisions{Ended: latest + 1, Started: latest + 2}, nil
		merged, _, err := w.Rooms.Locals()[0].ClaimMembers(t.Context(), "demo", nil, nil, &other, nil)
		check(t, err)
		if was, is := merged.Members[1].Participant.Consent, w.room().Participants[1].Consent; was != bridge.ConsentUnknown || is != bridge.ConsentYes {
			t.Errorf("the consent is %v after the merge, and then %v", was, is)
		}
	})
}

func TestEncoder(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		key := w.key(persist.StreamKey{Name: "Stage", Consent: true, Expires: time.Now().Add(time.Hour)})
		first, second := w.connect("/whip/demo", key, "sendonly"), w.connect("/whip/demo", key, "sendonly")
		at := w.room()
		if !first.Closed() || second.Closed() || len(at.Participants) != 2 || len(at.Publications) != 1 || at.Participants[1].Name != "Stage" {
			t.Fatalf("after a reconnect: %+v", at)
		}
		if !second.Config.MeasureAudio {
			t.Error("the encoder cannot become the active speaker")
		}
		for _, step := range []struct {
			mute bridge.Mute
			want bridge.TrackState
		}{{bridge.Mute{}, bridge.Muted}, {bridge.Mute{Force: true}, bridge.ForceMuted}, {bridge.Mute{Off: true}, bridge.Live}} {
			if w.moderator.Must(step.mute); w.room().Publications[0].Audio != step.want {
				t.Errorf("after %+v: %+v", step.mute, w.room().Publications[0])
			}
		}
		second.Fire(bridge.PeerTrack{Track: bridge.Video, Live: true, Layers: []bridge.Layer{{RID: "0"}, {RID: "1"}}})
		w.moderator.Must(bridge.Record{On: true})
		if at := w.room(); !at.Room.Records(at.Participants[1]) || len(at.Publications[0].Layers) != 2 {
			t.Errorf("no consent or no layers: %+v", at)
		}
		w.moderator.Must(bridge.Record{})
		if p := w.room().Participants[1]; p.Consent != bridge.ConsentUnknown {
			t.Errorf("the encoder consents without a recording: %+v", p)
		}
		time.Sleep(time.Hour + time.Minute) // virtual time
		if len(w.room().Participants) != 1 {
			t.Error("the session outlives its key")
		}
		w.post(401, "/whip/demo", key, offer("sendonly"))
	})
}

func TestWaitingRoomAndLostConnection(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.moderator.Must(bridge.SetWaitingRoom{On: true})
		encoder := w.connect("/whip/demo", w.key(persist.StreamKey{Source: bridge.Screen}), "sendonly")
		player := w.connect("/whep/demo", w.key(persist.StreamKey{Play: true}), "recvonly")
		if at := w.room(); len(at.Knocking) != 2 || len(at.Publications) != 0 {
			t.Fatalf("before the admission: %+v", at)
		}
		w.moderator.Must(bridge.SetWaitingRoom{})
		if at := w.room(); len(at.Publications) != 1 || at.Publications[0].Source != bridge.Screen || player.Shown() != at.Publications[0].ID {
			t.Fatalf("after the admission: %+v", at)
		}
		encoder.Fire(bridge.PeerChanged{State: bridge.PeerFailed})
		if len(w.room().Participants) != 2 || len(player.Sends()) != 0 {
			t.Error("the encoder outlives its connection")
		}
	})
}

func TestPlayerOfOneParticipant(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		w.moderator.Share(bridge.Screen, bridge.Live, bridge.Live)
		player := w.connect("/whep/demo?participant=Ann", w.key(persist.StreamKey{Play: true}), "recvonly")
		ann := w.Join(bridge.JoinRequest{Room: "demo", Name: "Ann"})
		camera := ann.Share(bridge.Camera, bridge.Live, bridge.Live)
		expect := func(want ...bridge.PublicationID) {
			t.Helper()
			if synctest.Wait(); !slices.Equal(player.Mixed(), want) {
				t.Errorf("the player hears %v, want %v", player.Mixed(), want)
			}
		}
		expect(camera)
		w.moderator.Must(bridge.Permit{Target: w.entry(), Remove: bridge.Subscribing})
		expect()
		w.moderator.Must(bridge.Permit{Target: w.entry(), Add: bridge.Subscribing})
		expect(camera)
		ann.Must(bridge.Rename{Name: "Bea"})
		expect()
	})
}

// expectFeed checks the publications that a player hears, and that it sees the first of them.
func expectFeed(t *testing.T, what string, player *bridgetest.Peer, want ...bridge.PublicationID) {
	t.Helper()
	if synctest.Wait(); player.Closed() || !slices.Equal(player.Mixed(), want) || player.Shown() != append(want, bridge.PublicationID{})[0] {
		t.Errorf("%s: the player hears %v and sees %v; want %v", what, player.Mixed(), player.Shown(), want)
	}
}

func TestPlayerGetsNoRestrictedTracks(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: bridge.Screen, Audio: bridge.Live, Video: bridge.Live, Audience: &bridge.Audience{}}
		w.moderator.Must(bridge.Publish{Publication: pub})
		player := w.connect("/whep/demo", w.key(persist.StreamKey{Play: true}), "recvonly")
		expectFeed(t, "outside the audience", player)
		only := []bridge.ParticipantID{w.entry()}
		pub.Audience = &bridge.Audience{Audio: only, Video: only}
		w.moderator.Must(bridge.Publish{Publication: pub})
		expectFeed(t, "in the audience", player, pub.ID)
		pub.Audience = &bridge.Audience{}
		w.moderator.Must(bridge.Publish{Publication: pub})
		expectFeed(t, "removed from the audience", player)
	})
}

func TestSessionsFollowMoves(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		main := w.moderator.Share(bridge.Screen, bridge.Live, bridge.Live)
		encoder := w.connect("/whip/demo", w.key(persist.StreamKey{}), "sendonly")
		player := w.connect("/whep/demo", w.key(persist.StreamKey{Play: true}), "recvonly")
		stream := encoder.Receives()[0]
		members := []bridge.ParticipantID{encoder.Config.Owner, w.entry()}
		w.moderator.Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "Red"}, Members: members}}})
		expectFeed(t, "in a group", player, stream)
		w.moderator.Must(bridge.CloseBreakouts{})
		expectFeed(t, "back in the main room", player, main, stream)

		other := w.Join(bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}, Name: "Ann"}).Share(bridge.Camera, bridge.Live, bridge.Live)
		w.moderator.Must(bridge.Transfer{Target: w.entry(), Room: "other"})
		expectFeed(t, "in another room", player, other)
	})
}

func TestChangedKeyEndsItsSession(t *testing.T) {
	for name, change := range map[string]func(*persist.StreamKey){
		"disabled":     func(k *persist.StreamKey) { k.Disabled = true },
		"another room": func(k *persist.StreamKey) { k.Room = "other" },
		"renamed":      func(k *persist.StreamKey) { k.Name = "Stage" },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				secret := w.key(persist.StreamKey{})
				encoder := w.connect("/whip/demo", secret, "sendonly")
				k, err := w.service.Keys().Find(t.Context(), bridge.Secret(secret))
				check(t, err)
				_, err = w.service.Keys().Change(t.Context(), k.ID, func(k *persist.StreamKey) error { change(k); return nil })
				if check(t, err); encoder.Closed() == (name == "renamed") {
					t.Errorf("closed: %v", encoder.Closed())
				}
			})
		})
	}
}
