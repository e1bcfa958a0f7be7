package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// onAddTrack handles the announcement of a track (PROTOCOL.md 9). The response is sent before the track is
// published.
func (ms *membership) onAddTrack(ctx context.Context, q *livekit.AddTrackRequest) error {
	u := &ms.up
	if q.GetSid() != "" {
		return u.announceBackup(q)
	}
	if err := u.checkAddTrack(q); err != nil {
		return u.refuseTrack(q, err)
	}
	ms.session.ExpectNewTrack()
	if err := u.endReplaced(ctx, q.GetCid()); err != nil {
		return err
	}
	if u.hasCID(q.GetCid()) {
		u.queued = slices.DeleteFunc(u.queued, func(o *livekit.AddTrackRequest) bool { return o.GetCid() == q.GetCid() })
		u.queued = append(u.queued, q)
		return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: &livekit.RequestResponse{
			Reason: livekit.RequestResponse_QUEUED, Request: &livekit.RequestResponse_AddTrack{AddTrack: q},
		}}})
	}
	if err := u.announce(q); err != nil {
		return err
	}
	return u.matchTracks(ctx)
}

// placeOf returns the source and kind that a track has in the room model.
func placeOf(q *livekit.AddTrackRequest) (src bridge.Source, kind bridge.Track) {
	if q.GetType() == livekit.TrackType_VIDEO {
		kind = bridge.Video
	}
	if s := q.GetSource(); s == livekit.TrackSource_SCREEN_SHARE || s == livekit.TrackSource_SCREEN_SHARE_AUDIO {
		src = bridge.Screen
	}
	return src, kind
}

// checkAddTrack returns the reason why a track cannot be published, or nil.
func (u *uplink) checkAddTrack(q *livekit.AddTrackRequest) error {
	if err := checkTrackSize(q, int(u.membership.handler.server.cfg.MaxTrackInfoBytes)); err != nil {
		return err
	}
	src, kind := placeOf(q)
	switch {
	case q.GetType() != livekit.TrackType_AUDIO && q.GetType() != livekit.TrackType_VIDEO:
		return bridge.Errorf(bridge.NotSupported, "a track's type must be audio or video")
	case !u.membership.mayPublish(q.GetSource(), src, kind):
		return bridge.Errorf(bridge.Forbidden, "you do not have permission to publish this track source")
	case q.GetEncryption() != livekit.Encryption_NONE && !u.membership.self.Shows.Has(bridge.ShowsEncrypted):
		return bridge.Errorf(bridge.Forbidden, "a recorder or a federated server may not publish an encrypted track")
	case len(u.tracks) >= 2*bridge.MaxPublications && !u.hasCID(q.GetCid()):
		return bridge.Errorf(bridge.TooMany, "a participant may publish at most %d tracks", 2*bridge.MaxPublications)
	}
	return checkCodec(kind, requestedCodec(q))
}

// refuseTrack responds to an add_track request that is refused. Clients match the response by its cid.
func (u *uplink) refuseTrack(q *livekit.AddTrackRequest, err error) error {
	u.log().Info("track refused", "source", q.GetSource(), "err", err)
	echo := &livekit.AddTrackRequest{Cid: q.GetCid(), Type: q.GetType(), Source: q.GetSource()}
	return u.membership.handler.refuse(&livekit.RequestResponse{
		Reason: api.ReasonOf(err), Message: bridge.MessageOf(err), Request: &livekit.RequestResponse_AddTrack{AddTrack: echo},
	})
}

// endReplaced ends the track that a new announcement of cid replaces: one with that cid that was never offered, or
// one whose m-line the client has already given to the new track.
func (u *uplink) endReplaced(ctx context.Context, cid string) error {
	old := u.findTrack(func(t *track) bool {
		isPredecessor := t.successor != nil && t.successor.track == cid
		return t.mid == "" && t.cid == cid || isPredecessor
	})
	if old == nil {
		return nil
	}
	if old.successor != nil {
		u.unmatched = append(u.unmatched, *old.successor)
	}
	return u.endTrack(ctx, old)
}

// serveQueued announces the tracks that have waited for an earlier track with the same cid to end.
func (u *uplink) serveQueued(ctx context.Context) error {
	waiting := u.queued
	u.queued = nil
	for _, q := range waiting {
		if err := u.endReplaced(ctx, q.GetCid()); err != nil {
			return err
		}
		if u.hasCID(q.GetCid()) {
			u.queued = append(u.queued, q)
		} else if err := u.membership.onAddTrack(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

// codecTime is how long the response to add_track waits for the offer that names the track's codec.
const codecTime = time.Second

// announce stores a valid track and confirms it. The Go SDK cannot change a video track's codec and may name it only
// in the offer, which it sends without waiting. The response then waits for that offer, so that it can be a refusal.
func (u *uplink) announce(q *livekit.AddTrackRequest) error {
	src, kind := placeOf(q)
	t := &track{cid: q.GetCid(), kind: kind, pub: u.publicationFor(src, kind, q.GetEncryption() != livekit.Encryption_NONE)}
	t.serial = t.pub.announced[kind]
	t.pub.announced[kind]++
	sid := api.TrackSID(bridge.Publication{ID: t.pub.id, AudioSerial: t.serial, VideoSerial: t.serial}, kind)
	t.info = announcedInfo(q, sid, u.mimeFor(kind, requestedCodec(q)))
	t.requested = codecName(kind, requestedCodec(q))
	t.reserved = q.GetMuted() && u.membership.handler.javaScript
	t.declareBackup(q)
	u.tracks = append(u.tracks, t)
	u.watchDemand()
	t.codecInOffer = u.membership.handler.isGoSDK() && requestedCodec(q) == ""
	if t.unconfirmed = true; !t.codecInOffer || kind == bridge.Audio {
		return u.confirm(t)
	}
	u.conn().After(codecTime, func(context.Context) error { return u.confirm(t) })
	return nil
}

// confirm sends track_published, unless it was already sent or the track has ended.
func (u *uplink) confirm(t *track) error {
	if !t.unconfirmed || !slices.Contains(u.tracks, t) {
		return nil
	}
	t.unconfirmed = false
	return u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackPublished{
		TrackPublished: &livekit.TrackPublishedResponse{Cid: t.cid, Track: proto.CloneOf(t.info)},
	}})
}

// nextTrackTime is how long a client may take to announce its next track after a delayed track_published.
const nextTrackTime = 50 * time.Millisecond

// adoptSection assigns an m-line to a track, and publishes the track.
func (u *uplink) adoptSection(ctx context.Context, t *track, l mediaSection) error {
	if t.codecInOffer {
		if err := checkCodec(t.kind, l.codec); err != nil {
			if err := u.refuseTrack(&livekit.AddTrackRequest{Cid: t.cid, Type: t.info.GetType(), Source: t.info.GetSource()}, err); err != nil {
				return err
			}
			return u.endTrack(ctx, t)
		}
		api.SetMime(t.info, u.mimeFor(t.kind, l.codec))
	}
	t.mid, t.rids, t.sdpTrack, t.ssrc = l.mid, l.rids, l.track, l.ssrc
	t.info.Mid, t.info.Codecs[0].Mid = l.mid, l.mid
	if !t.unconfirmed {
		return u.receiveAndPublish(ctx, t.pub)
	}
	if err := u.confirm(t); err != nil {
		return err
	}
	if err := u.receive(t.pub); err != nil {
		return err
	}
	u.conn().After(nextTrackTime, func(ctx context.Context) error { return u.publish(ctx, t.pub) })
	return nil
}

// trackPermission returns the permission that is required to publish a track.
func trackPermission(src bridge.Source, is bridge.Track) bridge.Permissions {
	switch {
	case src == bridge.Screen:
		return bridge.PublishScreen
	case is == bridge.Video:
		return bridge.PublishVideo
	}
	return bridge.PublishAudio
}

// publicationFor returns the publication for a new track: the first one with the same source and encryption that
// lacks a track of this kind, or a new one.
func (u *uplink) publicationFor(src bridge.Source, is bridge.Track, encrypted bool) *publication {
	for _, t := range u.tracks {
		of := t.pub
		if of.src == src && of.id.Encrypted() == encrypted && u.findTrack(func(o *track) bool { return o.pub == of && o.kind == is }) == nil {
			return of
		}
	}
	if encrypted {
		return &publication{id: bridge.NewEncryptedPublicationID(), src: src}
	}
	return &publication{id: bridge.NewPublicationID(), src: src}
}

// isGoSDK reports whether the client is built on server-sdk-go.
func (p *connectParams) isGoSDK() bool {
	return p.initialRequest.GetClientInfo().GetSdk() == livekit.ClientInfo_GO
}
