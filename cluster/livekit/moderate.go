package livekit

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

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

// muteSource mutes the requested tracks of a participant's cameras or screens in LiveKit.
func (r *roster) muteSource(m *remoteMember, e bridge.MuteAsked) {
	for _, pub := range m.info.publications() {
		if pub.Source == e.Source && (e.Publication.IsZero() || e.Publication == pub.ID) {
			r.muteRemote(m, pub.ID, e.Track)
		}
	}
}

// pendingMute is a mute that LiveKit has yet to confirm. Meanwhile the track is muted in the local room.
type pendingMute struct {
	retry    time.Time
	answered atomic.Pointer[time.Time] // set by the goroutine that calls the API
}

// muteRemote mutes a participant's tracks in LiveKit. The participant can unmute them.
func (r *roster) muteRemote(m *remoteMember, pub bridge.PublicationID, tracks ...bridge.Track) {
	for i, info := range m.info.tracks {
		if at := m.info.places[info.Sid]; at.pub == pub && slices.Contains(tracks, at.track) && !info.Muted {
			m.muting[info.Sid] = &pendingMute{}
			r.applyMute(m, i, time.Now())
		}
	}
}

// applyPendingMutes applies the unconfirmed mutes to a new snapshot of a member.
func (r *roster) applyPendingMutes(m *remoteMember, now time.Time) {
	maps.DeleteFunc(m.muting, func(sid string, mute *pendingMute) bool {
		live := slices.ContainsFunc(m.info.tracks, func(t *livekit.TrackInfo) bool { return t.Sid == sid && !t.Muted })
		answered := mute.answered.Load()
		return !live || answered != nil && now.Sub(*answered) > muteTime
	})
	for i, info := range m.info.tracks {
		if m.muting[info.Sid] != nil {
			r.applyMute(m, i, now)
		}
	}
}

// applyMute marks a member's track as muted, and calls the API if an attempt is due.
func (r *roster) applyMute(m *remoteMember, track int, now time.Time) {
	info := proto.CloneOf(m.info.tracks[track])
	info.Muted = true
	m.info.tracks[track] = info
	mute := m.muting[info.Sid]
	if now.Before(mute.retry) {
		return
	}
	mute.retry = now.Add(retryTime)
	req := &livekit.MuteRoomTrackRequest{Room: r.remoteRoom, Identity: m.info.identity, TrackSid: info.Sid, Muted: true}
	r.queueAPICall("mute", func(ctx context.Context, api livekit.RoomService) error {
		if mute.answered.Load() != nil {
			return nil
		}
		_, err := api.MutePublishedTrack(ctx, req)
		refusal, _ := errors.AsType[twirp.Error](err)
		if err == nil || refusal != nil && refusal.Code() == twirp.PermissionDenied {
			mute.answered.Store(new(time.Now()))
		}
		return err
	})
}

// forcedTracks returns the tracks that the local room has force-muted. The member must have a session.
func (m *remoteMember) forcedTracks() (all []trackKey) {
	for _, pub := range m.session.Published() {
		for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
			if pub.State(t) == bridge.ForceMuted {
				all = append(all, trackKey{pub.ID, t})
			}
		}
	}
	return all
}

// repeatForcedMutes mutes the force-muted tracks that a participant has unmuted, because LiveKit has no forced mute.
func (r *roster) repeatForcedMutes(m *remoteMember) {
	if r.view.proven[bridge.ParticipantID{}] { // a publication does not name the moderator
		for _, at := range m.forcedTracks() {
			r.muteRemote(m, at.pub, at.track)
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
