package serve

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects"
	ahoydialect "dragoman/dialects/ahoy"
	"dragoman/dialects/all"
	"dragoman/dialects/k3k"
	"dragoman/dialects/lobby/meeting"
	"dragoman/dialects/spreed"
)

// findRestrictingKey returns the key with which Spreed's section keeps visitors from creating rooms, or "".
func findRestrictingKey(cfg *config.Config) string {
	site := spreed.DefaultConfig()
	enabled := slices.ContainsFunc(cfg.Dialects, func(d config.Dialect) bool { return d.Name == spreed.Name && d.Enabled })
	if !enabled || cfg.Section(spreed.Name)(&site) != nil { // mounting the dialect reports the error
		return ""
	}
	return site.RestrictingKey()
}

// applyClosedDefaults returns the dialects with "create: false" as the default of Ahoy and k3k, if Spreed's section
// restricts the creation of rooms. It also returns the names of the dialects that it has changed.
func applyClosedDefaults(cfg *config.Config) (list []config.Dialect, changed []string) {
	if findRestrictingKey(cfg) == "" {
		return cfg.Dialects, nil
	}
	list = slices.Clone(cfg.Dialects)
	for i, d := range list {
		if d.Enabled && (d.Name == ahoydialect.Name || d.Name == k3k.Name) && d.Settings["create"] == nil {
			list[i].Settings = map[string]any{}
			maps.Copy(list[i].Settings, d.Settings)
			list[i].Settings["create"] = false
			changed = append(changed, d.Name)
		}
	}
	return list, changed
}

// closedBy returns access.Config.ClosedBy. It is nil if the site is open, or the operator lets visitors create rooms.
func (set *dialectSet) closedBy() func(dialect string, room bridge.RoomID) string {
	closed := set.findClosedRooms()
	if closed == nil || set.guestPolicy("").Create != nil {
		return nil
	}
	byName := append(set.listGuestDialects(), meeting.Name)
	return func(dialect string, room bridge.RoomID) string {
		if !slices.Contains(byName, dialect) {
			return ""
		}
		return closed(room)
	}
}

// findClosedRooms returns the dialects.Policy.ClosedBy of an enabled dialect, or nil.
func (set *dialectSet) findClosedRooms() func(bridge.RoomID) string {
	policies := set.policies("")
	if i := slices.IndexFunc(policies, func(p dialects.Policy) bool { return p.ClosedBy != nil }); i >= 0 {
		return policies[i].ClosedBy
	}
	return nil
}

// listGuestDialects returns the enabled dialects that admit guests by a room's name.
func (set *dialectSet) listGuestDialects() (names []string) {
	for _, d := range set.enabled {
		if set.policyOf(d.New()).Guests.ByName != nil {
			names = append(names, d.settings.Name)
		}
	}
	return names
}

// CloseSite applies the defaults that follow from a closed Spreed site to a loaded configuration. It warns of the
// refusals that they cause, and of each key that opens the site.
func CloseSite(loaded *config.Loaded) {
	key := findRestrictingKey(&loaded.Config)
	if key == "" {
		return
	}
	var changed []string
	loaded.Dialects, changed = applyClosedDefaults(&loaded.Config)
	for _, name := range changed {
		loaded.Warn("dialects."+name+".create",
			fmt.Sprintf(`is false because of %s, so visitors cannot create rooms through %s: set "create: false" to confirm that, or true to open the site`, key, name))
	}
	set := newDialectSet(&env{cfg: loaded.Config}, all.List())
	for _, d := range set.enabled {
		if name := d.settings.Name; set.policyOf(d.New()).Guests.Create != nil {
			loaded.Warn("dialects."+name+".create",
				fmt.Sprintf(`lets any visitor create rooms, which Spreed's users may then enter, despite %s: set "create: false" for %s`, key, name))
		}
	}
	for i, r := range loaded.Rooms {
		if r.Spec().Info().RoleWithoutPassword() == bridge.NoRole {
			continue
		}
		if text := set.describeMissingPassword(r.Name); text != "" {
			loaded.Warn(fmt.Sprintf("rooms[%d].password", i), text)
		}
	}
}

// DescribeMissingPassword returns the effect of a closed site on a room without a password, or "" if there is none.
func DescribeMissingPassword(cfg config.Config, room string) string {
	return newDialectSet(&env{cfg: cfg}, all.List()).describeMissingPassword(room)
}

func (set *dialectSet) describeMissingPassword(room string) string {
	closed, byName := set.findClosedRooms(), strings.Join(set.listGuestDialects(), " and ")
	if closed == nil || byName == "" {
		return ""
	}
	switch key := closed(bridge.RoomID(room)); {
	case key == "":
		return ""
	case set.closedBy() == nil:
		return fmt.Sprintf(`is not set, so any visitor can enter room %q through %s, despite %s: set it, or "create: false" for ahoy and k3k`, room, byName, key)
	default:
		return fmt.Sprintf("is not set, so guests of %s need a link for room %q, because of %s: set it if they should enter by name", byName, room, key)
	}
}
