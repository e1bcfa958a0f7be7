package bridge

import "slices"

// This file adapts the delivery of chat to a client with ChatOnChannel, whose dialect uses Session.RetainMessages.

// ConfirmsChatByPong reports whether the client's chat travels on its signalling connection, and needs confirmation.
func (s *Session) ConfirmsChatByPong() bool {
	return s.state.shows&(ConfirmsChat|ChatOnChannel) == ConfirmsChat
}

// AbandonPrivateChat excludes the private messages that were drained so far from ConfirmChat, because the dialect has
// dropped messages. Their senders get NoticeUnconfirmed.
func (s *Session) AbandonPrivateChat() {
	if s.state.heldBy(s) {
		s.state.delivery.drained.private = nil
		s.state.delivery.marked.private = nil
	}
}

// missedAsHistory returns Snapshot.Chat for a returning client. Its channel is not open yet, so the dialect must select
// the messages that fit into its queue.
func (st *sessionState) missedAsHistory(missed []Said) (history []Said) {
	for _, said := range missed {
		st.noteReceived(said)
		if said.From != st.self {
			history = append(history, said)
		}
	}
	return history
}

// resumeDelivery is startDelivery for a session that keeps its peers. A data channel has missed nothing.
func (st *sessionState) resumeDelivery(at Snapshot) Snapshot {
	if !st.shows.Has(ChatOnChannel) {
		return st.startDelivery(at)
	}
	at.Return = nil
	return at
}

// acceptRetained queues the messages that retakeView has left in the outbox of the room that the session is leaving.
func (st *sessionState) acceptRetained() {
	translate := st.fromHome
	if st.group != nil {
		translate = st.fromGroup
	}
	st.pending = append(st.pending, st.acceptAll(st.currentOutbox().takeRetained(), translate)...)
}

// untrack undoes the tracking of drained messages that the dialect has not handled. It returns the events without the
// client's own private messages, whose ChatConfirmed the session may have consumed.
func (st *sessionState) untrack(events []Event) (kept []Event) {
	drained := &st.delivery.drained
	for _, e := range events {
		switch said, ok := e.(Said); {
		case !ok:
		case !said.Tracked:
			*drained = chatReceipt{private: drained.private}
		case said.From == st.self:
			continue
		default:
			drained.private = slices.DeleteFunc(drained.private, func(ref MessageRef) bool { return ref == refOf(said) })
		}
		kept = append(kept, e)
	}
	return kept
}
