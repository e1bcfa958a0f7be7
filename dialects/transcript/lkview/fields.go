package lkview

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// Params are the options that a client states in the query of its connection.
type Params struct {
	Single   bool   // one peer connection carries both directions, and only the client offers
	Adaptive bool   // video starts when the client requests it
	Resumes  string // sid of the participant whose session the connection resumes
}

func paramsOf(query url.Values) (p Params) {
	var request any
	if json.Unmarshal([]byte(query.Get("join_request")), &request) == nil {
		p = Params{Single: true, Adaptive: Flag(field(request, "connectionSettings"), "adaptiveStream")}
		if Flag(request, "reconnect") {
			p.Resumes = Text(request, "participantSid")
		}
		return p
	}
	isSet := func(key string) bool { return query.Get(key) == "1" || query.Get(key) == "true" }
	if isSet("reconnect") {
		p.Resumes = query.Get("sid")
	}
	p.Adaptive = isSet("adaptive_stream")
	return p
}

// Split returns the name and the body of a signalling message, which is an object with one member.
func Split(msg any) (name string, body any) {
	m, _ := msg.(map[string]any)
	for name, body := range m {
		return name, body
	}
	return "", nil
}

// field returns a member of an object. Signalling uses camelCase keys, and RoomService uses snake_case.
func field(object any, key string) any {
	m, _ := object.(map[string]any)
	if v, ok := m[key]; ok {
		return v
	}
	var snake strings.Builder
	for _, c := range key {
		if unicode.IsUpper(c) {
			snake.WriteByte('_')
		}
		snake.WriteRune(unicode.ToLower(c))
	}
	return m[snake.String()]
}

// Text returns a member of an object, or "" if it is not a string.
func Text(object any, key string) string {
	s, _ := field(object, key).(string)
	return s
}

// Flag reports whether a member of an object is true.
func Flag(object any, key string) bool { return field(object, key) == true }

// Number returns a member of an object, or 0 if it is not an integer.
func Number(object any, key string) int64 {
	n, _ := field(object, key).(json.Number)
	i, _ := n.Int64() // 0 on error
	return i
}

func list(object any, key string) []any {
	l, _ := field(object, key).([]any)
	return l
}

// pick overwrites default values with the members of an object. Protobuf omits default values, and a replay
// tolerates additional members, so a change from a default value would otherwise not count as a difference.
func pick(object any, defaults map[string]any) map[string]any {
	for key := range defaults {
		if v := field(object, key); v != nil {
			defaults[key] = v
		}
	}
	return defaults
}

const zero = json.Number("0")

func room(r any) map[string]any {
	return pick(r, map[string]any{"name": "", "metadata": "", "maxParticipants": zero, "activeRecording": false})
}

func trackInfo(t any) map[string]any {
	return pick(t, map[string]any{"sid": "", "type": "AUDIO", "source": "UNKNOWN", "muted": false})
}

func participant(p any) map[string]any {
	if Text(p, "state") == "DISCONNECTED" {
		return pick(p, map[string]any{"sid": "", "identity": "", "state": "", "disconnectReason": "UNKNOWN_REASON"})
	}
	state := pick(p, map[string]any{"sid": "", "identity": "", "name": "", "metadata": "", "kind": "STANDARD", "attributes": map[string]any{}})
	state["permission"] = pick(field(p, "permission"), map[string]any{
		"canSubscribe": false, "canPublish": false, "canPublishData": false, "canUpdateMetadata": false, "hidden": false,
		"canPublishSources": []any{},
	})
	tracks := convert(list(p, "tracks"), trackInfo)
	slices.SortStableFunc(tracks, func(a, b any) int {
		return cmp.Or(cmp.Compare(Text(a, "source"), Text(b, "source")), cmp.Compare(Text(a, "type"), Text(b, "type")))
	})
	state["tracks"] = tracks
	return state
}

func convert(items []any, reduce func(any) map[string]any) []any {
	out := make([]any, len(items))
	for i, item := range items {
		out[i] = reduce(item)
	}
	return out
}

// event returns the relevant fields of a message that carries no state.
func event(name string, body any) any {
	switch name {
	case "trackPublished":
		return map[string]any{"cid": Text(body, "cid"), "track": trackInfo(field(body, "track"))}
	case "mute":
		return pick(body, map[string]any{"sid": "", "muted": false})
	case "leave":
		return pick(body, map[string]any{"reason": "UNKNOWN_REASON", "action": "DISCONNECT"})
	case "requestResponse":
		return pick(body, map[string]any{"requestId": zero, "reason": "OK"})
	case "reconnect":
		return map[string]any{}
	}
	return body
}

// IsCall reports whether a path belongs to RoomService.
func IsCall(path string) bool { return strings.Contains(path, "/twirp/livekit.RoomService/") }

// Response returns the relevant fields of the JSON response to a RoomService call.
func Response(path string, body any) any {
	if code := field(body, "code"); code != nil {
		return map[string]any{"code": fmt.Sprint(code)}
	}
	switch path[strings.LastIndexByte(path, '/')+1:] {
	case "CreateRoom", "UpdateRoomMetadata":
		return room(body)
	case "ListRooms":
		return map[string]any{"rooms": convert(list(body, "rooms"), room)}
	case "GetParticipant", "UpdateParticipant":
		return participant(body)
	case "ListParticipants":
		return map[string]any{"participants": convert(list(body, "participants"), participant)}
	case "MutePublishedTrack":
		return map[string]any{"track": trackInfo(field(body, "track"))}
	}
	return body
}
