package k3k

import (
	"encoding/json"
	"time"

	"dragoman/bridge"
)

// The payloads that clients send (PROTOCOL.md 7.2, 8.1, 9 and 10). A required field is a pointer if its zero value
// is valid.
type (
	noFields struct{}
	join     struct {
		DisplayName string `json:"display_name"`
		RoomInfo    bool   `json:"room_info"` // an extension: the client wants room_info
		Breakout    *bool  `json:"breakout"`  // a Dragoman extension; false: the server moves the client between breakout rooms

		Frontend string `json:"frontend_version"` // a Dragoman extension: replaces Config.FrontendVersion
	}
	target struct {
		Target bridge.ParticipantID `json:"target"`
	}
	session struct {
		Target bridge.ParticipantID `json:"target"`
		Sort   sessionType          `json:"media_session_type"`
	}
	sdpCommand struct {
		session
		SDP *bridge.SDP `json:"sdp"`
	}
	subscribe struct {
		session
		WithoutVideo bool `json:"without_video"`
	}
	candidate struct {
		session
		Candidate *struct {
			Index *int    `json:"sdpMLineIndex"`
			Text  *string `json:"candidate"`
		} `json:"candidate"`
	}
	configure struct {
		session
		Configuration *struct {
			Video     *bool  `json:"video"`
			Substream *uint8 `json:"substream"`
		} `json:"configuration"`
	}
	stateCommand struct {
		Sort  sessionType `json:"media_session_type"`
		State *struct {
			Audio *bool `json:"audio"`
			Video *bool `json:"video"`
		} `json:"media_session_state"`
	}
	unpublish struct {
		Sort sessionType `json:"media_session_type"`
	}
	moderatorMute struct {
		Targets *[]bridge.ParticipantID `json:"targets"`
		Force   *bool                   `json:"force"`
	}
	presenters struct {
		IDs *[]bridge.ParticipantID `json:"participant_ids"`
	}
	sendMessageCommand struct {
		Scope   scope   `json:"scope"`
		Target  *string `json:"target"`
		Content *string `json:"content"`
	}
	lastSeenCommand struct {
		Scope     scope   `json:"scope"`
		Target    *string `json:"target"`
		Timestamp *stamp  `json:"timestamp"`
	}
	resetHands struct {
		Targets oneOrMore `json:"target"`
	}
	debrief struct {
		Scope kickScope `json:"kick_scope"`
	}
	rename struct {
		Target bridge.ParticipantID `json:"target"`
		Name   *string              `json:"new_name"`
	}
)

func (noFields) complete() bool     { return true }
func (resetHands) complete() bool   { return true }
func (join) complete() bool         { return true }
func (c target) complete() bool     { return !c.Target.IsZero() }
func (c session) complete() bool    { return !c.Target.IsZero() && c.Sort != "" }
func (c sdpCommand) complete() bool { return c.session.complete() && c.SDP != nil }
func (c candidate) complete() bool {
	return c.session.complete() && c.Candidate != nil && c.Candidate.Text != nil && c.Candidate.Index != nil && *c.Candidate.Index >= 0
}
func (c configure) complete() bool { return c.session.complete() && c.Configuration != nil }
func (c stateCommand) complete() bool {
	return c.Sort != "" && c.State != nil && c.State.Audio != nil && c.State.Video != nil
}
func (c unpublish) complete() bool          { return c.Sort != "" }
func (c moderatorMute) complete() bool      { return c.Targets != nil && c.Force != nil }
func (c presenters) complete() bool         { return c.IDs != nil }
func (c sendMessageCommand) complete() bool { return c.Content != nil && c.Scope.complete(c.Target) }

func (c lastSeenCommand) complete() bool { return c.Timestamp != nil && c.Scope.complete(c.Target) }
func (c debrief) complete() bool         { return c.Scope != "" }
func (c rename) complete() bool          { return !c.Target.IsZero() && c.Name != nil }

// at returns the time up to which the client has read.
func (c lastSeenCommand) at() time.Time { return time.Time(*c.Timestamp) }

// oneOrMore is a list of participants, which a client may also send as a single ID.
type oneOrMore []bridge.ParticipantID

// UnmarshalJSON implements json.Unmarshaler.
func (l *oneOrMore) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		data = []byte("[" + string(data) + "]")
	}
	return json.Unmarshal(data, (*[]bridge.ParticipantID)(l))
}

// scope is the audience of a chat message.
type scope string

// Scopes of a chat message.
const (
	global  scope = "global"
	group   scope = "group"
	private scope = "private"
)

// complete reports whether the scope is known and the target is valid for it.
func (s scope) complete(target *string) bool {
	switch s {
	case global:
		return true
	case group:
		return target != nil
	case private:
		var id bridge.ParticipantID
		return target != nil && id.UnmarshalText([]byte(*target)) == nil
	}
	return false
}

// kickScope selects the participants that a debriefing removes from the room.
type kickScope string

// The scopes of a debriefing.
const (
	kickGuests kickScope = "guests"
	kickUsers  kickScope = "users_and_guests"
	kickAll    kickScope = "all"
)

// UnmarshalText accepts only the three known scopes.
func (k *kickScope) UnmarshalText(text []byte) error {
	switch *k = kickScope(text); *k {
	case kickGuests, kickUsers, kickAll:
		return nil
	}
	return errBadPayload
}
