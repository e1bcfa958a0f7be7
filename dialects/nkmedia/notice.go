package nkmedia

import (
	"context"
	"time"

	"dragoman/dialects/notice"
)

// sendNotice sends a chat message from the server. The message is not in the log, so its msg_id is 0.
func (w *watch) sendNotice(text string) error {
	at := time.Now().UnixMicro()
	return w.sendConfEvent("msglog_new_msg", object{
		"type": "text", "text": text, "msg_id": 0, "user_id": notice.ServerName, "session_id": notice.ServerDialect,
		"timestamp": at, misspelled: at,
	})
}

// sendNotice sends a text as an info event of one of the client's sessions.
func (ms *membership) sendNotice(ctx context.Context, text string) error {
	for _, m := range ms.sessions {
		if m.pendingCreate == nil {
			return m.emit(ctx, "info", object{"info": object{"type": "text", "text": text}})
		}
	}
	return nil
}

// showNotice sends a notice as a session's info event and, once per room, as a chat message. The watch sends the chat
// messages of the topics Chat and Restart itself.
func (ms *membership) showNotice(ctx context.Context, n notice.Notice) error {
	w := ms.handler.watches[ms.room]
	switch {
	case n.Topic == notice.Chat:
		return nil
	case n.Topic == notice.Move && w != nil && w.wantsMessages():
		return w.sendNotice(n.Text)
	}
	err := ms.sendNotice(ctx, n.Text)
	if err == nil && w != nil && n.Topic != notice.Restart && ms.handler.membershipIn(ms.room) == ms {
		err = w.sendNotice(n.Text)
	}
	return ms.handler.ignoreRefusal(err)
}
