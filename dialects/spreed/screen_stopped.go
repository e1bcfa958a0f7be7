package spreed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// The protocol cannot stop a page's screen share. Each share has its own token, so another token proves that the user has
// started a new one. The store holds the stopped token for a page that returns with a new session.

const (
	stoppedScreenLife    = 24 * time.Hour
	stoppedScreenTimeout = time.Second // a running room must not depend on the store
)

func (sc *screens) stoppedTicket() bridge.Secret {
	return bridge.Secret("spreed stopped screen " + sc.meeting.self.ID.String())
}

// noteStop records the token of a screen that a moderator has stopped, and notifies the user.
func (sc *screens) noteStop(ctx context.Context) {
	p := sc.own
	if p == nil || !p.live || !sc.meeting.session.TurnedOff().Has(bridge.ScreenShare) {
		return
	}
	sc.stopped = p.token
	_ = sc.meeting.sendNotice(bridge.NewNotice("notice.screens.stopped")) // the read loop detects a closed socket
	if store := sc.meeting.handler.env.Store; store != nil {
		ctx, cancel := context.WithTimeout(ctx, stoppedScreenTimeout)
		defer cancel()
		// After a failure, the first share of a new session counts as automatic.
		_ = store.Tickets().Put(ctx, persist.TicketSession, sc.stoppedTicket(), []byte(p.token), time.Now().Add(stoppedScreenLife))
	}
}

// confirmNewShare ends a moderator's stop if the token is known to belong to a later share.
func (sc *screens) confirmNewShare(ctx context.Context, token string) {
	store, session := sc.meeting.handler.env.Store, sc.meeting.session
	if store == nil || !session.TurnedOff().Has(bridge.ScreenShare) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stoppedScreenTimeout)
	defer cancel()
	if stopped, err := store.Tickets().Get(ctx, sc.stoppedTicket()); err == nil && string(stopped) != token {
		_, _ = store.Tickets().Take(ctx, sc.stoppedTicket()) // otherwise it expires
		session.ConfirmOff(ctx, bridge.ScreenShare)
	}
}
