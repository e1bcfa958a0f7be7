package record

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/dialects/transcript"
)

// firstVote replaces a vote in the chat.
const firstVote = "/vote 1"

// pollOutcome matches the server's notices that confirm a choice or give a result, in every language.
var pollOutcome = sync.OnceValue(func() *regexp.Regexp {
	const anything = "ANYTHING"
	var builtIn *catalog.Catalog
	var patterns []string
	for _, l := range builtIn.All() {
		for _, kind := range []bridge.NoticeKind{bridge.NoticeVoteCounted, bridge.NoticePollEnded} {
			text := l.Text(kind, "choices", anything, "topic", anything, "results", anything)
			text = strings.TrimSuffix(text, ".") // a marker has only the start of a notice
			patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(text), anything, ".*"))
		}
	}
	return regexp.MustCompile("(?s)" + strings.Join(patterns, "|"))
})

// isOutcomeValue reports whether v is such a notice in the form that the meeting view gets.
func isOutcomeValue(v any) bool {
	fields, _ := v.(map[string]any)
	return fields["kind"] == string(bridge.NoticeVoteCounted) || fields["kind"] == string(bridge.NoticePollEnded)
}

// hideVotes returns a message or pattern in which every vote is for the first option, and results match anything. A
// transcript names the sender of each message, and even a count shows the vote that precedes it.
func hideVotes(key string, v any, server bool) any {
	text, _ := v.(string)
	revealsOutcome := server && (key == "results" || key == "counts" || pollOutcome().MatchString(text) || isOutcomeValue(v))
	switch {
	case v == nil:
	case revealsOutcome:
		return transcript.MatcherOf("$any", true)
	case key == "choice_id":
		return json.Number("0")
	case key == "choice_ids" || key == "chosen":
		return []any{json.Number("0")}
	case text != "" && slices.Contains([]string{"text", "textMessage", "content", "Message", "chat"}, key):
		return hideChatVote(text)
	}
	hideVotesBelow(v, server)
	return v
}

func hideVotesBelow(v any, server bool) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			hideVotesBelow(item, server)
		}
	case map[string]any:
		for key, item := range v {
			v[key] = hideVotes(key, item, server)
		}
	}
}

func hideChatVote(text string) string {
	var wrapped struct{ Chat string } // by Ahoy's web client
	switch {
	case json.Unmarshal([]byte(text), &wrapped) == nil && bridge.IsVote(wrapped.Chat):
		return `{"chat":"` + firstVote + `"}`
	case bridge.IsVote(text):
		return firstVote
	}
	return text
}
