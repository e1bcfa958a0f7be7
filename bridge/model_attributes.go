package bridge

// This file defines the attributes that the room, the dialects and the federation share. Their names contain "livekit"
// whichever dialect sets them. They cannot change, because nodes, federated sites and stored data use them.

// AppAttrPrefix starts the attributes of a participant that applications read and write. Their clients see the rest of
// the name.
const AppAttrPrefix = "livekit/own/"

// The application attributes that a federation sets on its puppets, without AppAttrPrefix.
const (
	AppAttrLink    = "bridge.link"
	AppAttrSites   = "bridge.sites"
	AppAttrViewers = "bridge.viewers"
)

// AppAttrFederation marks the token of a federation's RoomService calls.
const AppAttrFederation = "bridge.federation"

// The attributes of participants.
const (
	// AttrIdentity holds the identity that an application has given to a token holder, or to a dispatch rule's caller.
	AttrIdentity = "livekit.identity"

	// AttrSession holds a random value that distinguishes the sessions of one participant id.
	AttrSession = "livekit/session"

	// AttrSessionStart holds the start of that session; see Participant.SessionStart.
	AttrSessionStart = "livekit/start"

	// AttrMetadata holds an application's opaque text. It has its own size limit, MaxMetadata, and does not count towards
	// MaxAttrs.
	AttrMetadata = "livekit/metadata"

	// AttrVia marks the members that a federation has connected to this room: its puppets and its hidden connections. The
	// value is the federation's cluster name.
	AttrVia = "livekit.via"

	// AttrSites lists the installations through which a member with AttrVia has passed.
	AttrSites = AppAttrPrefix + AppAttrSites

	// AttrImportedFrom identifies the room of another Dragoman from which a Federated participant comes. The puppets from
	// that room have the same value in attrExportedFrom.
	AttrImportedFrom = "livekit.from"
	attrExportedFrom = AppAttrPrefix + AppAttrLink

	// AttrViewers lists the only local participants who see a remote participant, because its server has not admitted the
	// others. Without it, all do. A proven moderator sees all puppets, so that it can mute and kick them.
	AttrViewers = AppAttrPrefix + AppAttrViewers
)

// AttrTranscription marks a chat message that repeats a Caption.
const AttrTranscription = "livekit/transcription"
