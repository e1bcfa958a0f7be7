package serve

import (
	"context"

	"dragoman/cluster/load"
	"dragoman/media/live/mcu"
)

// picturesPerCore bounds the memory of room pictures. One without cameras needs 50 MB, but little CPU time.
const picturesPerCore = 3

// startPictures lets the node compose room pictures.
func startPictures(_ context.Context, s *Server) error {
	if s.engine == nil {
		return nil
	}
	pictures := mcu.New(mcu.Config{
		Rooms: s.allRooms(), Media: s.engine, FFmpeg: s.cfg.Recorder.FFmpeg, StartProcess: s.spawn, Log: s.log.With("part", "picture"),
		Admit: func(running, starting int) bool {
			return hasRoomForRoomPicture(s.monitor.load.Status(), s.loadLimits(), running, starting)
		},
		Overloaded: s.monitor.mustDegradePictures,
	})
	s.rooms.SetPictures(pictures)
	s.life.onStop(func(context.Context) error {
		pictures.Close()
		return nil
	})
	export(s.metrics, pictureMetrics(), pictures.Stats)
	export(s.metrics, childMetrics(), s.children.CPUTime)
	return nil
}

// hasRoomForRoomPicture includes the new picture's own cost. Any participant can start one, and that must not make the node
// refuse meetings or streams.
func hasRoomForRoomPicture(status load.Status, limits load.Limits, running, starting int) bool {
	isBelowLimit := limits.Cores <= 0 || float64(running) < picturesPerCore*limits.Cores
	return isBelowLimit && hasRoomForPicture(status, limits, starting+1, false)
}

func pictureMetrics() []metric[mcu.Stats] {
	type r = mcu.Stats
	return []metric[r]{
		newMetric(gauge, "picture_active", "Room pictures that this node composes.", func(s r) int64 { return s.Pictures }),
		newMetric(gauge, "picture_viewers", "Peers that have requested a room picture.", func(s r) int64 { return s.Viewers }),
		newMetric(counter, "picture_refused_total", "Attempts to start a room picture while the node was busy.", func(s r) uint64 { return s.Refused }),
		newMetric(counter, "picture_failed_total", "Room pictures that ended because FFmpeg kept failing.", func(s r) uint64 { return s.Failed }),
	}
}
