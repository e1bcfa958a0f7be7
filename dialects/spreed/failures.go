package spreed

import (
	"errors"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
	"dragoman/dialects/spreed/wire"
)

// reportFailure sends an Error for a document that has no reply in the protocol, if the server
// could not act on it. It returns only an error of the socket.
func (s *connHandler) reportFailure(err error) error {
	if !dialects.IsServerFailure(err) {
		return s.ignoreRefusal(err)
	}
	return s.sendError("", err)
}

// sendError counts and logs a failure, and sends it as an Error.
func (s *connHandler) sendError(iid string, err error) error {
	s.c.Refused()
	s.c.Log.Debug("request failed", "code", bridge.CodeOf(err), "err", err)
	return s.reply(iid, toWireError(err))
}

// reportChat reports the result of sending a chat document. Clients do not display an Error, so a
// chat line follows if the document has text. It returns only an error of the socket.
func (s *connHandler) reportChat(iid string, c wire.Chat, cause error) error {
	hasText := plainText(*c.Chat) != ""
	switch {
	case cause == nil || errors.Is(cause, dialects.ErrGone):
		return cause
	case !hasText && (c.Chat.Status == nil || c.Chat.Status.ContactRequest == nil):
		return s.ignoreRefusal(cause) // typing indicators and receipts are best effort
	}
	if err := s.sendError(iid, cause); err != nil || !hasText || !s.cfg.Notes {
		return err
	}
	text := notice.Undelivered(cause)
	switch to, ok := s.route(c.To); {
	case c.To == "" && s.meeting != nil:
		return s.meeting.sendNotice(text)
	case to.x != nil:
		return s.meeting.sendPrivateNote(to.x, text)
	case ok:
		// The line is from the client itself: one from the recipient would carry its attestation.
		return s.unicast(address{id: s.me}, s.id, noteTo(c.To, text))
	}
	return nil
}
