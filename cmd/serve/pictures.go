package serve

import (
	"context"

	"dragoman/media/live/mcu"
)

// startPictures lets the node compose room pictures.
func startPictures(_ context.Context, s *Server) error {
	if s.engine == nil {
		return nil
	}
	pictures := mcu.New(mcu.Config{
		Rooms: s.allRooms(), Media: s.engine, FFmpeg: s.cfg.Recorder.FFmpeg, StartProcess: s.spawn, Log: s.log.With("part", "picture"),
		// Any participant can start a picture, so its own cost must not make the node refuse new meetings.
		Admit: func(starting int) bool { return s.monitor.admitsPicture(starting+1, false) }, Overloaded: s.monitor.mustDegradePictures,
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

func pictureMetrics() []metric[mcu.Stats] {
	type r = mcu.Stats
	return []metric[r]{
		newMetric(gauge, "picture_active", "Room pictures that this node composes.", func(s r) int64 { return s.Pictures }),
		newMetric(gauge, "picture_viewers", "Peers that have requested a room picture.", func(s r) int64 { return s.Viewers }),
		newMetric(counter, "picture_refused_total", "Attempts to start a room picture while the node was busy.", func(s r) uint64 { return s.Refused }),
		newMetric(counter, "picture_failed_total", "Room pictures that ended because FFmpeg kept failing.", func(s r) uint64 { return s.Failed }),
	}
}
