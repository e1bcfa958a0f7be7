package bridge

import "strings"

// ChatBroadcast starts a public chat message whose remaining text is also sent as MessageBreakouts. It serves the
// clients that have no request for that.
const ChatBroadcast = "/broadcast "

// parseChatBroadcast returns the command that a chat message with ChatBroadcast stands for, and whether c is one.
func parseChatBroadcast(c Command) (MessageBreakouts, bool) {
	say, _ := c.(Say)
	text, ok := strings.CutPrefix(say.Text, ChatBroadcast)
	if ok && len(text) > MaxBreakoutMessage {
		text = strings.ToValidUTF8(text[:MaxBreakoutMessage-len("…")], "") + "…"
	}
	return MessageBreakouts{Text: text, FromChat: true}, ok && say.To.IsZero() && say.Group == ""
}
