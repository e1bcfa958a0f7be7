package k3k_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/dialects"
	"dragoman/dialects/k3k"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

// settings maps each transcript folder to the node configuration that it needs.
var settings = map[string]func(*world){
	"testdata": func(*world) {},
	"testdata/limit": func(w *world) {
		w.configure(func(c *k3k.Config) { c.Room.TimeLimit, c.Room.MaxMember = time.Minute, 10 })
	},
	"testdata/habits": func(w *world) {
		w.configure(func(c *k3k.Config) { c.ExpiredInvites, c.Room.Open = true, true })
	},
	"testdata/presenter": func(w *world) { w.configure(func(c *k3k.Config) { c.GrantPresenter = true }) },
	"testdata/turn": func(w *world) {
		w.Env.ICE = func() []dialects.ICEServer {
			return []dialects.ICEServer{
				{URLs: []string{"stun:stun.example.org"}},
				{URLs: []string{"turn:turn.example.org"}, Username: "946684860:x", Credential: "c", TTL: time.Minute},
			}
		}
	},
	"testdata/broken": func(w *world) { w.store.broken = bridge.Errorf(bridge.Internal, "the disk is full") },
}

func TestPlantedFaults(t *testing.T) {
	transcripttest.Faults(t, "testdata", 40, func(t *testing.T) replay.World {
		w := newWorld(t)
		settings["testdata"](w)
		return w.open()
	})
}

func TestTranscripts(t *testing.T) {
	for name, rooms := range clustertest.Topologies() {
		t.Run(name, func(t *testing.T) {
			for dir, set := range settings {
				transcripttest.Dir(t, dir, func(t *testing.T) replay.World {
					w := newWorldOn(t, rooms)
					set(w)
					return w.open()
				})
			}
		})
	}
}

// countMessages counts the messages that all transcripts send and expect, grouped by key.
func countMessages(t *testing.T, key func(transcript.Spoken) string) (sent, heard map[string]int) {
	t.Helper()
	return dialecttest.Spoken(t, key, slices.Collect(maps.Keys(settings))...)
}

// The tables of PROTOCOL.md: actions, server messages and error codes by namespace. Each row starts with its
// section number.
var (
	actions = map[string]string{
		"control":    "7.2 join enter_room raise_hand lower_hand grant_moderator_role revoke_moderator_role",
		"media":      "8.1 publish publish_complete update_media_session unpublish subscribe resubscribe sdp_answer sdp_candidate sdp_end_of_candidates configure moderator_mute grant_presenter_role revoke_presenter_role",
		"chat":       "9 send_message enable_chat disable_chat clear_history set_last_seen_timestamp",
		"moderation": "10 kick ban enable_waiting_room disable_waiting_room accept enable_raise_hands disable_raise_hands reset_raised_hands debrief send_to_waiting_room change_display_name",
		"polls":      "11.3 start vote finish",
		"timer":      "11.4 start stop update_ready_status",
		"breakout":   "11.5 start stop",
	}
	messages = map[string]string{
		"control":    "7.3 join_success join_blocked joined update left role_updated room_deleted time_limit_quota_elapsed",
		"media":      "8.2 sdp_answer sdp_offer webrtc_up webrtc_down media_status focus_update request_mute presenter_granted presenter_revoked",
		"chat":       "9 message_sent chat_enabled chat_disabled history_cleared",
		"moderation": "10 kicked banned waiting_room_enabled waiting_room_disabled accepted in_waiting_room joined_waiting_room left_waiting_room raise_hands_enabled raise_hands_disabled raised_hand_reset_by_moderator session_ended debriefing_started sent_to_waiting_room",
		"polls":      "11.3 started live_update done",
		"timer":      "11.4 started stopped updated_ready_status",
		"breakout":   "11.5 started stopped expired joined left",
	}
	failures = map[string]string{
		"control":    "7.3 invalid_json invalid_namespace invalid_username already_joined not_yet_joined not_accepted_or_not_in_waiting_room raise_hands_disabled insufficient_permissions target_is_room_owner nothing_to_do",
		"media":      "8.5 invalid_sdp_offer handle_sdp_answer invalid_candidate invalid_end_of_candidates invalid_request_offer invalid_configure_request permission_denied",
		"chat":       "9 chat_disabled insufficient_permissions",
		"moderation": "10 cannot_ban_guest cannot_send_room_owner_to_waiting_room cannot_change_name_of_registered_users invalid_display_name",
		"polls":      "11.3 insufficient_permissions invalid_choice_count invalid_poll_id invalid_choice_id invalid_choice_description invalid_duration invalid_topic_length voted_already still_running",
		"timer":      "11.4 insufficient_permissions invalid_duration timer_already_running",
		"breakout":   "11.5 insufficient_permissions inactive",
	}
	// requests lists the REST requests of section 4, as method and path with {} for IDs.
	requests = map[string]string{
		"4.2": "GET /auth/login,POST /auth/login",
		"4.3": "GET /users/me,PATCH /users/me,GET /users/{},GET /users/find,GET /users/me/tariff,GET /rooms/{}/tariff",
		"4.4": "POST /events,GET /events,GET /events/{},PATCH /events/{},DELETE /events/{},GET /events/{}/invites,POST /events/{}/invites,DELETE /events/{}/invites/{},PATCH /events/{}/invite,DELETE /events/{}/invite,PUT /users/me/event_favorites/{},DELETE /users/me/event_favorites/{}," +
			"DELETE /events/{}/invites/email,PATCH /events/{}/invites/{},GET /users/me/pending_invites,GET /events/{}/instances,GET /events/{}/instances/{},PATCH /events/{}/instances/{}",
		"4.5": "GET /rooms,POST /rooms,GET /rooms/{},PATCH /rooms/{},DELETE /rooms/{},POST /rooms/{}/invites,GET /rooms/{}/invites,GET /rooms/{}/invites/{},PUT /rooms/{}/invites/{},DELETE /rooms/{}/invites/{},POST /invite/verify,POST /rooms/{}/start,POST /rooms/{}/start_invited,GET /rooms/{}/event,GET /rooms/{}/assets,GET /rooms/{}/streaming_targets,DELETE /internal/rooms/{}",
		"4.6": "GET /turn,POST /turn",
		"0":   "POST /names", // a Dragoman extension
	}
	// codes lists the codes of REST error bodies.
	codes = "bad_request unauthorized not_found validation_failed invalid_json invalid_content_type payload_overflow unknown_sub invalid_claims query_too_short invalid_event banned_from_room no_breakout_rooms invalid_breakout_room_id wrong_room_password missing_protocol missing_ticket invalid_ticket internal_server_error"
	// elsewhere lists the messages and codes that no transcript expects, with the reason. DECISIONS.md 8 explains
	// why candidates are never sent.
	elsewhere = map[string]string{
		"media/sdp_end_of_candidates": "never sent",
		"invalid_payload":             "needs a truncated request body",
	}
)

// TestEveryRowHasATranscript reports the rows of PROTOCOL.md that no transcript covers.
func TestEveryRowHasATranscript(t *testing.T) {
	sent, heard := countMessages(t, messageName)
	for what, table := range map[string]map[string]string{"sends": actions, "hears": messages, "hears error": failures} {
		counts := heard
		if what == "sends" {
			counts = sent
		}
		for namespace, row := range table {
			section, names, _ := strings.Cut(row, " ")
			for name := range strings.FieldsSeq(names) {
				if what == "hears error" {
					name = "error " + name
				}
				if counts[namespace+"/"+name] == 0 {
					t.Errorf("no transcript %s %s/%s (%s)", what, namespace, name, section)
				}
			}
		}
	}
	for section, row := range requests {
		for request := range strings.SplitSeq(row, ",") {
			if sent[request] == 0 {
				t.Errorf("no transcript requests %s (%s)", request, section)
			}
		}
	}
	bodies := expectedCodes(t)
	for code := range strings.FieldsSeq(codes) {
		if !bodies[code] {
			t.Errorf("no transcript expects the error code %s (4.1)", code)
		}
	}
	for name := range elsewhere {
		if heard[name] > 0 || bodies[name] {
			t.Errorf("%s is listed in elsewhere, but a transcript expects it", name)
		}
	}
}

// messageName returns the name under which a frame or an HTTP request is counted.
func messageName(f transcript.Spoken) string {
	if f.HTTP != nil {
		return f.HTTP.Method + " " + pattern(f.HTTP.Path)
	}
	m, _ := f.Msg.(map[string]any)
	p, _ := m["payload"].(map[string]any)
	key := "message"
	if f.Sent {
		key = "action"
	}
	name := fmt.Sprintf("%v/%v", m["namespace"], p[key])
	if p["error"] != nil {
		name += fmt.Sprintf(" %v", p["error"])
	}
	return name
}

// pattern returns a path below /v1, with {} in place of IDs.
func pattern(path string) string {
	parts := strings.Split(strings.TrimPrefix(path, "/v1"), "/")
	for i, p := range parts {
		if strings.HasPrefix(p, "${") || strings.Count(p, "-") == 4 {
			parts[i] = "{}"
		}
	}
	return strings.Join(parts, "/")
}

// expectedCodes returns the REST error codes that transcripts expect.
func expectedCodes(t *testing.T) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	countMessages(t, func(f transcript.Spoken) string {
		if f.HTTP == nil || f.HTTP.Expect == nil {
			return ""
		}
		if b, ok := f.HTTP.Expect.Body.V.(map[string]any); ok {
			all[fmt.Sprint(b["code"])] = true
		}
		return ""
	})
	return all
}

func TestNames(t *testing.T) {
	d := k3k.New()
	if d.Name() != "k3k" || len(d.Subprotocols()) != 2 {
		t.Errorf("got name %q and subprotocols %q, want k3k and two subprotocols", d.Name(), d.Subprotocols())
	}
}

func TestConfig(t *testing.T) {
	for name, change := range map[string]func(*k3k.Config){
		"negative enter_after":      func(c *k3k.Config) { c.EnterAfter = -1 },
		"negative members":          func(c *k3k.Config) { c.Room.MaxMember = -1 },
		"zero empty_timeout":        func(c *k3k.Config) { c.Room.EmptyTimeout = 0 },
		"zero exceptions":           func(c *k3k.Config) { c.Limits.Exceptions = 0 },
		"frontend without a scheme": func(c *k3k.Config) { c.FrontendURL = "meet.example.org" },
		"frontend 2.9":              func(c *k3k.Config) { c.FrontendVersion = "2.9.0" },
		"too much chat":             func(c *k3k.Config) { c.Room.KeepChat = 1001 },
	} {
		c := k3k.DefaultConfig()
		if err := c.Validate(); err != nil {
			t.Fatal(err)
		}
		change(&c)
		if c.Validate() == nil {
			t.Errorf("%s: Validate accepted the configuration", name)
		}
		w := newWorld(t)
		w.Env.Config = func(into any) error { *into.(*k3k.Config) = c; return nil }
		if k3k.New().Mount(http.NewServeMux(), w.Env) == nil {
			t.Errorf("%s: Mount accepted the configuration", name)
		}
		if err := w.Rooms.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	w := newWorld(t)
	w.Env.Store = nil
	if k3k.New().Mount(http.NewServeMux(), w.Env) == nil {
		t.Error("Mount succeeded without a store")
	}
	if err := w.Rooms.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}
