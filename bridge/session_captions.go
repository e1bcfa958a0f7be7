package bridge

import (
	"context"
	"slices"
)

// The chat commands for clients that have no controls for captions.
const (
	ChatCaptionsOn   = "/captions on"
	ChatCaptionsOff  = "/captions off"
	ChatCaptionsStop = "/captions stop"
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
		return Errorf(NotSupported, "this server has no caption agent")
	}
	if err := st.link.Do(ctx, request); err != nil {
		return err
	}
	return (*dispatch)(ctx, st.currentRoom())
}

// switchCaptions runs the chat command /captions.
func (st *sessionState) switchCaptions(ctx context.Context, args string) (reply string) {
	switch args {
	case "on":
		st.setCaptionsInChat(ctx, true)
		if err := IgnoreCode(st.startCaptions(ctx, RequestCaptions{}), NotSupported); err != nil {
			return "The caption agent was not started: " + MessageOf(err) + ". You will get the captions if it starts later."
		}
		return "Captions appear in your chat while an agent transcribes this room. To hide them, send " + ChatCaptionsOff + "."
	case "off":
		st.setCaptionsInChat(ctx, false)
		return "Captions are off for you."
	case "stop":
		if err := st.link.Do(ctx, StopAgents{}); err != nil {
			return "The captions were not stopped: " + MessageOf(err) + "."
		}
		return "You have stopped the agents that this server has dispatched to the room."
	}
	return "Send " + ChatCaptionsOn + " or " + ChatCaptionsOff + ". A moderator stops them for all with " + ChatCaptionsStop + "."
}

// addCaptionLines adds a notice after each final caption, if the client has sent ChatCaptionsOn.
func (st *sessionState) addCaptionLines(events []Event) []Event {
	if !st.captionsInChat.Load() {
		return events
	}
	readsCopies := st.dialect != "livekit" // its clients get no message with AttrTranscription
	for i := len(events) - 1; i >= 0; i-- {
		c, ok := events[i].(Caption)
		readInChat := c.InChat && readsCopies
		if ok && c.IsSentence() && !readInChat {
			events = slices.Insert(events, i+1, Event(Data{To: st.self, Topic: TopicNotice, Data: []byte(c.textWithName())}))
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
		st.pending = append(st.pending, Data{To: st.self, Topic: TopicNotice, Data: []byte("This room has no captions: " + MessageOf(err) + ".")})
	}
}
