package spreed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// A client repeats its Hello after each reconnection. The time in its resume token keeps it out of the meetings that follow
// an end; see bridge.JoinRequest.Reconnects. That time therefore advances only while the client is in a room.

// onHelloAndRenew is onHello. If the user has joined a meeting after the end of another, it also sends a token that shows this.
func (h *connHandler) onHelloAndRenew(ctx context.Context, r wire.Request) error {
	isAutomatic := !h.reconnects.IsZero()
	if err := h.onHello(ctx, r); err != nil || isAutomatic {
		return err
	}
	var session *bridge.Session
	switch {
	case h.meeting != nil:
		session = h.meeting.session
	case h.waiting != nil:
		session = h.waiting.session
	}
	since := h.claims().since()
	if session == nil || !since.Before(session.At.Self.Joined) || !bridge.WasEnded(ctx, h.env.Host, session, since) {
		return nil
	}
	h.rejoined = session.At.Self.Joined
	return h.reply("", h.selfDocument())
}

// claims returns the content of the client's latest resume token. A user's token is dated to the login, so that resuming
// does not extend the login.
func (h *connHandler) claims() resumeClaims {
	c := resumeClaims{id: h.me, user: h.user, issued: h.dated}
	if h.user != "" {
		c.issued = h.loggedIn
	}
	c.issued = c.issued.Truncate(time.Second) // as in the token
	if h.rejoined.After(c.issued) {
		c.rejoined = h.rejoined
	}
	return c
}

// since returns bridge.JoinRequest.Reconnects for the holder of a token.
func (c resumeClaims) since() time.Time {
	if c.rejoined.After(c.issued) {
		return c.rejoined
	}
	return c.issued
}
