package livekit

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// uplink manages the tracks that the client publishes (PROTOCOL.md 9). The client announces each track with
// add_track and offers an m-line for it, in either order.
type uplink struct {
	membership *membership
	peer       bridge.Peer    // nil until the first offer or candidate
	tracks     []*track       // in order of announcement
	unmatched  []mediaSection // sending m-lines that match no announced track yet

	queued  []*livekit.AddTrackRequest // wait for the track with the same cid to end; at most one per track
	revoked []string                   // sids of the latest tracks that the server has ended

	screenStopped bool // by a moderator, and the client still offers it

	watching bool // a demand check is scheduled
	firefox  bool
}

func (u *uplink) conn() *dialects.Conn { return u.membership.handler.conn }

func (u *uplink) log() *slog.Logger { return u.membership.handler.conn.Log }

// track is a track that the client has announced.
type track struct {
	cid    string // the client's id for the track
	info   *livekit.TrackInfo
	kind   bridge.Track
	pub    *publication
	serial uint32 // see bridge.Publication.Serial
	mid    string // empty until the track is offered
	rids   []string
	demand demand

	requested string // the codec that add_track has named; may be empty
	backup    backup

	sdpTrack, ssrc string        // of the m-line when it was assigned
	successor      *mediaSection // the m-line in the last offer, if it has another track id or SSRC by now
	codecInOffer   bool          // the first codec of the m-line is the one that the client sends
	unconfirmed    bool          // track_published has not been sent yet
	muteAsked      bool          // the client was asked to mute the track, and has sent no mute request since
	reserved       bool          // announced as muted; livekit-client may unmute it before it has registered the track
	echoDue        time.Time     // see echoTime
}

// publication groups the audio and video track of one source.
type publication struct {
	id    bridge.PublicationID
	src   bridge.Source
	live  bool // published in the room
	held  bool // waiting for the other announced track before publishing
	late  bool // that wait has timed out
	ended int  // number of own Unpublish commands whose event has not arrived yet

	announced [2]uint32 // number of tracks so far, by bridge.Track
}

// pairTime is how long a publication waits for its second announced track. Clients of some dialects must reconnect
// if a track is added later.
const pairTime = time.Second

// connectTime is how long a client may take to establish its transport (PROTOCOL.md 17).
const connectTime = time.Minute

// lastRequestsTime is how long requests are still handled after a failed offer. An offer also fails if the client has
// closed its peer connection meanwhile. The request that explains this, such as a leave, follows the offer.
const lastRequestsTime = 100 * time.Millisecond

func (u *uplink) bySID(sid string) *track {
	return u.findTrack(func(t *track) bool { return t.info.Sid == sid })
}

func (u *uplink) findTrack(is func(*track) bool) *track {
	if i := slices.IndexFunc(u.tracks, is); i >= 0 {
		return u.tracks[i]
	}
	return nil
}

// trackInfos returns copies of the TrackInfo of the client's offered tracks.
func (u *uplink) trackInfos() (all []*livekit.TrackInfo) {
	for _, t := range u.tracks {
		if t.mid != "" {
			all = append(all, proto.CloneOf(t.info))
		}
	}
	return all
}

// onOffer answers the client's offer (PROTOCOL.md 5). If the negotiation fails, the client is asked to reconnect.
func (ms *membership) onOffer(ctx context.Context, q *livekit.SessionDescription) error {
	ms.joinOffer = nil
	answer, err := ms.up.answer(ctx, bridge.SDP(q.GetSdp()))
	if err != nil {
		ms.log().Info("could not answer the client's offer; asking the client to reconnect", "err", err)
		ms.handler.ended = true // the session cannot be resumed
		ms.handler.conn.After(lastRequestsTime, func(context.Context) error {
			return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		})
		return nil
	}
	err = ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Answer{Answer: &livekit.SessionDescription{
		Type: "answer", Sdp: string(answer), Id: q.GetId(), MidToTrackId: tracksByMid(answer),
	}}})
	if err != nil {
		return err
	}
	if err := ms.up.applyOffer(ctx, mediaSections(bridge.SDP(q.GetSdp()))); err != nil {
		return err
	}
	if ms.handler.single {
		return ms.down.onAnswerSent(ctx, bridge.SDP(q.GetSdp()), answer)
	}
	return nil
}

func (u *uplink) answer(ctx context.Context, offer bridge.SDP) (bridge.SDP, error) {
	ctx, cancel := context.WithTimeout(ctx, negotiateTime)
	defer cancel()
	if err := u.connect(ctx); err != nil {
		return "", err
	}
	u.firefox = fromFirefox(offer)
	if err := u.peer.TuneAudio(u.audioOptions(offer)); err != nil {
		return "", err
	}
	answer, err := u.peer.Answer(ctx, offer)
	return u.preferAnnouncedCodecs(offer, answer), err
}

// connect creates the peer connection on which the client offers.
func (u *uplink) connect(ctx context.Context) error {
	if u.peer != nil {
		return nil
	}
	peer, err := u.membership.session.Connect(ctx, bridge.PeerOptions{
		Simulcast: true, Timeout: connectTime, Waits: true, MaxTracks: u.membership.handler.server.cfg.MaxTracks,
		SendBuffer: u.membership.handler.server.cfg.sendBuffer(),
	})
	if err != nil {
		return err
	}
	if u.peer = peer; u.membership.handler.single {
		u.membership.down.peer = peer
		return u.membership.down.reconcileAll(ctx)
	}
	return nil
}

// applyOffer updates the tracks from an offer's m-lines. An m-line that no longer sends ends its track; the
// protocol has no unpublish request (PROTOCOL.md 9).
func (u *uplink) applyOffer(ctx context.Context, offered []mediaSection) error {
	u.unmatched = slices.DeleteFunc(offered, func(l mediaSection) bool { return !l.sends || l.track == "" })
	var ended []*track
	for _, t := range u.tracks {
		i := slices.IndexFunc(u.unmatched, func(l mediaSection) bool { return l.mid == t.mid && (l.track == t.cid || !u.hasCID(l.track)) })
		switch {
		case t.mid == "":
		case i >= 0:
			l := u.unmatched[i]
			if t.successor = nil; l.track != t.sdpTrack || l.ssrc != t.ssrc {
				t.successor = &l
			}
			u.unmatched = slices.Delete(u.unmatched, i, i+1)
			if len(l.rids) > len(t.rids) { // the Go SDK may offer while it is still adding layers
				t.rids, t.demand.layers = l.rids, 0
				if err := u.publish(ctx, t.pub); err != nil {
					return err
				}
			}
		default:
			ended = append(ended, t)
		}
	}
	for _, t := range ended {
		if err := u.endTrack(ctx, t); err != nil {
			return err
		}
	}
	u.matchBackups()
	u.confirmStop(ctx)
	if err := u.serveQueued(ctx); err != nil {
		return err
	}
	return u.matchTracks(ctx)
}

// endTrack removes a track that the client no longer sends.
func (u *uplink) endTrack(ctx context.Context, t *track) error {
	u.removeTrack(t)
	return u.publish(ctx, t.pub)
}

// removeTrack deletes a track with its backup. It frees their m-lines, which the client may reuse for any other track.
func (u *uplink) removeTrack(t *track) {
	u.tracks = slices.DeleteFunc(u.tracks, func(o *track) bool { return o == t })
	if t.backup.mid != "" {
		u.receiveBackups(t.pub)
	}
	switch mids := u.midsOf(t.pub); {
	case t.mid == "":
	case len(mids) == 0:
		_ = u.peer.Drop(t.pub.id) // fails only if it was not received
	default:
		_ = u.peer.Receive(t.pub.id, t.pub.src, mids...) // if the permission has ended, the other track ends too
	}
}

func (u *uplink) midsOf(of *publication) (mids []string) {
	for _, t := range u.tracks {
		if t.pub == of && t.mid != "" {
			mids = append(mids, t.mid)
		}
	}
	return mids
}

// hasCID reports whether the client has announced a track with that cid.
func (u *uplink) hasCID(cid string) bool {
	return u.findTrack(func(t *track) bool { return t.cid == cid }) != nil
}

// matchTracks assigns m-lines to the announced tracks by cid. Firefox may change a track's id, so a remaining
// track takes the first unmatched m-line of its kind.
func (u *uplink) matchTracks(ctx context.Context) error {
	for _, exact := range []bool{true, false} {
		for _, t := range slices.Clone(u.tracks) {
			i := slices.IndexFunc(u.unmatched, func(l mediaSection) bool {
				isFallback := !exact && !u.hasCID(l.track)
				return l.kind == api.MediaTypes[t.kind] && (l.track == t.cid || isFallback)
			})
			if t.mid != "" || i < 0 {
				continue
			}
			l := u.unmatched[i]
			u.unmatched = slices.Delete(u.unmatched, i, i+1)
			if err := u.adoptSection(ctx, t, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// receiveAndPublish routes the m-lines of a publication's tracks into the publication, and publishes it.
func (u *uplink) receiveAndPublish(ctx context.Context, of *publication) error {
	if err := u.receive(of); err != nil {
		return err
	}
	return u.publish(ctx, of)
}

// receive routes the m-lines of a publication's tracks into the publication, or revokes the tracks.
func (u *uplink) receive(of *publication) error {
	if err := u.peer.Receive(of.id, of.src, u.midsOf(of)...); err != nil {
		u.log().Info("could not receive the client's track; unpublishing it", "err", err)
		return u.revoke(func(x *track) bool { return x.pub == of && x.mid != "" })
	}
	return nil
}

// currentState returns a publication's current state in the room model's form.
func (u *uplink) currentState(of *publication) bridge.Publication {
	p := bridge.Publication{ID: of.id, Source: of.src}
	for _, t := range u.tracks {
		if t.pub != of || t.mid == "" {
			continue
		}
		state := bridge.Live
		if t.info.Muted {
			state = bridge.Muted
		}
		name := t.info.GetName()
		if len(name) > bridge.MaxName {
			name = ""
		}
		if t.kind == bridge.Audio {
			p.Audio, p.AudioName, p.AudioDescription = state, name, t.description()
			p.AudioBackup, p.AudioCodec, p.AudioSerial = t.backup.codec, t.declaredStereo(), t.serial
		} else {
			p.Video, p.VideoName, p.VideoDescription, p.Layers = state, name, t.description(), t.layers()
			p.VideoBackup, p.VideoSerial = t.backup.codec, t.serial
		}
	}
	p.Audience = u.membership.subscribers.audience(p)
	return p
}

// publish sends a publication's current state to the room. A publication without tracks is unpublished.
func (u *uplink) publish(ctx context.Context, of *publication) error {
	p := u.currentState(of)
	sends := p.Audio != bridge.Absent || p.Video != bridge.Absent
	var err error
	switch {
	case !sends && !of.live:
	case !of.live && !of.late && u.findTrack(func(t *track) bool { return t.pub == of && t.mid == "" }) != nil:
		u.delayPublish(of)
	case sends:
		err = u.membership.session.Do(ctx, bridge.Publish{Publication: p})
		of.live = of.live || err == nil
	default:
		of.live = false
		of.ended++
		err = u.membership.session.Do(ctx, bridge.Unpublish{ID: of.id})
	}
	if err == nil || bridge.CodeOf(err) == bridge.NotFound || bridge.CodeOf(err) == bridge.Closed {
		return nil
	}
	u.log().Info("the room refused the client's publication; unpublishing its tracks", "err", err)
	return u.revoke(func(x *track) bool { return x.pub == of && x.mid != "" })
}

// delayPublish publishes after pairTime, unless the second track arrives first.
func (u *uplink) delayPublish(of *publication) {
	if of.held {
		return
	}
	of.held = true
	u.conn().After(pairTime, func(ctx context.Context) error { return u.publishDelayed(ctx, of) })
}

// publishDelayed publishes a delayed publication, if it is not yet live.
func (u *uplink) publishDelayed(ctx context.Context, of *publication) error {
	if of.live {
		return nil
	}
	of.late = true
	return u.publish(ctx, of)
}

// syncMute makes the client mute the tracks that another participant has muted or force-muted.
func (u *uplink) syncMute(pub bridge.Publication, others bool) error {
	for _, t := range u.tracks {
		if t.adoptMute(pub, others) {
			if err := u.muteClient(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// adoptMute mutes the track if the room has done so, and reports whether that is a change.
func (t *track) adoptMute(pub bridge.Publication, others bool) bool {
	state := pub.State(t.kind)
	muted := state == bridge.ForceMuted || others && state == bridge.Muted
	sameTrack := t.pub.id == pub.ID && t.serial == pub.Serial(t.kind)
	if !sameTrack || t.info.Muted || !muted {
		return false
	}
	t.info.Muted = true
	return true
}

func (u *uplink) muteClient(t *track) error {
	t.muteAsked = true
	return u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Mute{Mute: &livekit.MuteTrackRequest{Sid: t.info.Sid, Muted: true}}})
}

// revoke removes the matching tracks and sends track_unpublished, without which the client would keep sending.
func (u *uplink) revoke(is func(*track) bool) error {
	for _, t := range slices.Clone(u.tracks) {
		if !is(t) {
			continue
		}
		u.removeTrack(t)
		u.repeatStop(t)
		u.revoked = append(u.revoked[max(0, len(u.revoked)-2*bridge.MaxPublications):], t.info.Sid)
		if err := u.sendUnpublished(t.info.Sid); err != nil {
			return err
		}
	}
	return nil
}

func (u *uplink) sendUnpublished(sid string) error {
	return u.membership.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackUnpublished{
		TrackUnpublished: &livekit.TrackUnpublishedResponse{TrackSid: sid},
	}})
}

// onUnpublished revokes the tracks of an ended publication, unless the client ended it itself.
func (u *uplink) onUnpublished(id bridge.PublicationID) error {
	return u.revoke(func(t *track) bool {
		if t.pub.id == id && t.pub.ended > 0 {
			t.pub.ended--
			return false
		}
		return t.pub.id == id && t.mid != ""
	})
}

// onMute mutes or unmutes a track. A force-muted track stays muted.
func (ms *membership) onMute(ctx context.Context, q *livekit.MuteTrackRequest) error {
	t := ms.up.bySID(q.GetSid())
	if t == nil {
		return ms.handler.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_Mute{Mute: q}})
	}
	if q.GetMuted() {
		ms.session.ConfirmOff(ctx, bridge.DeviceOf(t.pub.src, t.kind))
	} else if t.awaitsEcho() {
		return ms.up.muteClient(t)
	}
	// SDKs repeat an unmute after an outdated participant update. It would undo a moderator's mute that is still in the outbox.
	if !q.GetMuted() && !t.info.Muted && !t.muteAsked {
		return nil
	}
	reserved := t.reserved
	t.info.Muted, t.muteAsked, t.reserved = q.GetMuted(), false, false
	if !t.pub.live {
		return nil
	}
	err := ms.session.Do(ctx, bridge.SetTrack{ID: t.pub.id, Track: t.kind, Muted: q.GetMuted()})
	if code := bridge.CodeOf(err); err == nil || code == bridge.NotFound || code == bridge.Closed {
		return nil // done, or the track has just ended
	}
	failure := &livekit.RequestResponse{Reason: api.ReasonOf(err), Message: bridge.MessageOf(err), Request: &livekit.RequestResponse_Mute{Mute: q}}
	if err := ms.handler.refuse(failure); err != nil || q.GetMuted() {
		return err
	}
	t.info.Muted = true // clients do not act on the refusal
	if reserved {
		ms.up.scheduleSecondMute(t)
	}
	return ms.up.muteClient(t)
}

func (ms *membership) onUpdateAudioTrack(ctx context.Context, q *livekit.UpdateLocalAudioTrack) error {
	t := ms.up.bySID(q.GetTrackSid())
	if t == nil {
		return ms.handler.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_UpdateAudioTrack{UpdateAudioTrack: q}})
	}
	t.info.AudioFeatures = knownFeatures(q.GetFeatures())
	t.info.Stereo = slices.Contains(q.GetFeatures(), livekit.AudioTrackFeature_TF_STEREO)     //nolint:staticcheck // old clients read it
	t.info.DisableDtx = slices.Contains(q.GetFeatures(), livekit.AudioTrackFeature_TF_NO_DTX) //nolint:staticcheck // old clients read it
	return ms.up.publish(ctx, t.pub)
}

func (ms *membership) onUpdateVideoTrack(ctx context.Context, q *livekit.UpdateLocalVideoTrack) error {
	t := ms.up.bySID(q.GetTrackSid())
	if t == nil {
		return ms.handler.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_UpdateVideoTrack{UpdateVideoTrack: q}})
	}
	t.info.Width, t.info.Height = q.GetWidth(), q.GetHeight()
	return ms.up.publish(ctx, t.pub)
}
