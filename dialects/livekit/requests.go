package livekit

import (
	"maps"
	"slices"

	"github.com/livekit/protocol/livekit"

	"dragoman/dialects"
)

// Requests lists every request that clients can send: HTTP paths, SignalRequest fields, DataPacket fields with the
// prefix "data", and RoomService methods.
func (*Dialect) Requests() []string {
	var routes dialects.Patterns
	(&server{}).registerRoutes(&routes)
	all := []string(routes)
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		all = append(all, string(name))
	}
	packets := (&livekit.DataPacket{}).ProtoReflect().Descriptor().Oneofs().ByName("value").Fields()
	for i := range packets.Len() {
		all = append(all, "data "+string(packets.Get(i).Name()))
	}
	calls := livekit.File_livekit_room_proto.Services().ByName("RoomService").Methods()
	for i := range calls.Len() {
		all = append(all, "RoomService "+string(calls.Get(i).Name()))
	}
	return all
}
