package k3k

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// onRestarting announces a restart in a chat message from a synthetic participant, who stays until the restart.
// That participant's name is also a notice, because one client has no chat.
func (t *membership) onRestarting(_ context.Context, e bridge.Restarting) error {
	if t.server == nil {
		t.server = newMember(dialects.RestartAnnouncer(dialects.RestartSoon))
		if err := t.s.send(nsControl, "joined", t.joinedPerson(t.server)); err != nil {
			return err
		}
	}
	id := t.server.info().ID
	d := saidDoc(bridge.Said{ID: bridge.NewMessageID(), From: id, Text: dialects.RestartNotice(e)})
	d.Notice = true
	if err := t.s.sendAt(time.Now(), nsChat, "message_sent", d); err != nil || !e.At.IsZero() {
		return err
	}
	t.server = nil
	return t.s.send(nsControl, "left", idDoc{id})
}
