package livekit

import (
	"maps"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// checkTrackSize limits the memory that an announced track retains.
func checkTrackSize(q *livekit.AddTrackRequest, limit int) error {
	switch {
	case len(q.GetLayers()) > bridge.MaxLayers ||
		slices.ContainsFunc(q.GetSimulcastCodecs(), func(c *livekit.SimulcastCodec) bool { return len(c.GetLayers()) > bridge.MaxLayers }):
		return bridge.Errorf(bridge.TooMany, "a track may have at most %d layers", bridge.MaxLayers)
	case proto.Size(q) > limit:
		return bridge.Errorf(bridge.TooMany, "the add_track request is longer than %d bytes (dialects.livekit.max_track_info_bytes)", limit)
	}
	return nil
}

// knownFeatures returns the list without duplicates and undefined values.
func knownFeatures(list []livekit.AudioTrackFeature) (known []livekit.AudioTrackFeature) {
	for _, f := range list {
		if _, defined := livekit.AudioTrackFeature_name[int32(f)]; defined && !slices.Contains(known, f) {
			known = append(known, f)
		}
	}
	return known
}

// dropJoinData releases the parts of the join request that only the join needs.
func (p *connectParams) dropJoinData() {
	p.Metadata, p.Attributes, p.sid = "", nil, ""
	p.initialRequest = &livekit.JoinRequest{ClientInfo: &livekit.ClientInfo{Sdk: p.initialRequest.GetClientInfo().GetSdk()}}
}

// isTrackSID reports whether s has the form of this server's track ids.
func isTrackSID(s string) bool {
	return len(s) == len(api.TrackPrefix)+16 && strings.HasPrefix(s, api.TrackPrefix)
}

func errTrackSID() error {
	return bridge.Errorf(bridge.NotFound, "unknown track id")
}

// storePreference stores value for each track. Above maxPreferences entries it evicts those of tracks that are not
// in the room, so the map never exceeds the larger of that limit and the room's track count. The error reports
// preferences that were not stored; the others apply.
func storePreference[V any](ms *membership, byTrack map[string]V, sids []string, value V) (err error) {
	for _, sid := range sids {
		if isTrackSID(sid) {
			byTrack[sid] = value
		} else if err == nil {
			err = errTrackSID()
		}
	}
	if len(byTrack) <= maxPreferences {
		return err
	}
	present := ms.listTracks()
	maps.DeleteFunc(byTrack, func(sid string, _ V) bool { return present[sid] == nil })
	if slices.ContainsFunc(sids, func(sid string) bool { return present[sid] == nil }) {
		return bridge.Errorf(bridge.TooMany, "more than %d tracks have preferences; those of unpublished tracks were dropped", maxPreferences)
	}
	return err
}
