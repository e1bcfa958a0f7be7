package nkmedia

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

func (w *watch) onRestarting(e bridge.Restarting) error {
	return w.sendNotice(dialects.RestartNotice(e))
}

func (w *watch) onChatGap(context.Context, bridge.ChatGap) error {
	if !w.mayRead() {
		return nil
	}
	return w.sendNotice(dialects.ChatGapNotice)
}

// sendNotice sends a chat message from the server. The message is not in the log, so its msg_id is 0.
func (w *watch) sendNotice(text string) error {
	at := time.Now().UnixMicro()
	return w.sendConfEvent("msglog_new_msg", object{
		"type": "text", "text": text, "msg_id": 0, "user_id": dialects.ServerName, "session_id": dialects.ServerDialect,
		"timestamp": at, misspelled: at,
	})
}

func (t *membership) onRestarting(ctx context.Context, e bridge.Restarting) error {
	return t.sendNotice(ctx, dialects.RestartNotice(e))
}

func (t *membership) onUnplayable(ctx context.Context, e bridge.Unplayable) error {
	return t.sendNotice(ctx, dialects.UnplayableNotice(e))
}

// sendNotice sends a text as an info event of one of the client's sessions.
func (t *membership) sendNotice(ctx context.Context, text string) error {
	for _, m := range t.sessions {
		if m.pendingCreate == nil {
			return m.emit(ctx, "info", object{"info": object{"type": "text", "text": text}})
		}
	}
	return nil
}
