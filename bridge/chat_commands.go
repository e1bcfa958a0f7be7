package bridge

import (
	"context"
	"strings"
)

// A chatCommand executes a chat message that is meant for the server, and returns the reply. It runs on the client's node,
// also if the client may not chat, and possibly outside the session's goroutine. No room receives the message.
type chatCommand func(st *sessionState, ctx context.Context, args string) (reply string)

// chatCommands has the commands by their first word. Votes are recognized by parseVote.
var chatCommands = map[string]chatCommand{
	"/captions": (*sessionState).switchCaptions,
}

// findChatCommand returns nil for an ordinary message. args is trimmed and in lower case.
func (st *sessionState) findChatCommand(text string) (run chatCommand, args string) {
	if args, ok := st.loadVoting().findVote(text); ok {
		return (*sessionState).voteByChat, args
	}
	word, args, _ := strings.Cut(normalizeCommand(text), " ")
	return chatCommands[word], args
}

// IsChatCommand reports whether Do would execute a Say with this text instead of delivering it. A dialect that passes chat
// on by other means must not do so for such a message, and gets no Said for it.
func (s *Session) IsChatCommand(text string) bool {
	if text == "" { // a dialect may ask for every data packet
		return false
	}
	run, _ := s.state.findChatCommand(text)
	return run != nil
}

// runChatCommand reports whether c was a chat command. Only the sender gets the reply, as a notice.
func (st *sessionState) runChatCommand(ctx context.Context, c Command) bool {
	say, ok := c.(Say)
	if !ok {
		return false
	}
	run, args := st.findChatCommand(say.Text)
	if run == nil {
		return false
	}
	st.mu.Lock()
	isRepeated := st.lastCommand == say.ID && !say.ID.IsZero() // some clients send each message in two forms
	st.lastCommand = say.ID
	st.mu.Unlock()
	if !isRepeated {
		st.push(Data{Topic: TopicNotice, Data: []byte(run(st, ctx, args))})
	}
	return true
}

// normalizeCommand returns the start of a message in lower case, with single spaces.
func normalizeCommand(text string) string {
	return strings.ToLower(strings.Join(strings.Fields(Truncate(text, 2*MaxPollText)), " "))
}
