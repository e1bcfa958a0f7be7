package bridge

// commandView is the state on which the replies to chat commands depend, as the sender's client knows it.
type commandView struct {
	recording  bool
	stream     *Stream // see Info.Stream
	rule       string  // see Settings.Consent
	groupsOpen bool

	consent           Consent
	standing          StreamStanding
	shows             Features
	remote            bool
	moderates, proven bool

	federated       bool // another server has asked for consent; see requestsConsent
	confirmsAnswers bool // see Session.ConfirmAnswers
}

// setRoom leaves recording unchanged, because a merged RoomChanged may be newer than the next Recording event.
func (v *commandView) setRoom(i Info) {
	v.rule, v.groupsOpen, v.stream = i.Consent, i.Breakouts.IsOpen(), i.Stream
}

func (v *commandView) setSelf(p Participant) {
	v.consent, v.standing, v.shows, v.remote = p.Consent, p.Stream, p.Shows, p.IsRemote()
	v.moderates, v.proven = p.Can.Has(Managing) && !p.Kind.Hidden(), p.Proven
}

func (st *sessionState) loadCommandView() commandView {
	st.mu.Lock()
	defer st.mu.Unlock()
	v := st.commands
	v.federated = v.federated && st.group == nil // groups are not exported
	return v
}

// resetCommandView returns the snapshot unchanged, for mapSnapshot.
func (st *sessionState) resetCommandView(at Snapshot) Snapshot {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.commands.recording = at.Room.Recording
	st.commands.setRoom(at.Room)
	st.commands.setSelf(at.Self)
	return at
}

func (st *sessionState) updateCommandView(events []Event) {
	for _, e := range events {
		switch is := e.(type) {
		case Data:
			if requestsConsent(is) {
				st.applyToCommandView(e)
			}
		case Entered, SessionMoved:
			mapSnapshot(e, st.resetCommandView)
		case Recording, RoomChanged, Changed:
			st.applyToCommandView(e)
		}
	}
}

func (st *sessionState) applyToCommandView(e Event) {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch e := e.(type) {
	case Data:
		st.commands.federated = true
	case Recording:
		st.commands.recording = e.On
	case RoomChanged:
		st.commands.setRoom(e.Room)
	case Changed:
		if e.P.ID == st.self {
			st.commands.setSelf(e.P)
		}
	}
}
