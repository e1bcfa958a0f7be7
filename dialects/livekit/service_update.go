package livekit

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/internal/moderate"
	"dragoman/dialects/livekit/internal/api"
)

// UpdateParticipant implements livekit.RoomService. It applies the whole request or none of it.
func (s service) UpdateParticipant(ctx context.Context, q *livekit.UpdateParticipantRequest) (out *livekit.ParticipantInfo, err error) {
	err = s.withParticipant(ctx, q.GetRoom(), q.GetIdentity(), func(x *bridge.Session, p bridge.Participant) error {
		c, err := amendment(p, q)
		if err != nil {
			return err
		}
		after, err := c.Preview(p)
		if err != nil {
			return err
		}
		if err := x.Do(ctx, c); err != nil {
			return err
		}
		if c.Hand != nil && !*c.Hand {
			after.Hand = time.Time{}
		} else if c.Hand != nil && after.Hand.IsZero() {
			after.Hand = time.Now()
		}
		out = describe(after, publicationsOf(x.At, p.ID))
		out.Tracks = slices.DeleteFunc(out.Tracks, func(t *livekit.TrackInfo) bool { // the change unpublishes these tracks
			sources := out.GetPermission().GetCanPublishSources()
			return !out.GetPermission().GetCanPublish() || len(sources) > 0 && !slices.Contains(sources, t.GetSource())
		})
		out.Permission.Hidden = p.Kind.Hidden() != changesHidden(p, q.GetPermission())
		out.IsPublisher = len(out.Tracks) > 0
		return nil
	})
	return out, err
}

// amendment translates a request into a room command, or refuses it.
func amendment(p bridge.Participant, q *livekit.UpdateParticipantRequest) (bridge.Amend, error) {
	c := bridge.Amend{Target: p.ID, Name: strings.TrimSpace(q.GetName()), Attrs: toRoomAttrs(q.GetAttributes())}
	if _, set := c.Attrs[bridge.AttrViewers]; set && !api.IsNative(p) {
		return c, bridge.Errorf(bridge.Forbidden, "cannot change the attribute bridge.viewers: the federation sets it")
	}
	if q.GetMetadata() != "" {
		c.Attrs[attrMetadata] = q.GetMetadata()
	}
	if slices.ContainsFunc(handKeys, func(key string) bool { _, set := q.GetAttributes()[key]; return set }) {
		c.Hand = new(len(raisedHandKeys(q.GetAttributes())) > 0)
	}
	if q.GetPermission() == nil {
		return c, nil
	}
	if err := checkPermission(p, q.GetPermission()); err != nil {
		return c, err
	}
	can, g := splitPermission(q.GetPermission())
	c.Add, c.Remove = can, grantable&^can
	if current, known := grantsOf(p); known {
		if g = g&^grantRecorder | current&grantRecorder; changesHidden(p, q.GetPermission()) {
			g |= grantInvertHidden
		}
		c.Attrs[attrGrants] = g.encode()
	}
	return c, nil
}

// changesHidden reports whether a permission hides or reveals a participant. A recorder is always hidden.
func changesHidden(p bridge.Participant, want *livekit.ParticipantPermission) bool {
	return want != nil && want.GetHidden() != p.Kind.Hidden() && p.Kind != bridge.Recorder
}

// checkPermission refuses a permission that cannot take effect for p.
func checkPermission(p bridge.Participant, want *livekit.ParticipantPermission) error {
	can, g := splitPermission(want)
	_, known := grantsOf(p)
	wider := false // whether the room permissions alone would allow a source that is not listed
	for s := livekit.TrackSource_CAMERA; validSource(s); s++ {
		wider = wider || can.Has(sourceNeeds[s]) && !g.allows(s)
	}
	switch {
	case changesHidden(p, want) && (!known || !unmutesItself(p)):
		return twirp.FailedPrecondition.Errorf("cannot change permission.hidden of an encoder or a participant of another dialect: send %t", p.Kind.Hidden())
	case wider && !known:
		return bridge.Errorf(bridge.NotSupported,
			"cannot enforce these sources for forwarded participants or those of other dialects: list screen_share and screen_share_audio together, and omit unknown")
	}
	return nil
}

// sendToSession sends a RoomService request to a participant's session. A session without a
// connection retains only reliable topics.
func sendToSession(ctx context.Context, x *bridge.Session, p bridge.Participant, topic string, q proto.Message) error {
	if p.Away && !isReliable(bridge.Data{Topic: topic}) {
		return bridge.Errorf(bridge.Unavailable, "the participant is reconnecting; try again")
	}
	raw, err := proto.Marshal(q)
	if err != nil {
		return err
	}
	return x.Do(ctx, bridge.Send{To: p.ID, Topic: topic, Data: raw})
}

// MutePublishedTrack implements livekit.RoomService. LiveKit clients, also federated ones, may unmute themselves afterwards.
// Encoders and participants of other dialects stay force-muted until a call lifts the mute, because not all of their clients
// can signal an unmute.
func (s service) MutePublishedTrack(ctx context.Context, q *livekit.MuteRoomTrackRequest) (*livekit.MuteRoomTrackResponse, error) {
	out := &livekit.MuteRoomTrackResponse{}
	return out, s.withParticipant(ctx, q.GetRoom(), q.GetIdentity(), func(x *bridge.Session, p bridge.Participant) error {
		for _, pub := range x.At.Publications {
			for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
				if pub.Owner != p.ID || pub.State(track) == bridge.Absent || api.TrackSID(pub, track) != q.GetTrackSid() {
					continue
				}
				out.Track = api.TrackInfo(pub, track)
				out.Track.Muted = out.Track.Muted || q.GetMuted()
				mute := func(x *bridge.Session) error { return setMuted(ctx, x, p, pub, track, q.GetMuted()) }
				if api.IsNative(p) { // the main room stores only forced mutes
					return s.server.inRoomOf(ctx, x, p.ID, mute)
				}
				if q.GetMuted() && isRemoteDeviceMute(ctx, p, pub) {
					return turnOffDevice(ctx, x, p, track, mute)
				}
				return mute(x)
			}
		}
		return bridge.Errorf(bridge.NotFound, "track is not found")
	})
}

func isRemoteDeviceMute(ctx context.Context, p bridge.Participant, pub bridge.Publication) bool {
	return pub.Source == bridge.Camera && !p.IsRemote() && api.IsFederationCall(ctx)
}

// turnOffDevice avoids a forced mute, which another site's moderator could not lift. It uses force if the room refuses to
// stop a camera.
func turnOffDevice(ctx context.Context, x *bridge.Session, p bridge.Participant, track bridge.Track, force func(*bridge.Session) error) error {
	if track == bridge.Audio {
		return moderate.Mute(ctx, x, p.ID, p.Shows)
	}
	if err := x.Do(ctx, bridge.StopCamera{Target: p.ID}); err != nil {
		return force(x)
	}
	return nil
}

// setMuted mutes a track. The only unmute that it performs is to lift a force-mute of a participant that is no local
// LiveKit client.
func setMuted(ctx context.Context, x *bridge.Session, p bridge.Participant, pub bridge.Publication, track bridge.Track, muted bool) error {
	c := bridge.Mute{Targets: []bridge.ParticipantID{p.ID}, Source: pub.Source, Track: track}
	state, federated := pub.State(track), p.Kind == bridge.Federated
	mutedLocally := state == bridge.Muted && !federated
	switch {
	case muted && state == bridge.ForceMuted, !muted && state == bridge.Live && !unmutesItself(p):
		return nil
	case !muted && (unmutesItself(p) || mutedLocally):
		return twirp.FailedPrecondition.Error("remote unmute is not supported: only the participant can unmute its track")
	case muted && (unmutesItself(p) || federated):
		c.Once, c.Publication = true, pub.ID
		return x.Do(ctx, c)
	}
	c.Force, c.Off = muted, !muted
	return x.Do(ctx, c)
}
