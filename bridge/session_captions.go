package bridge

import (
	"context"
	"slices"
)

// SetCaptionAgent sets the function that dispatches the operator's caption agent to a room, unless it is there.
func (l *Local) SetCaptionAgent(dispatch func(context.Context, RoomID) error) {
	l.captionAgent.Store(&dispatch)
}

// HasCaptionAgent reports whether the operator has named a caption agent.
func (s *Session) HasCaptionAgent() bool { return s.state.local.captionAgent.Load() != nil }

// StartCaptions dispatches the caption agent to the room or breakout group that the session is in.
func (s *Session) StartCaptions(ctx context.Context) error {
	return s.state.startCaptions(ctx, RequestCaptions{})
}

func (st *sessionState) startCaptions(ctx context.Context, request RequestCaptions) error {
	dispatch := st.local.captionAgent.Load()
	if dispatch == nil {
		return Errorf(NotSupported, "this server has no caption agent").WithReason("refusal.noCaptionAgent")
	}
	if err := st.link.Do(ctx, request); err != nil {
		return err
	}
	return (*dispatch)(ctx, st.currentRoom())
}

// switchCaptions runs the chat command /captions.
func (st *sessionState) switchCaptions(ctx context.Context, line commandLine) (Notice, error) {
	switch normalizeKeyword(line.args) {
	case "on":
		st.setCaptionsInChat(ctx, true)
		return st.confirmCaptions(IgnoreCode(st.startCaptions(ctx, RequestCaptions{}), NotSupported)), nil
	case "off":
		st.setCaptionsInChat(ctx, false)
		return NewNotice("command.captions.off"), nil
	case "stop":
		if err := st.link.Do(ctx, StopAgents{}); err != nil {
			return NewNotice("command.captions.notStopped", "reason", err), nil
		}
		return NewNotice("command.captions.stopped"), nil
	}
	return NewNotice("command.captions.usage"), nil
}

// confirmCaptions returns the reply to "/captions on". err is the result of the agent's dispatch.
func (st *sessionState) confirmCaptions(err error) Notice {
	var private Notice
	if st.hasPrivateCalls() {
		private = NewNotice("command.captions.private")
	}
	switch {
	case err != nil:
		return JoinNotices(Sentences, NewNotice("command.captions.notStarted", "reason", err), private)
	case private.IsZero():
		return NewNotice("command.captions.on")
	}
	return private
}

// hasPrivateCalls reports whether the client's current or next call is private.
func (st *sessionState) hasPrivateCalls() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, p := range st.ownPubs {
		if p.pub.IsPrivateCall(st.shows) {
			return true
		}
	}
	return false
}

// addCaptionLines adds a notice after each final caption, if the client has sent "/captions on".
func (st *sessionState) addCaptionLines(events []Event) []Event {
	if !st.captionsInChat.Load() {
		return events
	}
	readsCopies := st.dialect != "livekit" // its clients get no message with AttrTranscription
	for i := len(events) - 1; i >= 0; i-- {
		c, ok := events[i].(Caption)
		readInChat := c.InChat && readsCopies
		if ok && c.IsSentence() && !readInChat {
			events = slices.Insert(events, i+1, Event(Verbatim(c.textWithName()).Event(st.self)))
		}
	}
	return events
}

// followCaptions requests the caption agent in the room to which a reader of captions has moved.
func (st *sessionState) followCaptions(ctx context.Context) {
	if !st.captionsInChat.Load() {
		return
	}
	if err := IgnoreCode(st.startCaptions(ctx, RequestCaptions{Automatic: true}), NotSupported); err != nil {
		st.pending = append(st.pending, NewNotice("command.captions.unavailable", "reason", err).Event(st.self))
	}
}
