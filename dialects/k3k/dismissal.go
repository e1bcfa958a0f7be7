package k3k

import (
	"context"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// The web frontend sends the same request when it reconnects and when its user joins again after a kick. The two differ
// only in whether the page has received the kick (DECISIONS.md 28).

// receiptTime is how long the connection of a removed client waits for its pong.
const receiptTime = 2 * time.Second

// onKicked closes the connection. A client that resumes must pass the waiting room again (PROTOCOL.md 10).
func (h *connHandler) onKicked(e bridge.Kicked) error {
	message := "kicked"
	if e.Banned {
		message = "banned"
	}
	var fields any
	if reason := notice.SessionEvent(e); h.wantsRoomInfo && reason != message {
		fields = kickedDoc{reason}
	}
	if e.Debriefed && h.modern {
		message, fields = "session_ended", issuedBy{e.By}
	}
	return h.dismiss(message, fields)
}

// dismiss sends the message about the client's removal, and closes the connection when the client has received it.
func (h *connHandler) dismiss(message string, fields any) error {
	payload, err := payloadOf(message, fields)
	if err != nil {
		return err
	}
	h.claims.Dismissal = payload
	return h.sendDismissal()
}

func (h *connHandler) sendDismissal() error {
	h.stopAttending()
	h.claims.Admitted = false
	if err := h.write(nsModeration, time.Now(), h.claims.Dismissal); err != nil {
		return err
	}
	return h.closeAfterReceipt()
}

func (h *connHandler) stopAttending() {
	if h.membership != nil {
		h.claims.Last.Ended = time.Now()
		h.membership.end()
	}
	if h.wait != nil {
		h.wait.stopEntryTimer()
	}
	h.membership, h.wait = nil, nil
	h.dismissed = true
}

func (h *connHandler) closeAfterReceipt() error {
	hangup := &dialects.Hangup{Code: websocket.CloseNormalClosure}
	h.conn.After(receiptTime, func(context.Context) error { return hangup })
	return h.conn.AfterReceipt(func(ctx context.Context) error {
		h.claims.confirmDismissal()
		h.releaseResumption(ctx, hangup) // before the close frame, after which the client may use the token
		return hangup
	})
}

// confirmDismissal makes the client's next join a new one. After a removal, that join needs the password again.
func (c *ticketClaims) confirmDismissal() {
	c.Connected = time.Time{}
	if c.Dismissal == nil { // the meeting has ended
		return
	}
	c.Dismissal = nil
	c.Secret = ""
	c.Consent = bridge.ConsentUnknown
}
