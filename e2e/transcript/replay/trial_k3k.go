package replay

import (
	"context"
	"slices"

	"dragoman/dialects/transcript"
)

// Up to 0.7.0, the server entered an admitted OpenTalk page by itself. A recording of that lacks the page's enter_room.

// findMissingEntries returns those requests, by the index of the step that they precede.
func findMissingEntries(steps []transcript.Step) map[int][]transcript.Step {
	entries := map[int][]transcript.Step{}
	isPage := map[string]bool{}
	acceptedAt := map[string]int{}
	for i, s := range steps {
		message, _ := s.Msg.V.(map[string]any)
		payload, _ := message["payload"].(map[string]any)
		switch {
		case s.Do == "dial":
			isPage[s.Who] = slices.Contains(s.Subprotocols, "opentalk-signaling-json-v1.0")
			delete(acceptedAt, s.Who)
		case payload["action"] == "enter_room":
			delete(acceptedAt, s.Who)
		case payload["message"] == "accepted" && isPage[s.Who]:
			acceptedAt[s.Who] = i
		case payload["message"] == "join_success" && acceptedAt[s.Who] > 0:
			first := i
			for first-1 > acceptedAt[s.Who] && steps[first-1].Dir == "<" { // other clients may have seen the entry earlier
				first--
			}
			request := map[string]any{"namespace": "control", "payload": map[string]any{"action": "enter_room"}}
			entries[first] = append(entries[first], transcript.Step{Line: s.Line, Who: s.Who, Dir: ">", Msg: transcript.Value{Set: true, V: request}})
			delete(acceptedAt, s.Who)
		}
	}
	return entries
}

// stepAfter plays the given steps, and then the script's current one.
func (t *trial) stepAfter(ctx context.Context, inserted []transcript.Step) error {
	for i := range inserted {
		if err := t.step(ctx, &inserted[i]); err != nil {
			return err
		}
	}
	return t.step(ctx, &t.script.Steps[t.at])
}
