package ahoy_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/ahoy"
)

func TestValidate(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*ahoy.Config)
		want   string
	}{
		"defaults":                      {func(*ahoy.Config) {}, ""},
		"redirect without URL":          {func(c *ahoy.Config) { c.Redirects = []ahoy.Redirect{{Room: "r"}} }, "redirects[0].url"},
		"redirect to http":              {func(c *ahoy.Config) { c.Redirects = []ahoy.Redirect{{Room: "r", URL: "http://x"}} }, "redirects[0].url"},
		"redirect without room or node": {func(c *ahoy.Config) { c.Redirects = []ahoy.Redirect{{URL: "ws://x"}} }, "redirects[0]: set exactly one of room and node"},
		"redirect of both":              {func(c *ahoy.Config) { c.Redirects = []ahoy.Redirect{{Room: "r", Node: "n", URL: "ws://x"}} }, "redirects[0]: set exactly one of room and node"},
		"a good redirect":               {func(c *ahoy.Config) { c.Redirects = []ahoy.Redirect{{Node: "n", URL: "wss://x/y"}} }, ""},
		"negative":                      {func(c *ahoy.Config) { c.Room.TimeLimit = -1 }, "room: values must not be negative"},
		"chat history too long":         {func(c *ahoy.Config) { c.Room.KeepChat = bridge.MaxKeepChat + 1 }, "room.keep_chat"},
	} {
		cfg := ahoy.DefaultConfig()
		c.change(&cfg)
		err := cfg.Validate()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
		mounted := ahoy.New().Mount(http.NewServeMux(), dialects.Env{Config: func(into any) error {
			*into.(*ahoy.Config) = cfg
			return nil
		}})
		if (mounted == nil) != (c.want == "") {
			t.Errorf("%s: Mount returned %v", name, mounted)
		}
	}
	strict := errors.New("unknown key")
	if err := ahoy.New().Mount(http.NewServeMux(), dialects.Env{Config: func(any) error { return strict }}); !errors.Is(err, strict) {
		t.Errorf("Mount returned %v, want the decoder's error", err)
	}
}

// TestMaskIP checks that members see each other's IP addresses only if mask_ip is off (PROTOCOL.md 6).
func TestMaskIP(t *testing.T) {
	for mask, want := range map[bool]string{false: "127.0.0.1", true: ""} {
		inBubble(t, func(c *ahoy.Config) { c.MaskIP = mask }, func(t *testing.T, w *world) {
			w.createRoom(bridge.Spec{})
			a := w.joinClient("r", "A")
			b := w.dial()
			r := b.request("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "B"})
			checkSubset(t, r["members"].([]any)[0].(object), object{"ip": want})
			a.expect("CONFERENCE_JOIN_indication", object{"member": object{"ip": want}})
		})
	}
}

// TestIndicateMute checks that indicate_mute sends a MEDIA_indication to the other members on a mute, but not to
// the muted member.
func TestIndicateMute(t *testing.T) {
	inBubble(t, func(c *ahoy.Config) { c.IndicateMute = true }, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		if err := w.publish(a.id, "mute"); err != nil {
			t.Fatal(err)
		}
		a.expect("MEDIA_event", object{"event": "audio_muted"})
		a.expectNothing()
		b.expect("MEDIA_event", object{"event": "audio_muted"})
		b.expect("MEDIA_indication", object{"member": object{"memberID": a.id}, "audio": object{"available": true, "muted": true}, "video": on()})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		a.expect("CONFERENCE_JOIN_indication", nil)
		pub := g.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.expect("MEDIA_indication", object{"video": on()})
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Video, Muted: true})
		a.expect("MEDIA_indication", object{"audio": on(), "video": object{"available": true, "muted": true}})
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Video})
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Video, Muted: true})
		a.expectNothing() // unmuted and muted again within the merge window
	})
}

// TestCreateNotAllowed checks that clients can join but not create conferences if create is off.
func TestCreateNotAllowed(t *testing.T) {
	inBubble(t, func(c *ahoy.Config) { c.Create = false }, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.dial()
		checkSubset(t, a.request("CONFERENCE_CREATE_request", object{"conferenceID": "q"}), object{"status": 403, "reason": "forbidden"})
		if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "r"}); s != 200 {
			t.Errorf("join: %d", s)
		}
	})
}

// TestRoomDefaults checks that the configuration supplies the settings that a create request omits.
func TestRoomDefaults(t *testing.T) {
	inBubble(t, func(c *ahoy.Config) {
		c.Room = ahoy.Room{MaxMember: 1, TimeLimit: time.Hour, MaxVideoBitrate: 300, EmptyTimeout: 5 * time.Second, KeepChat: 3, Unlisted: true, WaitingRoom: false}
	}, func(t *testing.T, w *world) {
		a := w.dial()
		a.request("CONFERENCE_CREATE_request", object{"conferenceID": "r", "conferenceName": "R"})
		checkSubset(t, a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r"}), object{"remainingSeconds": 3600})
		b := w.dial()
		if s := b.status("CONFERENCE_JOIN_request", object{"conferenceID": "r"}); s != 486 {
			t.Errorf("join of a full room: got %d, want 486", s)
		}
		if s := b.status("CONFERENCE_JOIN_request", object{"conferenceID": "R"}); s != 404 {
			t.Errorf("join of an unlisted room by name: got %d, want 404", s)
		}
		i, err := w.Rooms.Lookup(t.Context(), "r")
		if err != nil || i.MaxBitrate != 300_000 || !i.Unlisted {
			t.Errorf("wrong room settings: %+v, %v", i, err)
		}
		b.request("CONFERENCE_CREATE_request", object{"conferenceID": "q", "maxMember": 5, "timeLimit": 60, "maxVideoBitrate": 1000})
		checkSubset(t, b.request("CONFERENCE_JOIN_request", object{"conferenceID": "q"}), object{"remainingSeconds": 60})
		if i, err := w.Rooms.Lookup(t.Context(), "q"); err != nil || i.MaxBitrate != 1_000_000 || i.Max != 5 {
			t.Errorf("wrong room settings: %+v, %v", i, err)
		}
		a.close()
		wait(10 * second)
		if s := b.status("CONFERENCE_JOIN_request", object{"conferenceID": "r"}); s != 404 {
			t.Errorf("join after the empty timeout: got %d, want 404", s)
		}
	})
}

// TestICEServers checks that the join response lists ICE servers in the formats of old and new browsers, and omits
// them if none are configured.
func TestICEServers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		if r := w.dial().request("CONFERENCE_JOIN_request", object{"conferenceID": "r"}); r["iceServers"] != nil {
			t.Errorf("iceServers %v, want none", r["iceServers"])
		}
	})
	servers := []dialects.ICEServer{
		{URLs: []string{"stun:s:3478"}},
		{URLs: []string{"turn:t:3478", "turns:t:5349?transport=tcp"}, Username: "u", Credential: "c"},
	}
	inWorld(t, func(w *world) { w.Env.ICE = func() []dialects.ICEServer { return servers } }, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		r := w.dial().request("CONFERENCE_JOIN_request", object{"conferenceID": "r"})
		want := []object{
			{"urls": "stun:s:3478", "url": "stun:s:3478"},
			{"urls": "turn:t:3478", "url": "turn:t:3478", "username": "u", "credential": "c"},
			{"urls": "turns:t:5349?transport=tcp", "url": "turns:t:5349?transport=tcp", "username": "u", "credential": "c"},
		}
		got := r["iceServers"].([]any)
		if len(got) != len(want) || len(got[0].(object)) != 2 {
			t.Fatalf("iceServers %v, want %v", got, want)
		}
		for i := range want {
			checkSubset(t, got[i].(object), want[i])
		}
	})
}

// failingHost is a Host that fails selected calls.
type failingHost struct {
	bridge.Host
	lookup, join, create, list error
}

func (h *failingHost) Lookup(ctx ctx, id bridge.RoomID) (bridge.Info, error) {
	if h.lookup != nil {
		return bridge.Info{}, h.lookup
	}
	return h.Host.Lookup(ctx, id)
}

func (h *failingHost) Join(ctx ctx, r bridge.JoinRequest) (*bridge.Session, error) {
	if h.join != nil {
		return nil, h.join
	}
	return h.Host.Join(ctx, r)
}

func (h *failingHost) Create(ctx ctx, s bridge.Spec) error {
	if h.create != nil {
		return h.create
	}
	return h.Host.Create(ctx, s)
}

func (h *failingHost) List(ctx ctx) ([]bridge.Info, error) {
	if h.list != nil {
		return nil, h.list
	}
	return h.Host.List(ctx)
}

// TestRedirect checks that a join gets 302 with a URL only if a redirect is configured (PROTOCOL.md 4.2).
func TestRedirect(t *testing.T) {
	h := &failingHost{}
	redirects := func(c *ahoy.Config) {
		c.Redirects = []ahoy.Redirect{{Room: "there", URL: "ws://there/"}, {Node: "b", URL: "wss://b.example/ahoy"}}
	}
	for _, configured := range []bool{true, false} {
		inWorld(t, func(w *world) {
			h.Host = w.Rooms
			w.Env.Host = h
			if configured {
				w.Env.Config = func(into any) error { redirects(into.(*ahoy.Config)); return nil }
			}
		}, func(t *testing.T, w *world) {
			w.createRoom(bridge.Spec{})
			a := w.dial()
			r := a.request("CONFERENCE_JOIN_request", object{"conferenceID": " there "})
			if configured {
				checkSubset(t, r, object{"status": 302, "reason": "moved", "url": "ws://there/"})
			} else {
				checkSubset(t, r, object{"status": 404})
			}
			moved := &bridge.Error{Code: bridge.Moved, Node: "b"}
			for _, at := range []*error{&h.lookup, &h.join} {
				*at = moved
				r = a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r"})
				*at = nil
				if configured {
					checkSubset(t, r, object{"status": 302, "url": "wss://b.example/ahoy"})
				} else {
					checkSubset(t, r, object{"status": 503, "reason": "moved"})
				}
			}
			h.join = &bridge.Error{Code: bridge.Moved, Node: "c"}
			checkSubset(t, a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r"}), object{"status": 503})
			h.join = nil
			h.create = moved
			if s := a.status("CONFERENCE_CREATE_request", object{"conferenceID": "r2"}); s == 302 {
				t.Error("create returned 302, which no client follows")
			}
			h.create = nil
			h.list = bridge.Errorf(bridge.Unavailable, "cut off")
			if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "by name", "name": "A (screen)"}); s != 503 {
				t.Errorf("join by name with a failing room list: got %d, want 503", s)
			}
			h.list = nil
		})
	}
}

// TestJoinByNameAfterMisses checks that a conference is found by its name after many failed lookups.
func TestJoinByNameAfterMisses(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Realm: bridge.GuestRealm, Settings: bridge.Settings{Title: "Our room"}})
		w.joinClient("r", "A")
		a := w.dial()
		for range 20 {
			if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "nowhere", "name": "A (screen)"}); s != 404 {
				t.Errorf("join of an unknown conference: got %d, want 404", s)
			}
		}
		if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "Our room", "name": "A (screen)"}); s != 200 {
			t.Errorf("join by name: got %d, want 200", s)
		}
	})
}

// TestManyAnswers checks that a client with many subscriptions is not throttled for answering all offers.
func TestManyAnswers(t *testing.T) {
	const many = 200
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		for range many {
			w.Join(bridge.JoinRequest{Room: "r", Name: "Guest"}).Share(bridge.Camera, bridge.Live, bridge.Live)
		}
		a := w.dial()
		var wishes []object
		for _, m := range a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r"})["members"].([]any) {
			wishes = append(wishes, object{"memberID": m.(object)["memberID"], "audio": true, "video": true})
		}
		a.request("MEDIA_request", object{"members": wishes})
		for range many {
			offer := a.expect("SDP_request", nil)
			answer, err := answerWish().Answer(offer["sdp"].(string))
			if err != nil {
				t.Fatal(err)
			}
			a.send(object{"messageType": "SDP_response", "transactionID": offer["transactionID"], "status": 200, "sdp": answer})
		}
		synctest.Wait()
		if n := w.Env.Counts.Throttled.Load(); n != 0 {
			t.Errorf("%d answers were throttled", n)
		}
	})
}

// TestGate checks that only wrong passwords count for the login rate limit.
func TestGate(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		a := w.dial()
		if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "r", "password": "x"}); s != 403 || w.Gate.Failures() != 1 {
			t.Errorf("wrong password: got status %d and %d reported failures, want 403 and 1", s, w.Gate.Failures())
		}
		if s := a.status("CONFERENCE_JOIN_request", object{"conferenceID": "nowhere"}); s != 404 || w.Gate.Failures() != 1 {
			t.Errorf("unknown room: got status %d and %d reported failures, want 404 and 1", s, w.Gate.Failures())
		}
	})
}
