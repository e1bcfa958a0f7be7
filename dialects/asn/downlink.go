package asn

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
	"dragoman/dialects/asn/rose"
)

// downlink is a subscription: one peer connection that carries the media of one publisher.
//
// An m-line keeps the media type that it was negotiated for. If the client drops that media type, the m-line
// becomes inactive and is not reused.
type downlink struct {
	membership *membership
	id         string
	publisher  bridge.ParticipantID
	peer       bridge.Peer
	requested  map[rose.ConferenceMediaType]*receiveSettings
	sent       map[bridge.Source]sentTracks
	mids       map[string]rose.ConferenceMediaType

	offering bool // an offer awaits its answer
	dirty    bool // another offer is needed
	last     *rose.SDPOfferArgument
}

func (d *downlink) log() *slog.Logger { return d.membership.handler.conn.Log }

// receiveSettings holds the client's settings for one subscribed media type.
type receiveSettings struct {
	paused  bool
	quality rose.ConferenceQuality
	bitrate int64
}

// sentTracks records the tracks of one source that the engine sends.
type sentTracks struct {
	pub          bridge.PublicationID
	audio, video bool
}

// active reports whether a media type is both subscribed and published.
func (d *downlink) active(m rose.ConferenceMediaType) bool {
	who := d.membership.members.Get(d.publisher)
	if who == nil || d.requested[m] == nil {
		return false
	}
	_, ok := who.stream(m)
	return ok
}

// syncTracks makes the engine send the active media.
func (d *downlink) syncTracks(m *member) error {
	for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
		if err := d.syncSource(m, src); err != nil {
			return err
		}
	}
	d.applyPreferences(m)
	return nil
}

func (d *downlink) syncSource(m *member, src bridge.Source) error {
	want, have := d.activeTracks(m, src), d.sent[src]
	if want.pub.IsZero() || want.pub == have.pub && have.covers(want) {
		return nil
	}
	want.audio, want.video = want.audio || have.audio, want.video || have.video
	if !have.pub.IsZero() {
		if err := d.peer.Drop(have.pub); err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	o := bridge.SendOptions{
		NoAudio: !want.audio, NoVideo: !want.video, Stream: mediaStream(d.publisher, src), AllAudio: bridge.AudioOf(d.publisher, src),
	}
	if err := d.peer.Send(want.pub, o); err != nil {
		delete(d.sent, src)
		return err
	}
	d.sent[src] = want
	return nil
}

// activeTracks returns the active tracks of a source. A screen share includes its audio.
func (d *downlink) activeTracks(m *member, src bridge.Source) (want sentTracks) {
	for _, media := range mediaTypes() {
		at := trackSlotOf(media)
		if at.source != src || !d.active(media) {
			continue
		}
		p, _ := m.stream(media)
		want.pub = p.ID
		want.audio = want.audio || at.track == bridge.Audio || src == bridge.Screen && p.Audio != bridge.Absent
		want.video = want.video || at.track == bridge.Video
	}
	return want
}

func (s sentTracks) covers(o sentTracks) bool { return (s.audio || !o.audio) && (s.video || !o.video) }

// applyPreferences passes the paused tracks and the selected simulcast layer to the engine.
func (d *downlink) applyPreferences(m *member) {
	for src, s := range d.sent {
		audio, video := rose.MediaAudio, rose.MediaVideo
		if src == bridge.Screen {
			audio, video = rose.MediaScreen, rose.MediaScreen
		}
		p, _ := m.stream(video)
		w := bridge.LayerWish{NoMore: d.stopped(video), Silent: d.stopped(audio)}
		if x := d.requested[video]; x != nil {
			w.RID = selectLayer(p, *x)
		}
		if err := d.peer.Prefer(s.pub, w); err != nil {
			d.log().Debug("could not set the layer preference of a subscription", "peer", d.peer.ID(), "err", err)
		}
	}
}

// stopped reports whether a media type is inactive or paused.
func (d *downlink) stopped(m rose.ConferenceMediaType) bool {
	return !d.active(m) || d.requested[m].paused
}

// selectLayer returns the RID of the highest simulcast layer that the settings allow, or "" for the top layer.
func selectLayer(p bridge.Publication, rs receiveSettings) string {
	n := len(p.Layers)
	if n < 2 {
		return ""
	}
	best := n - 1
	switch rs.quality {
	case rose.QualityLow:
		best = 0
	case rose.QualityMedium:
		best = (n - 1) / 2
	}
	// A browser's top layer uses at most 1.5 Mbit/s, and each lower layer a quarter of the one above.
	for cost := int64(1_500_000); best > 0 && rs.bitrate > 0 && cost>>(2*(n-1-best)) > rs.bitrate; best-- {
		continue
	}
	if best == n-1 {
		return ""
	}
	return p.Layers[best].RID
}

// offer calls sendOffer when no call is waiting for the result.
func (d *downlink) offer(ctx context.Context) error {
	err := d.sendOffer(ctx)
	if _, failed := errors.AsType[*failure](err); failed {
		return nil // already logged; the connection and its other subscriptions continue
	}
	return err
}

// sendOffer sends a new offer, or marks one as due while another awaits its answer. If the engine
// cannot create it, the subscription ends and the error is a *failure.
func (d *downlink) sendOffer(ctx context.Context) error {
	if d.offering || d.membership.handler.disconnected || d.membership.downs[d.id] != d {
		d.dirty = true
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	d.dirty = false
	sdp, err := d.peer.Offer(ctx)
	if err != nil {
		d.log().Warn("could not create the offer for a subscription", "peer", d.peer.ID(), "err", err)
		d.close()
		return &failure{rose.Unavailable, "the offer could not be created; the subscription has ended", err}
	}
	d.recordMids(parseSections(sdp))
	d.offering = true
	d.last = &rose.SDPOfferArgument{
		SubscriptionID: d.id, SDP: string(rewriteOffer(sdp, d.publisher.String(), d.mids, d.active)), Sections: []rose.MediaSection{},
	}
	for _, s := range parseSections(sdp) {
		if m, ok := d.mids[s.Mid]; ok && !s.Rejected() && d.active(m) {
			d.last.Sections = append(d.last.Sections, rose.MediaSection{SDPMid: s.Mid, MediaType: m})
		}
	}
	return d.membership.handler.sendEvent(rose.OpSDPOffer, d.last)
}

// recordMids records the media type of each new m-line of an offer.
func (d *downlink) recordMids(all []sdpscan.Section) {
	for _, s := range all {
		if _, known := d.mids[s.Mid]; known {
			continue
		}
		switch stream := streamOf(s); {
		case strings.HasSuffix(stream, screenSuffix):
			d.mids[s.Mid] = rose.MediaScreen
		case stream != "" && s.Kind == "audio":
			d.mids[s.Mid] = rose.MediaAudio
		case stream != "" && s.Kind == "video":
			d.mids[s.Mid] = rose.MediaVideo
		}
	}
}

// onAnswer handles asnSDPAnswer.
func (ms *membership) onAnswer(ctx context.Context, a *rose.SDPAnswerArgument) error {
	d := ms.downs[a.SubscriptionID]
	if d == nil || !d.offering || rose.Check(a) != nil {
		return errIgnored
	}
	if a.SDP == "" {
		d.close() // an empty answer refuses the offer
		return nil
	}
	if err := d.peer.Accept(ctx, bridge.SDP(a.SDP)); err != nil {
		ms.log().Info("could not apply the SDP answer of a subscription", "peer", d.peer.ID(), "err", err)
		return nil // the client may send another answer
	}
	d.offering = false
	if d.dirty {
		return d.offer(ctx)
	}
	return nil
}

// resendOffer sends a reconnected client the offer that it may have missed.
func (d *downlink) resendOffer(ctx context.Context) error {
	if d.offering {
		return d.membership.handler.sendEvent(rose.OpSDPOffer, d.last)
	}
	if d.dirty {
		return d.offer(ctx)
	}
	return nil
}

// syncSubscriptions updates the subscriptions to m to match its current publications.
func (ms *membership) syncSubscriptions(ctx context.Context, m *member) error {
	for _, d := range ms.downs {
		if d.publisher != m.info().ID {
			continue
		}
		if err := d.sync(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

func (d *downlink) sync(ctx context.Context, m *member) error {
	any := false
	for _, media := range mediaTypes() {
		any = any || d.active(media)
	}
	if !any {
		d.close()
		return nil
	}
	sections := map[string]bool{}
	if d.last != nil {
		for _, s := range d.last.Sections {
			sections[s.SDPMid] = true
		}
	}
	was := d.sent[bridge.Camera]
	screen := d.sent[bridge.Screen]
	if err := d.syncTracks(m); err != nil {
		d.log().Info("could not update a subscription; closing it", "err", err)
		d.close()
		return nil
	}
	changed := was != d.sent[bridge.Camera] || screen != d.sent[bridge.Screen]
	for mid, media := range d.mids {
		changed = changed || sections[mid] != d.active(media)
	}
	if !changed || d.last == nil {
		return nil
	}
	return d.membership.handler.afterResponse(func() error { return d.offer(ctx) })
}

// signalingID implements peerConn.
func (d *downlink) signalingID() string { return d.id }

// onStateChange implements peerConn. A failed subscription ends; the client may subscribe again.
func (d *downlink) onStateChange(_ context.Context, state bridge.PeerState) error {
	if state == bridge.PeerFailed || state == bridge.PeerClosed {
		d.close()
	}
	return nil
}

// negotiate implements peerConn.
func (d *downlink) negotiate(ctx context.Context) error {
	if d.last == nil || d.offering {
		return nil // a pending offer already includes all changes so far
	}
	return d.membership.handler.afterResponse(func() error { return d.offer(ctx) })
}

// close ends the subscription. Its ID becomes invalid.
func (d *downlink) close() {
	if d.membership.downs[d.id] != d {
		return
	}
	delete(d.membership.downs, d.id)
	d.membership.closePeer(d.peer)
}
