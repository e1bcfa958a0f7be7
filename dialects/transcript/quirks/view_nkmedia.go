package quirks

import (
	"cmp"
	"maps"
	"slices"
)

// publisherStopped is the reason for the end of a subscription that its client may also end by itself.
const publisherStopped = "304006"

func nkmediaMeeting() meetingRules {
	return meetingRules{
		reduce:     reduceNkMEDIA,
		logins:     "pass password",
		automatic:  "ping session/set_candidate session/set_candidate_end session/log",
		routine:    "session/set_answer event/subscribe event/unsubscribe",
		unchecked:  "session/set_answer session/destroy session/stop conf/msglog_send room/msglog_send",
		polls:      "conf/get_info conf/info conf/msglog_get room/get_info room/info room/msglog_get",
		subscribes: func(m map[string]any) bool { return at(m, "data", "type") == "listen" },
		requestID:  func(m map[string]any) string { return at(m, "tid") },
		says:       func(m map[string]any) (string, bool) { return nkmediaText(child(m, "data", "msg")), false },
	}
}

func nkmediaText(line map[string]any) string {
	return cmp.Or(at(line, "text"), at(line, "textMessage"))
}

func reduceNkMEDIA(v *View, m map[string]any) []any {
	line := func(c map[string]any) []any { return v.chat(at(c, "msg_id"), at(c, "user_id"), nkmediaText(c), false) }
	if m["result"] != nil {
		v.listeners.noteResponse(m)
		return slices.Concat(v.pass(m), replaceMembers(v, child(m, "data", "members")), v.history(m["data"], "msg_id", line))
	}
	body := child(m, "data", "body")
	switch at(m, "data", "type") {
	case "started_member":
		return putMember(v, at(body, "session_id"), body)
	case "stopped_member":
		return removeMember(v, at(body, "session_id"))
	case "msglog_new_msg":
		if at(body, "msg_id") == "0" { // a notice
			return line(body)
		}
		return v.history([]any{body}, "msg_id", line)
	case "", "type", "status", "info", "answer", "candidate", "candidate_end", "stop":
		return nil
	}
	if at(body, "code") == publisherStopped {
		v.listeners.noteStop(at(m, "data", "obj_id"))
		return nil
	}
	delete(m, "tid")
	return v.pass(m)
}

// putMember adds a session. A participant is a user who has any: its listeners come and go with the media.
func putMember(v *View, id string, member map[string]any) []any {
	user := at(member, "user_id")
	v.members[id] = user
	all := v.put(participantState, user, user, true)
	if at(member, "role") == "publisher" {
		delete(member, "session_id")
		all = append(all, v.put("publisher", id, user, member)...)
	}
	return all
}

func removeMember(v *View, id string) []any {
	user, all := v.members[id], v.remove("publisher", id)
	delete(v.members, id)
	if !slices.Contains(slices.Collect(maps.Values(v.members)), user) {
		all = append(all, v.remove(participantState, user)...)
	}
	return all
}

// replaceMembers applies the complete list of members, if it is not nil.
func replaceMembers(v *View, members map[string]any) (all []any) {
	for _, id := range slices.Sorted(maps.Keys(members)) {
		all = append(all, putMember(v, id, child(members, id))...)
	}
	for id := range v.members {
		if members != nil && members[id] == nil {
			all = append(all, removeMember(v, id)...)
		}
	}
	return all
}

// MissesPublisher reports whether a response refuses an NkMEDIA subscription because its publisher does not exist.
func MissesPublisher(v any) bool {
	const invalidPublisher = "304005"
	m, _ := v.(map[string]any)
	return at(m, "data", "code") == invalidPublisher
}
