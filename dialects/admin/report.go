package admin

import (
	"context"
	"time"

	"dragoman/bridge"
)

// maxReportedRooms is the limit of rooms watched for webhooks; in effect there is none.
const maxReportedRooms = 1 << 20

// Report calls send for each event in the rooms that this node owns, until ctx ends. The events are those of an
// event stream, except "talking". send must not block; last marks a room's final event.
func (d *Dialect) Report(ctx context.Context, send func(room, kind string, event any, last bool)) {
	s := &stream{d: d, host: d.cfg.Local, maxRooms: maxReportedRooms, wake: make(chan struct{}, 1), rooms: map[bridge.RoomID]*bridge.Session{}}
	s.emit = func(t streamEvent) error {
		if t.Kind != "talking" {
			room := t.Room
			t.Room = ""
			send(room, t.Kind, t, t.Kind == "closed")
		}
		return nil
	}
	defer s.leave(ctx)
	look := time.NewTicker(pollInterval)
	defer look.Stop()
	for {
		if err := s.joinNewRooms(ctx); err != nil && ctx.Err() == nil {
			d.log.Warn("could not list the rooms for webhooks", "err", err)
		}
		select {
		case <-look.C:
		case <-s.wake:
			_ = s.drain(ctx) // emit never fails here
		case <-ctx.Done():
			return
		}
	}
}
