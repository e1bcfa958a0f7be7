package bridge

import (
	"maps"
	"slices"
)

// ParticipantChanges returns which parts differ between two states of a participant.
func ParticipantChanges(a, b Participant) (what ChangeMask) {
	if a.Name != b.Name {
		what |= NameChanged
	}
	if !sameRole(a, b) {
		what |= RoleChanged
	}
	if !a.Hand.Equal(b.Hand) {
		what |= HandChanged
	}
	if !maps.Equal(a.Attrs, b.Attrs) || !sameClient(a, b) {
		what |= AttrsChanged
	}
	if a.Away != b.Away || a.In != b.In || a.ForcedMutes != b.ForcedMutes {
		what |= PresenceChanged
	}
	if a.Consent != b.Consent || a.MissedRecording != b.MissedRecording {
		what |= ConsentChanged
	}
	return what | a.Stream.changes(b.Stream)
}

func (a StreamStanding) changes(b StreamStanding) (what ChangeMask) {
	if a.Agreed != b.Agreed {
		what |= ConsentChanged
	}
	if a.Notified != b.Notified || a.Cleared != b.Cleared {
		what |= StreamChanged
	}
	return what
}

func sameRole(a, b Participant) bool {
	samePermissions := a.Can == b.Can && a.ScreenWithheld == b.ScreenWithheld
	return a.Role == b.Role && samePermissions && a.Kind == b.Kind && a.Proven == b.Proven && a.Owner == b.Owner && a.RoleCapped == b.RoleCapped
}

func sameClient(a, b Participant) bool {
	return a.Dialect == b.Dialect && a.Shows == b.Shows && a.User == b.User && a.AsGuest == b.AsGuest && a.Remote == b.Remote && a.PersonID == b.PersonID
}

// SamePublication reports whether two states of a publication are equal. It ignores the ids.
func SamePublication(a, b Publication) bool {
	return a.SentBy() == b.SentBy() && a.Source == b.Source && a.Unlisted == b.Unlisted && sameTracks(a, b) &&
		slices.Equal(a.Layers, b.Layers) && a.Audience.Equal(b.Audience) && slices.Equal(a.Except, b.Except)
}

func sameTracks(a, b Publication) bool {
	return a.Audio == b.Audio && a.Video == b.Video && a.AudioSerial == b.AudioSerial && a.VideoSerial == b.VideoSerial &&
		a.AudioName == b.AudioName && a.VideoName == b.VideoName && a.AudioCodec == b.AudioCodec && a.VideoCodec == b.VideoCodec &&
		a.AudioDescription == b.AudioDescription && a.VideoDescription == b.VideoDescription &&
		a.AudioBackup == b.AudioBackup && a.VideoBackup == b.VideoBackup
}

// SameSettings reports whether two states of a room agree in all fields that RoomChanged announces.
func SameSettings(a, b Info) bool {
	sameSpec := a.Settings == b.Settings && a.Realm == b.Realm && maps.Equal(a.Attrs, b.Attrs)
	sameChat := a.HidesEarlierChat == b.HidesEarlierChat && a.ChatShared == b.ChatShared && a.ChatSparesModerators == b.ChatSparesModerators
	sameAccess := a.Locked == b.Locked && maps.Equal(a.Secured, b.Secured) && a.RemoteBans == b.RemoteBans && a.OpenAddress == b.OpenAddress
	return sameSpec && sameAccess && sameChat && sameMeeting(a, b)
}

func sameMeeting(a, b Info) bool {
	sameDecisions := a.Microphones.Equal(b.Microphones) && a.ScreensLimited == b.ScreensLimited && a.Breakouts.orZero().Version == b.Breakouts.orZero().Version
	sameAgents := slices.Equal(a.Agents, b.Agents) && a.CaptionsStopped == b.CaptionsStopped
	sameRecording := a.RemoteRecording == b.RemoteRecording && a.Subjects == b.Subjects && a.Stream.Equal(b.Stream)
	return sameDecisions && sameAgents && sameRecording && a.PreviousEnd.Equal(b.PreviousEnd)
}

// SamePublications reports whether two lists have the same publications in the same order and state.
func SamePublications(a, b []Publication) bool {
	return slices.EqualFunc(a, b, func(x, y Publication) bool { return x.ID == y.ID && SamePublication(x, y) })
}
