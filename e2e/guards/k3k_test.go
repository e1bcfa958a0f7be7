package guards

import (
	"net/http"
	"regexp"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

const k3kRecordingTarget = `,"target_ids":["d27eb7b5-bddd-5da9-b8bb-570d5a2dffe5"]`

func k3kTable() *dialectTable {
	return &dialectTable{
		name: "k3k", enter: k3kEnter, react: k3kReact, routes: append(append(k3kMedia(), k3kTalk()...), k3kModeration()...),
		create: k3kCreate, resources: k3kResources(),
		idle: map[string]string{
			"chat/get_history_chunk":                     "see openTalkTable",
			"chat/search_history":                        "see openTalkTable",
			"livekit/create_new_access_token":            "see openTalkTable",
			"livekit/request_popout_stream_access_token": "see openTalkTable",
			"livekit/force_mute":                         "see openTalkTable",
			"livekit/grant_screen_share_permission":      "see openTalkTable",
			"livekit/revoke_screen_share_permission":     "see openTalkTable",
			"livekit/enable_microphone_restrictions":     "see openTalkTable",
			"livekit/disable_microphone_restrictions":    "see openTalkTable",
			"echo":                             "is only echoed to the sender",
			"control/join":                     "joins the room",
			"control/lower_hand":               "only lowers the sender's hand",
			"media/unpublish":                  "only ends the sender's publication",
			"media/sdp_answer":                 "only affects the sender's peer connection",
			"media/sdp_candidate":              "only affects the sender's peer connection",
			"media/sdp_end_of_candidates":      "only affects the sender's peer connection",
			"media/configure":                  "only affects the sender's subscriptions",
			"media/update_speaking_state":      "only shows the version of the sender's page",
			"chat/set_last_seen_timestamp":     "is stored only for the sender",
			"moderation/get_call_in":           "only reads; TestOnlyModeratorsGetTheDialInNumber checks the role",
			"GET /auth/login":                  "returns the login provider",
			"POST /auth/login":                 "logs in",
			"GET /turn":                        "is about relays, not rooms",
			"POST /turn":                       "is about relays, not rooms",
			"POST /invite/verify":              "returns the room of an invite code",
			"POST /names":                      "resolves a room name",
			"POST /names/start":                "issues a ticket, which control/join uses",
			"POST /rooms/{room}/start_invited": "joins the room",
		},
	}
}

func k3kEnter(p *person) { k3kEnterIn(p, "null") }

// k3kEnterIn joins a breakout room, which is given as JSON.
func k3kEnterIn(p *person, group string) {
	p.vars["room"], p.vars["invite"] = k3k.RoomUUID(p.s.room), k3k.InviteUUID(p.s.room)
	p.vars["name"], p.vars["secret"], p.vars["winnie"] = p.name, p.secret, p.s.winnie.id().String()
	if p.guest || p.secret != "" {
		p.request("POST /v1/rooms/$room/start_invited", "", `{"invite_code":"$invite","breakout_room":`+group+`,"password":"$secret"}`)
	} else {
		k3kLogin(p)
		p.request("POST /v1/rooms/$room/start", "Bearer "+p.name, `{"breakout_room":`+group+`,"resumption":"$resume"}`)
	}
	p.capture("resume", `"resumption":"(\w+)"`)
	k3kJoin(p)
	if x, ok := p.s.findByName("Piet"); ok {
		p.vars["piet"] = x.ID.String()
	}
	p.capture("self", `"message":"join_success","id":"([^"]+)"`)
}

// k3kJoin joins with a ticket, if there is one.
func k3kJoin(p *person) {
	if p.capture("ticket", `"ticket":"(\w+)"`) && p.dial("/signaling", http.Header{"Sec-WebSocket-Protocol": {"ticket#" + p.vars["ticket"], "k3k-signaling-json-v1.0"}}) {
		p.send(`{"namespace":"control","payload":{"action":"join","display_name":"$name"$frontend}}`)
	}
}

func k3kLogin(p *person) { k3kEnsureLogin(p, p.name) }

// k3kEnsureLogin logs in the accounts that have not logged in yet.
func k3kEnsureLogin(p *person, names ...string) {
	for _, name := range names {
		if !p.s.node.known[name] {
			p.request("POST /v1/auth/login", "", `{"id_token":"`+name+`"}`)
			p.s.node.known[name] = true
		}
	}
}

var k3kOffer = regexp.MustCompile(`"message":"sdp_offer","sdp":"([^"]+)","source":"([^"]+)","media_session_type":"(\w+)"`)

func k3kReact(_ *person, frame string) []string {
	m := k3kOffer.FindStringSubmatch(frame)
	if m == nil {
		return nil
	}
	return []string{`{"namespace":"media","payload":{"action":"sdp_answer","target":"` + m[2] + `","media_session_type":"` + m[3] + `","sdp":"` + answer(m[1]) + `"}}`}
}

// k3kDo sends an action of a namespace.
func k3kDo(namespace, action, fields string) func(*person) {
	return func(p *person) {
		p.send(`{"namespace":"` + namespace + `","payload":{"action":"` + action + `"` + fields + `}}`)
	}
}

// host returns a step in which the host sends a command before the rule is applied.
func host(c func(s *fixture) bridge.Command) func(*person) {
	return func(p *person) { p.s.must(c(p.s)) }
}

func k3kMedia() []route {
	publish := func(sort, audio string) func(*person) {
		return func(p *person) {
			p.capture("self", `"message":"join_success","id":"([^"]+)"`) // a client that had to wait gets its ID only now
			p.await("webrtc_up", func() {
				k3kDo("media", "publish", `,"target":"$self","media_session_type":"`+sort+`","sdp":"`+offer("sendonly")+`"`)(p)
			})
			k3kDo("media", "publish_complete", `,"media_session_type":"`+sort+`","media_session_state":{"audio":`+audio+`,"video":true}`)(p)
		}
	}
	winnies := `,"target":"$winnie","media_session_type":"video"`
	ids := `,"participant_ids":["$winnie"]`
	return []route{
		{request: "media/publish", does: []*action{speaks, films}, do: publish("video", "true")},
		{request: "media/publish  a screen", does: []*action{shares}, do: publish("screen", "true")},
		{
			request: "media/publish_complete", does: []*action{speaks}, prepare: publish("video", "false"),
			do: k3kDo("media", "publish_complete", `,"media_session_type":"video","media_session_state":{"audio":true,"video":true}`),
		},
		{
			request: "media/update_media_session", does: []*action{unmutes}, prepare: publish("video", "false"),
			do: k3kDo("media", "update_media_session", `,"media_session_type":"video","media_session_state":{"audio":true,"video":true}`),
		},
		{request: "media/moderator_enable_force_mute", does: []*action{disablesMicrophones}, do: k3kDo("media", "moderator_enable_force_mute", `,"allow_list":[]`)},
		{request: "media/moderator_disable_force_mute", does: []*action{enablesMicrophones}, do: k3kDo("media", "moderator_disable_force_mute", "")},
		{request: "media/subscribe", does: []*action{receives}, do: k3kDo("media", "subscribe", winnies)},
		{request: "media/resubscribe", does: []*action{receives}, prepare: k3kDo("media", "subscribe", winnies), do: k3kDo("media", "resubscribe", winnies)},
		{request: "media/moderator_mute", does: []*action{mutes}, do: k3kDo("media", "moderator_mute", `,"targets":["$winnie"],"force":true`)},
		{
			request: "media/moderator_mute  of another client", does: []*action{mutesPeer}, peer: true,
			prepare: func(p *person) { publish("video", "true")(p.s.peer) },
			do:      k3kDo("media", "moderator_mute", `,"targets":["$piet"],"force":true`),
		},
		{
			request: "media/grant_presenter_role", does: []*action{permits}, do: k3kDo("media", "grant_presenter_role", ids),
			prepare: host(func(s *fixture) bridge.Command {
				return bridge.Permit{Target: s.winnie.id(), Remove: bridge.PublishScreen}
			}),
		},
		{request: "media/revoke_presenter_role", does: []*action{permits}, do: k3kDo("media", "revoke_presenter_role", ids)},
	}
}

func k3kTalk() []route {
	say := func(scope string) func(*person) {
		return k3kDo("chat", "send_message", `,"content":"`+actorText+`","scope":`+scope)
	}
	return []route{
		{request: "chat/send_message", does: []*action{says}, do: say(`"global"`)},
		{request: "chat/send_message  to a group", does: []*action{says}, do: say(`"group","target":"/staff"`)},
		{request: "chat/send_message  to a group of others", does: []*action{says}, never: true, do: say(`"group","target":"/board"`)},
		{request: "chat/send_message  to one", does: []*action{whispers}, do: say(`"private","target":"$winnie"`)},
		{
			request: "chat/enable_chat", does: []*action{allowsChat}, do: k3kDo("chat", "enable_chat", ""),
			prepare: host(func(*fixture) bridge.Command { return bridge.AllowChat{} }),
		},
		{request: "recording/set_consent", does: []*action{consents}, do: k3kDo("recording", "set_consent", `,"consent":true`)},
		{request: "chat/send_message  with consent", does: []*action{consents}, do: k3kDo("chat", "send_message", `,"content":"/consent yes","scope":"global"`)},
		{request: "recording/start", does: []*action{records}, do: k3kDo("recording", "start", "")},
		{
			request: "recording/stop", does: []*action{stopsRecording}, do: k3kDo("recording", "stop", `,"recording_id":"$recording"`),
			prepare: func(p *person) {
				p.s.startRecording("")
				p.capture("recording", `"recording_id":"([^"]+)"`)
			},
		},
		{request: "recording/start_stream", does: []*action{records}, do: k3kDo("recording", "start_stream", k3kRecordingTarget)},
		{request: "recording/pause_stream", do: k3kDo("recording", "pause_stream", k3kRecordingTarget)},
		{
			request: "recording/stop_stream", does: []*action{stopsRecording}, do: k3kDo("recording", "stop_stream", k3kRecordingTarget),
			prepare: func(p *person) { p.s.startRecording("") },
		},
		{request: "chat/disable_chat", does: []*action{allowsChat}, do: k3kDo("chat", "disable_chat", "")},
		{request: "chat/clear_history", does: []*action{clearsChat}, do: k3kDo("chat", "clear_history", "")},
		{
			request: "polls/start", does: []*action{startsPoll},
			do: k3kDo("polls", "start", `,"topic":"`+actorText+`","live":true,"choices":["yes","no"],"duration":60`),
		},
		{request: "polls/vote", does: []*action{votes}, do: k3kDo("polls", "vote", `,"choice_id":0,"poll_id":`+activityID)},
		{request: "polls/finish", does: []*action{stopsPoll}, do: k3kDo("polls", "finish", `,"id":`+activityID)},
		{request: "timer/start", does: []*action{startsTimer}, do: k3kDo("timer", "start", `,"kind":"stopwatch","title":"`+actorText+`"`)},
		{request: "timer/stop", does: []*action{stopsTimer}, do: k3kDo("timer", "stop", `,"timer_id":`+activityID)},
		{request: "timer/update_ready_status", does: []*action{getsReady}, do: k3kDo("timer", "update_ready_status", `,"status":true,"timer_id":`+activityID)},
	}
}

func k3kModeration() []route {
	winnie, knut := `,"target":"$winnie"`, `,"target":"$knut"`
	waiting := host(func(*fixture) bridge.Command { return bridge.SetWaitingRoom{On: true} })
	hands := host(func(*fixture) bridge.Command { return bridge.AllowHands{} })
	do := func(action, fields string) func(*person) { return k3kDo("moderation", action, fields) }
	return append(k3kBreakout(), []route{
		{request: "control/enter_room", does: []*action{enters}, do: k3kDo("control", "enter_room", "")},
		{request: "POST /rooms/{room}/start  as another", does: []*action{takesOver}, peer: true, never: true, do: func(p *person) {
			p.vars["resume"] = p.vars["piet"]
			k3kEnter(p)
		}},
		{request: "control/raise_hand", does: []*action{raisesHand}, do: k3kDo("control", "raise_hand", "")},
		{request: "control/grant_moderator_role", does: []*action{setsRole}, do: k3kDo("control", "grant_moderator_role", winnie)},
		{
			request: "control/revoke_moderator_role", does: []*action{setsRole}, do: k3kDo("control", "revoke_moderator_role", winnie),
			prepare: host(func(s *fixture) bridge.Command { return bridge.SetRole{Target: s.winnie.id(), Role: bridge.Moderator} }),
		},
		{request: "moderation/kick", does: []*action{kicks}, do: do("kick", winnie)},
		{request: "moderation/ban", does: []*action{kicks}, do: do("ban", winnie)},
		{request: "moderation/accept", does: []*action{admits}, do: do("accept", knut)},
		{request: "moderation/enable_waiting_room", does: []*action{setsWaiting}, do: do("enable_waiting_room", "")},
		{request: "moderation/disable_waiting_room", does: []*action{setsWaiting}, prepare: waiting, do: do("disable_waiting_room", "")},
		{request: "moderation/lock_room", does: []*action{locks}, do: do("lock_room", "")},
		{request: "moderation/unlock_room", does: []*action{locks}, prepare: host(func(*fixture) bridge.Command { return bridge.Lock{On: true} }), do: do("unlock_room", "")},
		{request: "moderation/enable_raise_hands", does: []*action{allowsHands}, prepare: hands, do: do("enable_raise_hands", "")},
		{request: "moderation/disable_raise_hands", does: []*action{allowsHands}, do: do("disable_raise_hands", "")},
		{request: "moderation/reset_raised_hands", does: []*action{lowersHands}, do: do("reset_raised_hands", "")},
		{request: "moderation/debrief", does: []*action{debriefs}, do: do("debrief", `,"kick_scope":"all"`)},
		{request: "moderation/send_to_waiting_room", does: []*action{sendsToWait}, do: do("send_to_waiting_room", winnie)},
		{request: "moderation/change_display_name", does: []*action{renamesOther}, peer: true, do: do("change_display_name", `,"target":"$piet","new_name":"`+actorText+`"`)},
	}...)
}
