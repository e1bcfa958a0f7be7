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
	if a.Role != b.Role || a.Can != b.Can || a.Kind != b.Kind {
		what |= RoleChanged
	}
	if !a.Hand.Equal(b.Hand) {
		what |= HandChanged
	}
	if !maps.Equal(a.Attrs, b.Attrs) || a.Dialect != b.Dialect || a.Shows != b.Shows || a.User != b.User || a.Remote != b.Remote {
		what |= AttrsChanged
	}
	if a.Away != b.Away {
		what |= PresenceChanged
	}
	return what
}

// SamePublication reports whether two states of a publication are equal. It ignores the ids.
func SamePublication(a, b Publication) bool {
	return a.Owner == b.Owner && a.Source == b.Source && a.Audio == b.Audio && a.Video == b.Video &&
		slices.Equal(a.Layers, b.Layers) && a.Audience.equal(b.Audience)
}

// SameSettings reports whether two states of a room agree in all fields that RoomChanged announces.
func SameSettings(a, b Info) bool {
	return a.Title == b.Title && a.About == b.About && maps.Equal(a.Secured, b.Secured) && a.Locked == b.Locked &&
		a.Max == b.Max && a.WaitingRoom == b.WaitingRoom && a.Hands == b.Hands && a.Chat == b.Chat &&
		a.MaxBitrate == b.MaxBitrate && a.Unlisted == b.Unlisted && maps.Equal(a.Attrs, b.Attrs)
}
