package livekit

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

const (
	// confirmInterval is slightly longer than the delay of a SACK (RFC 9260, 6.2).
	confirmInterval = 250 * time.Millisecond
	// With more than largeRoom members, a client confirms at largeConfirmInterval, because each confirmation is a command.
	largeRoom            = 100
	largeConfirmInterval = 3 * time.Second
)

// chatConfirmation detects that chat has arrived, by SCTP's acknowledgements. A pong proves nothing about a data channel.
type chatConfirmation struct {
	scheduled bool
	marked    bool  // the session has marked messages
	position  int64 // of the queue after these messages
}

// scheduleConfirmation is called after chat was queued. The timer runs when all drained events have been handled.
func (d *dataChannels) scheduleConfirmation(delay time.Duration) {
	ms := d.membership
	if d.confirmation.scheduled || !ms.self.Shows.Has(bridge.ConfirmsChat) {
		return
	}
	if ms.members.Len() > largeRoom {
		delay = largeConfirmInterval
	}
	d.confirmation.scheduled = true
	d.conn().After(delay, func(ctx context.Context) error {
		d.confirmation.scheduled = false
		d.confirmChat(ctx)
		if d.confirmation.marked {
			d.scheduleConfirmation(confirmInterval)
		}
		return nil
	})
}

// confirmChat confirms the marked messages if they have arrived, and then does the same for the later ones.
func (d *dataChannels) confirmChat(ctx context.Context) {
	c := &d.confirmation
	if !c.marked {
		d.markChat()
	}
	for range 2 {
		if !c.marked || !d.queue.HasDelivered(c.position) {
			return
		}
		d.membership.session.ConfirmChat(ctx)
		d.markChat() // includes the messages of a failed confirmation
	}
}

func (d *dataChannels) markChat() {
	d.confirmation.marked = d.membership.session.MarkChat()
	d.confirmation.position = d.queue.Position()
}

// reportOmitted handles the missed messages that do not fit into the queue of a client that has reconnected.
func (d *dataChannels) reportOmitted(ctx context.Context, omitted []bridge.Said) {
	ms := d.membership
	if len(omitted) == 0 || !ms.handler.refreshed {
		return
	}
	if slices.ContainsFunc(omitted, func(s bridge.Said) bool { return s.Tracked }) {
		ms.session.AbandonPrivateChat()
	}
	if err := ms.showNotice(ctx, notice.Notice{Value: bridge.NewNotice(bridge.NoticeMissedChat)}); err != nil {
		d.log().Warn("notice of missed chat not delivered", "err", err)
	}
}
