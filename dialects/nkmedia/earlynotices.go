package nkmedia

import (
	"context"
	"time"

	"dragoman/bridge"
)

const (
	earlyNoticeTime = 30 * time.Second // an older notice may be out of date
	maxEarlyNotices = 16               // more than a join causes
)

// An earlyNotice waits for the client's subscription to the chat, which can follow its join. Notices, such as that of a
// running poll, are not in the message log.
type earlyNotice struct {
	value bridge.Notice
	at    time.Time
}

// storeEarlyNotice stores a notice if the client cannot receive it as a chat message yet.
func (ms *membership) storeEarlyNotice(n bridge.Notice) {
	if !ms.receivesChat() {
		ms.earlyNotices = append(ms.earlyNotices, earlyNotice{n, time.Now()})
		ms.earlyNotices = ms.earlyNotices[max(0, len(ms.earlyNotices)-maxEarlyNotices):]
	}
}

func (ms *membership) receivesChat() bool {
	w := ms.handler.watches[ms.room]
	return w != nil && len(w.subs.deliveries(w.chatTopic(), nil)) > 0
}

// sendEarlyNotices sends the stored notices that a new subscription matches.
func (h *connHandler) sendEarlyNotices(context.Context) error {
	for _, ms := range h.memberships {
		if len(ms.earlyNotices) == 0 || !ms.receivesChat() {
			continue
		}
		for _, n := range ms.earlyNotices {
			if time.Since(n.at) > earlyNoticeTime {
				continue
			}
			if err := h.watches[ms.room].sendNotice(n.value, nil); err != nil {
				return err
			}
		}
		ms.earlyNotices = nil
	}
	return nil
}
