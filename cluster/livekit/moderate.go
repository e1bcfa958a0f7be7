package livekit

import (
	"context"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// maxQueuedCalls limits the queued calls to a server's API.
const maxChores = 64

// queueAPICall queues a call to the server's API.
func (r *roster) chore(what string, f func(context.Context, livekit.RoomService) error) {
	select {
	case r.chores <- func() {
		if err := r.server.ask(r.ctx, r.theirs, f); err != nil {
			r.log.Warn("LiveKit API call failed", "what", what, "err", err)
		}
	}:
	default:
		r.count.dropped.Add(1)
	}
}

// runAPICalls runs the queued API calls in order.
func (r *roster) work() {
	for {
		select {
		case f := <-r.chores:
			f()
		case <-r.ctx.Done():
			return
		}
	}
}

// applyForceMute mutes in LiveKit the tracks that a local moderator has force-muted.
func (r *roster) obey(s *seat, p bridge.Publication) {
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if p.State(t) == bridge.ForceMuted {
			r.hush(s, p.ID, t)
		}
	}
}

// muteRemote mutes a participant's tracks in LiveKit. The participant can unmute them.
func (r *roster) hush(s *seat, pub bridge.PublicationID, tracks ...bridge.Track) {
	who := s.person.identity // copied, because the call runs in another goroutine
	for _, info := range s.person.tracks {
		_, kind := sourceOf(info)
		of := streamID(r.server.Name, r.room, who, s.person.camera, info)
		for _, t := range tracks {
			if of != pub || kind != t || info.Muted {
				continue
			}
			sid := info.Sid
			r.chore("mute", func(ctx context.Context, api livekit.RoomService) error {
				_, err := api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{
					Room: r.theirs, Identity: who, TrackSid: sid, Muted: true,
				})
				return err
			})
		}
	}
}

// kickRemote removes a participant from the LiveKit room after a local moderator has kicked it.
func (r *roster) expel(s *seat) {
	who := s.person.identity
	r.count.removed.Add(1)
	r.chore("remove", func(ctx context.Context, api livekit.RoomService) error {
		_, err := api.RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: r.theirs, Identity: who})
		return err
	})
}

// lowerRemoteHand lowers a participant's hand in LiveKit.
func (r *roster) lower(s *seat) {
	down := map[string]string{}
	for _, key := range hand(s.person.attrs) {
		down[key] = ""
	}
	if len(down) == 0 {
		return
	}
	who := s.person.identity
	r.chore("lower the hand", func(ctx context.Context, api livekit.RoomService) error {
		_, err := api.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{Room: r.theirs, Identity: who, Attributes: down})
		return err
	})
}
