// Package moderate has the moderator's actions that take several commands.
package moderate

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
)

// Mute is a moderator's mute of a microphone. It holds in every dialect, whether or not the client obeys, and the user can
// unmute. shows is the target's features.
func Mute(ctx context.Context, s *bridge.Session, target bridge.ParticipantID, shows bridge.Features) error {
	if err := MuteOnce(ctx, s, target, shows); err != nil {
		return err
	}
	return s.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{target}, Track: bridge.Audio, Enforce: true})
}

// MuteOnce is the part of Mute for clients that can signal an unmute. It has no effect on the others.
func MuteOnce(ctx context.Context, s *bridge.Session, target bridge.ParticipantID, shows bridge.Features) error {
	if shows.Has(bridge.NoUnmuteSignal) {
		return nil
	}
	return s.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{target}, Track: bridge.Audio, Once: true})
}

// StopRecordings stops all recordings of a session's room, including streams that write a file. The caller checks the permission.
func StopRecordings(ctx context.Context, c *dialects.Conn, s *bridge.Session) error {
	writesFile := func(r recording.Request) bool { return !r.IsStream() || r.WithFile }
	if err := stopRecorders(ctx, c.Env.Recorder, s.Room(), writesFile); err != nil {
		c.Log.Warn("could not stop the room's recordings; removing their recorders from the room", "err", err)
	}
	// This also ends recordings that only the room knows, and it needs no store.
	return s.Do(ctx, bridge.Record{})
}

// StopStreams stops all streams of a session's room. The caller checks the permission, and that the room is streamed.
func StopStreams(ctx context.Context, c *dialects.Conn, s *bridge.Session) error {
	if err := stopRecorders(ctx, c.Env.Recorder, s.Room(), recording.Request.IsStream); err != nil {
		c.Log.Warn("could not stop the room's streams; removing their services from the room", "err", err)
	}
	return s.Do(ctx, bridge.StopStreams{})
}

func stopRecorders(ctx context.Context, service recording.Service, room bridge.RoomID, match func(recording.Request) bool) error {
	if service == nil {
		return nil
	}
	running, _, err := service.List(ctx, recording.Filter{Room: room, Running: true})
	for _, r := range running {
		if !match(r.Request) {
			continue
		}
		if _, failed := service.Control(ctx, r.ID, recording.Stop); failed != nil && bridge.CodeOf(failed) != bridge.Closed {
			err = failed
		}
	}
	return err
}
