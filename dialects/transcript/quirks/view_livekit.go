package quirks

// livekitMeeting applies to the messages of an lkview.View, and to the chat that an lkproto.ChatReader decodes.
func livekitMeeting() meetingRules {
	return meetingRules{
		reduce:  reduceLiveKit,
		routine: "trackSetting subscription updateLayers updateAudioTrack updateVideoTrack",
		says: func(m map[string]any) (string, bool) {
			return at(m, "chat", "text"), child(m, "chat")["destinationIdentities"] != nil
		},
	}
}

func reduceLiveKit(v *View, m map[string]any) []any {
	switch v.dialect.Frame(m).Name {
	case "participant":
		p := child(m, "participant")
		if p["state"] != nil {
			return v.remove(participantState, at(p, "identity"))
		}
		return v.put(participantState, at(p, "identity"), at(p, "name"), p)
	case "room":
		return v.put(roomState, "", "", m["room"])
	case "channel":
		line := child(m, "channel", "chat")
		return v.chat("", at(line, "from"), at(line, "text"), line["private"] == true)
	case "trackName", "trackSubscribed", "refreshToken", "subscriptionResponse":
		return nil
	}
	return v.pass(m)
}

// AsksToReconnect reports whether a server's message ends a LiveKit session whose peer connection has failed or closed.
func AsksToReconnect(v any) bool {
	m, _ := v.(map[string]any)
	return at(m, "leave", "action") == "RECONNECT" && listed("STATE_MISMATCH CONNECTION_TIMEOUT", at(m, "leave", "reason"))
}
