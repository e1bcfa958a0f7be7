package k3k

import (
	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// person is the wire object of a participant, with one key per module (PROTOCOL.md 7.1).
type person struct {
	ID      bridge.ParticipantID `json:"id"`
	Control controlDoc           `json:"control"`
	Media   *mediaDoc            `json:"media,omitempty"`
	Chat    *groupsDoc           `json:"chat,omitempty"`
	Timer   *readyDoc            `json:"timer,omitempty"`
	// Recording is set once the participant has given or refused consent.
	Recording *consentDoc `json:"recording,omitempty"`
	// Waiting is set only for participants in the waiting room (PROTOCOL.md 10).
	Waiting string `json:"waiting_room_state,omitempty"`

	key any // a personKey for encodeJoinSuccess; may be nil
}

type controlDoc struct {
	DisplayName string  `json:"display_name"`
	Role        string  `json:"role"`
	AvatarURL   *string `json:"avatar_url,omitempty"`
	Kind        string  `json:"participation_kind"`
	HandIsUp    bool    `json:"hand_is_up"`
	JoinedAt    stamp   `json:"joined_at"`
	// LeftAt is null, never absent, for present participants: one client hides participants without the key.
	LeftAt        *stamp `json:"left_at"`
	HandUpdatedAt stamp  `json:"hand_updated_at"`
	IsRoomOwner   bool   `json:"is_room_owner"`
}

type mediaDoc struct {
	IsPresenter bool      `json:"is_presenter"`
	Video       *stateDoc `json:"video,omitempty"`
	Screen      *stateDoc `json:"screen,omitempty"`

	// These are only in join_success.
	Speakers  []speakerDoc  `json:"speakers,omitempty"`
	ForceMute *forceMuteDoc `json:"force_mute,omitempty"`
}

// stateDoc reports which tracks of a media session are on.
type stateDoc struct {
	Video bool `json:"video"`
	Audio bool `json:"audio"`
}

type groupsDoc struct {
	Groups []string `json:"groups"`
}

type readyDoc struct {
	Ready bool `json:"ready_status"`
}

// joinSuccess is the payload of join_success: the room's state at the join (PROTOCOL.md 7.4).
type joinSuccess struct {
	ID           bridge.ParticipantID `json:"id"`
	DisplayName  string               `json:"display_name"`
	AvatarURL    *string              `json:"avatar_url,omitempty"`
	Role         string               `json:"role"`
	ClosesAt     *stamp               `json:"closes_at,omitempty"`
	Tariff       tariffDoc            `json:"tariff"`
	IsRoomOwner  bool                 `json:"is_room_owner"`
	EventInfo    *eventInfo           `json:"event_info,omitempty"`
	RoomInfo     *roomDetails         `json:"room_info,omitempty"`
	Chat         chatState            `json:"chat"`
	Media        mediaDoc             `json:"media"`
	LiveKit      *liveKitState        `json:"livekit,omitempty"`
	Moderation   moderationDoc        `json:"moderation"`
	Recording    **recordingState     `json:"recording,omitempty"`
	Timer        *timerDoc            `json:"timer,omitempty"`
	Polls        *pollDoc             `json:"polls,omitempty"`
	Breakout     *breakoutState       `json:"breakout,omitempty"`
	Participants []person             `json:"participants"` // must be the last field
}

// tariffDoc lists the quotas and modules of the installation (PROTOCOL.md 4.3, 7.4).
type tariffDoc struct {
	ID       persist.AccountID        `json:"id"`
	Name     string                   `json:"name"`
	Quotas   map[string]int64         `json:"quotas"`
	Enabled  []string                 `json:"enabled_modules"`
	Disabled []string                 `json:"disabled_features"`
	Modules  map[string]moduleFeature `json:"modules"`
}

type moduleFeature struct {
	Features []string `json:"features"`
}

type eventInfo struct {
	ID      persist.MeetingID `json:"id"`
	Title   string            `json:"title"`
	IsAdhoc bool              `json:"is_adhoc"`
	Room    bridge.RoomID     `json:"room_id,omitempty"`
	Details *meetingDetails   `json:"meeting_details,omitempty"`

	showsDetails bool
}

// moderationDoc holds the room's moderation settings. Only moderators receive the waiting room fields.
type moderationDoc struct {
	RaiseHands  bool      `json:"raise_hands_enabled"`
	WaitingRoom *bool     `json:"waiting_room_enabled,omitempty"`
	Waiting     *[]person `json:"waiting_room_participants,omitempty"`
	OldWaiting  []person  `json:"waiting_room,omitempty"` // the name of Waiting before frontend 1.3
}

// chatState is the chat part of join_success (PROTOCOL.md 9).
type chatState struct {
	Enabled     bool             `json:"enabled"`
	Room        any              `json:"room_history"` // see historyDoc
	Groups      []groupHistory   `json:"groups_history"`
	Private     []privateHistory `json:"private_history"`
	SeenRoom    *stamp           `json:"last_seen_timestamp_global"`
	SeenPrivate map[string]stamp `json:"last_seen_timestamps_private"`
	SeenGroup   map[string]stamp `json:"last_seen_timestamps_group"`
}

type groupHistory struct {
	Name    string `json:"name"`
	History any    `json:"history"`
}

type privateHistory struct {
	Correspondent bridge.ParticipantID `json:"correspondent"`
	History       []chatMessage        `json:"history"`
}

// chatMessage is a chat message. In message_sent it has no Timestamp, because the envelope carries the time.
type chatMessage struct {
	ID        bridge.MessageID     `json:"id"`
	Source    bridge.ParticipantID `json:"source"`
	Timestamp *stamp               `json:"timestamp,omitempty"`
	Content   string               `json:"content"`
	Scope     string               `json:"scope"`
	Target    string               `json:"target,omitempty"`
	// Notice marks a message from the server itself. The lobby page shows it immediately.
	Notice bool `json:"notice,omitempty"`
}

// Payloads of the media namespace (PROTOCOL.md 8.2).
type (
	sessionDoc struct {
		Source bridge.ParticipantID `json:"source"`
		Sort   sessionType          `json:"media_session_type"`
	}
	sdpDoc struct {
		SDP bridge.SDP `json:"sdp"`
		sessionDoc
	}
	statusDoc struct {
		sessionDoc
		Kind      string `json:"kind"`
		Receiving bool   `json:"receiving"`
	}
	focusDoc struct {
		Focus *bridge.ParticipantID `json:"focus"`
	}
	muteDoc struct {
		Issuer bridge.ParticipantID `json:"issuer"`
		Force  bool                 `json:"force"`
	}
)

// Small payloads of the other namespaces.
type (
	idDoc struct {
		ID bridge.ParticipantID `json:"id"`
	}
	leftDoc struct {
		idDoc
		Reason string `json:"reason,omitempty"`
	}
	roleDoc struct {
		Role string `json:"new_role"`
	}
	issuedBy struct {
		By bridge.ParticipantID `json:"issued_by"`
	}
	renamedDoc struct {
		Target bridge.ParticipantID `json:"target"`
		issuedBy
		Old string `json:"old_name"`
		New string `json:"new_name"`
	}
	blockedDoc struct {
		Reason string `json:"reason"`
	}
)
