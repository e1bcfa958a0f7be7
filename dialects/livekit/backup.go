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
func (x *track) declareBackup(q *livekit.AddTrackRequest) {
	for _, c := range q.GetSimulcastCodecs() {
		name := codecName(x.kind, c.GetCodec())
		if mime := api.MediaTypes[x.kind] + "/" + name; name != "" && mime != x.info.GetMimeType() && !x.pub.id.Encrypted() {
			x.backup.codec = name
			x.info.Codecs = append(x.info.Codecs, &livekit.SimulcastCodecInfo{MimeType: mime, Cid: c.GetCid(), Layers: sortedLayers(c.GetLayers())})
			return
		}
	}
}

// onWanted asks the client for the backup codecs of a publication when a subscriber needs one.
func (t *membership) onWanted(_ context.Context, e bridge.Wanted) error {
	for _, x := range t.up.tracks {
		if e.Layer != bridge.BackupLayer || x.pub.id != e.ID || x.backup.codec == "" || x.backup.cid != "" {
			continue
		}
		x.backup.wanted = true
		if err := t.s.send(x.backupRequest()); err != nil {
			return err
		}
	}
	return nil
}

// backupRequest returns the message that enables the primary and the backup codec.
func (x *track) backupRequest() *livekit.SignalResponse {
	if x.kind == bridge.Video {
		x.demand.layers = len(x.rids)
		return &livekit.SignalResponse{Message: &livekit.SignalResponse_SubscribedQualityUpdate{SubscribedQualityUpdate: x.qualityUpdate(len(x.rids))}}
	}
	update := &livekit.SubscribedAudioCodecUpdate{TrackSid: x.info.GetSid()}
	for _, name := range []string{codecName(x.kind, x.info.GetMimeType()), x.backup.codec} {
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
	x := u.bySID(q.GetSid())
	if err := checkTrackSize(q, int(u.t.s.d.cfg.MaxTrackInfoBytes)); err != nil {
		return u.refuseTrack(q, err)
	}
	switch {
	case x == nil:
		return u.refuseTrack(q, errTrackSID())
	case x.backup.codec == "" || codecName(x.kind, requestedCodec(q)) != x.backup.codec:
		return u.refuseTrack(q, bridge.Errorf(bridge.NotSupported, "the track was not published with this backup codec"))
	}
	if x.backup.cid = q.GetSimulcastCodecs()[0].GetCid(); x.backup.cid == "" { // on Android, only this cid is the m-line's
		x.backup.cid = q.GetCid()
	}
	x.info.Codecs[1].Cid = x.backup.cid
	u.matchBackups()
	return u.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackPublished{
		TrackPublished: &livekit.TrackPublishedResponse{Cid: q.GetCid(), Track: proto.CloneOf(x.info)},
	}})
}

// matchBackups takes the m-lines of announced backups out of the unmatched ones, and receives those that are new. A
// backup whose track id has changed takes an m-line of its kind that no announced track waits for.
func (u *uplink) matchBackups() {
	for _, x := range u.tracks {
		i := slices.IndexFunc(u.unmatched, x.backup.owns)
		if i < 0 && x.backup.cid != "" && x.backup.mid == "" && u.findTrack(func(o *track) bool { return o.mid == "" && o.kind == x.kind }) == nil {
			i = slices.IndexFunc(u.unmatched, func(l mediaSection) bool { return l.kind == api.MediaTypes[x.kind] })
		}
		if i < 0 {
			continue
		}
		mid := u.unmatched[i].mid
		if u.unmatched = slices.Delete(u.unmatched, i, i+1); mid != x.backup.mid {
			x.backup.mid = mid
			u.receiveBackups(x.pub)
		}
	}
}

// receiveBackups routes the m-lines of a publication's backups to the engine.
func (u *uplink) receiveBackups(of *publication) {
	var mids []string
	for _, x := range u.tracks {
		if x.pub == of && x.backup.mid != "" {
			mids = append(mids, x.backup.mid)
		}
	}
	if len(mids) == 0 {
		_ = u.peer.Drop(of.id.Backup()) // fails only if it was not received
	} else if err := u.peer.Receive(of.id.Backup(), of.src, mids...); err != nil {
		u.t.s.c.Log.Info("could not receive the client's backup codec", "err", err)
	}
}

// removeTrack deletes a track with its backup.
func (u *uplink) removeTrack(x *track) {
	u.tracks = slices.DeleteFunc(u.tracks, func(o *track) bool { return o == x })
	if x.backup.mid != "" {
		u.receiveBackups(x.pub)
	}
}
