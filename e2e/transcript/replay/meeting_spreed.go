package replay

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// A site's configuration decides which room a Spreed client's Hello means, and that room's type. A Hello may also ask for
// another type than the configured one. It then means the room that other dialects call "TYPE:NAME".

// spreedRoomVariable holds the name of a meeting's room for Spreed clients.
const spreedRoomVariable = "spreed_room"

// WithRoomType calls try, which must pass the options to Try with a new Stage. If the server gives the temporary room of
// a meeting another Spreed room type than the recorded one, WithRoomType starts again in a room that has it.
func WithRoomType(o Options, try func(Options) *Report) *Report {
	o.mayRestart = o.Admin != nil && o.Values[transcript.RoomVariable] == ""
	first := try(o)
	if first.neededType == "" || first.Err != nil {
		return first
	}
	o.mayRestart, o.roomType = false, first.neededType
	second := try(o)
	second.Took += first.Took
	return second
}

// requireRoomType handles a Welcome with another room type than the recorded one. A host's room has no chosen name.
func (t *trial) requireRoomType(recorded string) {
	if t.mayRestart && (t.script.Room == nil || t.meeting.temporary) {
		t.report.neededType = recorded
	}
	t.suggestSetting("dialects.spreed.type", recorded)
}

// roomPrefix returns the start of the name of a temporary room.
func (t *trial) roomPrefix() string { return strings.TrimPrefix(t.roomType+":"+temporaryPrefix, ":") }

func (t *trial) newRoomName() string { return t.roomPrefix() + strings.ToLower(rand.Text()[:12]) }

// declareSpreedRoom sets spreedRoomVariable for the name of the meeting's room.
func (t *trial) declareSpreedRoom(name string) {
	if t.roomType != "" {
		name = strings.TrimPrefix(name, t.roomType+":")
	}
	t.vars[spreedRoomVariable] = name
}

// redirectSpreedClients makes the Spreed clients name the replay's room. At the recorded site they may have reached the
// meeting in another case (ignore_room_case), or without a name (default_room).
func (t *trial) redirectSpreedClients() {
	spellings, inside := findSpellings(t.script), map[string]bool{}
	t.script = new(*t.script)
	t.script.Steps = slices.Clone(t.script.Steps)
	name := transcript.MatcherOf("$ref", spreedRoomVariable)
	for i := range t.script.Steps {
		s := &t.script.Steps[i]
		if spellings[s.Who] == "" {
			continue
		}
		s.Msg.V = cloneObjects(s.Msg.V)
		switch hello, room := objectAt(s.Msg.V, "Hello"), roomDocument(s.Msg.V); {
		case hello != nil:
			if inside[s.Who] = spellingOf(hello) == spellings[s.Who]; inside[s.Who] {
				hello["Name"], hello["Type"] = name, t.roomType
			}
		case room != nil:
			switch {
			case inside[s.Who] && s.Dir == ">":
				room["Name"], room["Type"] = name, t.roomType
			case inside[s.Who]:
				room["Name"] = name
			case s.Dir == "<": // a room on the client's way, such as the front page
				room["Type"] = transcript.MatcherOf("$any", true)
			}
			// Learn would compare the message with the unchanged step.
			t.cleanups = append(t.cleanups, func(context.Context) { delete(t.report.heard, s.Line) })
		}
	}
}

// cloneObjects copies nested objects, except for those in arrays.
func cloneObjects(v any) any {
	object, ok := v.(map[string]any)
	if !ok {
		return v
	}
	out := make(map[string]any, len(object))
	for key, member := range object {
		out[key] = cloneObjects(member)
	}
	return out
}

// findSpellings returns each Spreed client's name for the meeting's room. Unless the client has used the room's own name,
// that is the last one it joined with, because a tap stops following a client that goes elsewhere.
func findSpellings(s *transcript.Script) map[string]string {
	if !slices.ContainsFunc(s.Steps, func(s transcript.Step) bool { return s.As == transcript.RoomVariable }) {
		return nil
	}
	own := transcript.Stringify(transcript.MatcherOf("$ref", transcript.RoomVariable))
	spellings, asked := map[string]string{}, map[string]string{}
	for _, step := range s.Steps {
		if hello := objectAt(step.Msg.V, "Hello"); hello != nil {
			asked[step.Who] = spellingOf(hello)
		}
		if spellings[step.Who] != own && (asked[step.Who] == own || step.T > 0 && isWelcome(step.Msg.V)) {
			spellings[step.Who] = asked[step.Who]
		}
	}
	return spellings
}

func isWelcome(msg any) bool { return lkview.Text(objectAt(msg, "Data"), "Type") == "Welcome" }

// spellingOf returns the pattern of a Hello's room name as JSON. Older clients send the name as Id.
func spellingOf(hello map[string]any) string {
	if name := hello["Name"]; name != nil && name != "" {
		return transcript.Stringify(name)
	}
	return transcript.Stringify(hello["Id"])
}

// roomDocument returns the Room document of a Spreed request, a Welcome or an event, or nil.
func roomDocument(msg any) map[string]any {
	data := objectAt(msg, "Data")
	for _, room := range []map[string]any{objectAt(msg, "Room"), objectAt(data, "Room"), data} {
		if room["Name"] != nil {
			return room
		}
	}
	return nil
}

func objectAt(v any, key string) map[string]any {
	parent, _ := v.(map[string]any)
	child, _ := parent[key].(map[string]any)
	return child
}
