package spreed

import (
	"maps"
	"slices"

	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// Requests lists every request that clients can send when all features are enabled: WebSocket documents by type,
// data channel documents by type with the prefix "channel/", and HTTP routes by pattern.
func (Dialect) Requests() []string {
	var all dialects.Patterns
	everything := Config{Stats: true, Users: Users{Enabled: true, Mode: modeSecret, AllowRegistration: true}}
	(&server{siteRules: siteRules{cfg: everything}}).registerRoutes(&all)
	all = append(all, slices.Sorted(maps.Keys(requestHandlers()))...)
	for _, kind := range []string{wire.TypeChat, wire.TypeScreenshare, wire.TypeTalking, wire.TypePresentation, wire.TypeYouTubeVideo} {
		all = append(all, "channel/"+kind)
	}
	return all
}
