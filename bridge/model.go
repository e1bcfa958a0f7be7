package bridge

import (
	"net/netip"
	"time"
)

// Role is a named set of permissions. The zero Role has none.
type Role uint8

// The roles. Each has all permissions of the previous one.
const (
	NoRole    Role = iota
	Listener       // subscribes, chats and raises a hand
	Speaker        // also publishes
	Moderator      // also mutes, kicks, admits and manages
)

// RoleNames returns the names of the roles in the configuration and the admin API, indexed by Role.
func RoleNames() []string { return []string{"", "listener", "speaker", "moderator"} }

// Permissions is the set of actions that a participant may perform. Commands check permissions; the role only
// determines the initial set.
type Permissions uint32

// The permissions.
const (
	PublishAudio Permissions = 1 << iota
	PublishVideo
	PublishScreen
	Subscribing
	Chatting
	ChattingPrivately
	SendingData
	RaisingHand
	MutingOthers
	Kicking
	Admitting
	Managing
)

// Permissions returns the role's initial permissions.
func (r Role) Permissions() Permissions {
	const (
		listener = Subscribing | Chatting | ChattingPrivately | SendingData | RaisingHand
		speaker  = listener | PublishAudio | PublishVideo | PublishScreen
	)
	switch r {
	case Listener:
		return listener
	case Speaker:
		return speaker
	case Moderator:
		return speaker | MutingOthers | Kicking | Admitting | Managing
	}
	return 0
}

// Has reports whether all of want is permitted.
func (p Permissions) Has(want Permissions) bool { return p&want == want }

// Kind is the type of a participant.
type Kind uint8

// The kinds of participant.
const (
	Person    Kind = iota
	Guest          // a person whom no account has admitted
	Phone          // audio only, from a telephone
	Federated      // a person on another server
	Recorder       // hidden; subscribes but does not publish
	Service        // hidden; a program that acts on the room
)

// Hidden reports whether participants of this kind are invisible to others and excluded from participant counts.
func (k Kind) Hidden() bool { return k == Recorder || k == Service }

// Features is the set of room features that a client can display, and of its limitations, as declared by its dialect.
// The dialect drops or converts events that its client cannot display; the room never does.
type Features uint32

// The features that a client may support.
const (
	ShowsMute Features = 1 << iota
	ShowsHands
	ShowsTalking
	ShowsTyping
	ShowsPrivateChat
	ShowsRecording // the user is notified of a recording; other clients are recorded only with ConsentYes
	ShowsWaiting
	ShowsEncrypted // end-to-end encrypted publications; the session hides them from other clients
	ShowsBreakouts // the client changes its breakout group by joining again; see JoinRequest.Group
	ShowsMoves     // the dialect replaces its whole view after a move to another room; see SessionMoved

	NoUnmuteSignal // the client cannot signal that its user has unmuted; see Mute.Enforce
	NoReconnect    // the client does not reconnect by itself, so a drain disconnects it last

	ShowsPolls // the user can vote, in a dialog or in the chat

	ConfirmsChat // the connection calls Session.ConfirmChat, so that the client gets the missed messages when it reconnects
	AppendsChat  // the client keeps its chat when it reconnects, and shows a repeated message twice
	KeepsHand    // a raised hand stays up when the client reconnects

	ChatOnChannel     // chat travels on a data channel, which survives a resumption; the dialect confirms it, and not a pong
	LeavesToReconnect // the client may leave with ByWish before it reconnects, so that does not end its Stay

	ShowsWaitingNotices // the user can read notices in the waiting room; see MessageWaiting
	CameraByChat        // with NoUnmuteSignal: the user can undo StopCamera with a chat command
	ObeysMute           // the client follows MuteAsked without asking its user

	// PrivateCalls means that the Audience of the client's camera lists the parties of a call. The room does not learn who
	// talks in that call. Recorders receive the call too, under the room's consent rule.
	PrivateCalls

	// ScreenByID means that the client gets the room's ID for its screen's connection, unless the title opens the room.
	// Only nodes of the previous release read it.
	ScreenByID

	// With these controls, a moderator's client can lift a restriction, which then does not lapse.

	ControlsLock
	ControlsWaitingRoom
	ControlsMicrophones
	ControlsChat
	ControlsScreens
	ControlsBans

	NoObjection   // the client may have no means to object, so it is streamed only after a yes
	ObjectsInChat // the user can object only in the chat, whose input the client hides under NoChat
)

// Has reports whether all of want can be shown.
func (f Features) Has(want Features) bool { return f&want == want }

// Participant is a person or a program in a room.
type Participant struct {
	ID        ParticipantID
	User      UserID // stable across joins; empty for a guest
	Name      string // at most MaxName bytes; may be empty
	Kind      Kind
	Role      Role
	Can       Permissions // the effective permissions
	Dialect   string
	Shows     Features
	Hand      time.Time // when it was raised; zero: down
	Talking   bool
	Away      bool  // disconnected, but kept in the room for a grace period
	Dependent bool  // see JoinRequest.Dependent
	Quality   uint8 // of the connection, from 1 (poor) to 5 (perfect); 0: unknown or lost
	Joined    time.Time
	Remote    netip.Addr        // the client's address; may be invalid. Dialects decide whom to show it to
	Attrs     map[string]string // avatar, status, device …; at most MaxAttrs bytes. Shared, do not modify

	Consent         Consent // to being recorded; see Info.Records
	MissedRecording bool    // the client was Away when the recording started, and has not returned since

	// In is the participant's breakout group, as the main room reports it. Zero means the main room.
	In GroupID
	// ForcedMutes passes the forced mutes of a participant in a group to its session; see SyncGroup.
	ForcedMutes uint8

	// Proven marks a moderator who acts for the room's owner: by a credential for that role, or promoted by a proven
	// moderator. A room that a guest has created has no such password. Reading a dial-in PIN, overriding the room's
	// defined passwords and starting the recorder require it; see Session.Proven.
	Proven bool

	// NearBan marks a participant who waits because it has the address, the link or the browser of a banned person.
	NearBan bool
	// Device is a hash of the room's name and a lasting JoinRequest.Key, for Pseudonym. It may be empty.
	Device string
	// Invitee is Grant.Invitee, for Pseudonym.
	Invitee UserID

	// Chat passes the participant's limit to its session. Other sessions may have an outdated value.
	Chat ChatLimit

	// Voter passes Attendance.Voter of a participant in a group to its session, like ForcedMutes.
	Voter ParticipantID

	// AsGuest is JoinRequest.AsGuest.
	AsGuest bool
	// Owner marks the user who has stored the room. No other participant can ban or demote that user.
	Owner bool
	// RoleCapped marks a participant whose credential excludes the moderator role.
	RoleCapped bool

	// Origin is like Voter, for Attendance.Origin.
	Origin ParticipantID

	// ScreenWithheld reports that Can lacks PublishScreen only because of LimitScreens. A breakout group does not set it.
	ScreenWithheld bool

	Stream StreamStanding // see Info.Streams

	// ListedAs is the entry that stands for this hidden player; see JoinRequest.ListedAs.
	ListedAs ParticipantID
	// Players is the number of players for which this entry stands, as Name shows it. It is 0 for any other participant.
	Players int

	// MutedTracks has the forced mutes of a participant, also without a stream; see IsForceMuted. Only AdminService gets an
	// event for a change.
	MutedTracks uint8

	// PersonID connects a participant to the earlier connections of its person in this meeting. It is zero if that would
	// be ID; see Person. It is no credential, and all participants may see it.
	PersonID ParticipantID
}

// Size limits of data from participants.
const (
	MaxName  = 256       // bytes of a name
	MaxAttrs = 64 << 10  // bytes of all attributes, keys and values together
	MaxText  = 256 << 10 // bytes of a chat message with its attributes, or of a data message
	MaxDocs  = 1 << 20   // bytes of all shared documents of a room
)

// DefaultMax is the participant limit of a room that sets none. The largest meetings that users have reported had
// 2 000 participants.
const DefaultMax = 5000

// Source is the origin of a publication's media.
type Source uint8

// The sources.
const (
	Camera Source = iota // with microphone audio
	Screen               // with screen audio
)

// Track is one of the two tracks of a publication.
type Track uint8

// The tracks.
const (
	Audio Track = iota
	Video
)

// TrackState is the state of a track.
type TrackState uint8

// The states of a track.
const (
	Absent     TrackState = iota // the publication has no such track
	Live                         // forwarded to subscribers
	Muted                        // by its owner
	ForceMuted                   // by a moderator: the server drops its packets
)

// Layer is one simulcast layer of a video track.
type Layer struct {
	RID           string // RFC 8851
	Width, Height int    // 0: not known
}

// Publication is a stream: a camera with its microphone, or a screen with its audio. Most dialects publish and
// unpublish both tracks together. Each track also has its own identity; see TrackID.
type Publication struct {
	ID           PublicationID
	Owner        ParticipantID
	Source       Source
	Audio, Video TrackState
	Layers       []Layer   // lowest first; none without simulcast. Shared, do not modify
	Audience     *Audience // nil: every participant with Subscribing
	// AudioName and VideoName are the names that the publisher gave its tracks, at most MaxName bytes each.
	AudioName, VideoName string
	// AudioCodec and VideoCodec are the codecs that are sent. The publisher's session sets them from the first
	// packets. A dialect sets them in Publish only if its client has declared them; a known codec is not replaced.
	AudioCodec, VideoCodec Codec
	// AudioDescription and VideoDescription describe the tracks for clients of the publisher's dialect, which alone
	// interprets them. Each has at most MaxDescription bytes.
	AudioDescription, VideoDescription string
	// AudioBackup and VideoBackup name a second codec, which the publisher sends when it receives Wanted with
	// BackupLayer. They may be empty.
	AudioBackup, VideoBackup string
	// Except lists participants that may not receive the publication, because its owner's server has not admitted them.
	// Shared, do not modify.
	Except []ParticipantID
	// AudioSerial and VideoSerial distinguish a track from earlier ones in its place. The publisher chooses them.
	// A reader may miss the Absent state between two tracks, because events are merged.
	AudioSerial, VideoSerial uint32
	// ByCompanion marks a stream that the owner's companion sends; see SentBy. The room sets it.
	ByCompanion bool
	// Unlisted hides the publication from the other visible participants, whose clients would show an empty tile for a
	// stream that only recorders receive. It must not change, and does not replace the Audience.
	Unlisted bool
}

// State returns the state of one track.
func (p Publication) State(t Track) TrackState {
	if t == Video {
		return p.Video
	}
	return p.Audio
}

// Description returns the description of one track.
func (p Publication) Description(t Track) string {
	if t == Video {
		return p.VideoDescription
	}
	return p.AudioDescription
}

// Spec is the definition from which a room is created. The zero value of each field selects its default.
//
// If Default is NoRole, a client without a secret is a Speaker, or a Moderator if the room has no moderator secret.
// If Default is Listener or Speaker, a missing moderator secret makes no client a moderator.
//
// The JSON form is the stored form, so its names must not change.
type Spec struct {
	ID RoomID `json:"-"`
	Settings
	Secrets      map[Role]Secret   `json:"-"`                       // password for each role, see roleBySecret; may be hashes, see LocalConfig.Check
	Ends         time.Time         `json:"ends,omitzero"`           // fixed end; zero: none
	NeverJoined  time.Duration     `json:"never_joined,omitempty"`  // how long an unused room waits for its first participant; 0: DefaultNeverJoined
	EmptyTimeout time.Duration     `json:"empty_timeout,omitempty"` // how long a room outlives its last participant; 0: DefaultEmptyTimeout
	Keep         bool              `json:"keep,omitempty"`          // the room persists when it is empty and after a meeting ends
	Attrs        map[string]string `json:"attrs,omitempty"`
	Invited      bool              `json:"invited,omitempty"` // joining requires an invitation or the moderator secret; see Grant.Invites
	Creator      Creator           `json:"-"`                 // the client that created the room; zero: an internal service. See LocalConfig.Unused
	Users        bool              `json:"users,omitempty"`   // joining requires an account (EntitledUser) or the moderator secret

	LongAbout bool `json:"long_about,omitempty"` // About is an application's metadata, and may have MaxMetadata bytes

	Parent RoomID `json:"-"` // the main room, if this is the room of a breakout group

	Realm Realm `json:"realm,omitempty"` // empty: derived from Creator when the room is created
	// DefinedSecrets are the Secrets of the room's definition, which participants cannot remove. The room sets them.
	DefinedSecrets map[Role]Secret `json:"-"`

	// Inherits makes a room without Keep start with the chat and the bans that a room with Keep has left under its name.
	Inherits bool `json:"inherits,omitempty"`

	// Stored marks the spec of a stored room. The caller may have it from an outdated copy, so the node that opens the room
	// reads it again.
	Stored bool `json:"-"`

	// HidesEarlierChat lets a guest who had to be admitted read the chat only from that admission on; see ChatLimit.
	HidesEarlierChat bool `json:"hides_earlier_chat,omitempty"`

	// OpenAddress makes the meeting's address admit like any other invitation; see Grant.Waits.
	OpenAddress bool `json:"open_address,omitempty"`

	// Owner is the AccountIssuer of the user whose stored room this is. The store sets it in RoomRecord.Definition,
	// because a room that passes to another user keeps its Realm.
	Owner string `json:"owner,omitempty"`

	// Revision is the version of the stored definition that the room knows. The store sets it in RoomRecord.Definition.
	Revision Revision `json:"-"`
}

// Creator identifies the client that creates a room, by user and address.
type Creator struct {
	User   UserID
	Remote netip.Addr
	Client bool // a client chose the room's name and passwords, not the operator
}

// Info is the public state of a room. It contains no secrets.
type Info struct {
	ID RoomID
	Settings
	Secured   map[Role]bool // the roles that have a secret. Shared, do not modify
	Locked    bool
	Members   int       // excluding hidden and waiting participants, including those in breakout groups
	Ends      time.Time // zero: no end known (yet)
	Recording bool      // or streaming; see IsRecorded and IsStreamed
	Created   time.Time
	Speaker   ParticipantID     // the current or last speaker; may change without an event
	Attrs     map[string]string // shared, do not modify
	Invited   bool              // see Spec.Invited
	Users     bool              // see Spec.Users
	Public    bool              // see Spec.Public

	NeverJoined, EmptyTimeout time.Duration // see Spec

	// PreviousEnd is when the meeting before the latest one ended; see FindMeetingEnd. It is zero during the first meeting.
	PreviousEnd time.Time

	Breakouts *Breakouts // nil: the room has never had breakout groups
	Parent    RoomID     // see Spec.Parent

	Realm Realm

	RemoteRecording bool // with Recording: only a federated server records
	RemoteBans      bool // the room has banned a participant of a federated server

	Keep bool // see Spec.Keep

	Waiting int // participants in the waiting room; set only by Host.Lookup

	Census Census // set only by Host.Lookup and Host.List

	// Resumes is Created of the room from before a restart, if this room continues its recording. Only Lookup has the
	// current value.
	Resumes time.Time

	Microphones *MicrophoneRule // nil unless microphones are disabled

	HidesEarlierChat bool // see Spec.HidesEarlierChat
	ChatShared       bool // a moderator has suspended HidesEarlierChat for this meeting

	OpenAddress     bool    // Spec.OpenAddress, or a moderator's choice for this meeting
	Agents          []Agent // the dispatched agents that are present. Shared, do not modify
	CaptionsStopped bool    // see StopAgents

	ChatSparesModerators bool // NoChat applies neither to moderators nor to private messages to them
	ScreensLimited       bool // see LimitScreens

	Subjects Subjects // with Recording: those of all running recordings

	Stream *Stream // with Recording; nil unless the room is streamed. Shared, do not modify

	// FirstCreated is Created of the room from before all restarts that a recording or a stream has outlasted, or zero. Unlike
	// Resumes, it stays after their end. Only Lookup has the current value.
	FirstCreated time.Time
}

// Remaining returns how long the room has before its end, and false when it has
// none.
func (i Info) Remaining(now time.Time) (time.Duration, bool) {
	if i.Ends.IsZero() {
		return 0, false
	}
	return max(0, i.Ends.Sub(now)), true
}

// Snapshot is the state of a room at the moment a session joined. Every event that the session reads afterwards is
// newer.
type Snapshot struct {
	Version      uint64
	Room         Info
	Self         Participant
	Waiting      bool          // in the waiting room; the fields below are empty
	Knocking     []Participant // the waiting participants; only for sessions with Admitting
	Participants []Participant // the other visible participants, oldest first
	Publications []Publication // of all other participants, including hidden ones; oldest first
	Chat         []Said        // the latest messages, if the room stores them
	Docs         []Doc
	Gone         []Departed    // the participants that left this meeting most recently. Shared, do not modify
	Hidden       []Participant // hidden clients, oldest first; only for this server's moderating services, and no event updates it
	Elsewhere    []Participant // the participants in the meeting's other rooms; see Participant.In
	Group        Group         // the session's breakout group; zero: the main room
	Grant        Grant         // with which Self has joined
	Present      []Presence    // all clients, including waiting ones; only for AccessService, and no event updates it
	Bans         *[]BanRecord  // the same
	Activities   Activities

	CaptionsInChat bool // see Attendance.CaptionsInChat; no event updates it

	Return   *Return // nil for a newcomer, and for dialects
	SentBack bool    // with Waiting: a moderator has moved the person to the waiting room

	TurnedOff Devices // see Stay.TurnedOff; dialects use Session.TurnedOff
	// The messages from before these times were cleared in the main room, and in Group. No event updates them.
	ChatCleared, GroupChatCleared Stamp
	GroupsCleared                 []GroupClearing // the same for all groups, by the main room's clock; shared
}

// Doc is a shared document of a room. The room stores it and orders its versions; only
// dialects interpret it.
type Doc struct {
	Key      string // "<dialect or feature>/<name>"
	Value    []byte // shared, do not modify
	Version  uint64 // counts from 1
	Owner    ParticipantID
	Lifetime Lifetime
}

// Departed is a participant that has left a room.
type Departed struct {
	P  Participant
	At time.Time
}
