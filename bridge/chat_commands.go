package bridge

import (
	"context"
	"strings"
	"unicode"
)

// A chatCommand executes a chat message that is meant for the server. It runs on the client's node, also if the client
// may not chat, and possibly outside the session's goroutine. No room receives the message. The reply is zero if the
// command's effect already notifies the sender. The dialect reports an error as for any other message.
type chatCommand func(st *sessionState, ctx context.Context, line commandLine) (reply Notice, err error)

// chatCommands has the commands by their first word. Votes are recognized by parseVote.
var chatCommands = map[string]chatCommand{
	broadcastWord: (*sessionState).broadcastByChat,
	cameraWord:    (*sessionState).resumeCamera,
	captionsWord:  (*sessionState).switchCaptions,
	consentWord:   (*sessionState).answerConsent,
}

const (
	broadcastWord = "/broadcast"
	cameraWord    = "/camera"
	captionsWord  = "/captions"
	consentWord   = "/consent"

	// punctuation is ignored after a command's word and after its argument. Phone keyboards add it by themselves.
	punctuation = ".,:;! "
)

// commandLine is a chat message that starts with a command's word.
type commandLine struct {
	word    string // in lower case
	args    string
	private bool // it was addressed to a participant or a chat group
}

// parseCommandLine returns the zero value unless the text starts with a slash.
func parseCommandLine(text string) commandLine {
	word, args := strings.TrimSpace(text), ""
	if !strings.HasPrefix(word, "/") {
		return commandLine{}
	}
	if i := strings.IndexFunc(word, func(r rune) bool { return unicode.IsSpace(r) || r == ':' }); i >= 0 {
		word, args = word[:i], strings.TrimPrefix(word[i:], ":")
	}
	return commandLine{word: normalizeKeyword(word), args: strings.TrimSpace(args)}
}

// SplitChatCommand returns the word and the arguments of a chat command other than a vote, or empty strings.
func SplitChatCommand(text string) (word, args string) {
	if line := parseCommandLine(text); chatCommands[line.word] != nil {
		return line.word, line.args
	}
	return "", ""
}

// normalizeCommand returns the start of a message in lower case, with single spaces.
func normalizeCommand(text string) string {
	return strings.ToLower(strings.Join(strings.Fields(Truncate(text, 2*MaxPollText)), " "))
}

func normalizeKeyword(text string) string {
	return strings.TrimRight(normalizeCommand(text), punctuation)
}

// findChatCommand returns nil for an ordinary message.
func (st *sessionState) findChatCommand(text string) (chatCommand, commandLine) {
	voting := st.loadVoting()
	switch args, ok := voting.findVote(text); {
	case ok && voting.forwards():
		return (*sessionState).forwardVote, commandLine{args: text}
	case ok:
		return (*sessionState).voteByChat, commandLine{args: args}
	}
	line := parseCommandLine(text)
	if line.word == broadcastWord && !st.loadCommandView().offersBroadcast() {
		return nil, line
	}
	if line.word == cameraWord && !st.loadCommandView().shows.Has(CameraByChat) {
		return nil, line
	}
	return chatCommands[line.word], line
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

// runChatCommand reports whether c was a chat command. Only the sender gets the reply.
func (st *sessionState) runChatCommand(ctx context.Context, c Command) (bool, error) {
	say, ok := c.(Say)
	if !ok {
		return false, nil
	}
	run, line := st.findChatCommand(say.Text)
	if run == nil {
		return false, nil
	}
	if last := st.swapLastCommand(say.ID); last == say.ID && !last.IsZero() { // some clients send each message in two forms
		return true, nil
	}
	line.private = !say.To.IsZero() || say.Group != ""
	reply, err := run(st, ctx, line)
	if err != nil {
		st.swapLastCommand(MessageID{}) // allows a retry
	} else if !reply.IsZero() {
		st.push(reply.Event(ParticipantID{}))
	}
	return true, err
}

func (st *sessionState) swapLastCommand(id MessageID) (last MessageID) {
	st.mu.Lock()
	defer st.mu.Unlock()
	last, st.lastCommand = st.lastCommand, id
	return last
}
