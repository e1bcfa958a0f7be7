package k3k

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Limits of the video that a client sends, in bit/s (PROTOCOL.md 12.2).
const (
	cameraBitrate = 1_500_000
	screenBitrate = 8_000_000
)

// maxEarly is the maximum number of ICE candidates buffered for a peer connection that does not exist yet.
const maxEarly = 64

// publication is a media session that the client sends. There is at most one per session type.
type publication struct {
	membership *membership
	sort       sessionType
	pub        bridge.PublicationID
	peer       bridge.Peer    // nil until the negotiation starts
	offer      bridge.SDP     // the client's latest offer
	kinds      dialects.Kinds // negotiated
	layers     []bridge.Layer
	early      []bridge.Candidate // received before the peer connection was created
	up         bool
	live       []bridge.PeerTrack // track events to report after webrtc_up
	published  bool               // published in the room
	audioOn    bool               // the client sends audio, even if the room drops it
	videoOn    bool               // likewise

	received       [2]bool // whether audio [0] and video [1] packets are arriving
	times          int     // number of webrtc_up messages sent
	cancelReminder func()  // cancels the next reminder
}

func (p *publication) conn() *dialects.Conn { return p.membership.handler.conn }

func (p *publication) log() *slog.Logger { return p.membership.handler.conn.Log }

// The client sends publish_complete when it learns that its media arrives. A busy client may miss webrtc_up and
// media_status, so both are repeated.
const (
	remindTime    = 1500 * time.Millisecond // interval between repeats, while media arrives
	maxUpMessages = 4                       // maximum number of webrtc_up messages
)

// stopReminder cancels the pending reminder.
func (p *publication) stopReminder() {
	if p.cancelReminder != nil {
		p.cancelReminder()
		p.cancelReminder = nil
	}
}

func (p *publication) key() sessionKey { return sessionKey{p.membership.me.info().ID, p.sort} }

// publish handles the publish action (PROTOCOL.md 8.3). The offer is queued while another negotiation is in
// progress.
func (ms *membership) publish(ctx context.Context, q sdpCommand) error {
	switch {
	case q.Target != ms.me.info().ID:
		return refuse("invalid_sdp_offer")
	case q.Sort == screen && !ms.me.isPresenter():
		return refuse(permissionError)
	}
	p := ms.publications[q.Sort]
	if p == nil {
		p = &publication{membership: ms, sort: q.Sort, pub: bridge.NewPublicationID()}
		ms.publications[q.Sort] = p
	}
	if p.peer != nil && fingerprint(p.offer) == fingerprint(*q.SDP) {
		p.offer = *q.SDP
		return p.renegotiate(ctx)
	}
	p.offer, p.early = *q.SDP, nil
	if err := ms.queue.add(ctx, slot{key: p.key(), time: connectTime, open: p.negotiate}); err != nil {
		return err
	}
	if len(simulcastLayers(p.offer)) > 0 { // the client that needs the queue never offers simulcast
		return ms.queue.stopPacing(ctx)
	}
	return nil
}

// negotiate creates a peer connection and answers the client's offer.
func (p *publication) negotiate(ctx context.Context) error {
	answer, err := p.open(ctx)
	if err == nil && p.kinds.None() {
		err = errors.New("the offer sends no audio and no video")
	}
	if err == nil {
		return p.sendAnswer(answer)
	}
	p.log().Info("could not create the peer connection for a publication", "err", err)
	code := "invalid_sdp_offer"
	if bridge.CodeOf(err) == bridge.Forbidden {
		code = permissionError
	}
	if err := p.end(ctx); err != nil {
		return err
	}
	return p.membership.handler.reportError(nsMedia, refuse(code))
}

// open creates the peer connection, replacing any previous one, and returns the answer.
func (p *publication) open(ctx context.Context) (bridge.SDP, error) {
	ctx, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	o := bridge.PeerOptions{Audio: bridge.AudioOptions{Stereo: true}, Simulcast: true, MaxBitrate: cameraBitrate, BitrateInSDP: true}
	if p.sort == screen {
		o.MaxBitrate = screenBitrate
	}
	peer, err := p.membership.connect(ctx, p, o)
	if err != nil {
		return "", err
	}
	old := p.peer
	p.stopReminder()
	p.peer, p.up, p.live, p.received, p.times = peer, false, nil, [2]bool{}, 0
	defer p.membership.disconnect(old)
	if err := peer.Receive(p.pub, p.sort.source()); err != nil {
		return "", err
	}
	answer, err := peer.Answer(ctx, p.offer)
	if err != nil {
		return "", err
	}
	p.kinds, p.layers = dialects.ReceivedKinds(answer), simulcastLayers(p.offer)
	for _, c := range p.early {
		if err := peer.AddCandidate(ctx, c); err != nil {
			p.log().Debug("could not add buffered ICE candidate", "peer", peer.ID(), "err", err)
		}
	}
	p.early = nil
	return answer, nil
}

func (p *publication) sendAnswer(answer bridge.SDP) error {
	return p.membership.handler.send(nsMedia, "sdp_answer", sdpDoc{answer, p.key().doc()})
}

// renegotiate answers a subsequent offer on the same peer connection.
func (p *publication) renegotiate(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	answer, err := p.peer.Answer(bounded, p.offer)
	if err != nil {
		p.log().Info("renegotiation offer refused", "peer", p.peer.ID(), "err", err)
		return refuse("invalid_sdp_offer")
	}
	p.kinds, p.layers = dialects.ReceivedKinds(answer), simulcastLayers(p.offer)
	return p.sendAnswer(answer)
}

// publishComplete handles publish_complete and publishes the stream in the room. A stream without tracks is not
// published, because subscriptions to it would fail (PROTOCOL.md 12.5).
func (ms *membership) publishComplete(ctx context.Context, q stateCommand) error {
	p := ms.publications[q.Sort]
	if p == nil || p.peer == nil || p.kinds.None() {
		return nil
	}
	if err := p.publishState(ctx, q); err != nil {
		return err
	}
	p.published = true
	p.stopReminder()
	return ms.queue.done(ctx, p.key())
}

// publishState publishes the state of both tracks in the room.
func (p *publication) publishState(ctx context.Context, q stateCommand) error {
	pub := bridge.Publication{ID: p.pub, Source: p.sort.source(), Layers: p.layers}
	if p.kinds[bridge.Audio] {
		pub.Audio = trackState(*q.State.Audio)
	}
	if p.kinds[bridge.Video] {
		pub.Video = trackState(*q.State.Video)
	}
	var repeated bridge.Devices // the client sends both states whenever one changes, and does not know of a stopped camera
	if p.videoOn {
		repeated = bridge.DeviceOf(pub.Source, bridge.Video)
	}
	if switchesVideo := p.videoOn != (pub.Video == bridge.Live); p.audioOn && switchesVideo {
		repeated |= bridge.DeviceOf(pub.Source, bridge.Audio)
	}
	p.audioOn, p.videoOn = pub.Audio == bridge.Live, pub.Video == bridge.Live
	for t, on := range [...]bool{bridge.Audio: p.audioOn, bridge.Video: p.videoOn} {
		if p.kinds[t] && !on {
			p.membership.session.ConfirmOff(ctx, bridge.DeviceOf(pub.Source, bridge.Track(t)))
		}
	}
	if err := p.membership.session.Repeat(ctx, bridge.Publish{Publication: pub}, repeated); err != nil {
		return err
	}
	return p.membership.muteDisabledMicrophone()
}

func trackState(on bool) bridge.TrackState {
	if on {
		return bridge.Live
	}
	return bridge.Muted
}

// updateSession handles update_media_session, which pauses or resumes the forwarding of each track (PROTOCOL.md
// 8.3).
func (ms *membership) updateSession(ctx context.Context, q stateCommand) error {
	if q.Sort == screen && !ms.me.isPresenter() {
		return refuse(permissionError)
	}
	p := ms.publications[q.Sort]
	if p == nil || !p.published {
		return nil
	}
	return p.publishState(ctx, q)
}

// unpublishOwn handles unpublish. It is not an error if the session is not published (PROTOCOL.md 8.3).
func (ms *membership) unpublishOwn(ctx context.Context, q unpublish) error {
	if q.Sort == screen {
		ms.session.ConfirmOff(ctx, bridge.ScreenShare)
	}
	p := ms.publications[q.Sort]
	if p == nil {
		return nil
	}
	return p.end(ctx)
}

// end closes the peer connection, unpublishes the stream and frees its slot in the queue.
func (p *publication) end(ctx context.Context) error {
	if p.membership.publications[p.sort] == p {
		delete(p.membership.publications, p.sort)
	}
	p.stopReminder()
	p.membership.disconnect(p.peer)
	if p.published {
		err := p.membership.session.Do(ctx, bridge.Unpublish{ID: p.pub})
		if code := bridge.CodeOf(err); err != nil && code != bridge.NotFound && code != bridge.Closed {
			p.log().Warn("unpublish failed", "err", err)
			if err := p.membership.handler.reportError(nsMedia, err); err != nil {
				return err
			}
		}
	}
	return p.membership.queue.drop(ctx, p.key())
}

// onOwnUnpublished handles the end of one of the client's streams in the room, for any cause.
func (ms *membership) onOwnUnpublished(ctx context.Context, pub bridge.Publication) error {
	p := ms.publications[sessionTypeOf(pub.Source)]
	if p == nil || p.pub != pub.ID {
		return nil
	}
	p.published = false
	return p.sendDownAndEnd(ctx)
}

// sendDownAndEnd sends webrtc_down and ends the publication.
func (p *publication) sendDownAndEnd(ctx context.Context) error {
	if err := p.membership.handler.send(nsMedia, "webrtc_down", p.key().doc()); err != nil {
		return err
	}
	return p.end(ctx)
}

// onState implements peerOwner.
func (p *publication) onState(ctx context.Context, state bridge.PeerState) error {
	switch state {
	case bridge.PeerConnected:
		if p.up {
			return nil
		}
		p.up = true
		if err := p.sendUp(); err != nil {
			return err
		}
		if p.published {
			return p.membership.queue.done(ctx, p.key())
		}
		p.membership.queue.extend(p.key(), completeTime)
	case bridge.PeerFailed, bridge.PeerClosed:
		return p.sendDownAndEnd(ctx)
	}
	return nil
}

// sendUp sends webrtc_up and then media_status, and schedules a repeat. One client listens for media_status only
// after webrtc_up (PROTOCOL.md 8.3), and for webrtc_up only after its browser has applied the answer. On a busy
// host the connection is up before that.
func (p *publication) sendUp() error {
	p.times++
	if err := p.membership.handler.send(nsMedia, "webrtc_up", p.key().doc()); err != nil {
		return err
	}
	live := p.live
	p.live = nil
	for _, e := range live {
		if err := p.sendStatus(e.Track, e.Live); err != nil {
			return err
		}
	}
	if !p.published && p.times < maxUpMessages {
		p.cancelReminder = p.conn().After(remindTime, p.remind)
	}
	return nil
}

// remind queues a repeat of webrtc_up and media_status, as soon as media arrives.
func (p *publication) remind(ctx context.Context) error {
	p.cancelReminder = nil
	if p.received == [2]bool{} {
		p.cancelReminder = p.conn().After(remindTime, p.remind)
		return nil
	}
	return p.membership.queue.add(ctx, slot{key: p.key(), time: completeTime, open: func(ctx context.Context) error {
		if p.published {
			return p.membership.queue.done(ctx, p.key())
		}
		for i, track := range [...]bridge.Track{bridge.Audio, bridge.Video} {
			if p.received[i] {
				p.live = append(p.live, bridge.PeerTrack{Track: track, Live: true})
			}
		}
		return p.sendUp()
	}})
}

// onTrack implements peerOwner. It reports that a track's packets have started or stopped.
func (p *publication) onTrack(_ context.Context, e bridge.PeerTrack) error {
	if e.Track == bridge.Video {
		p.received[1] = e.Live
	} else {
		p.received[0] = e.Live
	}
	if !p.up {
		p.live = append(p.live, e)
		return nil
	}
	return p.sendStatus(e.Track, e.Live)
}

func (p *publication) sendStatus(track bridge.Track, live bool) error {
	kind := "audio"
	if track == bridge.Video {
		kind = "video"
	}
	return p.membership.handler.send(nsMedia, "media_status", statusDoc{p.key().doc(), kind, live})
}
