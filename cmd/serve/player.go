package serve

import (
	"context"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/player"
	"dragoman/media/recorder"
	"dragoman/media/recorder/timeline"
)

// openTimelines precedes startRecorder, so that the timelines stop after the captures.
func openTimelines(_ context.Context, s *Server) error {
	if s.recorder.starter == nil {
		return nil
	}
	s.recorder.timelines = timeline.New(timeline.Config{
		Store: s.db.Timelines(), Log: s.log.With("part", "recorder"),
		ReadRoom: func(ctx context.Context, room bridge.RoomID) (bridge.Snapshot, error) {
			return bridge.ReadRoom(ctx, s.allRooms(), room, recorder.Dialect)
		},
		RevokeStarter: func(ctx context.Context, r recording.Recording) error { return s.recorder.player.RevokeStarter(ctx, r) },
	})
	s.life.onStop(func(context.Context) error {
		s.recorder.timelines.Close()
		return nil
	})
	export(s.metrics, timelineMetrics(), s.recorder.timelines.Dropped)
	return nil
}

// startPlayer creates the service for links to recordings and to live streams.
func startPlayer(_ context.Context, s *Server) (err error) {
	if s.recorder.service == nil {
		return nil
	}
	env := s.dialects.completeEnv(dialects.Env{
		Host: s.allRooms(), Store: s.db, Recorder: s.recorder.service, Revocations: s.db.revoked, Mail: s.mailer,
		Outside: s.dialects.publicEndpoints(enabledDialect{}), Log: s.log.With("part", "player"),
	})
	s.recorder.player, err = player.New(player.Config{
		Env: env, Timelines: s.db.Timelines(), Shares: s.db.Shares(), LinkLife: s.cfg.Recorder.LinkLife,
		LegalNotice: s.cfg.Lobby.LegalNotice, PrivacyPolicy: s.cfg.Lobby.PrivacyPolicy,
	})
	if err != nil {
		return err
	}
	s.life.onStop(func(context.Context) error {
		s.recorder.player.Close()
		return nil
	})
	return nil
}

// linksForDialects returns Env.RecordingLinks, which is nil if recording is off.
func (r *recorderService) linksForDialects() recording.Links {
	if r.player == nil {
		return nil
	}
	return r.player
}

// withPlayer puts the player in front of the dialects, one of which may own the public host name.
func (r *recorderService) withPlayer(next http.Handler) http.Handler {
	if r.player == nil {
		return next
	}
	return r.player.Handler(next)
}

// announceRecording reports a recording's new state to all webhooks, and to the moderator who has started it.
func announceRecording(ctx context.Context, s *Server, r recording.Recording) {
	if !r.NoWebhooks {
		s.mounted.reportRecording(ctx, r, s.webhooks, s.log)
	}
	if room := bridge.RoomID(r.RoomName()); !room.Internal() && !r.NoWebhooks {
		if err := s.webhooks.PostOwn(ctx, bridge.Info{ID: room, Settings: bridge.Settings{Unlisted: r.Unlisted}}, admin.RenderRecordingWebhook(r)...); err != nil {
			s.log.Warn("queuing the webhook of a recording failed", "recording", r.ID, "err", err)
		}
	}
	s.recorder.player.NotifyStarter(ctx, r)
}

func timelineMetrics() []metric[uint64] {
	const help = "Chat messages and captions that a recording lacks, beyond 4 MiB of each or after a database outage."
	return []metric[uint64]{newMetric(counter, "recorder_notes_dropped_total", help, func(n uint64) uint64 { return n })}
}
