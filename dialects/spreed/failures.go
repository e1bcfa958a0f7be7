package spreed

import (
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// reportFailure sends an Error for a document that has no reply in the protocol, if the server
// could not act on it. It returns only an error of the socket.
func (h *connHandler) reportFailure(err error) error {
	if !dialects.IsServerFailure(err) {
		return h.ignoreRefusal(err)
	}
	if failed := h.sendError("", err); failed != nil || h.meeting == nil {
		return failed
	}
	return h.meeting.noteRefusal(bridge.ReasonOf(err))
}

// refusalGap is the minimum time between two notices with the same reason. One action can fail on each of a client's calls.
const refusalGap = 10 * time.Second

// noteRefusal sends a notice about a refusal, because the web client only logs an Error.
func (m *meeting) noteRefusal(reason bridge.Notice) error {
	isRepeated := reason.Equal(m.lastRefusal) && time.Since(m.refusedAt) < refusalGap
	if isRepeated || !m.handler.cfg.Notes || !m.handler.isPage() {
		return nil
	}
	m.lastRefusal, m.refusedAt = reason, time.Now()
	return m.sendNotice(notice.Refused(reason))
}

// sendError counts and logs a failure, and sends it as an Error.
func (h *connHandler) sendError(iid string, err error) error {
	h.conn.Refused()
	h.conn.Log.Debug("request failed", "code", bridge.CodeOf(err), "err", err)
	return h.reply(iid, toWireError(err))
}

// reportChat reports the result of sending a chat document. Clients do not display an Error, so a
// chat line follows if the document has text. It returns only an error of the socket.
func (h *connHandler) reportChat(iid string, c wire.Chat, cause error) error {
	hasText := plainText(*c.Chat) != ""
	switch {
	case cause == nil || errors.Is(cause, dialects.ErrGone):
		return cause
	case !hasText && (c.Chat.Status == nil || c.Chat.Status.ContactRequest == nil):
		return h.ignoreRefusal(cause) // typing indicators and receipts are best effort
	}
	if err := h.sendError(iid, cause); err != nil || !hasText || !h.cfg.Notes {
		return err
	}
	note := notice.Undelivered(cause)
	switch to, ok := h.route(c.To); {
	case c.To == "" && h.meeting != nil:
		return h.meeting.sendNotice(note)
	case to.member != nil:
		return h.meeting.sendPrivateNote(to.member, note)
	case ok:
		// The line is from the client itself: one from the recipient would carry its attestation.
		return h.unicast(address{id: h.me}, h.id, h.noteTo(c.To, note))
	}
	return nil
}
