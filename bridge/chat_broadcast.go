package bridge

import (
	"context"
	"strings"
	"unicode/utf8"
)

// offersBroadcast reports whether /broadcast is a command. An application may have its own command of that name, and
// in many rooms all participants are moderators. Without open groups, only a proven moderator therefore gets a reply.
func (v commandView) offersBroadcast() bool { return v.moderates && (v.groupsOpen || v.proven) }

// broadcastByChat runs the chat command /broadcast, for clients that have no request for MessageBreakouts. It never
// publishes the text of a private message.
func (st *sessionState) broadcastByChat(ctx context.Context, line commandLine) (Notice, error) {
	text := line.args
	if text == "" || line.private {
		return NewNotice("command.broadcast.usage"), nil
	}
	if len(text) > MaxBreakoutMessage {
		text = Truncate(text, MaxBreakoutMessage-len("…")) + "…"
	}
	err := st.link.Do(ctx, MessageBreakouts{Text: text, FromChat: true})
	if CodeOf(err) == NotFound {
		return NewNotice("command.broadcast.noGroups"), nil
	}
	return Notice{}, err
}

// newAnnouncement returns the notice with a moderator's message.
func newAnnouncement(kind NoticeKind, author, text string) Notice {
	text = strings.TrimSpace(SingleLine(text))
	if author == "" {
		return NewNotice(kind, "name", NewNotice("command.moderator"), "text", text)
	}
	return NewNotice(kind, "name", author, "text", text)
}

func checkAnnouncement(text string) error {
	if strings.TrimSpace(SingleLine(text)) == "" || len(text) > MaxBreakoutMessage || !utf8.ValidString(text) {
		return Errorf(BadRequest, "the message must have 1 to %d bytes of UTF-8", MaxBreakoutMessage).WithReason("refusal.messageLength")
	}
	return nil
}
