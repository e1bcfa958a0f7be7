package serve

import (
	"cmp"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
	"dragoman/dialects"
	"dragoman/dialects/k3k"
)

func (set *dialectSet) policyOf(d dialects.Dialect) dialects.Policy {
	return d.Policy(dialects.Env{Config: set.sections.Section(d.Name())})
}

// policies returns the policies of the enabled dialects, or of only one if that is named, by ascending rank.
func (set *dialectSet) policies(only string) (all []dialects.Policy) {
	for _, d := range set.enabled {
		if only == "" || only == d.settings.Name {
			all = append(all, set.policyOf(d.New()))
		}
	}
	slices.SortStableFunc(all, func(a, b dialects.Policy) int { return cmp.Compare(a.Rank, b.Rank) })
	return all
}

// guestPolicy gives the lobby's guests each right that they have through a dialect; see policies.
func (set *dialectSet) guestPolicy(only string) (g dialects.GuestPolicy) {
	for _, p := range set.policies(only) {
		if p.Guests.ByName != nil {
			g.ByName = p.Guests.ByName
		}
		if p.Guests.NameCode != nil {
			g.NameCode = p.Guests.NameCode
		}
		g.Create = cmp.Or(p.Guests.Create, g.Create)
		g.AnyGroup = g.AnyGroup || p.Guests.AnyGroup
	}
	return g
}

// roomRestrictions returns access.Config.Restrictions.
func (set *dialectSet) roomRestrictions() (all []func(bridge.Spec) bridge.Spec) {
	for _, p := range set.policies("") {
		if p.RestrictRoom != nil {
			all = append(all, p.RestrictRoom)
		}
	}
	return all
}

// addNameRules applies each enabled dialect's rules for room names to the environment of all.
func (set *dialectSet) addNameRules(e *dialects.Env) {
	var fixed []string
	for _, p := range set.policies("") {
		if p.FoldName != nil {
			e.FoldName, e.LooksRandom = p.FoldName, p.LooksRandom
		}
		if p.IsCommonRoom != nil {
			e.IsCommonRoom = p.IsCommonRoom
		}
		fixed = append(fixed, p.RoomNames...)
	}
	e.ConfiguredNames = func() []string {
		names := slices.Clone(fixed)
		for _, server := range set.currentConfig().LiveKit {
			names = append(append(names, server.Rooms...), server.OpenRooms...)
		}
		return names
	}
}

// homeLimits returns the strictest limits of the lobby and the enabled dialects. They share their accounts and rooms, so
// the page must not be a way around a dialect's limits.
func (set *dialectSet) homeLimits() (l schedule.Limits, room bridge.Settings) {
	l.Rooms = schedule.Limit{Max: set.cfg.Lobby.MaxRooms, Key: "lobby.max_rooms"}
	l.Invites = schedule.Limit{Max: set.cfg.Lobby.MaxLinks, Key: "lobby.max_links"}
	l.Exceptions = set.policyOf(k3k.New()).Limits.Exceptions // also if that dialect is disabled
	tighten := func(l *schedule.Limit, other schedule.Limit) {
		if stricterLimit(l.Max, other.Max) != l.Max {
			*l = other
		}
	}
	for _, p := range set.policies("") {
		tighten(&l.Rooms, p.Limits.Rooms)
		tighten(&l.Upcoming, p.Limits.Upcoming)
		tighten(&l.Invites, p.Limits.Invites)
		room.Max = stricterLimit(room.Max, p.Room.Max)
		room.MaxBitrate = stricterLimit(room.MaxBitrate, p.Room.MaxBitrate)
		room.Limit = stricterLimit(room.Limit, p.Room.Limit)
	}
	return l, room
}

// stricterLimit returns the lower of two limits, for which 0 means none.
func stricterLimit[T cmp.Ordered](a, b T) T { return cmp.Or(min(a, b), max(a, b)) }
