package quirks

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Lobby is the dialect name of the lobby's meeting view.
const Lobby = "lobby"

// lobbyTransient lists the messages that depend on the network, on speech, on votes or on the site.
const lobbyTransient = "offer candidate activity receipt failed slow audio caption pollStatus standings"

func lobby() *Dialect {
	return &Dialect{
		members: indexByKey(map[Sort]string{
			Chosen:  "room name firstName",
			Given:   "target person stream peer owner group ban assignments activity",
			Passing: "ice recorder talking quality number remaining captions standing",
			Secret:  "invite key visit receipt path",
			Plain:   "id", // a request's number; the IDs of entities look random
		}),
		optional: "person",
		effects:  effects{hangUps: "ended", action: "type", teardowns: "leave unpublish kick ban end stopStream limitScreens allowScreen"},
		frame: func(m map[string]any, f *Frame) {
			f.Name = at(m, "type")
			f.Kind = f.Name
			if f.Name == "result" || f.Name == "reply" {
				f.Kind, f.Line = f.Name+" "+at(m, "data", "id"), "answers"
			}
		},
		noise:       []any{object("type", "activity"), object("type", "receipt"), object("type", "standings")},
		omitsBinary: true,
		hasChat:     hasLobbyChat,
		meeting: meetingRules{
			reduce:    reduceLobby,
			automatic: "ping answer candidate resetDownlink dialIn",
			routine:   "watch",
			unchecked: "watch",
			requestID: func(m map[string]any) string { return cmp.Or(at(m, "id"), at(m, "data", "id")) },
			says: func(m map[string]any) (string, bool) {
				if at(m, "type") != "say" {
					return "", false
				}
				return at(m, "text"), m["target"] != nil && m["target"] != ""
			},
			answer: func(m map[string]any, sdp func(string) string) any {
				if at(m, "type") != "offer" {
					return nil
				}
				return map[string]any{"type": "answer", "id": json.Number("-1"), "peer": at(m, "data", "peer"), "sdp": sdp(at(m, "data", "sdp"))}
			},
		},
	}
}

func reduceLobby(v *View, m map[string]any) []any {
	line := func(c map[string]any) []any { return v.chat(at(c, "id"), at(c, "from"), at(c, "text"), c["to"] != nil) }
	data := child(m, "data")
	switch kind := at(m, "type"); {
	case kind == "snapshot":
		return slices.Concat(
			lobbyEntity(v, participantState)(child(data, "self")), putLobbyRoom(v, child(data, "room")),
			each(data["members"], lobbyEntity(v, participantState)), each(data["streams"], lobbyEntity(v, "stream")),
			each(data["elsewhere"], lobbyEntity(v, "elsewhere")), each(data["knocking"], lobbyEntity(v, "knock")),
			v.history(data["chat"], "id", line),
		)
	case listed("member self", kind):
		return lobbyEntity(v, participantState)(data)
	case listed("stream elsewhere knock", kind):
		return lobbyEntity(v, kind)(data)
	case listed("room ending", kind):
		return putLobbyRoom(v, data)
	case kind == "notice":
		return v.chat("", "", at(data, "text"), false)
	case listed("poll timer", kind):
		dropRunningCounts(data)
		return v.put(kind, "", "", m["data"])
	case kind == "chat":
		return line(data)
	case listed(lobbyTransient, kind):
		return nil
	}
	return v.pass(m)
}

// lobbyEntity returns the function that applies the document of a participant or a stream.
func lobbyEntity(v *View, kind string) func(doc map[string]any) []any {
	return func(doc map[string]any) []any {
		if doc["gone"] == true {
			return v.remove(kind, at(doc, "id"))
		}
		return v.put(kind, at(doc, "id"), at(doc, "name"), doc)
	}
}

func putLobbyRoom(v *View, doc map[string]any) []any {
	name, _ := take(doc, "id").(string)
	delete(doc, "meeting") // a token that depends on the time
	return v.put(roomState, "", name, doc)
}

// dropRunningCounts removes the fields of a running poll whose updates depend on timing. It keeps counts that must be secret.
func dropRunningCounts(poll map[string]any) {
	if poll["over"] == true {
		return
	}
	delete(poll, "voters")
	counts, _ := poll["counts"].([]any)
	if poll["live"] == true || !slices.ContainsFunc(counts, func(n any) bool { return n != json.Number("0") }) {
		delete(poll, "counts")
	}
}

// RevealsVotes reports whether a View's message has the counts of a running poll without live results.
func RevealsVotes(v any) bool {
	m, _ := v.(map[string]any)
	poll := child(m, "is")
	return poll["over"] == false && poll["counts"] != nil
}
