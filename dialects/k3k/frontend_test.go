package k3k_test

import (
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

func version(v string) func(*k3k.Config) { return func(c *k3k.Config) { c.FrontendVersion = v } }

// idAfter returns the UUID that follows a text.
func idAfter(text, in string) string {
	return regexp.MustCompile(regexp.QuoteMeta(text) + `([-0-9a-f]{36})`).FindStringSubmatch(in)[1]
}

func TestFrontendGetsTheMessagesOfItsVersion(t *testing.T) {
	for v, want := range map[string][]string{
		"":       {`"force_mute":{"type":"disabled"}`, "hand_raised", "hand_lowered", "stream_updated", `"started"`, "display_name_changed", "!presenter_granted"},
		"1.0.13": {"presenter_granted", "!hand_raised"},
		"1.8":    {`"recording":null`, `"started"`, "!hand_raised", "!stream_updated", "!display_name_changed", "!presenter_granted"},
		"1.22.1": {`"targets"`, "hand_raised", "stream_updated", `!"started"`, `"old_name":"Gus","new_name":"August"`},
	} {
		atSite(t, func(s *site) {
			ann := s.admits(s.asUser("ann"))
			gus, got := s.connect(s.asGuest(s.Invite, fields{}), "Gus")
			ann.act("recording", "start", fields{})
			ann.act("moderation", "change_display_name", fields{"target": gus.id, "new_name": "August"})
			got += gus.act("control", "raise_hand", fields{})
			s.contains(got+gus.act("control", "lower_hand", fields{}), want...)
		}, version(v))
	}
}

func TestOldestFrontendModerates(t *testing.T) {
	atSite(t, func(s *site) {
		s.admits(s.asUser("ann")).act("moderation", "enable_waiting_room", fields{})
		s.connect(s.asGuest(s.Invite, fields{}), "Gus")
		ann := s.admits(s.asUser("ann"), `"waiting_room":[{`)
		s.contains(ann.act("timer", "start", fields{"duration": 60}), "ends_at")
	}, version("1.0"))
}

func TestRecordingAsStreamingTarget(t *testing.T) {
	atSite(t, func(s *site) {
		ann, got := s.connect(s.asUser("ann"), "Ann")
		target := fields{"target_ids": []string{idAfter(`"targets":{"`, got)}}
		s.contains(ann.act("recording", "start_stream", fields{"target_ids": []string{s.Room}}), "invalid_recording_id")
		s.contains(ann.act("recording", "start_stream", target), `"status":"active"`)
		gus := s.admits(s.asGuest(s.Invite, fields{}), `"status":"active"`, `"state":"recording"`)
		s.contains(gus.act("recording", "stop_stream", target), "insufficient_permissions")
		s.contains(ann.act("recording", "stop_stream", target), `"status":"inactive"`)

		var own, foreign, profile json.RawMessage
		must(s.t, s.rest("ann").Do(s.t.Context(), "GET", "/users/me/assets", nil, &own))
		must(s.t, s.rest("wes").Do(s.t.Context(), "GET", "/users/me/assets", nil, &foreign))
		must(s.t, s.rest("ann").Do(s.t.Context(), "GET", "/users/me", nil, &profile))
		s.contains(string(own), `"filename":"Board`, s.Room)
		s.contains(string(foreign), `{"owned_assets":[]}`)
		s.contains(string(profile), "used_storage", `!"used_storage":0`)
	})
}

func TestResetOfSelectedHands(t *testing.T) {
	const reset = "raised_hand_reset_by_moderator"
	atSite(t, func(s *site) {
		ann, gus, eve := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{})), s.admits(s.asGuest(s.Invite, fields{}))
		for _, target := range []any{gus.id, []string{gus.id, s.Room}} {
			gus.act("control", "raise_hand", fields{})
			eve.act("control", "raise_hand", fields{})
			s.contains(ann.act("moderation", "reset_raised_hands", fields{"target": []string{s.Room}})+gus.read(), "!"+reset)
			ann.act("moderation", "reset_raised_hands", fields{"target": target})
			s.contains(gus.read(), reset)
			s.contains(eve.act("control", "lower_hand", fields{}), "!"+reset)
		}
	})
}

func TestMultipleChoice(t *testing.T) {
	atSite(t, func(s *site) {
		ann := s.admits(s.asUser("ann"))
		for multiple, want := range map[bool]string{true: `{"id":0,"count":1},{"id":1,"count":1}`, false: "invalid_choice_id"} {
			poll := fields{"topic": "Day", "live": true, "choices": []string{"Mon", "Tue"}, "duration": 60, "multiple_choice": multiple}
			id := idAfter(`"id":"`, ann.act("polls", "start", poll))
			s.contains(ann.act("polls", "vote", fields{"poll_id": id, "choice_ids": []int{1, 0, 1}}), want)
			<-time.After(bridge.PollInterval)
			s.contains(ann.act("polls", "vote", fields{"poll_id": id, "choice_ids": []int{0}}), `{"id":0,"count":1},{"id":1,"count":0}`)
			ann.act("polls", "finish", fields{"id": id})
		}
	})
}

func TestMeetingDetails(t *testing.T) {
	atSite(t, func(s *site) {
		s.do("PATCH /events/"+s.Event, `{"show_meeting_details":true,"password":"sesame"}`)
		s.admits(s.asUser("ann"), s.Invite, "sesame", `"streaming_links":[]`)
		s.admits(s.asGuest(s.Invite, fields{"password": "sesame"}), `"firstname":"Ann"`, "!"+s.Invite, "!sesame", "!ann@")
		s.do("PATCH /events/"+s.Event, `{"show_meeting_details":false}`)
		s.admits(s.asUser("ann"), "!meeting_details")
	})
}

func TestDisabledMicrophones(t *testing.T) {
	const on, off = "moderator_enable_force_mute", "moderator_disable_force_mute"
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		zoe, err := s.Rooms.Join(s.t.Context(), bridge.JoinRequest{
			Room: bridge.RoomID(s.Room), Name: "Zoe", Dialect: "livekit", Grant: bridge.Grant{Kind: bridge.GrantInvitation},
		})
		must(s.t, err)
		microphone := bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}}
		unmute := func(want string) {
			s.t.Helper()
			gus.read()
			must(s.t, zoe.Do(s.t.Context(), microphone))
			s.contains(gus.read(), want)
		}
		s.contains(gus.act("media", on, fields{"allow_list": []string{}}), "permission_denied")
		ann.act("media", on, fields{"allow_list": []any{zoe.At.Self.ID}})
		unmute(`!"audio":false`)
		s.contains(ann.act("media", on, fields{"allow_list": []string{ann.id}}), "force_mute_enabled", `"audio":false`)
		s.contains(gus.act("media", off, fields{}), "permission_denied")
		ann.drop()
		ann = s.admits(s.asUser("ann"), `"type":"enabled"`)
		unmute("")
		s.admits(s.asGuest(s.Invite, fields{}), `"audio":false`)
		s.contains(ann.act("media", off, fields{}), "force_mute_disabled")
		unmute(`"audio":true`)
		s.admits(s.asGuest(s.Invite, fields{}), `"audio":true`, `"type":"disabled"`)
	})
}

func TestNegotiationThatCrossesALeave(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		gus.hangUp()
		q := fields{"target": gus.id, "media_session_type": "video", "sdp": "v=0", "configuration": fields{"video": true}}
		q["candidate"] = fields{"sdpMLineIndex": 0, "candidate": "candidate:1 1 udp 1 127.0.0.1 9 typ host"}
		for _, action := range []string{"sdp_answer", "sdp_candidate", "sdp_end_of_candidates", "configure"} {
			s.contains(ann.act("media", action, q), `!"error"`)
		}
	})
}
