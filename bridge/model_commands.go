package bridge

import "time"

// Command is a participant's request to its room: one of the structs below. The set is closed. A command carries
// the ids of the objects it creates, so its only result is an error, and it can be retried after a lost reply.
type Command interface {
	// apply runs in the room loop. It validates the whole command before it changes any state.
	apply(r *room, m *member) error
}

// Commands that concern the sender.
type (
	// Enter moves an admitted participant from the waiting room into the room. The sender receives Entered, the
	// others Joined.
	Enter struct{}
	// Rename changes the sender's name.
	Rename struct{ Name string }
	// SetAttrs sets attributes; an empty value removes one.
	SetAttrs struct{ Attrs map[string]string }
	// RaiseHand raises or lowers the sender's hand. It requires RaisingHand and a room that allows hands.
	RaiseHand struct{ Up bool }
	// ReportTalking is sent by the session when the media engine detects that its client starts or stops talking.
	ReportTalking struct{ On bool }
	// ReportQuality reports the quality of the client's connection, from 0 (lost) to 5 (perfect).
	ReportQuality struct{ Score int }
	// ReportCongestion reports that the client reads messages more slowly than they arrive. For
	// CongestionLease, paced messages to it are refused.
	ReportCongestion struct{ On bool }
)

// Commands that concern publications.
type (
	// Publish announces a stream of the sender, or replaces its state if it is already published. The room sets
	// Owner. A Camera requires PublishAudio and PublishVideo for the tracks it has; a Screen requires
	// PublishScreen. It returns Exists if the id belongs to another participant or source, and TooMany above
	// MaxPublications.
	Publish struct{ Publication Publication }
	// SetTrack mutes or unmutes one of the sender's tracks. A ForceMuted track stays force-muted.
	SetTrack struct {
		ID    PublicationID
		Track Track
		Muted bool
	}
	// Unpublish ends one of the sender's streams or, with MutingOthers, any stream.
	Unpublish struct{ ID PublicationID }
	// Subscribe announces that this session is about to receive a stream. It requires Subscribing.
	Subscribe struct{ ID PublicationID }
	// Unsubscribe announces that this session no longer receives a stream.
	Unsubscribe struct{ ID PublicationID }
	// Want sets the highest simulcast layer of a stream that this session's receivers need. An empty Layer means
	// none.
	Want struct {
		ID    PublicationID
		Layer string
	}
)

// Commands that concern other participants.
type (
	// Mute asks participants to mute a track of their camera stream. With Force, the server drops the track's
	// packets. Off lifts a forced mute; the track is then Muted and its owner may unmute it. Without Targets, it
	// applies to all participants except the sender and moderators. A Screen source requires Force or Off, because
	// no dialect can ask a client to mute it. It requires MutingOthers.
	Mute struct {
		Targets []ParticipantID
		Source  Source
		Track   Track
		Force   bool
		Off     bool
		// Enforce applies to a request for audio. If a target's client cannot signal a mute (PeerOptions.DetectMute), its
		// session mutes it until the user has turned the microphone off and on.
		Enforce bool
		// Once mutes the track of these connections instead of asking. Their clients may unmute it.
		Once bool
		// Publication limits Once to one stream, which may be a screen.
		Publication PublicationID
		// Follow is like Kick.Follow, for a mute without Force and Off. An absent person returns with the track turned off;
		// that fails unless its client has Stay.TurnedOff. With Enforce, a successor's streams in the main room are muted as by Once.
		Follow bool
	}
	// SetRole changes a participant's role. It requires Managing.
	SetRole struct {
		Target ParticipantID
		Role   Role
	}
	// Permit adds and removes permissions. It requires Managing.
	Permit struct {
		Target      ParticipantID
		Add, Remove Permissions
		// For makes a service act as this participant. The participant can then also grant the permissions that it has
		// only suspended, and needs no permission for its own Suspend.
		For ParticipantID
		// Suspend marks a change that the target may undo, so it is not part of the attendance. It requires For.
		Suspend bool
	}
	// LowerHands lowers the hands of the targets, or all hands without Targets. It requires MutingOthers.
	LowerHands struct{ Targets []ParticipantID }
	// Kick removes a participant from the room or the waiting room. A ban removes all connections of the person,
	// who cannot rejoin; see BanRecord. Its target may have left the meeting.
	// It requires Kicking.
	Kick struct {
		Target ParticipantID
		Ban    bool
		Reason string
		// Temporary ends the ban with the meeting, unless the room has Spec.Keep.
		Temporary bool
		// Follow aims at the person if the connection Target has ended: at the connection that the room has recognized as
		// a possible successor, or else at the person's next join within 2 minutes, which fails with IsKicked.
		Follow bool
	}
	// LiftBans lifts all bans of the room. It requires Kicking and, unless the realm IsAdHoc, Participant.Proven.
	LiftBans struct{}
	// Admit admits or rejects a participant in the waiting room. It requires Admitting.
	Admit struct {
		Target ParticipantID
		OK     bool
	}
	// SendToWaiting moves a participant back to the waiting room; that participant receives Knocked with its own
	// id. It requires Admitting.
	SendToWaiting struct{ Target ParticipantID }
	// MoveTo invites a participant to another room. It requires Managing.
	MoveTo struct {
		Target ParticipantID
		Room   RoomID
	}
)

// Chat and data commands.
type (
	// Say sends a chat message to the room, one participant or a group. It requires Chatting or ChattingPrivately,
	// and a room that allows chat.
	Say struct {
		ID    MessageID
		To    ParticipantID
		Group string
		Text  string
		Attrs map[string]string
		Paced bool // the sender accepts backpressure; see IsCongested
		// Except lists participants that do not receive a message to the room; see Publication.Except. Such a message is
		// not stored, because they would read it after joining again.
		Except []ParticipantID
		// ToPerson means that To is a Participant.Person. The main room then delivers the message. If the sender or the
		// recipient is in a breakout group, both must have the same dialect.
		ToPerson bool
	}
	// Typing sends a typing indicator to one participant or the room. It requires Chatting, or ChattingPrivately
	// with To.
	Typing struct {
		To ParticipantID
		On bool
	}
	// Seen is a read receipt. Scope is "" for the room, a group name or a participant id.
	Seen struct {
		Scope string
		At    time.Time
	}
	// ClearChat deletes the stored messages. It requires Managing.
	ClearChat struct{}
	// Send passes an opaque message to one participant or to all others. If the topic starts with the sender's
	// dialect, a broadcast reaches only clients of that dialect. Hidden participants receive all broadcasts and
	// can be addressed with To. It requires SendingData.
	Send struct {
		To    ParticipantID
		Topic string
		Data  []byte
		Paced bool // the sender accepts backpressure; see IsCongested

		Notice *Notice // only with TopicNotice; see Notice.Command
	}
	// PutDoc stores a shared document, or deletes it if Value is empty. IfVersion is the version to replace: 0 if
	// the document must not exist, or AnyVersion. It returns Exists if the version differs. The sender must have
	// SendingData or own the document.
	PutDoc struct {
		Key       string
		Value     []byte
		IfVersion uint64
		Lifetime  Lifetime // only a hidden participant chooses it; the documents of the others have ForMeeting
	}
)

// AnyVersion lets PutDoc replace a document regardless of its version.
const AnyVersion = ^uint64(0)

// Commands that concern the room. All except Touch require Managing.
type (
	// Lock refuses new participants, except those that give the moderator secret.
	Lock struct{ On bool }
	// SetSecrets replaces all secrets. Without any, the room is open. If a participant sends it, a role without a secret
	// gets that of Spec.DefinedSecrets, and overriding those requires Participant.Proven. In a room with AttrUnowned, every
	// speaker may send it, and none may set a moderator secret.
	SetSecrets struct {
		Secrets     map[Role]Secret
		IfRedefined bool // a moderator's secrets stay if the definition already has these
	}
	// Configure replaces the settings, except those that cannot change in a running room; see Settings. From a
	// service they are the room's new definition, and replace only the keys in which the previous one differs.
	Configure struct {
		Settings Settings
		// Only limits a service's change to these keys, and also replaces the moderators' changes of them. A node of
		// the previous release ignores it, and the following fields.
		Only []string
		// Keep gives the operator's temporary room Spec.Keep. The caller has stored it with Settings and Secrets.
		Keep    bool
		Secrets map[Role]Secret
	}
	// Describe changes the title and the description. A nil field stays unchanged.
	Describe struct {
		Title, About *string
		LongAbout    bool // see Spec.LongAbout
		Defines      bool // the room's definition has changed in this way
	}
	// SetEnd sets the room's end time; zero means none.
	SetEnd struct{ At time.Time }
	// SetWaitingRoom enables or disables the waiting room. Disabling it admits all waiting participants.
	SetWaitingRoom struct {
		On      bool
		Defines bool // see Describe
	}
	// AllowHands enables or disables raising hands. Disabling it lowers all hands.
	AllowHands struct{ On bool }
	// AllowChat enables or disables chat.
	AllowChat struct {
		On              bool
		SpareModerators bool // see Info.ChatSparesModerators
	}
	// SetMax changes the maximum number of participants; 0 means DefaultMax. No participant is removed.
	SetMax struct{ Max int }
	// Touch restarts the timeout of an empty room. It requires no permission. It is meant for hidden participants,
	// whose presence does not keep a room open.
	Touch struct{}
	// Record adds the sender to the room's recorders, or removes it. The room is being recorded while it has a
	// recorder. If the sender is no recorder and not of the kind Recorder, it removes all recorders except those with StreamOnly.
	Record struct{ On bool }
	// CloseRoom ends the room for all participants. Only an internal service can end a room with Spec.Keep; other
	// senders only end its current meeting.
	CloseRoom struct {
		Reason   Reason
		ThisCopy bool // a copy of the room on an unreachable node continues
	}
)
