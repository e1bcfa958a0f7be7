package livekit

import (
	"context"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// backup is a second encoding of a track, which the client sends when a subscriber cannot decode the first
// (PROTOCOL.md 9).
type backup struct {
	codec  string // empty: the track has no backup codec
	wanted bool   // the client has been asked for it
	cid    string // empty until it is announced
	mid    string // empty until it is offered
}

// owns reports whether an m-line carries the backup.
func (b backup) owns(l mediaSection) bool { return b.cid != "" && (l.track == b.cid || l.mid == b.mid) }

// declareBackup stores the first usable backup codec of an add_track request. Clients cannot encrypt a backup.
func (t *track) declareBackup(q *livekit.AddTrackRequest) {
	for _, c := range q.GetSimulcastCodecs() {
		name := codecName(t.kind, c.GetCodec())
		if mime := api.MediaTypes[t.kind] + "/" + name; name != "" && mime != t.info.GetMimeType() && !t.pub.id.Encrypted() {
			t.backup.codec = name
			t.info.Codecs = append(t.info.Codecs, &livekit.SimulcastCodecInfo{MimeType: mime, Cid: c.GetCid(), Layers: sortedLayers(c.GetLayers())})
			return
		}
	}
}

// onWanted asks the client for the backup codecs of a publication when a subscriber needs one.
func (ms *membership) onWanted(_ context.Context, e bridge.Wanted) error {
	for _, t := range ms.up.tracks {
		if e.Layer != bridge.BackupLayer || t.pub.id != e.ID || t.backup.codec == "" || t.backup.cid != "" {
			continue
		}
		t.backup.wanted = true
		if err := ms.handler.send(t.backupRequest()); err != nil {
			return err
		}
	}
	return nil
}

// backupRequest returns the message that enables the primary and the backup codec.
func (t *track) backupRequest() *livekit.SignalResponse {
	if t.kind == bridge.Video {
		t.demand.layers = len(t.rids)
		return &livekit.SignalResponse{Message: &livekit.SignalResponse_SubscribedQualityUpdate{SubscribedQualityUpdate: t.qualityUpdate(len(t.rids))}}
	}
	update := &livekit.SubscribedAudioCodecUpdate{TrackSid: t.info.GetSid()}
	for _, name := range []string{codecName(t.kind, t.info.GetMimeType()), t.backup.codec} {
		update.SubscribedAudioCodecs = append(update.SubscribedAudioCodecs, &livekit.SubscribedAudioCodec{Codec: strings.ToLower(name), Enabled: true})
	}
	return &livekit.SignalResponse{Message: &livekit.SignalResponse_SubscribedAudioCodecUpdate{SubscribedAudioCodecUpdate: update}}
}

// subscribedCodec returns the dynacast state of a video backup that is wanted: all its layers are enabled.
func (b backup) subscribedCodec() *livekit.SubscribedCodec {
	c := &livekit.SubscribedCodec{Codec: strings.ToLower(b.codec)}
	for q := range ridsByQuality {
		c.Qualities = append(c.Qualities, &livekit.SubscribedQuality{Quality: livekit.VideoQuality(q), Enabled: true})
	}
	return c
}

// announceBackup handles an add_track request that names the sid of a published track.
func (u *uplink) announceBackup(q *livekit.AddTrackRequest) error {
	t := u.bySID(q.GetSid())
	if err := checkTrackSize(q, int(u.membership.handler.server.cfg.MaxTrackInfoBytes)); err != nil {
		return u.refuseTrack(q, err)
	}
	switch {
	case t == nil:
		return u.refuseTrack(q, errTrackSID())
	case t.backup.codec == "" || codecName(t.kind, requestedCodec(q)) != t.backup.codec:
		return u.refuseTrack(q, bridge.Errorf(bridge.NotSupported, "the track was not published with this backup codec"))
	}
	if t.backup.cid = q.GetSimulcastCodecs()[0].GetCid(); t.backup.cid == "" { // on Android, only this cid is the m-line's
		t.backup.cid = q.GetCid()
	}
	t.info.Codecs[1].Cid = t.backup.cid
	u.matchBackups()
	return u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackPublished{
		TrackPublished: &livekit.TrackPublishedResponse{Cid: q.GetCid(), Track: proto.CloneOf(t.info)},
	}})
}

// matchBackups takes the m-lines of announced backups out of the unmatched ones, and receives those that are new. A
// backup whose track id has changed takes an m-line of its kind that no announced track waits for.
func (u *uplink) matchBackups() {
	for _, t := range u.tracks {
		i := slices.IndexFunc(u.unmatched, t.backup.owns)
		if i < 0 && t.backup.cid != "" && t.backup.mid == "" && u.findTrack(func(o *track) bool { return o.mid == "" && o.kind == t.kind }) == nil {
			i = slices.IndexFunc(u.unmatched, func(l mediaSection) bool { return l.kind == api.MediaTypes[t.kind] })
		}
		if i < 0 {
			continue
		}
		mid := u.unmatched[i].mid
		if u.unmatched = slices.Delete(u.unmatched, i, i+1); mid != t.backup.mid {
			t.backup.mid = mid
			u.receiveBackups(t.pub)
		}
	}
}

// receiveBackups routes the m-lines of a publication's backups to the engine.
func (u *uplink) receiveBackups(of *publication) {
	var mids []string
	for _, t := range u.tracks {
		if t.pub == of && t.backup.mid != "" {
			mids = append(mids, t.backup.mid)
		}
	}
	if len(mids) == 0 {
		_ = u.peer.Drop(of.id.Backup()) // fails only if it was not received
	} else if err := u.peer.Receive(of.id.Backup(), of.src, mids...); err != nil {
		u.log().Info("could not receive the client's backup codec", "err", err)
	}
}
