package asn

import (
	"context"
	"errors"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects/asn/rose"
)

// uplink is the peer connection on which a party publishes all its media.
type uplink struct {
	membership *membership
	id         string      // the publish ID
	peer       bridge.Peer // nil after a failure, until the next offer
	streams    map[bridge.Source]*stream
}

// stream is the state of one source on an uplink.
type stream struct {
	pub       bridge.PublicationID
	mids      []string // the m-lines assigned to the source
	audio     bool     // audio was negotiated
	video     bool
	layers    []bridge.Layer
	announced bool // published in the room
}

// sendSettings holds the settings of one published media type, set by the client or by a moderator.
type sendSettings struct {
	off     bool // not enabled
	muted   bool
	revoked bool // a moderator has ended the stream; cleared when the party enables it again
}

func (ms *membership) newUplink(ctx context.Context) error {
	u := &uplink{membership: ms, id: bridge.NewPeerID().String(), streams: map[bridge.Source]*stream{}}
	for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
		u.streams[src] = &stream{pub: bridge.NewPublicationID()}
	}
	if err := u.open(ctx); err != nil {
		return err
	}
	ms.up = u
	return nil
}

// uplinkBitrate is the bitrate limit of an uplink in bit/s, enough for a camera and a screen share.
const uplinkBitrate = 8_000_000

func (u *uplink) open(ctx context.Context) (err error) {
	u.peer, err = u.membership.openPeer(ctx, u, bridge.PeerOptions{Simulcast: true, MaxBitrate: uplinkBitrate, Waits: true, ReceivesEarly: true})
	return err
}

// signalingID implements peerConn.
func (u *uplink) signalingID() string { return u.id }

// publishID returns the ID for a result, or nil if u is nil.
func (u *uplink) publishID() *string {
	if u == nil {
		return nil
	}
	return &u.id
}

// onOffer handles asnSDPOffer, with which the client publishes. An empty answer refuses the offer (PROTOCOL.md
// 11.2).
func (ms *membership) onOffer(ctx context.Context, a *rose.SDPOfferArgument) error {
	u := ms.up
	if u == nil || a.SubscriptionID != u.id {
		return errIgnored
	}
	answer, err := u.acceptOffer(ctx, a)
	if err != nil {
		ms.handler.conn.Refused()
		ms.log().Info("publisher's offer refused", "err", err)
	}
	return ms.handler.sendEvent(rose.OpSDPAnswer, &rose.SDPAnswerArgument{SubscriptionID: u.id, SDP: string(answer)})
}

// acceptOffer negotiates an offer and publishes its tracks. If the room does not accept them, the
// peer connection is closed: it has applied an answer that the client does not get.
func (u *uplink) acceptOffer(ctx context.Context, a *rose.SDPOfferArgument) (bridge.SDP, error) {
	if err := rose.Check(a); err != nil {
		return "", err
	}
	answer, err := u.answerOffer(ctx, bridge.SDP(a.SDP), a.Sections)
	if err != nil {
		return "", err
	}
	if err := u.publish(ctx); err != nil {
		return "", errors.Join(err, u.onStateChange(ctx, bridge.PeerClosed))
	}
	return answer, nil
}

// errNothingToPublish is returned for an offer without a permitted media section.
var errNothingToPublish = errors.New("the offer has no media that the party may publish")

// answerOffer creates the answer to an offer. On failure the uplink is unchanged.
func (u *uplink) answerOffer(ctx context.Context, offer bridge.SDP, declared []rose.MediaSection) (bridge.SDP, error) {
	all := parseSections(offer)
	media := mediaTypesByMid(all, declared)
	claims := map[bridge.Source][]string{}
	for _, s := range all {
		if m, ok := media[s.Mid]; ok && u.membership.capable(m) && u.membership.me.info().Can.Has(permission(m)) {
			src := trackSlotOf(m).source
			claims[src] = append(claims[src], s.Mid)
		}
	}
	if len(claims) == 0 {
		return "", errNothingToPublish
	}
	if u.peer == nil {
		if err := u.open(ctx); err != nil {
			return "", err
		}
	}
	before := map[bridge.Source][]string{}
	for src, s := range u.streams {
		before[src] = s.mids
	}
	err := u.assignMids(claims)
	var answer bridge.SDP
	if err == nil {
		answer, err = u.peer.Answer(ctx, offer)
	}
	if err != nil {
		if undone := u.assignMids(before); undone != nil {
			u.membership.log().Warn("could not restore the m-line assignment after a failed offer", "err", undone)
		}
		return "", err
	}
	u.recordTracks(all, parseSections(answer))
	return answer, nil
}

// assignMids configures in the engine which m-lines carry which source.
func (u *uplink) assignMids(mids map[bridge.Source][]string) error {
	for src, s := range u.streams {
		if slices.Equal(s.mids, mids[src]) {
			continue
		}
		if len(s.mids) > 0 && len(mids[src]) == 0 {
			if err := u.peer.Drop(s.pub); err != nil {
				return err
			}
		} else if err := u.peer.Receive(s.pub, src, mids[src]...); err != nil {
			return err
		}
		s.mids = mids[src]
	}
	return nil
}

// recordTracks records the negotiated tracks. Publications are based on the SDP, because other parties subscribe
// before the first packets arrive.
func (u *uplink) recordTracks(offer, answer []sdpscan.Section) {
	for _, s := range u.streams {
		s.audio, s.video, s.layers = false, false, nil
		for i, a := range answer {
			if !slices.Contains(s.mids, a.Mid) || !a.Receives() {
				continue
			}
			s.audio = s.audio || a.Kind == "audio"
			s.video = s.video || a.Kind == "video"
			if a.Kind == "video" && i < len(offer) {
				s.layers = simulcastLayers(offer[i])
			}
		}
	}
}

// publish updates the party's publications to the negotiated tracks that are enabled and permitted.
func (u *uplink) publish(ctx context.Context) error {
	if u == nil || u.membership.waiting {
		return nil
	}
	for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
		if err := u.publishStream(ctx, src); err != nil {
			return err
		}
	}
	return nil
}

func (u *uplink) publishStream(ctx context.Context, src bridge.Source) error {
	s, ms := u.streams[src], u.membership
	p := bridge.Publication{ID: s.pub, Source: src, Layers: s.layers}
	audio, video := rose.MediaAudio, rose.MediaVideo
	if src == bridge.Screen {
		audio, video = rose.MediaScreen, rose.MediaScreen
	}
	if s.audio {
		p.Audio = ms.wantedState(audio)
	}
	if s.video {
		p.Video = ms.wantedState(video)
	}
	switch {
	case p.Audio != bridge.Absent || p.Video != bridge.Absent:
		s.announced = true
		return ms.session.Do(ctx, bridge.Publish{Publication: p})
	case s.announced:
		s.announced = false
		err := ms.session.Do(ctx, bridge.Unpublish{ID: s.pub})
		if bridge.CodeOf(err) == bridge.NotFound {
			return nil // already unpublished by the room
		}
		return err
	}
	return nil
}

// wantedState returns the state that a media type should have in the room.
func (ms *membership) wantedState(m rose.ConferenceMediaType) bridge.TrackState {
	w := ms.wants[m]
	switch {
	case w.off || w.revoked || !ms.capable(m) || !ms.me.info().Can.Has(permission(m)):
		return bridge.Absent
	case w.muted:
		return bridge.Muted
	}
	return bridge.Live
}

// capable reports whether the party has announced the capability for a media type (PROTOCOL.md 9).
func (ms *membership) capable(m rose.ConferenceMediaType) bool {
	return slices.Contains(ms.self.Capabilities.ClientCapabilities, int64(m))
}

// onPublicationChanged records the room's state of one of the party's streams, which a moderator may have muted.
func (u *uplink) onPublicationChanged(p bridge.Publication) {
	if u == nil || p.ID != u.streams[p.Source].pub {
		return
	}
	for _, m := range mediaTypes() {
		if trackSlotOf(m).source == p.Source && mediaState(p, m) != bridge.Absent {
			w := u.membership.wants[m]
			w.muted = mediaState(p, m) != bridge.Live
			u.membership.wants[m] = w
		}
	}
}

// onUnpublished records that the room has ended one of the party's streams. If the cause was a lost permission,
// onPermissionsChanged runs next.
func (u *uplink) onUnpublished(id bridge.PublicationID) {
	if u == nil {
		return
	}
	for src, s := range u.streams {
		if s.pub != id || !s.announced {
			continue
		}
		s.announced = false
		for _, m := range mediaTypes() {
			if trackSlotOf(m).source == src {
				w := u.membership.wants[m]
				w.revoked = true
				u.membership.wants[m] = w
			}
		}
	}
}

// onStateChange implements peerConn. When the peer connection fails, its streams are unpublished; the client may
// send a new offer.
func (u *uplink) onStateChange(ctx context.Context, state bridge.PeerState) error {
	if state != bridge.PeerFailed && state != bridge.PeerClosed {
		return nil
	}
	u.membership.closePeer(u.peer)
	u.peer = nil
	for _, s := range u.streams {
		s.mids, s.audio, s.video, s.layers = nil, false, false, nil
	}
	return u.publish(ctx)
}

// negotiate implements peerConn. It does nothing, because the client sends the offers.
func (*uplink) negotiate(context.Context) error { return nil }

// close closes the uplink and unpublishes its streams.
func (u *uplink) close(ctx context.Context) error {
	if u == nil {
		return nil
	}
	u.membership.up = nil
	u.membership.closePeer(u.peer)
	for _, s := range u.streams {
		if !s.announced {
			continue
		}
		s.announced = false
		err := u.membership.session.Do(ctx, bridge.Unpublish{ID: s.pub})
		if err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	return nil
}

// onCandidate sends a local ICE candidate, or the end of candidates (PROTOCOL.md 11.2).
func (ms *membership) onCandidate(_ context.Context, e bridge.PeerCandidate) error {
	l := ms.peerConns[e.Peer]
	if l == nil {
		return nil
	}
	id, c := l.signalingID(), e.Candidate
	if c.Text == "" {
		return ms.handler.sendEvent(rose.OpGatheringIceCompleted, &rose.GatheringIceCompletedArgument{SubscriptionID: id})
	}
	return ms.handler.sendEvent(rose.OpTrickleIce, &rose.TrickleIceArgument{SubscriptionID: id, ICECandidate: rose.ConferenceIceCandidate{
		Candidate: trimAttribute(c.Text), SDPMid: c.Mid, SDPMLineIndex: int64(max(0, c.Index)),
	}})
}

// onTrickleIce handles asnTrickleIce. The engine buffers candidates that arrive before the SDP.
func (ms *membership) onTrickleIce(ctx context.Context, a *rose.TrickleIceArgument) error {
	if rose.Check(a) != nil {
		return errIgnored
	}
	c := a.ICECandidate
	return ms.addCandidate(ctx, a.SubscriptionID, bridge.Candidate{Text: c.Candidate, Mid: c.SDPMid, Index: int(c.SDPMLineIndex)})
}

// onGatheringCompleted handles asnGatheringIceCompleted.
func (ms *membership) onGatheringCompleted(ctx context.Context, a *rose.GatheringIceCompletedArgument) error {
	return ms.addCandidate(ctx, a.SubscriptionID, bridge.Candidate{Index: -1})
}

func (ms *membership) addCandidate(ctx context.Context, id string, c bridge.Candidate) error {
	var peer bridge.Peer
	if ms.up != nil && id == ms.up.id {
		peer = ms.up.peer
	} else if d := ms.downs[id]; d != nil {
		peer = d.peer
	}
	if peer == nil {
		return errIgnored
	}
	if err := peer.AddCandidate(ctx, c); err != nil {
		ms.log().Debug("ignoring a remote ICE candidate", "peer", peer.ID(), "err", err)
	}
	return nil
}
