package record

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/dialects"
	"dragoman/dialects/transcript"
)

func TestVotesKeepTheirChoices(t *testing.T) {
	poll := bridge.Poll{Topic: "Lunch?", Choices: []string{"Soup of the day", "salad"}}
	announcements := []any{map[string]any{"message": "started", "choices": []any{map[string]any{"content": poll.Choices[0]}, map[string]any{"content": "salad"}}}}
	var builtIn *catalog.Catalog
	for _, l := range builtIn.All() {
		announcements = append(announcements, map[string]any{"content": l.Format(poll.Notice())}, map[string]any{"content": l.Format(poll.Notice().AsRemote())})
	}
	for _, announcement := range announcements {
		for vote, stays := range map[string]bool{
			"/vote salad": true, "/Vote SOUP of the day; salad": true, "/vote 1 and 2": true, "/votesalad": true, "/voet 2": true,
			"/vote salad because of my diabetes": false, "/voteforme": false,
		} {
			r := NewTranscriber("k3k", "t")
			say := map[string]any{"payload": map[string]any{"content": vote}}
			tapped(t, r, dialects.In, say) // too early to be a vote
			tapped(t, r, dialects.Out, map[string]any{"payload": announcement})
			tapped(t, r, dialects.In, say)
			steps := r.Script().Steps
			if got := transcript.Stringify(steps[len(steps)-1].Msg.V); strings.Contains(got, vote) != stays {
				t.Errorf("after %v, %q is stored as %s", announcement, vote, got)
			}
		}
	}
}
