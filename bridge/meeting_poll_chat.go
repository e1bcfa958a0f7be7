package bridge

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file has polls for clients that have only a chat.

// PublicVote ends the notice of a poll for a participant of a federated server. If that server is a Dragoman, it then passes
// the participant's votes on as chat, so the text must not change.
const PublicVote = " Your vote is public, because your chat passes through another server."

// Describe returns the notice of the poll's start or end.
func (p *Poll) Describe() string {
	list := make([]string, len(p.Choices))
	for i, choice := range p.Choices {
		if list[i] = fmt.Sprintf("%d: %q", i+1, choice); p.Over {
			list[i] = fmt.Sprintf("%q: %d", choice, p.Counts[i])
		}
	}
	if p.Over {
		return fmt.Sprintf("The poll %q has ended. %s.", p.Topic, strings.Join(list, ", "))
	}
	return fmt.Sprintf("The poll %q is running. %s. %s", p.Topic, strings.Join(list, ", "), p.explainVoting())
}

func (p *Poll) explainVoting() string {
	if p.Multiple {
		return "To vote, send /vote and one or more numbers in the chat, such as /vote 1 2."
	}
	return "To vote, send /vote and a number in the chat, such as /vote 2."
}

// Misspellings of "vote", and words that participants use in its place.
const (
	jumbledVote = `v[ote]{1,4}|ovte`
	nearVote    = `\pL?v?ote|v\pLo?te|vo\pLt?e|vot\pLe?` // one wrong or extra letter; a vote only if numbers follow
	voteSynonym = `v|poll|answer|choice|choose|option`
)

var (
	// votePattern also matches numbers after a missing or mistyped slash, which shares its key with 7 in many layouts.
	votePattern = regexp.MustCompile(`^[^\pL\d]*[/\\／] ?vote:? ?(.*)$|^[^\pL\d]*7?vote(\PL*\d\PL*)$`)
	// typoPattern does not match an application's own commands, such as "/roll 20".
	typoPattern   = regexp.MustCompile(`^[/\\／] ?((` + jumbledVote + `)\b|(` + voteSynonym + `|` + jumbledVote + `|` + nearVote + `)?\PL*\d\PL*$)`)
	numberList    = regexp.MustCompile(`^([ ,;+&.!#:=()"']|\d|and)+$`)
	numberPattern = regexp.MustCompile(`\d+`)
	// latePattern selects the votes that have the word itself, or a transposition of it.
	latePattern = regexp.MustCompile(`^\PL*(vote|voet|vtoe|ovte)(\PL|$)`)
)

// IsVote reports whether a chat message is meant as a vote, even if it is mistyped.
func IsVote(text string) bool {
	_, ok := parseVote(text)
	return ok
}

// parseVote implements IsVote. args is empty if the command is misspelled.
func parseVote(text string) (args string, ok bool) {
	text = normalizeCommand(text)
	if match := votePattern.FindStringSubmatch(text); match != nil {
		return strings.TrimSpace(match[1] + match[2]), true
	}
	_, isBroadcast := parseChatBroadcast(Say{Text: text})
	return "", !isBroadcast && typoPattern.MatchString(text)
}

// parseChoices accepts numbers from 1, or the text of one choice.
func (p *Poll) parseChoices(args string) (choices []int) {
	if !numberList.MatchString(args) {
		if i := slices.IndexFunc(p.Choices, func(c string) bool { return normalizeCommand(c) == args }); i >= 0 && args != "" {
			return []int{i}
		}
		return nil
	}
	for _, number := range numberPattern.FindAllString(args, -1) {
		n, _ := strconv.Atoi(number) // too large a number is no choice either
		choices = append(choices, n-1)
	}
	slices.Sort(choices)
	return slices.Compact(choices)
}

// voteByChat passes a vote to cast, and returns the reply. It accepts nil.
func (p *Poll) voteByChat(args string, cast func(Vote) error) (reply string) {
	const refused = "Your vote was not counted: "
	if !p.IsRunning() {
		return refused + "no poll is running in this room."
	}
	choices := p.parseChoices(args)
	if len(choices) == 0 {
		return refused + "the command was not understood. " + p.explainVoting()
	}
	switch err := cast(Vote{Poll: p.ID, Choices: choices}); {
	case CodeOf(err) == Unavailable:
		return "Your vote may not have been counted: " + MessageOf(err) + ". Send it again."
	case err != nil:
		return refused + MessageOf(err) + "."
	}
	var names []string
	for _, i := range choices {
		names = append(names, strconv.Quote(p.Choices[i]))
	}
	return "Your vote for " + strings.Join(names, " and ") + " was counted."
}

// votingState decides how a session handles votes in the chat. Until the first poll they are ordinary messages, which an
// application may use for its own purpose. Afterwards a late vote stays secret too.
type votingState struct {
	poll    *Poll
	sawPoll bool
	remote  bool // the latest poll is that of a federated server; see PublicVote
}

func (v votingState) intercepts() bool { return v.poll.IsRunning() || v.sawPoll && !v.remote }

// findVote is parseVote for the messages that a session intercepts. After a poll, these exclude similar
// commands, such as "/veto".
func (v votingState) findVote(text string) (args string, ok bool) {
	if v.poll.IsRunning() || v.intercepts() && latePattern.MatchString(normalizeCommand(text)) {
		return parseVote(text)
	}
	return "", false
}

// ExpectsVotes reports whether IsChatCommand holds for a vote.
func (s *Session) ExpectsVotes() bool { return s.state.loadVoting().intercepts() }

func (st *sessionState) loadVoting() votingState {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.voting
}

func (st *sessionState) setPoll(p *Poll) {
	st.mu.Lock()
	defer st.mu.Unlock()
	was := st.voting
	st.voting = votingState{poll: p, sawPoll: was.sawPoll || p != nil, remote: was.remote && p.equal(was.poll)}
}

func (st *sessionState) trackPolls(e Event) {
	switch e := e.(type) {
	case PollChanged:
		st.setPoll(e.Poll)
	case Entered:
		st.setPoll(e.At.Activities.Poll)
	case Data:
		if e.Topic == TopicNotice && bytes.HasSuffix(e.Data, []byte(PublicVote)) {
			st.mu.Lock()
			st.voting.remote = true
			st.mu.Unlock()
		}
	}
}

func (st *sessionState) voteByChat(ctx context.Context, args string) string {
	return st.loadVoting().poll.voteByChat(args, func(v Vote) error { return st.link.Do(ctx, v) })
}

// interceptVote reports whether a message was a vote. A session passes one on if it has yet to learn of the poll.
func (r *room) interceptVote(m *member, text string) bool {
	p := r.current.Poll.Value
	if !p.IsRunning() || m.waiting {
		return false
	}
	args, ok := parseVote(text)
	if ok {
		reply := p.voteByChat(args, func(v Vote) error { return v.apply(r, m) })
		r.sendTo(m, Data{To: m.ID, Topic: TopicNotice, Data: []byte(reply)})
	}
	return ok
}
