package quirks

import (
	"maps"
	"slices"
	"strings"
)

// effects lists the messages of a dialect by their effect on a meeting. Lists are space-separated.
type effects struct {
	hangUps    string // Frame.Name of the events that end a call or a membership
	repeatable string // Frame.Name of the events that have no effect when they arrive again
	chat       string // paths of the text in a chat event
	action     string // paths of the name in a client's request
	teardowns  string // names of the requests that close peer connections
}

func listed(list, name string) bool { return slices.Contains(strings.Fields(list), name) }

// HangsUp reports whether a server's message ends a call, a session or a membership.
func (d *Dialect) HangsUp(v any) bool {
	m, _ := v.(map[string]any)
	if d.inMeeting && m["state"] != nil {
		return m["state"] == participantState && m["gone"] == true
	}
	return listed(d.hangUps, d.Frame(v).Name) || at(m, "participant", "state") == "DISCONNECTED" // LiveKit
}

// Implies reports whether a server's message makes the previous one redundant. A Spreed server may hang up on behalf
// of a participant before it announces that the participant has left.
func Implies(v, previous any) bool {
	left, _ := v.(map[string]any)
	bye, _ := previous.(map[string]any)
	return at(left, "Data", "Type") == "Left" && at(bye, "Data", "Type") == "Bye" && at(bye, "From") == at(left, "Data", "Id")
}

// Chat returns the text of a chat event, or "".
func (d *Dialect) Chat(v any) string {
	m, _ := v.(map[string]any)
	if d.inMeeting {
		return at(m, "chat", "text")
	}
	return strings.Join(collect(m, d.chat), "")
}

// Content returns the part of a server's message that a duplicate has too, or nil if a duplicate is harmless.
func (d *Dialect) Content(v any) any {
	switch text := d.Chat(v); {
	case d.inMeeting && text != "":
		return v
	case d.inMeeting:
		return nil
	case text != "":
		return text
	}
	f := d.Frame(v)
	m, ok := v.(map[string]any)
	if !ok || f.State != "" || listed(d.repeatable, f.Name) {
		return nil
	}
	m = maps.Clone(m)
	delete(m, "timestamp")
	if d.reply != nil && !f.IsResponse() {
		delete(m, d.reply.Key)
	}
	return m
}

// IsResponse reports whether the frame responds to a request.
func (f Frame) IsResponse() bool { return f.Line == "answers" }

// Action returns the name of a client's request, or "".
func (d *Dialect) Action(v any) string {
	m, _ := v.(map[string]any)
	if d.action == "" {
		return d.Frame(v).Name
	}
	return strings.Join(collect(m, d.action), "/")
}

// TearsDown reports whether a client's request closes peer connections.
func (d *Dialect) TearsDown(v any) bool {
	m, _ := v.(map[string]any)
	members, _ := m["members"].([]any)
	return listed(d.teardowns, d.Action(v)) || requestsNoMedia(v) || slices.ContainsFunc(members, requestsNoMedia)
}

// requestsNoMedia recognizes how an Ahoy client ends a publication or a subscription.
func requestsNoMedia(v any) bool {
	m, _ := v.(map[string]any)
	return m["audio"] == false && m["video"] == false
}

// IsOutcome reports whether a key holds the type of a message, the result of a request or the rights of a participant.
func IsOutcome(key string) bool {
	return listed("Type messageType result status Code code iErrorDetail role eRole moderator speaker is_room_owner is_presenter "+
		"canPublish canPublishData canSubscribe", key)
}

// IsAccount reports whether a key of class Chosen names an account, which must exist on the server.
func (d *Dialect) IsAccount(key string) bool { return key != "" && key == d.account }

// IsHandle reports whether a client may send the value of a key of class Passing back to the server.
func (d *Dialect) IsHandle(key string) bool { return key != "" && key == d.handle }

// livekitRefuses reports whether a LiveKit message rejects a request or a subscription.
func livekitRefuses(m map[string]any) bool {
	reason := at(m, "requestResponse", "reason")
	return reason != "" && reason != "OK" && reason != "QUEUED" || m["subscriptionResponse"] != nil
}

// EndsNotice reports whether a Spreed message removes the sender of a notice, which an earlier message has announced.
func EndsNotice(v, earlier any) bool {
	left, _ := v.(map[string]any)
	joined, _ := earlier.(map[string]any)
	return at(left, "Data", "Type") == "Left" && at(joined, "Data", "Ua") == "Dragoman (server)" && at(joined, "Data", "Id") == at(left, "Data", "Id")
}
