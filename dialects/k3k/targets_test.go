package k3k_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

const streamKey = "key-4711"

var (
	recordingTarget = persist.MeetingIDOfURL("dragoman:recording").String()
	otherStreams    = persist.MeetingIDOfURL("dragoman:livestream").String()
)

// studio is a site whose operator allows streams to a.example.org and b.example.org.
type studio struct {
	*site
	streamer *dialecttest.Streamer
	targets  string // the path of the room's targets
}

func atStudio(t *testing.T, f func(s studio), options ...func(*k3k.Config)) {
	t.Helper()
	atSite(t, func(s *site) {
		streamer := s.Env.Recorder.(*dialecttest.Streamer)
		streamer.Allow("a.example.org", "b.example.org")
		f(studio{s, streamer, "/rooms/" + s.Room + "/streaming_targets"})
	}, options...)
}

func targetAt(host string) string {
	return fmt.Sprintf(`{"name":"Channel %[1]s","kind":"custom","streaming_endpoint":"rtmp://%[1]s.example.org/app/","streaming_key":%[2]q,`+
		`"public_url":"https://%[1]s.example.org/watch"}`, host, streamKey)
}

func (s studio) addTarget(host string) string {
	return idAfter(`"id":"`, s.do("POST "+s.targets, targetAt(host)))
}

func (s studio) getAs(user bridge.Secret, path string) string {
	var body json.RawMessage
	must(s.t, s.rest(user).Do(s.t.Context(), http.MethodGet, path, nil, &body))
	return string(body)
}

func (s studio) fails(status int, request, body string) {
	s.t.Helper()
	_, err := s.try(request, body)
	if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Status != status || strings.Contains(err.Error(), streamKey) {
		s.t.Errorf("%s %s: %v, want status %d", request, body, err, status)
	}
}

func (s studio) setOutput(id string, state bridge.OutputState, reason string) {
	s.t.Helper()
	must(s.t, s.streamer.SetOutput(s.t.Context(), bridge.RoomID(s.Room), id, state, reason))
}

// goLive starts a stream outside the dialect.
func (s studio) goLive() {
	s.t.Helper()
	_, err := s.streamer.JoinStream(s.t.Context(), recording.Request{Room: bridge.RoomID(s.Room), Outputs: []recording.Output{{ID: "watch"}}})
	must(s.t, err)
	s.setOutput("watch", bridge.OutputActive, "")
}

func (c *tab) control(action string, ids ...string) string {
	return c.act("recording", action+"_stream", fields{"target_ids": ids})
}

func update(id, status string) string { return `"target_id":"` + id + `","status":"` + status + `"` }

func TestStreamingTargetsOfARoom(t *testing.T) {
	atStudio(t, func(s studio) {
		one := s.targets + "/" + s.addTarget("a")
		s.contains(s.do("PATCH "+one, `{"name":"Council"}`), "Council", streamKey, "a.example.org/app/")
		s.invite("ben", "moderator")
		for _, path := range []string{s.targets, one, "/events/" + s.Event} {
			s.contains(s.getAs("ann", path), "Council", `"streaming_key":"`+streamKey)
			s.contains(s.getAs("ben", path), "Council", "/watch", "!"+streamKey, "!/app")
		}
		s.contains(s.getAs("ann", "/events"), "!"+streamKey)
		for _, invalid := range []string{
			`{"kind":"builtin"}`, `{"name":" "}`, `{"streaming_key":""}`, `{"public_url":"javascript:alert(1)"}`,
			`{"streaming_endpoint":"https://a.example.org/"}`, `{"streaming_endpoint":"rtmp://c.example.org/` + streamKey + `"}`,
			`{"streaming_key":"` + strings.Repeat("k", 1001) + `"}`,
		} {
			s.fails(422, "PATCH "+one, invalid)
		}
		for range persist.MaxStreamingTargets - 1 {
			s.addTarget("b")
		}
		s.fails(422, "POST "+s.targets, targetAt("b"))
		s.do("DELETE "+one, "")
		s.fails(404, "GET "+one, "")
		s.fails(404, "DELETE "+one, "")

		transfer := persist.Transfer{From: persist.Party{User: "test:ann"}, To: persist.Party{User: "test:ben"}}
		_, err := s.Env.Schedule().Transfer(s.t.Context(), schedule.Transfer{Transfer: transfer, Owners: s.Env.Store.(flakyStore).Owners()})
		must(s.t, err)
		s.fails(403, "GET "+s.targets, "")
		s.contains(s.getAs("ben", s.targets), streamKey)
	})
}

func TestStreamingTargetsOfAnEvent(t *testing.T) {
	atStudio(t, func(s studio) {
		create := `{"title":"Lecture","description":"","is_time_independent":true,"streaming_targets":[%s]}`
		s.fails(422, "POST /events", fmt.Sprintf(create, targetAt("c")))
		s.fails(422, "POST /events", fmt.Sprintf(create, strings.Repeat(targetAt("a")+",", 5)+targetAt("a")))
		s.contains(s.do("GET /events", ""), "!Lecture")
		s.contains(s.do("GET /users/me/tariff", ""), `"stream"`)

		var doc struct {
			ID      string
			Targets json.RawMessage `json:"streaming_targets"`
		}
		must(s.t, json.Unmarshal([]byte(s.do("POST /events", fmt.Sprintf(create, targetAt("a")))), &doc))
		edit, targets := "PATCH /events/"+doc.ID, string(doc.Targets)
		s.contains(s.do(edit, `{"title":"Talk"}`), targets)
		s.contains(s.do(edit, `{"streaming_targets":[`+targetAt("a")+`]}`), targets)
		s.fails(422, edit, `{"title":"Lost","streaming_targets":[`+targetAt("c")+`]}`)
		s.contains(s.do("GET /events/"+doc.ID, ""), "Talk", targets)

		// The dashboard repeats the target with each edit, also after the operator has turned streaming off.
		s.streamer.Allow()
		s.contains(s.do("GET /users/me/tariff", ""), `!"stream"`)
		s.contains(s.do(edit, `{"title":"Seminar","streaming_targets":`+targets+`}`), "Seminar", targets)
		s.fails(422, edit, `{"streaming_targets":[`+targetAt("b")+`]}`)
		s.contains(s.do(edit, `{"streaming_targets":[]}`), "!streaming_targets")
	})
}

func TestEventHasTheFieldsThatTheEditFormRequires(t *testing.T) {
	atSite(t, func(s *site) { s.contains(s.do("GET /events/"+s.Event, ""), `"e2e_encryption":false`) }, version("2.8"))
}

func TestLivestream(t *testing.T) {
	atStudio(t, func(s studio) {
		a := s.addTarget("a")
		s.do("PATCH /events/"+s.Event, `{"show_meeting_details":true}`)
		ann := s.admits(s.asUser("ann"), `"streaming_links":[{"name":"Channel a","url":"https://a.example.org/watch"}]`, "!"+streamKey,
			`"`+a+`":{"name":"Channel a","streaming_kind":"livestream","public_url":"https://a.example.org/watch","status":"inactive"}`, `"unavailable"`)
		gus := s.admits(s.asGuest(s.Invite, fields{}), a)
		s.contains(gus.control("start", a), "insufficient_permissions")
		s.contains(ann.control("start", a), "!stream_updated", "!error")
		running, _, _ := s.streamer.List(s.t.Context(), recording.Filter{Running: true})
		s.contains(string(running[0].Outputs[0].URL), "rtmp://a.example.org/app/"+streamKey)

		s.setOutput(a, bridge.OutputActive, "")
		s.contains(gus.read(), update(a, "active"), "!"+recordingTarget, "!"+otherStreams)
		s.admits(s.asGuest(s.Invite, fields{}), `/watch","status":"active"`, `"recording","status":"inactive"`)
		s.contains(ann.control("start", recordingTarget), update(recordingTarget, "active"))
		s.contains(ann.control("stop", recordingTarget), update(recordingTarget, "inactive"), "!"+a)
		s.contains(ann.control("pause", a), update(a, "paused"))
		s.contains(ann.control("start", a), update(a, "active"))
		s.contains(ann.control("start", recordingTarget), update(recordingTarget, "active"))
		s.contains(gus.control("stop", a), "insufficient_permissions")
		s.contains(ann.control("stop", a), update(a, "inactive"), "!"+recordingTarget)
		s.contains(gus.read(), update(a, "inactive"))
		s.contains(ann.control("stop", a), "no such stream")
		time.Sleep(time.Minute) // virtual time
		s.contains(ann.read(), "!error")
	}, version("2.8"))
}

func TestLivestreamFailures(t *testing.T) {
	atStudio(t, func(s studio) {
		a, b := s.addTarget("a"), s.addTarget("b")
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		s.streamer.Allow("a.example.org")
		s.contains(ann.control("start", a, b), update(b, "error"), "Channel b", "the host is not allowed", "!"+a)
		s.setOutput(a, bridge.OutputActive, "")
		s.contains(gus.read(), update(a, "active"))
		s.setOutput(a, bridge.OutputFailed, "the server has closed the connection")
		s.contains(ann.read(), update(a, "error")+`,"reason":{"code":"stream_failed","message":"the server has closed`, "!"+update(a, "inactive"),
			"!has failed") // a real recorder notifies the moderators
		s.contains(gus.read(), update(a, "inactive"), "!error", "!closed the connection")

		ann.control("start", a)
		time.Sleep(time.Minute) // virtual time
		s.contains(ann.read(), update(a, "error"), "not started in time")
		ann.control("stop", a)

		s.do("DELETE "+s.targets+"/"+a, "")
		s.contains(ann.control("start", a), "has no streaming target")
		s.contains(ann.control("pause", recordingTarget), "could not be paused")
	}, version("2.8"))
}

func TestStreamAndBreakoutRooms(t *testing.T) {
	atStudio(t, func(s studio) {
		a := s.addTarget("a")
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		ann.control("start", a)
		s.setOutput(a, bridge.OutputActive, "")
		group := s.openGroup(ann, gus)
		visitor := s.admits(s.post("ann", "/rooms/"+s.Room+"/start", fields{"breakout_room": group}), "!"+a, `!"status":"active"`)
		s.contains(visitor.control("start", a), "invalid_recording_id")
		s.contains(visitor.control("stop", otherStreams), "no such stream")
		s.contains(ann.read(), "!"+update(a, "inactive"))
	}, version("2.8"))
}

func TestOnlyStoppingAStreamNeedsNoProvenModerator(t *testing.T) {
	atStudio(t, func(s studio) {
		s.Room = "lecture"
		must(s.t, s.post("", "/names", fields{"name": s.Room}).err)
		creator := s.admits(s.byName(s.Room, ""), `"role":"moderator"`)
		s.goLive()
		s.contains(creator.control("start", otherStreams), "is not enough")
		s.contains(creator.control("stop", otherStreams), update(otherStreams, "inactive"), "!could not")
	}, version("2.8"))
}
