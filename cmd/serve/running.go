package serve

import (
	"context"
	"hash/maphash"

	"dragoman/bridge"
	"dragoman/bridge/roomlist"
	"dragoman/cluster"
	"dragoman/dialects/admin"
)

func (s *Server) configureRoomList() admin.RoomsConfig {
	seed := maphash.MakeSeed()
	return admin.RoomsConfig{
		SurveyRooms: s.surveyRooms,
		ConfiguredRooms: func() (revision uint64, _ func() []bridge.Info) {
			for id, r := range s.configured.catalog.View().Rooms {
				revision += maphash.Comparable(seed, [2]string{string(id), r.Digest})
			}
			return revision, s.configured.List
		},
	}
}

// surveyRooms implements roomlist.Config.Survey. A single node has no name in it.
func (s *Server) surveyRooms(ctx context.Context, since map[bridge.NodeID]uint64) (all []roomlist.NodeRooms, absent []roomlist.Absent) {
	var own roomlist.NodeRooms
	if s.node != nil {
		own.Name = s.node.Gossip.Self().Name
		surveyed := s.node.SurveyRooms(ctx, since)
		for _, n := range surveyed {
			if n.Absence == 0 || n.Absence == cluster.NotResponding {
				all = append(all, roomlist.NodeRooms{ID: n.ID, Name: n.Name, Silent: n.Absence != 0, RoomChanges: n.Response})
			}
		}
		for _, u := range listUnanswered(surveyed) {
			absent = append(absent, roomlist.Absent(u))
		}
	}
	changes, err := s.rooms.ListChanges(ctx, since[own.ID])
	own.RoomChanges, own.Silent = changes, err != nil // the caller has gone, or the node is stopping
	return append(all, own), absent
}
