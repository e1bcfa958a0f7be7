package k3k

import (
	"math"

	"dragoman/bridge"
)

// moduleCore has the tariff's features that belong to no namespace.
const moduleCore = "core"

// tariff returns a room's tariff for the configured frontend.
func (srv *server) tariff(room bridge.Info) tariffDoc {
	return srv.tariffFor(srv.cfg.frontend(), room)
}

// tariffFor returns the quotas of a room, and the modules and features whose controls the page shows.
func (srv *server) tariffFor(f frontend, room bridge.Info) tariffDoc {
	t := tariffDoc{Name: "dragoman", Quotas: map[string]int64{}, Disabled: []string{}, Modules: map[string]moduleFeature{}}
	if room.Max > 0 {
		t.Quotas["room_participant_limit"] = int64(room.Max)
	}
	if limit := srv.cfg.Room.TimeLimit; limit > 0 {
		t.Quotas["room_time_limit_secs"] = int64(math.Ceil(limit.Seconds()))
	}
	enable := func(module string, features ...string) {
		if !f.mayHave(sinceLiveKit) {
			features = nil
		}
		t.Enabled = append(t.Enabled, module)
		t.Modules[module] = moduleFeature{append([]string{}, features...)}
	}
	media := nsMedia
	if f.mayHave(sinceLiveKit) {
		media = nsLiveKit
		enable(moduleCore, "guests_allowed")
	}
	for _, module := range []string{nsChat, media, nsModeration, nsPolls, nsTimer, nsEcho, nsBreakout} { // transcripts depend on the order
		enable(module)
	}
	if srv.env.Recorder != nil {
		enable(nsRecording, "record")
	}
	if _, err := srv.streamer(); err == nil { // frontends 1.x read this feature too
		t.Modules[nsRecording] = moduleFeature{append(t.Modules[nsRecording].Features, "stream")}
	}
	return t
}
