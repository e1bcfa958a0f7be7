package nkmedia_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/nkmedia"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

// settings maps each transcript folder to the node configuration that it needs.
var settings = map[string]func(*world){
	"testdata": func(*world) {},
	"testdata/broken": func(w *world) {
		w.Engine.Refuse = bridge.Errorf(bridge.Unavailable, "there is no port")
	},
	"testdata/turn": func(w *world) {
		w.Env.ICE = func() []dialects.ICEServer {
			return []dialects.ICEServer{{URLs: []string{"turn:turn.example.org"}, Username: "u", Credential: "c"}}
		}
	},
}

func TestPlantedFaults(t *testing.T) {
	transcripttest.Faults(t, "testdata", 40, func(t *testing.T) replay.World {
		w := newWorld(t)
		settings["testdata"](w)
		return w.open()
	})
}

func TestTranscripts(t *testing.T) {
	for dir, set := range settings {
		transcripttest.Dir(t, dir, func(t *testing.T) replay.World {
			w := newWorld(t)
			set(w)
			return w.open()
		})
	}
}

// The tables of PROTOCOL.md, by section.
var (
	requests = map[string]string{
		"4":   "core/user/login",
		"5.1": "core/event/subscribe",
		"5.2": "core/event/unsubscribe",
		"5.5": "core/event/send core/event/get_subscriptions core/core/event core/user/list core/user/get core/user/send_event core/session/send_event core/session/stop core/session/cmd",
		"5.6": "core/session/log",
		"6":   "media/conf/create media/conf/destroy media/conf/get_list media/conf/get_info media/conf/msglog_send media/conf/msglog_get",
		"8":   "media/session/create media/session/destroy media/session/set_answer media/session/get_offer media/session/get_answer media/session/get_info media/session/get_list media/session/update_media media/session/set_type media/session/recorder_action media/session/player_action media/session/conf_action media/session/set_candidate media/session/set_candidate_end",
		"11":  "media/call/create media/call/ringing media/call/accepted media/call/rejected media/call/hangup media/call/set_candidate media/call/set_candidate_end media/call/get_info media/call/get_list",
		"14":  "media/room/create media/room/destroy media/room/get_list media/room/get_info media/room/msglog_send media/room/msglog_get media/room/info media/room/list media/session/start media/session/stop media/session/info",
	}
	events = map[string]string{
		"4": "core/user_event core/session_event",
		"7": "media/conf/created media/conf/destroyed media/conf/started_member media/conf/stopped_member media/conf/msglog_new_msg",
		"9": "media/session/answer media/session/type media/session/info media/session/destroyed",
	}
	// codes lists the error codes that Dragoman uses (PROTOCOL.md 12), with their texts.
	codes = map[int]string{
		100005: "Timeout", 100006: "Not implemented", 100010: "Registered process stopped", 100011: "User stop received",
		100012: "API stop received", 100030: "Unauthorized", 100031: "Not authenticated", 100032: "Already authenticated",
		100033: "User not found", 100034: "Duplicated session id", 100035: "Invalid session id", 100040: "Invalid operation",
		100041: "Invalid parameters", 100042: "Unknown command '", 100044: "Syntax error: ", 100045: "Missing field: ",
		100060: "Session timeout", 100062: "Session not found", 300001: "No mediaserver available", 300003: "Session has failed",
		300004: "Incompatible session", 300010: "Offer not set", 300013: "Answer already set", 300014: "No ICE candidates",
		300015: "Missing SDP", 304001: "Conference not found", 304002: "Conference already exists", 304003: "Conference destroyed",
		304005: "Invalid publisher", 304006: "Publisher stopped", 100043: "Invalid action '", 300032: "No active conf",
	}
	// elsewhere lists the events and codes that no transcript expects, with the reason.
	elsewhere = map[string]string{
		"media/session/candidate":     "the SDP has all candidates",
		"media/session/candidate_end": "the SDP has all candidates",
		"code 100002 Internal error":  "nothing is known to cause it",
	}
)

// TestEveryRowHasATranscript reports the rows of PROTOCOL.md that no transcript covers.
func TestEveryRowHasATranscript(t *testing.T) {
	sent, heard := dialecttest.Spoken(t, messageName, slices.Collect(maps.Keys(settings))...)
	for section, row := range requests {
		for name := range strings.FieldsSeq(row) {
			if sent[name] == 0 {
				t.Errorf("no transcript sends %s (%s)", name, section)
			}
		}
	}
	for section, row := range events {
		for name := range strings.FieldsSeq(row) {
			if heard[name] == 0 {
				t.Errorf("no transcript expects %s (%s)", name, section)
			}
		}
	}
	for code, text := range codes {
		found := slices.ContainsFunc(keys(heard), func(k string) bool {
			return strings.HasPrefix(k, fmt.Sprintf("code %d %s", code, text))
		})
		if !found {
			t.Errorf("no transcript expects code %d %q (12)", code, text)
		}
	}
	for name := range heard {
		if code, ok := strings.CutPrefix(name, "code "); ok && !known(code) {
			t.Errorf("a transcript expects code %s, which is not in PROTOCOL.md", code)
		}
	}
	for name := range elsewhere {
		if heard[name] > 0 {
			t.Errorf("%s is listed in elsewhere, but a transcript expects it", name)
		}
	}
	for _, name := range []string{"ack", "core/ping"} {
		if heard[name] == 0 {
			t.Errorf("no transcript expects %s", name)
		}
	}
}

func keys(m map[string]int) (all []string) {
	for k := range m {
		all = append(all, k)
	}
	return all
}

func known(text string) bool {
	for code, want := range codes {
		if strings.HasPrefix(text, fmt.Sprintf("%d %s", code, want)) {
			return true
		}
	}
	return false
}

// messageName returns the name under which a frame is counted: a request, an event, or the code of an error or of
// a "destroyed" event.
func messageName(f transcript.Spoken) string {
	m, _ := f.Msg.(map[string]any)
	data, _ := m["data"].(map[string]any)
	switch {
	case m["ack"] != nil:
		return "ack"
	case m["result"] == "error" && !f.Sent:
		return fmt.Sprintf("code %v %v", data["code"], data["error"])
	case m["class"] == nil:
		return ""
	case !f.Sent && m["cmd"] == "event":
		if body, _ := data["body"].(map[string]any); data["type"] == "destroyed" {
			// With its usual code, a "destroyed" event is counted under its own name.
			usual := map[any]string{"session": "100011", "conf": "100005"}[data["subclass"]]
			if code := fmt.Sprint(body["code"]); code != usual {
				return fmt.Sprintf("code %v %v", code, body["reason"])
			}
		}
		if data["class"] == "core" {
			return fmt.Sprintf("core/%v", data["subclass"])
		}
		return fmt.Sprintf("%v/%v/%v", data["class"], data["subclass"], data["type"])
	case !f.Sent:
		return fmt.Sprintf("core/%v", m["cmd"])
	}
	sub := m["subclass"]
	if sub == nil {
		sub = "core"
	}
	return fmt.Sprintf("%v/%v/%v", m["class"], sub, m["cmd"])
}

func TestNames(t *testing.T) {
	d := nkmedia.New()
	if d.Name() != "nkmedia" || len(d.Subprotocols()) != 0 {
		t.Errorf("got name %q and subprotocols %q, want nkmedia and none", d.Name(), d.Subprotocols())
	}
	// The path of the vendor's browser client is not configurable.
	r, err := dialects.NewRouter([]dialects.Route{{Dialect: d, Env: newWorld(t).Env}}, http.NotFoundHandler())
	if err != nil {
		t.Fatal(err)
	}
	q, w := httptest.NewRequest(http.MethodGet, "/nkapi/ws", nil), httptest.NewRecorder()
	q.Header.Set("Connection", "Upgrade")
	q.Header.Set("Upgrade", "websocket")
	if r.ServeHTTP(w, q); w.Code != http.StatusBadRequest { // the handshake lacks Sec-WebSocket-Key
		t.Errorf("/nkapi/ws on the shared listener: status %d, want 400", w.Code)
	}
}

func TestConfig(t *testing.T) {
	for name, change := range map[string]func(*nkmedia.Config){
		"user file and callback": func(c *nkmedia.Config) { c.UserFile, c.Callback = "x", "http://x/" },
		"no such file":           func(c *nkmedia.Config) { c.UserFile = filepath.Join(t.TempDir(), "none") },
		"wrong URL scheme":       func(c *nkmedia.Config) { c.Callback = "ftp://x" },
		"no host":                func(c *nkmedia.Config) { c.Callback = "http:///x" },
		"zero callback timeout":  func(c *nkmedia.Config) { c.CallbackTimeout = 0 },
		"long callback timeout":  func(c *nkmedia.Config) { c.CallbackTimeout = 5 * time.Second },
		"no pings":               func(c *nkmedia.Config) { c.Ping = 0 },
		"rare pings":             func(c *nkmedia.Config) { c.Ping = time.Hour },
		"zero idle timeout":      func(c *nkmedia.Config) { c.Room.Idle = 0 },
		"a long log":             func(c *nkmedia.Config) { c.Room.KeepLog = 1001 },
		"negative bitrate":       func(c *nkmedia.Config) { c.Room.MaxBitrate = -1 },
		"no sessions":            func(c *nkmedia.Config) { c.Limits.Sessions = 0 },
	} {
		w := newWorld(t)
		w.configure(change)
		if nkmedia.New().Mount(http.NewServeMux(), w.Env) == nil {
			t.Errorf("%s: Mount accepted the configuration", name)
		}
		if err := w.Rooms.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := nkmedia.DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	w := newWorld(t)
	w.Env.Config = func(any) error { return fmt.Errorf("unknown setting") }
	if nkmedia.New().Mount(http.NewServeMux(), w.Env) == nil {
		t.Error("Mount ignored an error from Env.Config")
	}
}

// TestPlainHTTPRequest checks that a request without a WebSocket upgrade gets status 426.
func TestPlainHTTPRequest(t *testing.T) {
	w := newWorld(t)
	mux := http.NewServeMux()
	if err := nkmedia.New().Mount(mux, w.Env); err != nil {
		t.Fatal(err)
	}
	rec := httptest.NewRecorder()
	mux.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/nkapi/ws", nil))
	if rec.Code != http.StatusUpgradeRequired || rec.Header().Get("Upgrade") != "websocket" {
		t.Errorf("got status %d, want 426 with an Upgrade header", rec.Code)
	}
}
