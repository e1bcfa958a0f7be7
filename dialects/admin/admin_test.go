package admin

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

const (
	full        = "a-key-that-may-do-everything"
	readOnlyKey = "a-key-that-may-only-look-on"
)

// node is an admin listener over rooms without media.
type node struct {
	*httptest.Server
	t     *testing.T
	rooms *bridge.Local
	ready error
	up    bool
	log   *bytes.Buffer

	dialect *Dialect
}

func start(t *testing.T, change func(*Config)) *node {
	t.Helper()
	n := &node{t: t, rooms: bridge.NewLocal(bridge.LocalConfig{}), up: true, log: &bytes.Buffer{}}
	cfg := Config{
		Keys: []Key{
			{Name: "ops", Hash: sha256.Sum256([]byte(full))},
			{Name: "eyes", Hash: sha256.Sum256([]byte(readOnlyKey)), ReadOnly: true},
		},
		Local: n.rooms, Ready: func() error { return n.ready }, Started: func() bool { return n.up },
		JoinMethods: func(room bridge.Info, _ string) []JoinMethod {
			return []JoinMethod{{Dialect: "toy", How: "by hand", URL: "ws://x/", Room: string(room.ID)}}
		},
		Unreached: func() []string { return []string{"p"} },
		Traffic: func() []Traffic {
			return []Traffic{{Stream: "s", Track: "video", Layers: []LayerTraffic{{RID: "h", Width: 640, Bytes: 7}}}}
		},
		Version: "v1",
	}
	if change != nil {
		change(&cfg)
	}
	mux := http.NewServeMux()
	env := dialects.Env{Host: n.rooms, Log: slog.New(slog.NewTextHandler(n.log, nil))}
	n.dialect = New(cfg)
	if err := n.dialect.Mount(mux, env); err != nil {
		t.Fatal(err)
	}
	n.Server = httptest.NewServer(mux)
	t.Cleanup(func() {
		n.Close()
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		if err := n.rooms.Close(ctx); err != nil {
			t.Error(err)
		}
		http.DefaultClient.CloseIdleConnections()
	})
	return n
}

// do sends a request with a key, and returns the status and body.
func (n *node) do(method, path, key, body string) (int, string) {
	n.t.Helper()
	r, err := http.NewRequest(method, n.URL+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	if key != "" {
		r.Header.Set("Authorization", "Bearer "+key)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	return n.send(r)
}

func (n *node) send(r *http.Request) (int, string) {
	n.t.Helper()
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return resp.StatusCode, string(data)
}

// want sends a request with the full key, checks the status and decodes the response.
func (n *node) want(status int, method, path, body string, to any) {
	n.t.Helper()
	got, text := n.do(method, path, full, body)
	if got != status {
		n.t.Fatalf("%s %s: %d, want %d\n%s", method, path, got, status, text)
	}
	if to != nil {
		if err := json.Unmarshal([]byte(text), to); err != nil {
			n.t.Fatalf("%s %s: %v\n%s", method, path, err, text)
		}
	}
}

func (n *node) join(room, name string) *bridge.Session {
	n.t.Helper()
	s, err := n.rooms.Join(n.t.Context(), bridge.JoinRequest{Room: bridge.RoomID(room), Name: name, Dialect: "toy", Grant: bridge.Grant{Role: bridge.Speaker}})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = s.Leave(context.Background(), bridge.ByWish) })
	return s
}

func TestRoomsByAPI(t *testing.T) {
	n := start(t, nil)
	var made Room
	n.want(201, "POST", "/api/v1/rooms", `{"id":" demo ","title":"Demo","secrets":{"moderator":"m"},"max":7,"limit":"1h","waiting_room":false}`, &made)
	if made.ID != "demo" || made.Title != "Demo" || made.Max != 7 || !slices.Equal(made.Secured, []string{"moderator"}) {
		t.Errorf("%+v", made)
	}
	n.want(409, "POST", "/api/v1/rooms", `{"id":"demo"}`, nil)
	bob := n.join("demo", "Bob")
	var seen Room
	n.want(200, "GET", "/api/v1/rooms/demo", "", &seen)
	if len(seen.Participants) != 1 || seen.Participants[0].Name != "Bob" || seen.Participants[0].Dialect != "toy" || seen.Participants[0].Role != "speaker" || seen.Members != 1 {
		t.Errorf("%+v", seen)
	}
	var list struct{ Rooms []Room }
	n.want(200, "GET", "/api/v1/rooms", "", &list)
	if len(list.Rooms) != 1 || list.Rooms[0].Members != 1 {
		t.Errorf("%+v", list)
	}

	n.want(204, "POST", "/api/v1/rooms/demo/lock", `{"on":true}`, nil)
	if i, err := n.rooms.Lookup(t.Context(), "demo"); err != nil || !i.Locked {
		t.Errorf("not locked: %v", err)
	}
	n.want(204, "POST", "/api/v1/rooms/demo/lock", `{"on":false}`, nil)

	n.want(204, "POST", "/api/v1/rooms/demo/mute", `{"track":"audio","participants":["`+bob.At.Self.ID.String()+`"]}`, nil)
	if e := next[bridge.MuteAsked](t, bob); e.Track != bridge.Audio {
		t.Errorf("%+v", e)
	}
	n.want(204, "POST", "/api/v1/rooms/demo/kick", `{"participant":"`+bob.At.Self.ID.String()+`","reason":"too loud"}`, nil)
	if e := next[bridge.Kicked](t, bob); e.Reason != "too loud" {
		t.Errorf("%+v", e)
	}
	n.want(404, "POST", "/api/v1/rooms/demo/kick", `{"participant":"`+bob.At.Self.ID.String()+`"}`, nil)
	ann := n.join("demo", "Ann")
	n.want(204, "DELETE", "/api/v1/rooms/demo", "", nil)
	if e := next[bridge.Ended](t, ann); e.Reason != bridge.ByEnd {
		t.Errorf("%+v", e)
	}
	n.want(404, "GET", "/api/v1/rooms/demo", "", nil)
	if left, err := n.rooms.List(t.Context()); err != nil || len(left) != 0 {
		t.Errorf("%v, %v", left, err)
	}
}

// next waits for an event of a type.
func next[E bridge.Event](t *testing.T, s *bridge.Session) E {
	t.Helper()
	for {
		events, err := s.Drain(t.Context())
		for _, e := range events {
			if e, ok := e.(E); ok {
				return e
			}
		}
		if err != nil {
			t.Fatalf("the session ended: %v", err)
		}
		select {
		case <-s.Ready():
		case <-time.After(testkit.Timeout):
			t.Fatalf("no %T event arrived", *new(E))
		}
	}
}

func TestTraffic(t *testing.T) {
	n := start(t, nil)
	var out struct {
		Traffic   []Traffic
		Unreached []string
	}
	n.want(200, "GET", "/api/v1/traffic", "", &out)
	if len(out.Unreached) != 1 || len(out.Traffic) != 1 || out.Traffic[0].Track != "video" || out.Traffic[0].Layers[0].Bytes != 7 {
		t.Errorf("%+v", out)
	}
	none := start(t, func(c *Config) { c.Traffic, c.Unreached = nil, nil })
	if _, text := none.do("GET", "/api/v1/traffic", full, ""); !strings.Contains(text, `"traffic": []`) || !strings.Contains(text, `"unreached": []`) {
		t.Errorf("%s", text)
	}
}

func TestRoomNamesInPaths(t *testing.T) {
	n := start(t, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"team/stand up?"}`, nil)
	var r Room
	n.want(200, "GET", "/api/v1/rooms/team%2Fstand%20up%3F", "", &r)
	if r.ID != "team/stand up?" {
		t.Errorf("%+v", r)
	}
	var card struct {
		JoinMethods []JoinMethod `json:"ways"`
	}
	n.want(200, "GET", "/api/v1/rooms/not%20there/card", "", &card)
	if len(card.JoinMethods) != 1 || card.JoinMethods[0].Room != "not there" {
		t.Errorf("%+v", card)
	}
}

func TestKeys(t *testing.T) {
	n := start(t, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"demo"}`, nil)
	for _, c := range []struct {
		method, path, key, body string
		status                  int
	}{
		{"GET", "/api/v1/rooms", "", "", 401},
		{"GET", "/api/v1/rooms", "wrong-wrong-wrong", "", 401},
		{"GET", "/api/v1/rooms", readOnlyKey, "", 200},
		{"GET", "/api/v1/events", "", "", 401},
		{"GET", "/api/v1/rooms/demo/card", readOnlyKey, "", 200},
		{"POST", "/api/v1/rooms", readOnlyKey, `{"id":"x"}`, 403},
		{"DELETE", "/api/v1/rooms/demo", readOnlyKey, "", 403},
		{"DELETE", "/api/v1/rooms/demo", "", "", 401},
		{"POST", "/api/v1/rooms/demo/kick", "", `{}`, 401},
		{"POST", "/api/v1/rooms/demo/mute", "", `{}`, 401},
		{"POST", "/api/v1/rooms/demo/lock", "", `{"on":true}`, 401},
		{"GET", "/api/v1/nothing", full, "", 404},
		{"GET", "/livez", "", "", 200},
		{"GET", "/readyz", "", "", 200},
		{"GET", "/startupz", "", "", 200},
		{"GET", "/", "", "", 200},
	} {
		if status, text := n.do(c.method, c.path, c.key, c.body); status != c.status {
			t.Errorf("%s %s: %d, want %d: %s", c.method, c.path, status, c.status, text)
		}
	}
	if strings.Contains(n.log.String(), full) || strings.Contains(n.log.String(), "wrong-wrong") {
		t.Errorf("a key is in the log:\n%s", n.log)
	}
}

// A page from another origin in the operator's browser must not be able to use a node without keys.
func TestWithoutKeysOtherSitesAreKeptOut(t *testing.T) {
	n := start(t, func(c *Config) { c.Keys, c.Open = nil, true })
	for name, c := range map[string]struct {
		change func(*http.Request)
		status int
	}{
		"program":      {func(*http.Request) {}, 201},
		"localhost":    {func(r *http.Request) { r.Host = "localhost:9090" }, 201},
		"ipv6":         {func(r *http.Request) { r.Host = "[::1]:9090" }, 201},
		"form":         {func(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") }, 400},
		"text":         {func(r *http.Request) { r.Header.Set("Content-Type", "text/plain") }, 400},
		"no type":      {func(r *http.Request) { r.Header.Del("Content-Type") }, 400},
		"rebound name": {func(r *http.Request) { r.Host = "evil.example:9090" }, 403},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := http.NewRequest(http.MethodPost, n.URL+"/api/v1/rooms", strings.NewReader(`{"id":"once"}`))
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Content-Type", "application/json")
			c.change(r)
			if status, text := n.send(r); status != c.status {
				t.Errorf("%d, want %d: %s", status, c.status, text)
			}
			if status, _ := n.do("DELETE", "/api/v1/rooms/once", "", ""); (status == 204) != (c.status == 201) {
				t.Errorf("deleting the room returned %d, which contradicts the status of its creation", status)
			}
		})
	}
}

func TestWithoutKeysAndNotOpenTheAPIIsClosed(t *testing.T) {
	n := start(t, func(c *Config) { c.Keys = nil })
	if status, _ := n.do("GET", "/api/v1/rooms", "", ""); status != 401 {
		t.Errorf("%d", status)
	}
}

// In a room created by an operator, guests are not moderators unless default_role says so.
func TestDefaultRoleOfNewRooms(t *testing.T) {
	for name, want := range map[string]bridge.Role{"": bridge.Speaker, "moderator": bridge.Moderator} {
		if s, err := (Spec{ID: "hall", Settings: Settings{DefaultRole: name}}).spec(); err != nil || s.Default != want {
			t.Errorf("%q: a guest is %v, %v; want %v", name, s.Default, err, want)
		}
	}
}

func TestBadRequestsAreExplained(t *testing.T) {
	n := start(t, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"demo"}`, nil)
	for _, c := range []struct{ path, body, want string }{
		{"/api/v1/rooms", `{`, "not a JSON document"},
		{"/api/v1/rooms", `{"id":"a"}{}`, "after the end"},
		{"/api/v1/rooms", `{"id":"a","colour":1}`, `unknown field \"colour\"`},
		{"/api/v1/rooms", `{"id":1}`, "id cannot be a number"},
		{"/api/v1/rooms", `{"id":""}`, "name is empty"},
		{"/api/v1/rooms", `{"id":"a","max":-1}`, "must not be negative"},
		{"/api/v1/rooms", `{"id":"a","max":"many"}`, "the value of max cannot be a string"},
		{"/api/v1/rooms", `{"id":"a","limit":"soon"}`, "duration"},
		{"/api/v1/rooms", `{"id":"a","default_role":"king"}`, "not a role"},
		{"/api/v1/rooms", `{"id":"a","secrets":{"king":"x"}}`, "keys of secrets"},
		{"/api/v1/rooms/demo/kick", `{}`, "participant is missing"},
		{"/api/v1/rooms/demo/kick", `{"participant":"me"}`, "invalid id"},
		{"/api/v1/rooms/demo/mute", `{"track":"smell"}`, "audio or video"},
	} {
		status, text := n.do("POST", c.path, full, c.body)
		if status != 400 || !strings.Contains(text, c.want) {
			t.Errorf("%s %.60s: %d %s", c.path, c.body, status, text)
		}
	}
}

func TestEveryCodeHasAStatus(t *testing.T) {
	for _, code := range bridge.Codes() {
		if statuses[code] < 400 {
			t.Errorf("%s has no status", code)
		}
	}
}

func TestHealth(t *testing.T) {
	n := start(t, nil)
	n.ready = bridge.Errorf(bridge.Unavailable, "draining")
	n.up = false
	for path, want := range map[string]int{"/livez": 200, "/readyz": 503, "/startupz": 503} {
		if status, text := n.do("GET", path, "", ""); status != want {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	if left := n.rooms.Stats(); left.Participants != 0 || left.Sessions != 0 {
		t.Errorf("the liveness check leaked a session: %+v", left)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := n.rooms.Close(ctx); err != nil {
		t.Fatal(err)
	}
	if status, _ := n.do("GET", "/livez", "", ""); status != 503 {
		t.Errorf("/livez with closed rooms: status %d, want 503", status)
	}
}

// reader reads server-sent events.
type reader struct {
	t *testing.T
	*bufio.Scanner
}

func (n *node) listen(ctx context.Context, query string) *reader {
	n.t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL+"/api/v1/events"+query, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+readOnlyKey)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		n.t.Fatalf("events: %s", resp.Status)
	}
	return &reader{n.t, bufio.NewScanner(resp.Body)}
}

// until returns the data of the next event of a kind.
func (r *reader) until(kind string) (e streamEvent) {
	r.t.Helper()
	for r.Scan() {
		if r.Text() != "event: "+kind {
			continue
		}
		if !r.Scan() {
			break
		}
		if err := json.Unmarshal([]byte(strings.TrimPrefix(r.Text(), "data: ")), &e); err != nil {
			r.t.Fatal(err)
		}
		return e
	}
	r.t.Fatalf("no %q event arrived: %v", kind, r.Err())
	return e
}

func TestEventStream(t *testing.T) {
	n := start(t, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"demo"}`, nil)
	bob := n.join("demo", "Bob")
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	r := n.listen(ctx, "")
	if e := r.until("room"); e.Room != "demo" || len(e.Is.Participants) != 1 {
		t.Errorf("%+v", e)
	}
	r.until("ready")
	ann := n.join("demo", "Ann")
	if e := r.until("joined"); e.Participant.Name != "Ann" || e.Participant.ID != ann.At.Self.ID.String() {
		t.Errorf("%+v", e.Participant)
	}
	pub := bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live, Video: bridge.Live}
	if err := bob.Do(ctx, bridge.Publish{Publication: pub}); err != nil {
		t.Fatal(err)
	}
	if e := r.until("stream"); e.Stream.Owner != bob.At.Self.ID.String() || e.Stream.Video != "live" || e.Stream.Source != "camera" {
		t.Errorf("%+v", e.Stream)
	}
	if err := bob.Do(ctx, bridge.Say{ID: bridge.NewMessageID(), Text: "nobody else's business"}); err != nil {
		t.Fatal(err)
	}
	n.want(204, "POST", "/api/v1/rooms/demo/mute", `{"track":"video","force":true,"participants":["`+bob.At.Self.ID.String()+`"]}`, nil)
	if e := r.until("stream"); e.Stream.Video != "silenced" {
		t.Errorf("%+v", e.Stream)
	}
	n.want(201, "POST", "/api/v1/rooms", `{"id":"later"}`, nil)
	if e := r.until("room"); e.Room != "later" {
		t.Errorf("%+v", e)
	}
	if err := ann.Leave(ctx, bridge.ByWish); err != nil {
		t.Fatal(err)
	}
	if e := r.until("left"); e.ID != ann.At.Self.ID.String() || e.Reason != "left" {
		t.Errorf("%+v", e)
	}
	n.want(204, "DELETE", "/api/v1/rooms/demo", "", nil)
	if e := r.until("closed"); e.Room != "demo" {
		t.Errorf("%+v", e)
	}
}

func TestEventStreamFiltersRoomAndOmitsChat(t *testing.T) {
	n := start(t, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"demo"}`, nil)
	n.want(201, "POST", "/api/v1/rooms", `{"id":"other"}`, nil)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	r := n.listen(ctx, "?room=demo")
	bob, eve := n.join("demo", "Bob"), n.join("other", "Eve")
	for _, s := range []*bridge.Session{eve, bob} {
		if err := s.Do(ctx, bridge.Say{ID: bridge.NewMessageID(), Text: "psst"}); err != nil {
			t.Fatal(err)
		}
	}
	n.want(204, "DELETE", "/api/v1/rooms/demo", "", nil)
	for r.Scan() {
		if strings.Contains(r.Text(), "psst") || strings.Contains(r.Text(), "Eve") {
			t.Errorf("the stream leaked chat or another room: %s", r.Text())
		}
		if r.Text() == "event: closed" {
			return
		}
	}
	t.Error("the stream ended early")
}

func TestEventStreamsAreBounded(t *testing.T) {
	n := start(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range MaxStreams {
		n.listen(ctx, "").until("ready")
	}
	if status, text := n.do("GET", "/api/v1/events", full, ""); status != 429 {
		t.Errorf("%d %s", status, text)
	}
}

func TestPage(t *testing.T) {
	n := start(t, nil)
	for path, kind := range map[string]string{"/": "text/html", "/dashboard.js": "text/javascript", "/dashboard.css": "text/css"} {
		resp, err := http.Get(n.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		data, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || !strings.HasPrefix(resp.Header.Get("Content-Type"), kind) {
			t.Errorf("%s: %s %s", path, resp.Status, resp.Header.Get("Content-Type"))
		}
		csp := resp.Header.Get("Content-Security-Policy")
		if !strings.Contains(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") {
			t.Errorf("%s: policy %q", path, csp)
		}
		for _, foreign := range []string{"http://", "https://", " style=", "<script>", "onclick=\""} {
			if bytes.Contains(data, []byte(foreign)) {
				t.Errorf("%s has %q", path, foreign)
			}
		}
	}
}

// TestImports enforces the dependency rule.
func TestImports(t *testing.T) {
	allowed := []string{
		"dialects/internal/assets", "bridge/directory", "bridge/schedule/mail",
		"bridge", "bridge/access", "bridge/gate", "bridge/history", "bridge/persist", "bridge/recording", "bridge/roomlist", "bridge/usage", "dialects", "bridge/schedule/mailed", "bridge/schedule/pins", "bridge/schedule",
	}
	for _, path := range testkit.Imports(t, "dialects/admin")["dragoman/dialects/admin"] {
		foreign := strings.Contains(path, ".") || strings.HasPrefix(path, "dragoman/")
		if foreign && !slices.Contains(allowed, strings.TrimPrefix(path, "dragoman/")) {
			t.Errorf("admin imports %s: it may use only %v", path, allowed)
		}
		if path == "sync" {
			t.Error("admin imports sync: state must belong to a room or to a single goroutine")
		}
	}
}
