package livekit

import (
	"context"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// maxQueuedCalls limits the queued calls to a server's API.
const maxQueuedCalls = 64

// queueAPICall queues a call to the server's API.
func (r *roster) queueAPICall(what string, f func(context.Context, livekit.RoomService) error) {
	select {
	case r.apiCalls <- func() {
		if err := r.server.callAPI(r.ctx, r.remoteRoom, f); err != nil {
			r.log.Warn("LiveKit API call failed", "what", what, "err", err)
		}
	}:
	default:
		r.count.dropped.Add(1)
	}
}

// runCalls runs queued calls in order.
func (r *roster) runCalls(calls chan func()) {
	for {
		select {
		case f := <-calls:
			f()
		case <-r.ctx.Done():
			return
		}
	}
}

// muteSource mutes one track of all of a participant's cameras or screens in LiveKit.
func (r *roster) muteSource(m *remoteMember, src bridge.Source, t bridge.Track) {
	for _, pub := range m.info.publications(r.server.Name, r.room) {
		if pub.Source == src {
			r.muteRemote(m, pub.ID, t)
		}
	}
}

// muteRemote mutes a participant's tracks in LiveKit. The participant can unmute them.
func (r *roster) muteRemote(m *remoteMember, pub bridge.PublicationID, tracks ...bridge.Track) {
	who := m.info.identity // copied, because the call runs in another goroutine
	for _, info := range m.info.tracks {
		_, kind := sourceOf(info)
		of := streamID(r.server.Name, r.room, who, m.info.camera, info)
		for _, t := range tracks {
			if of != pub || kind != t || info.Muted {
				continue
			}
			sid := info.Sid
			r.queueAPICall("mute", func(ctx context.Context, api livekit.RoomService) error {
				_, err := api.MutePublishedTrack(ctx, &livekit.MuteRoomTrackRequest{
					Room: r.remoteRoom, Identity: who, TrackSid: sid, Muted: true,
				})
				return err
			})
		}
	}
}

// kickRemote removes a participant from the LiveKit room after a local moderator has kicked it.
func (r *roster) kickRemote(m *remoteMember) {
	who := m.info.identity
	r.count.removed.Add(1)
	r.queueAPICall("remove", func(ctx context.Context, api livekit.RoomService) error {
		_, err := api.RemoveParticipant(ctx, &livekit.RoomParticipantIdentity{Room: r.remoteRoom, Identity: who})
		return err
	})
}

// lowerRemoteHand lowers a participant's hand in LiveKit.
func (r *roster) lowerRemoteHand(m *remoteMember) {
	down := map[string]string{}
	for _, key := range raisedHandKeys(m.info.attrs) {
		down[key] = ""
	}
	if len(down) == 0 {
		return
	}
	who := m.info.identity
	r.queueAPICall("lower the hand", func(ctx context.Context, api livekit.RoomService) error {
		_, err := api.UpdateParticipant(ctx, &livekit.UpdateParticipantRequest{Room: r.remoteRoom, Identity: who, Attributes: down})
		return err
	})
}
