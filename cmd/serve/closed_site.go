package serve

import (
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/dialects/spreed"
)

// WarnOfOpenedSite warns of each key through which another dialect admits visitors that Spreed's section refuses.
func WarnOfOpenedSite(loaded *config.Loaded) {
	set, site := newDialectSet(&env{cfg: loaded.Config}, all.List()), spreed.DefaultConfig()
	enabled := slices.ContainsFunc(set.enabled, func(d enabledDialect) bool { return d.settings.Name == spreed.Name })
	if !enabled || loaded.Section(spreed.Name)(&site) != nil || site.RestrictingKey() == "" {
		return
	}
	despite := "despite dialects.spreed." + site.RestrictingKey()
	var byName []string
	for _, d := range set.enabled {
		name, guests := d.settings.Name, set.policyOf(d.New()).Guests
		if guests.Create != nil {
			loaded.Warn("dialects."+name+".create",
				fmt.Sprintf(`lets any visitor create rooms, which Spreed's users may then enter, %s: set "create: false" for %s`, despite, name))
		}
		if guests.ByName != nil {
			byName = append(byName, name)
		}
	}
	for i, r := range loaded.Rooms {
		if len(byName) > 0 && site.ClosesRoom(r.Name) && r.Spec().Info().RoleWithoutPassword() != bridge.NoRole {
			loaded.Warn(fmt.Sprintf("rooms[%d].password", i),
				fmt.Sprintf("is not set, so any visitor can enter room %q, %s: set it, or disable %s", r.Name, despite, strings.Join(byName, " and ")))
		}
	}
}
