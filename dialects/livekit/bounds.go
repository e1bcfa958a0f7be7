package livekit

import (
	"maps"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/bridge"
)

// decodeRequest decodes a client's message and drops its unknown fields. It counts the elements first, because two
// bytes on the wire can decode to a struct of hundreds of bytes. It returns TooMany if there are more than limit.
func decodeRequest(data []byte, isJSON bool, limit int, m proto.Message) error {
	switch {
	case isJSON && countJSONElements(data) <= limit:
		return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m)
	case !isJSON && countElements(data, m.ProtoReflect().Descriptor(), limit) <= limit:
		return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m)
	}
	return bridge.Errorf(bridge.TooMany, "the request has more than %d elements (dialects.livekit.max_request_elements)", limit)
}

// countElements counts the fields of an encoded message, including nested ones. It stops above
// limit, and at invalid data, which the decoder reports.
func countElements(data []byte, d protoreflect.MessageDescriptor, limit int) (count int) {
	for len(data) > 0 && count <= limit {
		number, kind, tagLen := protowire.ConsumeTag(data)
		if tagLen < 0 {
			break
		}
		valueLen := protowire.ConsumeFieldValue(number, kind, data[tagLen:])
		if valueLen < 0 {
			break
		}
		count++
		if f := d.Fields().ByNumber(number); f != nil && f.Message() != nil && kind == protowire.BytesType {
			nested, _ := protowire.ConsumeBytes(data[tagLen:])
			count += countElements(nested, f.Message(), limit-count)
		}
		data = data[tagLen+valueLen:]
	}
	return count
}

// countJSONElements counts the members of all objects and arrays; an empty one counts as one.
func countJSONElements(data []byte) (count int) {
	quoted := false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case !quoted && (c == '{' || c == '[' || c == ','):
			count++
		}
	}
	return count
}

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
func (v *connectParams) dropJoinData() {
	v.Metadata, v.Attributes, v.sid = "", nil, ""
	v.initialRequest = &livekit.JoinRequest{ClientInfo: &livekit.ClientInfo{Sdk: v.initialRequest.GetClientInfo().GetSdk()}}
}

// isTrackSID reports whether s has the form of this server's track ids.
func isTrackSID(s string) bool {
	return len(s) == len(trackPrefix)+16 && strings.HasPrefix(s, trackPrefix)
}

func errTrackSID() error {
	return bridge.Errorf(bridge.NotFound, "unknown track id")
}

// storePreference stores value for each track. Above maxPreferences entries it evicts those of tracks that are not
// in the room, so the map never exceeds the larger of that limit and the room's track count. The error reports
// preferences that were not stored; the others apply.
func storePreference[V any](t *membership, byTrack map[string]V, sids []string, value V) (err error) {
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
	present := map[string]bool{}
	for _, m := range t.members {
		for _, pub := range m.pubs {
			present[trackSID(pub.ID, bridge.Audio)], present[trackSID(pub.ID, bridge.Video)] = true, true
		}
	}
	maps.DeleteFunc(byTrack, func(sid string, _ V) bool { return !present[sid] })
	if slices.ContainsFunc(sids, func(sid string) bool { return !present[sid] }) {
		return bridge.Errorf(bridge.TooMany, "more than %d tracks have preferences; those of unpublished tracks were dropped", maxPreferences)
	}
	return err
}
