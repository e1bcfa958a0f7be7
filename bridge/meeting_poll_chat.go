package bridge

import (
	"context"
	"regexp"
	"strings"
)

// This file has polls for clients that have only a chat.

// Notice returns the notice of the poll's start or end.
func (p *Poll) Notice() Notice {
	list, numbered := make([]Notice, len(p.Choices)), p.isNumbered()
	for i, choice := range p.Choices {
		switch {
		case p.Over:
			list[i] = NewNotice("command.poll.result", "choice", Quote(choice), "votes", p.Counts[i])
		case numbered:
			list[i] = NewNotice("command.poll.choice", "number", i+1, "choice", Quote(choice))
		default:
			list[i] = Quote(choice)
		}
	}
	choices := JoinNotices(CommaList, list...)
	if p.Over {
		return NewNotice(NoticePollEnded, "topic", Quote(p.Topic), "results", choices)
	}
	return JoinNotices(Sentences, NewNotice("command.poll.running", "topic", Quote(p.Topic), "choices", choices), p.explainVoting())
}

// The notices that reveal votes.
const (
	NoticePollEnded   NoticeKind = "command.poll.ended"
	NoticeVoteCounted NoticeKind = "command.vote.counted"
)

func (p *Poll) explainVoting() Notice {
	switch numbered := p.isNumbered(); {
	case numbered && p.Multiple:
		return NewNotice("command.vote.byNumbers")
	case numbered:
		return NewNotice("command.vote.byNumber")
	case p.Multiple:
		return NewNotice("command.vote.byTexts", "first", p.Choices[0], "second", p.Choices[1])
	}
	return NewNotice("command.vote.byText", "choice", p.Choices[1])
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
	typoPattern = regexp.MustCompile(`^[/\\／] ?((` + jumbledVote + `)\b|(` + voteSynonym + `|` + jumbledVote + `|` + nearVote + `)\PL*\d\PL*$)`)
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
	return "", typoPattern.MatchString(text)
}

// voteByChat passes a vote to cast, and returns the reply. It accepts nil.
func (p *Poll) voteByChat(args string, cast func(Vote) error) Notice {
	if !p.IsRunning() {
		return NewNotice("command.vote.noPoll")
	}
	choices := p.parseChoices(args)
	if len(choices) == 0 {
		return JoinNotices(Sentences, NewNotice("command.vote.notUnderstood"), p.explainVoting())
	}
	switch err := cast(Vote{Poll: p.ID, Choices: choices}); {
	case CodeOf(err) == Unavailable:
		return NewNotice("command.vote.uncertain", "reason", err)
	case err != nil:
		return NewNotice("command.vote.refused", "reason", err)
	}
	var names []Notice
	for _, i := range choices {
		names = append(names, Quote(p.Choices[i]))
	}
	return NewNotice(NoticeVoteCounted, "choices", JoinNotices(AndList, names...))
}

// votingState decides how a session handles votes in the chat. Until the first poll they are ordinary messages, which an
// application may use for its own purpose. Afterwards a late vote stays secret too.
type votingState struct {
	poll    *Poll
	sawPoll bool
	remote  remotePolls // a local poll takes precedence
}

// forwards reports whether votes go to a federated site.
func (v votingState) forwards() bool { return v.remote.isRunning() && !v.poll.IsRunning() }

// findVote is parseVote for the messages that a session intercepts. After a poll, these exclude similar
// commands, such as "/veto".
func (v votingState) findVote(text string) (args string, ok bool) {
	if v.poll.IsRunning() || v.remote.isRunning() || v.sawPoll && latePattern.MatchString(normalizeCommand(text)) {
		return parseVote(text)
	}
	return "", false
}

// ExpectsVotes reports whether IsChatCommand holds for a vote.
func (s *Session) ExpectsVotes() bool { return s.state.loadVoting().sawPoll }

func (st *sessionState) loadVoting() votingState {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.voting
}

func (st *sessionState) setPoll(p *Poll) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.voting.poll, st.voting.sawPoll = p, st.voting.sawPoll || p != nil
}

func (st *sessionState) trackPolls(e Event) {
	switch e := e.(type) {
	case PollChanged:
		st.setPoll(e.Poll)
	case Entered:
		st.setPoll(e.At.Activities.Poll)
	case Data:
		st.mu.Lock()
		defer st.mu.Unlock()
		if e.Topic == topicRemotePoll {
			st.voting.remote = st.voting.remote.update(e.Data)
		} else if e.Topic == TopicNotice && announcesPublicVote(e.AsNotice()) {
			st.voting.sawPoll = true
			if !st.voting.remote.isRunning() { // a node of the previous release sends only the notice
				st.voting.remote = remotePolls{{}}
			}
		}
	}
}

func (st *sessionState) voteByChat(ctx context.Context, line commandLine) (Notice, error) {
	return st.loadVoting().poll.voteByChat(line.args, func(v Vote) error { return st.link.Do(ctx, v) }), nil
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
		r.sendTo(m, reply.Event(m.ID))
	}
	return ok
}
