package nkmedia

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// restarting announces a restart as a chat message of the server. It is in no log, so its msg_id
// is 0.
func (w *watch) restarting(e bridge.Restarting) error {
	at := time.Now().UnixMicro()
	return w.tell("msglog_new_msg", object{
		"type": "text", "text": dialects.RestartNotice(e), "msg_id": 0, "user_id": dialects.ServerName, "session_id": dialects.ServerDialect,
		"timestamp": at, misspelled: at,
	})
}

// restarting announces a restart as an info event of one of the client's sessions.
func (t *seat) restarting(ctx context.Context, e bridge.Restarting) error {
	for _, m := range t.all {
		if m.waits == nil {
			return m.tell(ctx, "info", object{"info": object{"type": "text", "text": dialects.RestartNotice(e)}})
		}
	}
	return nil
}
