package livekit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

// uplink is what the client sends (PROTOCOL.md 9). It announces tracks and offers m-lines; either
// may come first.
type uplink struct {
	t      *seat
	peer   bridge.Peer // nil: nothing was offered yet
	tracks []*track    // in the order in which they were announced
	loose  []line      // m-lines that send, and no track is known for

	watching bool // a look at the demand is due
	firefox  bool
}

// track is one that the client has announced.
type track struct {
	cid  string // what the client calls it
	info *livekit.TrackInfo
	is   bridge.Track
	of   *stream
	mid  string // of its m-line; empty: not offered yet
	rids []string
	told demand
}

// stream is a publication: what one may send of one source, sound and picture.
type stream struct {
	id    bridge.PublicationID
	src   bridge.Source
	live  bool // the room knows it
	held  bool // it is not told of it yet: the other track is about to come
	late  bool // that has taken too long
	ended int  // times that we have ended it and have not been told so yet
}

// pairTime is how long a publication waits for a track that is announced. Clients of some
// dialects have to begin anew when one comes later.
const pairTime = time.Second

// connectTime is how long a client may take until its transport is up (PROTOCOL.md 17).
const connectTime = time.Minute

func (u *uplink) bySID(sid string) *track {
	return u.where(func(x *track) bool { return x.info.Sid == sid })
}

func (u *uplink) where(is func(*track) bool) *track {
	if i := slices.IndexFunc(u.tracks, is); i >= 0 {
		return u.tracks[i]
	}
	return nil
}

// infos are the client's own tracks as it is told of them.
func (u *uplink) infos() (all []*livekit.TrackInfo) {
	for _, x := range u.tracks {
		if x.mid != "" {
			all = append(all, proto.CloneOf(x.info))
		}
	}
	return all
}

// addTrack announces a track. It is answered before anything comes of it.
func (t *seat) addTrack(ctx context.Context, q *livekit.AddTrackRequest) error {
	x, err := t.up.announce(q)
	if err != nil {
		echo := &livekit.AddTrackRequest{Cid: q.GetCid(), Type: q.GetType(), Source: q.GetSource()} // clients match by cid
		return t.refuse(&livekit.RequestResponse{
			Reason: reasonOf(err), Message: bridge.MessageOf(err), Request: &livekit.RequestResponse_AddTrack{AddTrack: echo},
		})
	}
	if x == nil {
		return t.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_QUEUED, Request: &livekit.RequestResponse_AddTrack{AddTrack: q}})
	}
	err = t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackPublished{
		TrackPublished: &livekit.TrackPublishedResponse{Cid: q.GetCid(), Track: proto.CloneOf(x.info)},
	}})
	if err != nil {
		return err
	}
	return t.up.match(ctx)
}

// announce notes a track, if the client may have it; nil: it has that one already.
func (u *uplink) announce(q *livekit.AddTrackRequest) (*track, error) {
	if err := checkTrackSize(q, u.t.s.d.cfg.MaxTrackInfoBytes); err != nil {
		return nil, err
	}
	is, src := bridge.Audio, bridge.Camera
	if q.GetType() == livekit.TrackType_VIDEO {
		is = bridge.Video
	}
	if s := q.GetSource(); s == livekit.TrackSource_SCREEN_SHARE || s == livekit.TrackSource_SCREEN_SHARE_AUDIO {
		src = bridge.Screen
	}
	switch {
	case q.GetType() == livekit.TrackType_DATA || q.GetSid() != "":
		return nil, bridge.Errorf(bridge.NotSupported, "neither data tracks nor backup codecs are taken here")
	case q.GetEncryption() != livekit.Encryption_NONE:
		return nil, bridge.Errorf(bridge.NotSupported, "end-to-end encryption is not possible here: not all dialects know it")
	case !u.t.mayPublish(q.GetSource(), src, is):
		return nil, bridge.Errorf(bridge.Forbidden, "you are not allowed to publish that")
	case len(u.tracks) >= 2*bridge.MaxPublications:
		return nil, bridge.Errorf(bridge.TooMany, "nobody may publish more than %d tracks", 2*bridge.MaxPublications)
	case u.where(func(x *track) bool { return x.cid == q.GetCid() }) != nil:
		return nil, nil
	}
	x := &track{cid: q.GetCid(), is: is, of: u.place(src, is)}
	x.info = &livekit.TrackInfo{
		Sid: trackSID(x.of.id, is), Type: q.GetType(), Name: q.GetName(), Muted: q.GetMuted(), Width: q.GetWidth(), Height: q.GetHeight(),
		Source: q.GetSource(), Layers: q.GetLayers(), Simulcast: len(q.GetLayers()) > 1, DisableRed: q.GetDisableRed(),
		Stream: cmp.Or(q.GetStream(), [...]string{"camera", "screen"}[src]), AudioFeatures: knownFeatures(q.GetAudioFeatures()), MimeType: "audio/opus",
	}
	if is == bridge.Video {
		x.info.MimeType = "video/VP8"
	}
	x.info.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: x.info.MimeType, Cid: q.GetCid(), Layers: q.GetLayers()}}
	u.tracks = append(u.tracks, x)
	u.watchDemand()
	return x, nil
}

// needs is what has to be permitted for a track.
func needs(src bridge.Source, is bridge.Track) bridge.Permissions {
	switch {
	case src == bridge.Screen:
		return bridge.PublishScreen
	case is == bridge.Video:
		return bridge.PublishVideo
	}
	return bridge.PublishAudio
}

// place returns the publication that a track belongs to: the first of its source that has
// none of its kind, or a new one.
func (u *uplink) place(src bridge.Source, is bridge.Track) *stream {
	for _, x := range u.tracks {
		of := x.of
		if of.src == src && u.where(func(o *track) bool { return o.of == of && o.is == is }) == nil {
			return of
		}
	}
	return &stream{id: bridge.NewPublicationID(), src: src}
}

// offered answers an offer of the client's (PROTOCOL.md 5). What it cannot agree on with us, it
// tries anew.
func (t *seat) offered(ctx context.Context, q *livekit.SessionDescription) error {
	t.joinOffer = nil
	answer, err := t.up.answer(ctx, bridge.SDP(q.GetSdp()))
	if err != nil {
		t.s.c.Log.Info("an offer cannot be answered", "err", err)
		return t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	err = t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Answer{Answer: &livekit.SessionDescription{
		Type: "answer", Sdp: string(answer), Id: q.GetId(), MidToTrackId: carried(answer),
	}}})
	if err != nil {
		return err
	}
	if err := t.up.see(ctx, lines(bridge.SDP(q.GetSdp()))); err != nil {
		return err
	}
	if t.s.single {
		return t.down.agreed(bridge.SDP(q.GetSdp()), answer)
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
	return u.peer.Answer(ctx, offer)
}

// connect makes the connection on which the client offers.
func (u *uplink) connect(ctx context.Context) error {
	if u.peer != nil {
		return nil
	}
	o := bridge.PeerOptions{Simulcast: true, Timeout: connectTime, Waits: true}
	if !u.t.s.single {
		o.Codecs = []string{"opus", "VP8"}
	}
	peer, err := u.t.session.Connect(ctx, o)
	if err != nil {
		return err
	}
	if u.peer = peer; u.t.s.single {
		u.t.down.peer = peer
		return u.t.down.reviewAll(ctx)
	}
	return nil
}

// see takes in which m-lines send by now. One that does no longer has ended its track: there
// is no other word for it (PROTOCOL.md 9).
func (u *uplink) see(ctx context.Context, offered []line) error {
	u.loose = slices.DeleteFunc(offered, func(l line) bool { return !l.sends || l.track == "" })
	var ended []*track
	for _, x := range u.tracks {
		i := slices.IndexFunc(u.loose, func(l line) bool { return l.mid == x.mid && (l.track == x.cid || !u.knows(l.track)) })
		switch {
		case x.mid == "":
		case i >= 0:
			rids := u.loose[i].rids
			u.loose = slices.Delete(u.loose, i, i+1)
			if len(rids) > len(x.rids) { // the Go SDK may offer while it still adds layers
				x.rids, x.told.layers = rids, 0
				if err := u.publish(ctx, x.of); err != nil {
					return err
				}
			}
		default:
			ended = append(ended, x)
		}
	}
	for _, x := range ended {
		u.tracks = slices.DeleteFunc(u.tracks, func(o *track) bool { return o == x })
		if err := u.publish(ctx, x.of); err != nil {
			return err
		}
	}
	return u.match(ctx)
}

// knows reports whether the client has announced a track under that name.
func (u *uplink) knows(cid string) bool {
	return u.where(func(x *track) bool { return x.cid == cid }) != nil
}

// match finds the m-lines of tracks: by name, or in Firefox, which may change that, the first
// of their kind.
func (u *uplink) match(ctx context.Context) error {
	for _, exact := range []bool{true, false} {
		for _, x := range u.tracks {
			i := slices.IndexFunc(u.loose, func(l line) bool {
				return l.kind == kinds[x.is] && (l.track == x.cid || !exact && !u.knows(l.track))
			})
			if x.mid != "" || i < 0 {
				continue
			}
			x.mid, x.rids = u.loose[i].mid, u.loose[i].rids
			x.info.Mid = x.mid
			u.loose = slices.Delete(u.loose, i, i+1)
			if err := u.claim(ctx, x.of); err != nil {
				return err
			}
		}
	}
	return nil
}

// claim makes what comes on the m-lines of a publication's tracks its own.
func (u *uplink) claim(ctx context.Context, of *stream) error {
	var mids []string
	for _, x := range u.tracks {
		if x.of == of && x.mid != "" {
			mids = append(mids, x.mid)
		}
	}
	if err := u.peer.Receive(of.id, of.src, mids...); err != nil {
		u.t.s.c.Log.Info("a stream is not taken", "err", err)
		return u.revoke(func(x *track) bool { return x.of == of && x.mid != "" })
	}
	return u.publish(ctx, of)
}

// now is a publication as it is now.
func (u *uplink) now(of *stream) bridge.Publication {
	p := bridge.Publication{ID: of.id, Source: of.src, Audience: u.t.subscribers.audience(of.id)}
	for _, x := range u.tracks {
		if x.of != of || x.mid == "" {
			continue
		}
		state := bridge.Live
		if x.info.Muted {
			state = bridge.Muted
		}
		if x.is == bridge.Audio {
			p.Audio = state
		} else {
			p.Video, p.Layers = state, x.layers()
		}
	}
	return p
}

// publish tells the room of a publication as it is now; without tracks it ends.
func (u *uplink) publish(ctx context.Context, of *stream) error {
	p := u.now(of)
	sends := p.Audio != bridge.Absent || p.Video != bridge.Absent
	var err error
	switch {
	case !sends && !of.live:
	case !of.live && !of.late && u.where(func(x *track) bool { return x.of == of && x.mid == "" }) != nil:
		u.hold(of)
	case sends:
		err = u.t.session.Do(ctx, bridge.Publish{Publication: p})
		of.live = of.live || err == nil
	default:
		of.live = false
		of.ended++
		err = u.t.session.Do(ctx, bridge.Unpublish{ID: of.id})
		_ = u.peer.Drop(of.id) // nothing comes there any more
	}
	if err == nil || bridge.CodeOf(err) == bridge.NotFound || bridge.CodeOf(err) == bridge.Closed {
		return nil
	}
	u.t.s.c.Log.Info("the room does not take a stream", "err", err)
	return u.revoke(func(x *track) bool { return x.of == of && x.mid != "" })
}

// hold tells the room of a publication in a moment, if nothing else does.
func (u *uplink) hold(of *stream) {
	if of.held {
		return
	}
	of.held = true
	u.t.s.c.After(pairTime, func(ctx context.Context) error { return u.release(ctx, of) })
}

// release tells the room of a publication that was held.
func (u *uplink) release(ctx context.Context, of *stream) error {
	if of.live {
		return nil
	}
	of.late = true
	return u.publish(ctx, of)
}

// settle has the client mute what somebody else has muted, or a moderator silenced.
func (u *uplink) settle(pub bridge.Publication, others bool) error {
	for _, x := range u.tracks {
		state := pub.State(x.is)
		muted := state == bridge.ForceMuted || others && state == bridge.Muted
		if x.of.id != pub.ID || x.info.Muted || !muted {
			continue
		}
		x.info.Muted = true
		if err := u.t.muteClient(x.info.Sid); err != nil {
			return err
		}
	}
	return nil
}

// revoke takes tracks away from the client, which would send on.
func (u *uplink) revoke(is func(*track) bool) error {
	for _, x := range slices.Clone(u.tracks) {
		if !is(x) {
			continue
		}
		u.tracks = slices.DeleteFunc(u.tracks, func(o *track) bool { return o == x })
		err := u.t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_TrackUnpublished{
			TrackUnpublished: &livekit.TrackUnpublishedResponse{TrackSid: x.info.Sid},
		}})
		if err != nil {
			return err
		}
	}
	return nil
}

// over takes in that a publication has ended, if that was not the client's wish.
func (u *uplink) over(id bridge.PublicationID) error {
	return u.revoke(func(x *track) bool {
		if x.of.id == id && x.of.ended > 0 {
			x.of.ended--
			return false
		}
		return x.of.id == id && x.mid != ""
	})
}

// mute mutes and unmutes a track. One that a moderator has silenced stays so.
func (t *seat) mute(ctx context.Context, q *livekit.MuteTrackRequest) error {
	x := t.up.bySID(q.GetSid())
	if x == nil {
		return t.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_Mute{Mute: q}})
	}
	x.info.Muted = q.GetMuted()
	if !x.of.live {
		return nil
	}
	err := t.session.Do(ctx, bridge.SetTrack{ID: x.of.id, Track: x.is, Muted: q.GetMuted()})
	if code := bridge.CodeOf(err); err == nil || code == bridge.NotFound || code == bridge.Closed {
		return nil // done, or the track has just ended
	}
	failure := &livekit.RequestResponse{Reason: reasonOf(err), Message: bridge.MessageOf(err), Request: &livekit.RequestResponse_Mute{Mute: q}}
	if err := t.refuse(failure); err != nil || q.GetMuted() {
		return err
	}
	x.info.Muted = true // clients do not act on the refusal
	return t.muteClient(x.info.Sid)
}

func (t *seat) audioTrack(_ context.Context, q *livekit.UpdateLocalAudioTrack) error {
	x := t.up.bySID(q.GetTrackSid())
	if x == nil {
		return t.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_UpdateAudioTrack{UpdateAudioTrack: q}})
	}
	x.info.AudioFeatures = knownFeatures(q.GetFeatures())
	return nil
}

func (t *seat) videoTrack(_ context.Context, q *livekit.UpdateLocalVideoTrack) error {
	x := t.up.bySID(q.GetTrackSid())
	if x == nil {
		return t.refuse(&livekit.RequestResponse{Reason: livekit.RequestResponse_NOT_FOUND, Request: &livekit.RequestResponse_UpdateVideoTrack{UpdateVideoTrack: q}})
	}
	x.info.Width, x.info.Height = q.GetWidth(), q.GetHeight()
	return nil
}
