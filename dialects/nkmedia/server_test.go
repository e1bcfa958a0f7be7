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

// TestBadFrames: for each frame the exact reaction; and nobody else notices
// anything.
func TestBadFrames(t *testing.T) {
	const closes = -1
	deep := strings.Repeat("[", 9000) + strings.Repeat("]", 9000)
	for name, c := range map[string]struct {
		frame string
		code  int // closes; 0: it is fine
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
		"a name that is long":         {`{"class":"media","subclass":"conf","cmd":"get_info","tid":9,"data":{"conf_id":"` + strings.Repeat("x", 200) + `"}}`, 100044},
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
					t.Errorf("answered %v", m)
				}
				like(t, bob.ask("media/conf/get_list", object{}), object{"result": "ok"})
				if len(bob.events) > 0 {
					t.Errorf("bob was told %v", bob.events)
				}
			})
		})
	}
}

// answer waits for the answer to a request that was sent raw.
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

// TestSizes: a megabyte is taken, more closes.
func TestSizes(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a := w.login("ann")
		log := object{"source": "web", "message": strings.Repeat("x", 1<<20-200)}
		like(t, a.ask("core/session/log", log), object{"result": "ok"})
		log["more"] = strings.Repeat("x", 1<<17)
		a.write(object{"class": "core", "subclass": "session", "cmd": "log", "data": log, "tid": 5})
		if code := a.closed(time.Second); code != websocket.CloseMessageTooBig {
			t.Errorf("closed with %d", code)
		}
	})
}

// TestLog: what clients log is dropped beyond a bound, and never costs an answer.
func TestLog(t *testing.T) {
	var out bytes.Buffer
	inBubble(t, func(w *world) {
		w.Env.Log = slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}, func(t *testing.T, w *world) {
		a := w.login("ann")
		for range 150 {
			like(t, a.ask("core/session/log", object{"source": "web", "message": strings.Repeat("m", 2000)}), object{"result": "ok"})
		}
		synctest.Wait()
		if n := strings.Count(out.String(), "the client says"); n != 100 {
			t.Errorf("%d lines are logged", n)
		}
		a.pass(time.Minute)
		like(t, a.ask("core/session/log", object{"source": "web", "message": "again"}), object{"result": "ok"})
		synctest.Wait()
		if !strings.Contains(out.String(), "again") || strings.Contains(out.String(), strings.Repeat("m", 501)) {
			t.Error("after a minute nothing is logged, or it is logged at length")
		}
	})
}

// TestUserFile: those who are in the file may log in. Who guesses is reported to the
// server's gate, which brakes.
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
				t.Errorf("%v: %d", c, got)
			}
		}
		if w.Gate.Failures() != 2 {
			t.Errorf("%d failures are reported", w.Gate.Failures())
		}
		if strings.Contains(out.String(), "ecret") {
			t.Errorf("a password is logged: %s", out.String())
		}
	})
}

// TestNobodyLogsIn: outside of development mode, where nothing says who may log in,
// nobody does. The operator is told which setting is missing.
func TestNobodyLogsIn(t *testing.T) {
	for dev, code := range map[bool]int{true: 0, false: 100030} {
		var out bytes.Buffer
		inBubble(t, func(w *world) {
			w.Env.Dev, w.Env.Log = dev, slog.New(slog.NewTextHandler(&out, nil))
		}, func(t *testing.T, w *world) {
			if got := w.dial().code("core/user/login", object{"user": "ann", "pass": "s"}); got != code {
				t.Errorf("in development mode (%v) a login is answered %d", dev, got)
			}
			if w.Gate.Failures() > 0 {
				t.Error("who cannot log in is said to have guessed")
			}
		})
		told := strings.Contains(out.String(), "level=WARN") &&
			strings.Contains(out.String(), "dialects.nkmedia.user_file") && strings.Contains(out.String(), "dialects.nkmedia.callback")
		if told == dev {
			t.Errorf("in development mode (%v) the operator is told %q", dev, out.String())
		}
	}
}

// TestCallback: a program is asked who may log in, and as what.
func TestCallback(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q map[string]any
		if json.NewDecoder(r.Body).Decode(&q) != nil || r.Header.Get("Authorization") != "Bearer key" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if m, _ := q["meta"].(object); m["token"] == "t" && q["password"] == "" && q["user"] == "cid" && q["dialect"] == "nkmedia" {
			return // it knows its users by something else
		}
		if q["password"] != "s" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, `{"role":"listener"}`)
	}))
	defer s.Close()
	// Not in a bubble: a real server answers.
	w := newWorld(t)
	w.configure(func(c *nkmedia.Config) { c.Callback, c.CallbackSecret = s.URL, "key" })
	w.open()
	a := w.dial()
	if got := a.code("core/user/login", object{"user": "ann", "pass": "no"}); got != 100030 {
		t.Errorf("a wrong password: %d", got)
	}
	if got := a.code("core/user/login", object{"user": "ann", "pass": "s"}); got != 0 {
		t.Errorf("the right one: %d", got)
	}
	c := w.dial()
	if got := c.code("core/user/login", object{"user": "cid", "meta": object{"token": "no"}}); got != 100030 {
		t.Errorf("a wrong token: %d", got)
	}
	if got := c.code("core/user/login", object{"user": "cid", "meta": object{"token": "t"}, "dialect": "forged"}); got != 0 {
		t.Errorf("no password, but what the program asks for: %d", got)
	}
	c.ws.Close()
	if err := w.Rooms.Create(t.Context(), bridge.Spec{ID: "x"}); err != nil {
		t.Fatal(err)
	}
	if got := a.code("media/conf/destroy", object{"conf_id": "x"}); got != 100030 {
		t.Errorf("one who may only listen ends a conference: %d", got)
	}
	a.ws.Close()
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

// TestApplication: one connection may hold what a full meeting of 17 needs, and make more
// conferences in a minute than people do.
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
			publishers = append(publishers, a.ask("media/session/create", create)["data"].(object)["session_id"])
		}
		for i := range 16 * 17 {
			if code := a.code("media/session/create", object{"type": "listen", "publisher_id": publishers[i%17]}); code != 0 {
				t.Fatalf("session %d: %d", i, code)
			}
		}
	})
}

// TestBusySubscriber: who is told much, and answers all of it, is not held up for that.
func TestBusySubscriber(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		g := w.Join(bridge.JoinRequest{Room: "x", Create: &bridge.Spec{}, Name: "Zed"})
		a := w.login("ann")
		a.ask("core/event/subscribe", object{"class": "media", "subclass": "conf", "type": "msglog_new_msg", "obj_id": "x"})
		for i := range 1000 {
			g.Must(bridge.Say{ID: bridge.NewMessageID(), Text: fmt.Sprint(i)})
			a.event("msglog_new_msg")
			g.Events()
		}
		if n := w.Env.Counts.Throttled.Load(); n > 0 {
			t.Errorf("%d answers had to wait", n)
		}
	})
}

// TestNeverSilent: a client that says nothing of its own hears of the server more often
// than reverse proxies ask for.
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

// makers notes who has had rooms made.
type makers struct {
	bridge.Host
	all []bridge.UserID
}

func (m *makers) Create(ctx context.Context, s bridge.Spec) error {
	m.all = append(m.all, s.Maker.User)
	return m.Host.Create(ctx, s)
}

// TestMakers: conferences that nobody joins count against who has made them, but for
// applications, which make those of many.
func TestMakers(t *testing.T) {
	var m *makers
	inBubble(t, func(w *world) {
		m = &makers{Host: w.Rooms}
		w.Env.Host = m
	}, func(_ *testing.T, w *world) {
		for _, name := range []string{"ann", "ctl"} {
			w.login(name).ask("media/conf/create", object{"class": "sfu", "conf_id": "of " + name})
		}
	})
	if len(m.all) != 2 || m.all[0] == "" || m.all[1] != "" {
		t.Errorf("the makers are %q", m.all)
	}
}

// TestLimits: what is above a limit of the section is refused by its name, and counted.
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
		like(t, a.ask("media/conf/create", object{"class": "sfu", "conf_id": "x"}), object{"result": "ok"})
		for _, c := range []struct {
			limit string
			most  int
			path  string
			data  object
		}{
			{"conferences", 2, "media/conf/create", conference}, // and that above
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
				r := a.ask(c.path, data)
				if i < c.most {
					like(t, r, want)
					continue
				}
				like(t, r["data"].(object), object{
					"code": 100999, "error": fmt.Sprintf("Too many %s: limits.%s is %d", c.limit, c.limit, w.limit(c.limit)),
				})
			}
			if n := w.Env.Counts.Refused.Load() - before; n != 2 {
				t.Errorf("%s: %d refusals are counted", c.limit, n)
			}
			if n := strings.Count(out.String(), "dialects.nkmedia.limits."+c.limit); n != 1 {
				t.Errorf("%s: %d lines are logged", c.limit, n)
			}
		}
		a.pass(time.Minute)
		like(t, a.ask("media/conf/create", conference), object{"result": "ok"})
	})
}

// limit is what the section says of one.
func (w *world) limit(name string) int {
	c := nkmedia.DefaultConfig()
	if err := w.Env.Config(&c); err != nil {
		w.T.Fatal(err)
	}
	l := c.Limits
	return map[string]int{"conferences": l.Conferences, "sessions": l.Sessions, "subscriptions": l.Subscriptions, "searches": l.Searches}[name]
}

// TestShutdown: clients of a node that goes come back elsewhere.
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

// TestComesBack: a client whose old connection is just going gets its id again.
func TestComesBack(t *testing.T) {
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

// TestSearches: a live publisher is found however many were asked for, by its session or,
// if it is of another dialect, in all rooms.
func TestSearches(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann, bob := w.login("ann"), w.login("bob")
		for i := range 50 {
			create := object{"type": "publish", "conf_id": fmt.Sprint("c", i), "create_conf": true, "offer": object{"sdp": wishOffer()}}
			p := ann.ask("media/session/create", create)["data"].(object)["session_id"]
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
			t.Errorf("somebody who is not there: %d", code)
		}
	})
}

// TestWhoHangs: a client that takes no answer is closed after five seconds, and those
// it shares a conference with lose nothing.
func TestWhoHangs(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		bob := w.login("bob")
		bob.ask("media/conf/create", object{"class": "sfu", "conf_id": "x"})
		a := w.login("ann")
		a.silent = true
		a.ask("core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "x"})
		if code := a.closed(6 * time.Second); code != websocket.CloseNormalClosure {
			t.Errorf("closed with %d", code)
		}
		bob.pass(time.Second)
		bob.ask("core/event/subscribe", object{"class": "media", "subclass": "conf", "obj_id": "x"})
		for i := range 40 {
			like(t, bob.ask("media/conf/msglog_send", object{"conf_id": "x", "msg": object{"n": i}}), object{"result": "ok"})
			like(t, bob.event("msglog_new_msg")["body"].(object), object{"n": i, "msg_id": i + 1})
		}
	})
}

// slowHost takes its time to let anybody in.
type slowHost struct {
	bridge.Host
	takes atomic.Int64
}

func (h *slowHost) Join(ctx context.Context, r bridge.JoinRequest) (*bridge.Session, error) {
	time.Sleep(time.Duration(h.takes.Load())) // in a synctest bubble
	return h.Host.Join(ctx, r)
}

// TestLateByUs: a client whose answer stands behind what takes us longer than it may
// take has answered in time.
func TestLateByUs(t *testing.T) {
	for range 20 { // what is due and what is said are looked at in any order
		host := &slowHost{}
		inBubble(t, func(w *world) { host.Host, w.Env.Host = w.Env.Host, host }, func(t *testing.T, w *world) {
			w.Join(bridge.JoinRequest{Room: "x", Create: &bridge.Spec{}, Name: "Zed"})
			a := w.dial()
			a.silent = true
			like(t, a.ask("core/user/login", object{"user": "ann", "pass": "s"}), object{"result": "ok"})
			host.takes.Store(int64(8 * time.Second))
			a.write(object{"class": "media", "subclass": "conf", "cmd": "get_info", "data": object{"conf_id": "x"}, "tid": 77})
			a.write(object{"result": "ok", "tid": 1}) // to our ping
			for m := (object{}); m["tid"] != 77.0; {
				var err error
				if m, err = a.read(time.Minute); err != nil {
					t.Error(err)
					return
				}
			}
			time.Sleep(10 * time.Second) // in a synctest bubble
			like(t, a.ask("media/conf/get_list", object{}), object{"result": "ok"})
		})
	}
}

// TestNeverAnswers: who goes on without answering us is given twice the time, because
// answers might stand behind all that.
func TestNeverAnswers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		a, begin := w.dial(), time.Now()
		a.silent = true
		like(t, a.ask("core/user/login", object{"user": "ann", "pass": "s"}), object{"result": "ok"})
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

// TestNothingStays: when all clients have gone and conferences have ended, only the
// rooms in which connections meet are left.
func TestNothingStays(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		var all []*user
		for i := range 5 {
			u := w.login(fmt.Sprint("user", i))
			u.ask("core/event/subscribe", object{"class": "media"})
			offer := wishOffer()
			like(t, u.ask("media/session/create", object{"type": "publish", "conf_id": "x", "create_conf": true, "offer": object{"sdp": offer}}), object{"result": "ok"})
			like(t, u.ask("media/session/create", object{"type": "echo", "offer": object{"sdp": offer}}), object{"result": "ok"})
			all = append(all, u)
		}
		if n := w.Rooms.Counts().Peers; n != 10 {
			t.Errorf("there are %d connections of media", n)
		}
		for _, u := range all {
			u.ws.Close()
		}
		time.Sleep(20 * time.Minute) // in a synctest bubble
		synctest.Wait()
		if s := w.Rooms.Counts(); s.Peers != 0 || s.Sessions != 0 || s.Participants != 0 || s.Rooms != 2 {
			t.Errorf("there remain %+v", s)
		}
		if n := w.Env.Counts.Open.Load(); n != 0 {
			t.Errorf("%d connections are open", n)
		}
	})
}
