package quirks

import "slices"

func spreedMeeting() meetingRules {
	return meetingRules{
		reduce:    reduceSpreed,
		logins:    "a t secret useridcombo",
		automatic: "Alive Candidate Sessions Users Talking Chat", // Chat without a text is typing, or a receipt
		routine:   "Offer Answer Bye",
		requestID: func(m map[string]any) string { return at(m, "Iid") },
		says: func(m map[string]any) (string, bool) {
			if text := at(m, "Chat", "Message"); text != "" { // on a data channel
				return text, true
			}
			return at(m, "Chat", "Chat", "Message"), at(m, "Chat", "To") != ""
		},
	}
}

func reduceSpreed(v *View, m map[string]any) []any {
	put := func(user map[string]any) []any {
		return v.put(participantState, at(user, "Id"), at(user, "Status", "displayName"), map[string]any{"Status": user["Status"], "Userid": user["Userid"]})
	}
	data := child(m, "Data")
	switch at(data, "Type") {
	case "":
		return reduceSpreedChannel(v, child(m, "channel"))
	case "Welcome":
		users := take(data, "Users")
		return slices.Concat(v.pass(m), each(users, put))
	case "Joined":
		return put(data)
	case "Status":
		return v.update(at(data, "Id"), at(data, "Status", "displayName"), map[string]any{"Status": data["Status"]})
	case "Left":
		return v.remove(participantState, at(data, "Id"))
	case "Conference":
		return inviteToCalls(v, data)
	case "Chat":
		if at(data, "To") != "" { // it takes the data channel once that is open
			return reduceSpreedChannel(v, data)
		}
		return v.chat("", at(m, "From"), at(data, "Chat", "Message"), false)
	case "Alive", "Candidate", "Bye", "Users":
		return nil
	}
	return v.pass(m)
}

// inviteToCalls splits a Conference document, because the server may merge several of them.
func inviteToCalls(v *View, conference map[string]any) (all []any) {
	for _, id := range collect(conference, "Conference") {
		all = append(all, v.put("call", id, "", map[string]any{"Id": conference["Id"]})...)
	}
	return all
}

func reduceSpreedChannel(v *View, doc map[string]any) []any {
	if token := at(doc, "Screenshare", "id"); token != "" {
		return v.put("screen", token, "", true)
	}
	return v.chat("", "", at(doc, "Chat", "Message"), true)
}

// CallPartner returns the other party of a Spreed call's "Offer" or "Answer", in either direction, or "".
func CallPartner(v any, kind string) string {
	m, _ := v.(map[string]any)
	description, partner := child(m, "Data", kind), at(m, "From")
	if description == nil {
		description, partner = child(m, kind, kind), at(m, kind, "To")
	}
	if description == nil || description["_token"] != nil {
		return ""
	}
	return partner
}

// AnswerCall returns a Spreed client's response to an Offer. sdp creates the SDP answer.
func AnswerCall(v any, sdp func(offer string) string) any {
	m, _ := v.(map[string]any)
	description := map[string]any{"type": "answer", "sdp": sdp(at(m, "Data", "Offer", "sdp"))}
	return map[string]any{"Type": "Answer", "Answer": map[string]any{"Type": "Answer", "To": m["From"], "Answer": description}}
}

// IsUnload reports whether a request is the Bye of a Spreed page that is being closed.
func IsUnload(v any) bool {
	m, _ := v.(map[string]any)
	return at(child(m, "Bye", "Bye"), "Reason") == "unload"
}

// Unload returns such a request for one call.
func Unload(partner string) any {
	return map[string]any{"Type": "Bye", "Bye": map[string]any{"Type": "Bye", "To": partner, "Bye": map[string]any{"Reason": "unload"}}}
}
