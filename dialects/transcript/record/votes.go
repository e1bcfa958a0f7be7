package record

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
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
	case v == nil, revealsNoChoice(v), transcript.Equal(v, []any{}):
	case revealsOutcome:
		return transcript.MatcherOf("$any", true)
	case key == "choice_id":
		return json.Number("0")
	case key == "choice_ids" || key == "chosen":
		return []any{json.Number("0")}
	case text != "" && slices.Contains([]string{"text", "textMessage", "content", "Message", "chat"}, key):
		return hideChatVote(text, firstVote)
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

func hideChatVote(text, vote string) string {
	var wrapped struct{ Chat string } // by Ahoy's web client
	switch {
	case json.Unmarshal([]byte(text), &wrapped) == nil && bridge.IsVote(wrapped.Chat):
		return transcript.Stringify(map[string]string{"chat": vote})
	case bridge.IsVote(text):
		return vote
	}
	return text
}

// A Poll holds the facts of a poll that reveal no choice.
type Poll struct {
	FirstVote string // the chat message that votes for the first option
	Over      bool
	Voters    int // only if Over
}

// DescribePoll returns the facts of a poll, which may be nil.
func DescribePoll(p *bridge.Poll) Poll {
	switch {
	case p == nil:
		return Poll{}
	case p.Over:
		return Poll{Over: true, Voters: p.Voters}
	case p.Notice().Contains("command.poll.choice"): // the options are numbered
		return Poll{FirstVote: firstVote}
	}
	return Poll{FirstVote: "/vote " + p.Choices[0]}
}

// SetPoll precedes the frames that show a poll to the client.
func (c *Client) SetPoll(p Poll) { c.poll = p }

// sum returns the argument of $votes. In a replay, each voter chooses one option.
func (p Poll) sum() json.Number { return json.Number(strconv.Itoa(p.Voters)) }

func revealsNoChoice(pattern any) bool {
	matcher, _ := transcript.AsMatcher(pattern)
	return matcher["$votes"] != nil || matcher["$absent"] != nil
}

// requireVoters replaces the poll's result in a pattern of the meeting view or of k3k by its sum.
func (p Poll) requireVoters(pattern any) {
	fields, _ := pattern.(map[string]any)
	for parent, key := range map[string]string{"is": "counts", "payload": "results"} {
		if doc, _ := fields[parent].(map[string]any); p.Over && doc[key] != nil {
			doc[key] = transcript.MatcherOf("$votes", p.sum())
		}
	}
}

// applyPollNotice completes the matcher of a result, and keeps an invalid vote invalid.
func (c *Client) applyPollNotice(matcher map[string]any) {
	switch kind := matcher["$notice"]; {
	case kind == string(bridge.NoticePollEnded) && c.poll.Over:
		matcher["$votes"] = c.poll.sum()
	case kind == "command.vote.notUnderstood":
		replaceVote(c.vote, "/vote")
	case kind == "command.vote.refused" && c.poll.FirstVote == firstVote:
		replaceVote(c.vote, "/vote 0")
	}
}

// replaceVote replaces the text of a message that votes in the chat.
func replaceVote(msg any, vote string) {
	mapStrings("", msg, func(_, text string) string { return hideChatVote(text, vote) })
}
