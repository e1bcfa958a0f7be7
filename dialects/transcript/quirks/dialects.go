package quirks

import "strings"

func ahoy() *Dialect {
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen: "conferenceID conferenceName name",
			Given:  "memberID transactionID",
			// These depend on timing: other members' media may start slightly later and is announced then.
			Passing: "speakerID speaking remainingSeconds ip iceServers members.audio members.video",
			Secret:  "invitation session",
		}),
		effects: effects{
			hangUps:    "CONFERENCE_KICK_indication CONFERENCE_LEAVE_indication",
			repeatable: "MEDIA_event CONFERENCE_LOCK_indication CONFERENCE_DESCRIPTION_indication",
			chat:       "message.text",
			teardowns:  "CONFERENCE_LEAVE_request CONFERENCE_KICK_request CONFERENCE_DESTROY_request",
		},
		roster:  ahoyRoster,
		meeting: ahoyMeeting(),
		hasChat: hasAhoyChat, wrapsChat: true,
		frame: func(m map[string]any, f *Frame) {
			f.Name = at(m, "messageType")
			f.Kind = f.Name
			switch id := at(m, "transactionID"); {
			case strings.HasSuffix(f.Name, "_response"):
				f.Kind, f.Line = f.Name+" "+id, "answers"
			case strings.HasSuffix(f.Name, "_request"):
				f.Line = "media " + id
			case strings.HasPrefix(f.Name, "MEDIA_"):
				f.Kind += " " + at(m, "event")
				f.Line = "media of " + at(m, "member", "memberID")
				if f.Name == "MEDIA_indication" {
					f.State = f.Line
				}
			}
		},
		quiet: func(m map[string]any) (id string, silent, ok bool) {
			event := at(m, "event")
			return at(m, "member", "memberID"), event == "audio_muted", event == "audio_muted" || event == "audio_unmuted"
		},
		self: func(m map[string]any) string {
			if at(m, "messageType") != "CONFERENCE_JOIN_response" {
				return ""
			}
			return at(m, "memberID")
		},
		noise: []any{
			object("messageType", "MEDIA_event", "event", "start_speaking"),
			object("messageType", "MEDIA_event", "event", "stop_speaking"),
		},
	}
}

func asn() *Dialect {
	event := func(name string) any { return object("invoke", object("operationName", name)) }
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen:  "u8sConferenceID u8sRoomID u8sDisplayName",
			Given:   "u8sPartyID u8sPublishID u8sSubscriptionID u8sByPartyID u8sImageID",
			Passing: "iceServers u8sTargetURL u8sJoinURL stCreated stJoined stValidTo",
			Secret:  "u8sToken u8sSessionToken sessionid authdata user",
		}),
		effects: effects{
			hangUps:    "asnPartyRemoved",
			repeatable: "asnTransportKeepAlive asnPartyTalking asnTrickleIce asnGatheringIceCompleted",
			teardowns:  "asnLeaveConference asnUnsubscribeMedia asnRemoveParty asnCancelMeeting",
		},
		roster:  asnRoster,
		meeting: asnMeeting(),
		frame: func(m map[string]any, f *Frame) {
			for kind, id := range map[string]string{
				"result": at(m, "result", "invokeID"), "error": at(m, "error", "invokedID"), "reject": at(m, "reject", "invokedID", "invokedID"),
			} {
				if m[kind] != nil {
					*f = Frame{Kind: "answer " + id, Name: kind + " of call " + id, Line: "answers"}
				}
			}
			if m["invoke"] == nil {
				return
			}
			f.Name = at(m, "invoke", "operationName")
			f.Kind = f.Name
			if f.Name == "asnPartyChanged" {
				f.State = "party " + at(m, "invoke", "argument", "party", "u8sPartyID")
			}
			if leg := at(m, "invoke", "argument", "u8sSubscriptionID"); leg != "" {
				f.Line = "leg " + leg
			}
		},
		noise: []any{event("asnPartyTalking"), event("asnTrickleIce"), event("asnGatheringIceCompleted")},
	}
}

func k3k() *Dialect {
	message := func(name string) any { return object("namespace", "media", "payload", object("message", name)) }
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen: "display_name name",
			Given: "id source target issuer issued_by room_id poll_id choice_id timer_id participant_id correspondent target_id " +
				"sip_id breakout_room",
			Passing: "avatar_url public_url tariff hand_updated_at joined_at uris ttl speakers",
			Plain:   "oidc.name tariff.name",
			Secret: "id_token access_token refresh_token username email sip_password invite_code invite_code_id attendance_key " +
				"streaming_key streaming_endpoint",
		}),
		effects: effects{
			hangUps: "control/left control/room_deleted control/time_limit_quota_elapsed moderation/kicked moderation/banned " +
				"moderation/session_ended moderation/sent_to_waiting_room",
			repeatable: "media/webrtc_up media/media_status media/focus_update media/speaker_updated polls/live_update moderation/room_info",
			chat:       "payload.content",
			action:     "namespace payload.action",
			teardowns:  "media/unpublish moderation/kick moderation/ban moderation/debrief moderation/send_to_waiting_room",
		},
		roster:   k3kRoster,
		meeting:  k3kMeeting(),
		hasChat:  hasK3KChat,
		optional: "speakers",
		frame: func(m map[string]any, f *Frame) {
			f.Name = at(m, "namespace") + "/" + at(m, "payload", "message")
			f.Kind = f.Name
			if f.Name == "control/update" {
				f.State = "participant " + at(m, "payload", "id")
			}
			switch at(m, "namespace") {
			case "media":
				f.Kind += " " + at(m, "payload", "media_session_type") + " " + at(m, "payload", "kind")
				f.Line = "media " + at(m, "payload", "source") + " " + at(m, "payload", "media_session_type")
			case "chat":
				f.Line = "chat"
			}
		},
		noise: []any{
			message("focus_update"), object("namespace", "media", "payload", object("message", "speaker_updated")),
			message("webrtc_slow"), message("webrtc_down"),
			message("sdp_candidate"), message("sdp_end_of_candidates"),
			object("namespace", "media", "payload", object("message", "media_status", "receiving", false)),
		},
		once: []any{object("namespace", "media", "payload", object("message", "media_status", "receiving", true))},
	}
}

// livekit describes the JSON form of LiveKit's messages and token claims, and the messages of an lkview.View.
func livekit() *Dialect {
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen: "room name names destinationRoom destination_room sub identity participantIdentity participant_identity " +
				"destinationIdentities destination_identities",
			Given:   "sid participantSid participant_sid trackSid track_sid trackSids track_sids destinationSids destination_sids",
			Plain:   "addTrack.name addTrackRequests.name trackName.name",
			Passing: "iceServers sifTrailer",
			// join_request may contain SDP. The other keys belong to egress and ingress, whose URLs contain stream keys.
			Secret: "join_request url urls accountKey account_key streamKey stream_key signingKey signing_key " +
				"addOutputUrls add_output_urls removeOutputUrls remove_output_urls websocketUrl websocket_url",
		}),
		effects: effects{
			hangUps:    "leave",
			repeatable: "trackName trackSubscribed mute requestResponse",
			teardowns:  "leave",
		},
		roster:  livekitRoster,
		meeting: livekitMeeting(),
		payload: "data", // of SendData
		frame: func(m map[string]any, f *Frame) {
			f.Name = strings.Join(keys(m), " ")
			f.Kind = f.Name
			switch f.Name {
			case "participant":
				f.State = "participant " + at(m, f.Name, "identity")
			case "room":
				f.State = f.Name
			case "trackName":
				f.Kind += " " + at(m, f.Name, "sid")
			}
		},
		heaps:       []string{"participants", "rooms"},
		omitsBinary: true,
	}
}

func nkmedia() *Dialect {
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen:  "conf_id room_id obj_id session_id publisher_id peer_id master_id user user_id",
			Given:   "msg_id",
			Passing: "timestamp timestmap remote", //nolint:misspell // the protocol's documentation spells it this way
			Secret:  "pass password",
		}),
		effects: effects{
			hangUps:    "session/destroyed conf/destroyed room/destroyed conf/stopped_member room/stopped_member",
			repeatable: "ack core/ping session/type session/status",
			chat:       "data.body.text",
			action:     "subclass cmd",
			teardowns:  "session/destroy session/stop conf/destroy room/destroy",
		},
		account:   "user",
		roster:    nkmediaRoster,
		meeting:   nkmediaMeeting(),
		hasChat:   hasNkMEDIAChat,
		logPrefix: "jsClient_",
		frame: func(m map[string]any, f *Frame) {
			switch tid := at(m, "tid"); {
			case m["result"] != nil:
				*f = Frame{Kind: "answer " + tid, Name: "answer to " + tid, Line: "answers"}
			case m["ack"] != nil:
				f.Name = "ack"
				f.Kind = f.Name
			case at(m, "cmd") == "event":
				what := at(m, "data", "subclass")
				f.Name = what + "/" + at(m, "data", "type")
				f.Kind = f.Name
				f.Line = what + " " + at(m, "data", "obj_id")
			default:
				f.Name = at(m, "class") + "/" + at(m, "cmd")
				f.Kind = f.Name
			}
		},
		noise: []any{object("class", "core", "cmd", "ping"), object("ack", map[string]any{"$any": true})},
		reply: &Reply{
			To:  object("cmd", map[string]any{"$any": true}, "tid", map[string]any{"$cap": "tid"}),
			Key: "tid",
			Msg: map[string]any{"result": "ok", "tid": map[string]any{"$ref": "tid"}},
		},
	}
}

func spreed() *Dialect {
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen:  "Name displayName Hello.Id _conference",
			Given:   "Id From To Conference _token name",
			Passing: "Turn Stun Version Ua Rev Time ttl A",
			Secret:  "Sid Token Suserid PIN Nonce a", // a is the form field of an access code
		}),
		effects: effects{
			hangUps:    "Bye Left",
			repeatable: "Conference Room Self Joined Candidate",
			chat:       "Data.Chat.Message",
			action:     "Type",
			teardowns:  "Bye Leave",
		},
		handle:  "A", // the attestation
		roster:  spreedRoster,
		meeting: spreedMeeting(),
		hasChat: hasSpreedChat,
		frame: func(m map[string]any, f *Frame) {
			f.Name = at(m, "Data", "Type")
			f.Kind = f.Name
			from := at(m, "From")
			if iid := at(m, "Iid"); iid != "" {
				f.Kind, f.Line = "answer "+iid, "answers"
				return
			}
			switch f.Name {
			case "Offer", "Answer", "Candidate", "Bye":
				f.Kind += " " + from
				f.Line = "call " + from
			case "Chat", "Alive", "Self", "Conference":
				f.Line = f.Name
			case "Status":
				f.State = "session " + at(m, "Data", "Id")
			}
		},
		noise: []any{object("Data", object("Type", "Candidate"))},
		heaps: []string{"Conference", "Users"},
		ranks: true,

		pageHasHost: true,
		self: func(m map[string]any) string {
			if at(m, "Data", "Type") != "Self" {
				return ""
			}
			return at(m, "Data", "Id")
		},
	}
}
