package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// restarting announces a restart from a participant who stays until then. Its name is the notice,
// too, because one client has no chat.
func (t *seat) restarting(_ context.Context, e bridge.Restarting) error {
	if t.server == nil {
		t.server = newMember(dialects.RestartAnnouncer(dialects.RestartSoon))
		if err := t.s.say(nsControl, "joined", t.arrival(t.server)); err != nil {
			return err
		}
	}
	id := t.server.who().ID
	d := saidDoc(bridge.Said{ID: bridge.NewMessageID(), From: id, Text: dialects.RestartNotice(e)})
	d.Notice = true
	if err := t.s.sayAt(time.Now(), nsChat, "message_sent", d); err != nil || !e.At.IsZero() {
		return err
	}
	t.server = nil
	return t.s.say(nsControl, "left", idDoc{id})
}
