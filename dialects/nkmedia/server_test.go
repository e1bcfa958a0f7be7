package nkmedia_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	"dragoman/dialects/nkmedia"
)

// TestBadFrames checks the reaction to each malformed frame, and that other clients are not affected.
func TestBadFrames(t *testing.T) {
	const closes = -1
	deep := strings.Repeat("[", 9000) + strings.Repeat("]", 9000)
	for name, c := range map[string]struct {
		frame string
		code  int // an error code, closes, or 0 for success
	}{
		"nothing":                     {``, closes},
		"blanks":                      {"  \n", closes},
		"not JSON":                    {`{"class":`, closes},
		"two values":                  {`{"class":"core","cmd":"x","tid":9}{}`, closes},
		"an array":                    {`[{"class":"core","cmd":"x","tid":9}]`, closes},
		"a string":                    {`"core"`, closes},
		"not UTF-8":                   {"{\"class\":\"core\",\"cmd\":\"\xff\",\"tid\":9}", closes},
		"a class that is null":        {`{"class":null,"cmd":"x","tid":9}`, closes},
		"a cmd that is a number":      {`{"class":"core","cmd":7,"tid":9}`, closes},
		"a subclass that is a number": {`{"class":"core","subclass":7,"cmd":"x","tid":9}`, closes},
		"keys in upper case":          {`{"CLASS":"core","CMD":"x","TID":9}`, closes},
		"a tid that is an object":     {`{"class":"core","cmd":"x","tid":{}}`, closes},
		"a tid that is true":          {`{"class":"core","cmd":"x","tid":true}`, closes},
		"a result without a tid":      {`{"result":"ok"}`, closes},
		"an ack of nothing":           {`{"ack":null}`, closes},
		"nested too deep":             {`{"class":"core","cmd":"x","tid":9,"data":` + strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000) + `}`, closes},
		"deep":                        {`{"class":"media","subclass":"conf","cmd":"get_list","tid":9,"data":{"x":` + deep + `}}`, 0},
		"a name that is long":         {`{"class":"media","subclass":"conf","cmd":"get_info","tid":9,"data":{"conf_id":"` + strings.Repeat("x", 257) + `"}}`, 100044},
		"a name with a NUL":           {`{"class":"media","subclass":"conf","cmd":"create","tid":9,"data":{"class":"sfu","conf_id":"a\u0000b"}}`, 100044},
		"half a surrogate":            {`{"class":"media","subclass":"conf","cmd":"get_info","tid":9,"data":{"conf_id":"\ud800"}}`, 304001},
		"a huge number":               {`{"class":"media","subclass":"conf","cmd":"create","tid":9,"data":{"class":"sfu","bitrate":1e400}}`, 100044},
		"a session that is a list":    {`{"class":"media","subclass":"session","cmd":"get_info","tid":9,"data":{"session_id":[]}}`, 100044},
		"an offer that is a list":     {`{"class":"media","subclass":"session","cmd":"create","tid":9,"data":{"type":"publish","offer":[]}}`, 100044},
		"a command that is long":      {`{"class":"media","subclass":"conf","cmd":"` + strings.Repeat("x", 5000) + `","tid":9}`, 100042},
		"the fields of another":       {`{"class":"media","subclass":"session","cmd":"destroy","tid":9,"data":{"conf_id":"x"}}`, 100045},
		"the name of a hidden room":   {`{"class":"media","subclass":"conf","cmd":"get_info","tid":9,"data":{"conf_id":"nkmedia*house*"}}`, 304001},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				bob, a := w.login("bob"), w.login("ann")
				if err := a.ws.WriteMessage(websocket.TextMessage, []byte(c.frame)); err != nil {
					t.Fatal(err)
				}
				if c.code == closes {
					if code := a.closed(time.Second); code != websocket.CloseNormalClosure {
						t.Errorf("closed with %d", code)
					}
				} else if m := a.answer(9); c.code == 0 && m["result"] != "ok" || c.code > 0 && m["data"].(object)["code"] != float64(c.code) {
					t.Errorf("unexpected response %v", m)
				}
				like(t, bob.request("media/conf/get_list", object{}), object{"result": "ok"})
				if len(bob.events) > 0 {
					t.Errorf("bob received events: %v", bob.events)
				}
			})
		})
	}
}

// answer waits for the response to a request that was sent as a raw frame.
func (u *user) answer(tid float64) object {
	u.t.Helper()
	for {
		m, err := u.read(5 * time.Second)
		if err != nil {
			u.t.Fatal(err)
		}
		if m["result"] != nil && m["tid"] == tid {
			return m
		}
	}
}

// TestSizes checks that a frame of 1 MiB is accepted, and that a larger one closes the connection.
func TestSizes(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a := w.login("ann")
		log := object{"source": "web", "message": strings.Repeat("x", 1<<20-200)}
		like(t, a.request("core/session/log", log), object{"result": "ok"})
		log["more"] = strings.Repeat("x", 1<<17)
		a.write(object{"class": "core", "subclass": "session", "cmd": "log", "data": log, "tid": 5})
		if code := a.closed(time.Second); code != websocket.CloseMessageTooBig {
			t.Errorf("closed with %d", code)
		}
	})
}

// TestLog checks that client log lines beyond the limit are dropped, but still get a response.
func TestLog(t *testing.T) {
	var out bytes.Buffer
	inBubble(t, func(w *world) {
		w.Env.Log = slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}, func(t *testing.T, w *world) {
		a := w.login("ann")
		for range 150 {
			like(t, a.request("core/session/log", object{"source": "web", "message": strings.Repeat("m", 2000)}), object{"result": "ok"})
		}
		synctest.Wait()
		if n := strings.Count(out.String(), "client log message"); n != 100 {
			t.Errorf("%d lines were logged, want 100", n)
		}
		a.advance(time.Minute)
		like(t, a.request("core/session/log", object{"source": "web", "message": "again"}), object{"result": "ok"})
		synctest.Wait()
		if !strings.Contains(out.String(), "again") || strings.Contains(out.String(), strings.Repeat("m", 501)) {
			t.Error("logging did not resume after a minute, or a line was not truncated")
		}
	})
}

// TestUserFile checks that users in the file can log in, and that failed logins are reported to the server's gate.
func TestUserFile(t *testing.T) {
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte("ann:"+string(hash)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	inBubble(t, func(w *world) {
		w.configure(func(c *nkmedia.Config) { c.UserFile = path })
		w.Env.Log = slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}, func(t *testing.T, w *world) {
		a := w.dial()
		for _, c := range []struct {
			user, pass string
			code       int
		}{
			{"ann", "Secret", 100030},
			{"bob", "secret", 100030},
			{"ann", "secret", 0},
		} {
			if got := a.code("core/user/login", object{"user": c.user, "pass": c.pass}); got != c.code {
				t.Errorf("login %v: got code %d", c, got)
			}
		}
		if w.Gate.Failures() != 2 {
			t.Errorf("%d failures were reported, want 2", w.Gate.Failures())
		}
		if strings.Contains(out.String(), "ecret") {
			t.Errorf("a password is logged: %s", out.String())
		}
	})
}

// TestNoLoginMethod checks that, outside development mode, all logins are refused if no login method is
// configured, and that a warning names the missing settings.
func TestNoLoginMethod(t *testing.T) {
	for dev, code := range map[bool]int{true: 0, false: 100030} {
		var out bytes.Buffer
		inBubble(t, func(w *world) {
			w.Env.Dev, w.Env.Log = dev, slog.New(slog.NewTextHandler(&out, nil))
		}, func(t *testing.T, w *world) {
			if got := w.dial().code("core/user/login", object{"user": "ann", "pass": "s"}); got != code {
				t.Errorf("development mode %v: login returned code %d", dev, got)
			}
			if w.Gate.Failures() > 0 {
				t.Error("the refusal was counted as a wrong password")
			}
		})
		told := strings.Contains(out.String(), "level=WARN") &&
			strings.Contains(out.String(), "dialects.nkmedia.user_file") && strings.Contains(out.String(), "dialects.nkmedia.callback")
		if told == dev {
			t.Errorf("development mode %v: warning is missing or unexpected in %q", dev, out.String())
		}
	}
}

// TestCallback checks that the callback decides on logins and roles.
func TestCallback(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q map[string]any
		if json.NewDecoder(r.Body).Decode(&q) != nil || r.Header.Get("Authorization") != "Bearer key" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if m, _ := q["meta"].(object); m["token"] == "t" && q["password"] == "" && q["user"] == "cid" && q["dialect"] == "nkmedia" {
			return // authenticated by a token instead of a password
		}
		if q["password"] != "s" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, `{"role":"listener"}`)
	}))
	defer s.Close()
	// No synctest bubble, because the callback is a real HTTP server.
	w := newWorld(t)
	w.configure(func(c *nkmedia.Config) { c.Callback, c.CallbackSecret = s.URL, "key" })
	w.open()
	a := w.dial()
	if got := a.code("core/user/login", object{"user": "ann", "pass": "no"}); got != 100030 {
		t.Errorf("wrong password: code %d, want 100030", got)
	}
	if got := a.code("core/user/login", object{"user": "ann", "pass": "s"}); got != 0 {
		t.Errorf("correct password: code %d, want 0", got)
	}
	c := w.dial()
	if got := c.code("core/user/login", object{"user": "cid", "meta": object{"token": "no"}}); got != 100030 {
		t.Errorf("wrong token: code %d, want 100030", got)
	}
	if got := c.code("core/user/login", object{"user": "cid", "meta": object{"token": "t"}, "dialect": "forged"}); got != 0 {
		t.Errorf("token without a password: code %d, want 0", got)
	}
	c.ws.Close()
	if err := w.Rooms.Create(t.Context(), bridge.Spec{ID: "x"}); err != nil {
		t.Fatal(err)
	}
	if got := a.code("media/conf/destroy", object{"conf_id": "x"}); got != 100030 {
		t.Errorf("conf/destroy by a listener: code %d, want 100030", got)
	}
	a.ws.Close()
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

// TestApplication checks that the default limits let one connection create 200 conferences in a minute and hold
// all sessions of a meeting of 17.
func TestApplication(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a := w.login("ann")
		for i := range 200 {
			if code := a.code("media/conf/create", object{"class": "sfu", "conf_id": i}); code != 0 {
				t.Fatalf("conference %d: %d", i, code)
			}
		}
		var publishers []any
		for range 17 {
			create := object{"type": "publish", "conf_id": "0", "offer": object{"sdp": wishOffer()}, "wait_reply": true}
			publishers = append(publishers, a.request("media/session/create", create)["data"].(object)["session_id"])
		}
		for i := range 16 * 17 {
			if code := a.code("media/session/create", object{"type": "listen", "publisher_id": publishers[i%17]}); code != 0 {
				t.Fatalf("session %d: %d", i, code)
			}
		}
	})
}

// TestBusySubscriber checks that a client's responses to many events do not count against its rate limit.
func TestBusySubscriber(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		g := w.Join(bridge.JoinRequest{Room: "x", Create: &bridge.Spec{}, Name: "Zed"})
		a := w.login("ann")
		a.request("core/event/subscribe", object{"class": "media", "subclass": "conf", "type": "msglog_new_msg", "obj_id": "x"})
		for i := range 1000 {
			g.Must(bridge.Say{ID: bridge.NewMessageID(), Text: fmt.Sprint(i)})
			a.event("msglog_new_msg")
			g.Events()
		}
		if n := w.Env.Counts.Throttled.Load(); n > 0 {
			t.Errorf("%d responses were throttled", n)
		}
	})
}

// TestNeverSilent checks that the server sends frames to an idle client more often than reverse proxies require.
func TestNeverSilent(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a, last, longest := w.login("ann"), time.Now(), time.Duration(0)
		heard := func() {
			longest, last = max(longest, time.Since(last)), time.Now()
		}
		pong := a.ws.PingHandler()
		a.ws.SetPingHandler(func(text string) error { heard(); return pong(text) })
		for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); heard() {
			if _, err := a.read(5 * time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		if longest > 25*time.Second {
			t.Errorf("the server was silent for %s", longest)
		}
	})
}

// makers records the creator of each room.
type makers struct {
	bridge.Host
	all []bridge.UserID
}

func (m *makers) Create(ctx context.Context, s bridge.Spec) error {
	m.all = append(m.all, s.Creator.User)
	return m.Host.Create(ctx, s)
}

// TestRoomCreatorQuota checks that a conference counts against its creator's quota, unless the creator is a
// controller.
func TestRoomCreatorQuota(t *testing.T) {
	var m *makers
	inBubble(t, func(w *world) {
		m = &makers{Host: w.Rooms}
		w.Env.Host = m
	}, func(_ *testing.T, w *world) {
		for _, name := range []string{"ann", "ctl"} {
			w.login(name).request("media/conf/create", object{"class": "sfu", "conf_id": "of " + name})
		}
	})
	if len(m.all) != 2 || m.all[0] == "" || m.all[1] != "" {
		t.Errorf("room creators = %q, want a user and then none", m.all)
	}
}

// TestLimits checks that a request beyond a configured limit is refused with the limit's name, counted and logged
// once.
func TestLimits(t *testing.T) {
	var out bytes.Buffer
	inBubble(t, func(w *world) {
		w.Env.Log = slog.New(slog.NewTextHandler(&out, nil))
		w.configure(func(c *nkmedia.Config) {
			c.Limits = nkmedia.Limits{Sessions: 2, Conferences: 3, Subscriptions: 1, Watches: 1, Searches: 4, CandidateBytes: 1}
		})
	}, func(t *testing.T, w *world) {
		a := w.login("ann")
		conference := object{"class": "sfu"}
		like(t, a.request("media/conf/create", object{"class": "sfu", "conf_id": "x"}), object{"result": "ok"})
		for _, c := range []struct {
			limit string
			most  int
			path  string
			data  object
		}{
			{"conferences", 2, "media/conf/create", conference}, // plus the one created above
			{"sessions", 2, "media/session/create", object{"type": "publish", "conf_id": "x", "offer": object{"sdp": wishOffer()}}},
			{"subscriptions", 1, "core/event/subscribe", object{"class": "game"}},
			{"searches", 4, "media/session/get_info", nil},
		} {
			before := w.Env.Counts.Refused.Load()
			for i := range c.most + 2 {
				data, want := c.data, object{"result": "ok"}
				if c.path == "core/event/subscribe" {
					data = object{"class": fmt.Sprint("game", i)}
				} else if data == nil {
					data, want = object{"session_id": "session-" + bridge.NewPublicationID().String()}, object{"result": "error"}
				}
				r := a.request(c.path, data)
				if i < c.most {
					like(t, r, want)
					continue
				}
				like(t, r["data"].(object), object{
					"code": 100999, "error": fmt.Sprintf("Too many %s: limits.%s is %d", c.limit, c.limit, w.limit(c.limit)),
				})
			}
			if n := w.Env.Counts.Refused.Load() - before; n != 2 {
				t.Errorf("%s: counted %d refusals, want 2", c.limit, n)
			}
			if n := strings.Count(out.String(), "dialects.nkmedia.limits."+c.limit); n != 1 {
				t.Errorf("%s: logged %d lines, want 1", c.limit, n)
			}
		}
		a.advance(time.Minute)
		like(t, a.request("media/conf/create", conference), object{"result": "ok"})
	})
}

// limit returns the configured value of a limit.
func (w *world) limit(name string) int {
	c := nkmedia.DefaultConfig()
	if err := w.Env.Config(&c); err != nil {
		w.T.Fatal(err)
	}
	l := c.Limits
	return map[string]int{"conferences": l.Conferences, "sessions": l.Sessions, "subscriptions": l.Subscriptions, "searches": l.Searches}[name]
}

// TestShutdown checks that a shutdown uses the close code that makes clients reconnect.
func TestShutdown(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a := w.login("ann")
		if err := w.Rooms.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		if code := a.closed(time.Second); code != websocket.CloseGoingAway {
			t.Errorf("closed with %d", code)
		}
	})
}

// TestReconnectWithSameID checks that a client gets its API session ID again while its old connection is still
// closing.
func TestReconnectWithSameID(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		old := w.dial()
		login := object{"user": "ann", "pass": "s", "session_id": "device"}
		if code := old.code("core/user/login", login); code != 0 {
			t.Fatal(code)
		}
		again := w.dial()
		go func() {
			time.Sleep(200 * time.Millisecond) // in a synctest bubble
			old.ws.Close()
		}()
		if code := again.code("core/user/login", login); code != 0 {
			t.Errorf("refused with %d", code)
		}
	})
}

// TestSearches checks that many publishers in a row can be found: NkMEDIA sessions over the bus, and streams of
// other dialects by searching all rooms.
func TestSearches(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann, bob := w.login("ann"), w.login("bob")
		for i := range 50 {
			create := object{"type": "publish", "conf_id": fmt.Sprint("c", i), "create_conf": true, "offer": object{"sdp": wishOffer()}}
			p := ann.request("media/session/create", create)["data"].(object)["session_id"]
			if code := bob.code("media/session/create", object{"type": "listen", "publisher_id": p}); code != 0 {
				t.Fatalf("publisher %d: %d", i, code)
			}
			g := w.Join(bridge.JoinRequest{Room: bridge.RoomID(fmt.Sprint("far", i)), Create: &bridge.Spec{}, Name: "Zed"})
			camera := g.Share(bridge.Camera, bridge.Live, bridge.Live)
			zed := "session-" + camera.String()
			if code := bob.code("media/session/create", object{"type": "listen", "publisher_id": zed}); code != 0 {
				t.Fatalf("publisher %d of another dialect: %d", i, code)
			}
		}
		if code := bob.code("media/session/create", object{"type": "listen", "publisher_id": "session-" + bridge.NewPublicationID().String()}); code != 304005 {
			t.Errorf("unknown publisher: code %d, want 304005", code)
		}
	})
}

// TestUnresponsiveClient checks that a client that does not respond is disconnected after five seconds, and that
// other clients in its conference lose no events.
func TestUnresponsiveClient(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		bob := w.login("bob")
		bob.request("media/conf/create", object{"class": "sfu", "conf_id": "x"})
		a := w.login("ann")
		a.silent = true
		a.request("core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "x"})
		if code := a.closed(6 * time.Second); code != websocket.CloseNormalClosure {
			t.Errorf("closed with %d", code)
		}
		bob.advance(time.Second)
		bob.request("core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "x"})
		for i := range 40 {
			like(t, bob.request("media/conf/msglog_send", object{"conf_id": "x", "msg": object{"n": i}}), object{"result": "ok"})
			like(t, bob.event("msglog_new_msg")["body"].(object), object{"n": i, "msg_id": i + 1})
		}
	})
}

// slowHost delays every join.
type slowHost struct {
	bridge.Host
	takes atomic.Int64
}

func (h *slowHost) Join(ctx context.Context, r bridge.JoinRequest) (*bridge.Session, error) {
	time.Sleep(time.Duration(h.takes.Load())) // in a synctest bubble
	return h.Host.Join(ctx, r)
}

// TestResponseBehindSlowCommand checks that a response does not time out while it is queued behind a command that
// the server is slow to process.
func TestResponseBehindSlowCommand(t *testing.T) {
	for range 20 { // the timer and the frame may be handled in either order
		host := &slowHost{}
		inBubble(t, func(w *world) { host.Host, w.Env.Host = w.Env.Host, host }, func(t *testing.T, w *world) {
			w.Join(bridge.JoinRequest{Room: "x", Create: &bridge.Spec{}, Name: "Zed"})
			a := w.dial()
			a.silent = true
			like(t, a.request("core/user/login", object{"user": "ann", "pass": "s"}), object{"result": "ok"})
			host.takes.Store(int64(8 * time.Second))
			a.write(object{"class": "media", "subclass": "conf", "cmd": "get_info", "data": object{"conf_id": "x"}, "tid": 77})
			a.write(object{"result": "ok", "tid": 1}) // the response to the server's ping
			for m := (object{}); m["tid"] != 77.0; {
				var err error
				if m, err = a.read(time.Minute); err != nil {
					t.Error(err)
					return
				}
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			like(t, a.request("media/conf/get_list", object{}), object{"result": "ok"})
		})
	}
}

// TestNeverAnswers checks that a client that keeps sending but never responds gets twice the time, because its
// responses might be queued behind its requests.
func TestNeverAnswers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a, begin := w.dial(), time.Now()
		a.silent = true
		like(t, a.request("core/user/login", object{"user": "ann", "pass": "s"}), object{"result": "ok"})
		var asks sync.WaitGroup
		asks.Go(func() {
			for a.ws.WriteJSON(object{"class": "media", "subclass": "conf", "cmd": "get_list", "tid": 2}) == nil {
				time.Sleep(100 * time.Millisecond) // in a synctest bubble
			}
		})
		if code := a.closed(time.Minute); code != websocket.CloseNormalClosure {
			t.Errorf("closed with %d", code)
		}
		if took := time.Since(begin); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("closed after %s", took)
		}
		a.ws.Close()
		asks.Wait()
	})
}

// TestNoLeaks checks that only the bus rooms remain after all clients have left and all conferences have ended.
func TestNoLeaks(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		var all []*user
		for i := range 5 {
			u := w.login(fmt.Sprint("user", i))
			u.request("core/event/subscribe", object{"class": "media"})
			offer := wishOffer()
			like(t, u.request("media/session/create", object{"type": "publish", "conf_id": "x", "create_conf": true, "offer": object{"sdp": offer}}), object{"result": "ok"})
			like(t, u.request("media/session/create", object{"type": "echo", "offer": object{"sdp": offer}}), object{"result": "ok"})
			all = append(all, u)
		}
		if n := w.Rooms.Counts().Peers; n != 10 {
			t.Errorf("got %d peer connections, want 10", n)
		}
		for _, u := range all {
			u.ws.Close()
		}
		time.Sleep(20 * time.Minute) // in a synctest bubble
		synctest.Wait()
		if s := w.Rooms.Counts(); s.Peers != 0 || s.Sessions != 0 || s.Participants != 0 || s.Rooms != 2 {
			t.Errorf("resources remain: %+v", s)
		}
		if n := w.Env.Counts.Open.Load(); n != 0 {
			t.Errorf("%d connections are open", n)
		}
	})
}
