package bridge

import "slices"

// This file applies a ChatLimit to a session. The room cannot do that, because nodes derive their copy of its chat from
// snapshots and events. The limit of the main room also applies in a breakout group.

// HidesChat reports whether the participant must not read a message that the dialect has from another session.
func (s *Session) HidesChat(said Said) bool { return s.state.chat.hides(said) }

// limitSnapshot takes over the current limit, and removes the hidden messages and the participants who had left by then.
func (st *sessionState) limitSnapshot(at Snapshot) Snapshot {
	st.chat = st.route.self.Chat
	if st.chat != (ChatLimit{}) {
		at.Chat = slices.DeleteFunc(slices.Clone(at.Chat), st.chat.hides)
		at.Gone = slices.DeleteFunc(slices.Clone(at.Gone), func(d Departed) bool { return st.chat.hidesTime(d.At) })
	}
	return at
}

// limitEvents reuses the slice. Older messages arrive as events when copies of the room merge.
func (st *sessionState) limitEvents(events []Event) []Event {
	kept := events[:0]
	for _, e := range events {
		switch is := e.(type) {
		case Entered, SessionMoved:
			e = mapSnapshot(e, st.limitSnapshot)
		case Said:
			if st.chat.hides(is) {
				continue
			}
		case ChatRevealed:
			kept = slices.Clip(kept)
			for _, said := range is.Chat {
				if st.chat.hides(said) {
					kept = append(kept, said)
				}
			}
			st.chat = ChatLimit{}
			continue
		}
		kept = append(kept, e)
	}
	return kept
}
