package meeting

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

const (
	// maxTracks bounds the SDP. The page shows at most 13 videos, so only open microphones can reach it.
	maxTracks = 600
	// eagerStreams is the number of streams up to which muted audio and hidden video stay negotiated, so that they
	// start without a round trip.
	eagerStreams = 25
	// gatherTime is how long changes are collected for one offer.
	gatherTime = 20 * time.Millisecond
	// retryTime is the delay before a failed subscription is repeated.
	retryTime = 5 * time.Second
)

// downlink is the peer connection on which the page receives all media. The server offers, and names each MediaStream
// after its publication.
type downlink struct {
	peer      bridge.Peer // nil until there is a track to send
	streams   map[bridge.PublicationID]*subscription
	stale     bool // the last offer lacks a change
	offered   bool // the last offer has no answer yet
	scheduled bool // a timer will call negotiate
	retrying  bool // a timer will repeat the failed subscriptions
}

// subscription is another participant's publication.
type subscription struct {
	pub     bridge.Publication
	visible bool  // the page displays the video
	layer   uint8 // the highest that the page wants
	changed bool  // the engine lacks a change of the fields above
	failed  bool  // the last attempt to apply it has failed

	sent    dialects.Kinds // in the last offer
	playing dialects.Kinds // in the last answer; packets that precede it would be lost, including the key frame
}

// loadSubscriptions replaces the list of publications.
func (ms *membership) loadSubscriptions(pubs []bridge.Publication) {
	d := &ms.down
	d.scheduled, d.retrying = false, false // the timers may be those of a lost connection
	if d.offered {
		ms.resetDownlink()
	}
	if d.streams == nil {
		d.streams = map[bridge.PublicationID]*subscription{}
	}
	present := map[bridge.PublicationID]bool{}
	for _, pub := range pubs {
		present[pub.ID] = true
		ms.updateSubscription(pub)
	}
	for id := range d.streams {
		if !present[id] {
			ms.removeSubscription(id)
		}
	}
}

func (ms *membership) updateSubscription(pub bridge.Publication) {
	s := ms.down.streams[pub.ID]
	if s == nil {
		s = &subscription{}
		ms.down.streams[pub.ID] = s
	}
	s.pub = pub
	ms.markChanged(s)
}

func (ms *membership) removeSubscription(id bridge.PublicationID) {
	d := &ms.down
	if s := d.streams[id]; s != nil && !s.sent.None() {
		_ = d.peer.Drop(id) // the session may have dropped it
		d.stale = true
		ms.markChanged()
	}
	delete(d.streams, id)
}

// resetDownlink replaces the peer connection.
func (ms *membership) resetDownlink() {
	d := &ms.down
	if d.peer != nil {
		d.peer.Close()
	}
	d.peer, d.stale, d.offered = nil, false, false
	for _, s := range d.streams {
		s.sent, s.playing = dialects.Kinds{}, dialects.Kinds{}
		ms.markChanged(s)
	}
}

// markChanged schedules negotiate.
func (ms *membership) markChanged(all ...*subscription) {
	for _, s := range all {
		s.changed = true
	}
	if !ms.down.scheduled {
		ms.down.scheduled = true
		ms.handler.conn.After(gatherTime, func(ctx context.Context) error {
			ms.down.scheduled = false
			return ms.negotiate(ctx)
		})
	}
}

// negotiate passes the changes to the engine, and sends an offer if they need one.
func (ms *membership) negotiate(ctx context.Context) error {
	d := &ms.down
	if d.offered {
		return nil // acceptAnswer continues
	}
	for _, s := range d.streams {
		if !s.changed {
			continue
		}
		err := ms.subscribe(ctx, s)
		if s.changed = dialects.IsServerFailure(err); s.changed {
			ms.retrySubscription(s, err)
		}
		s.failed = s.changed
	}
	if !d.stale {
		return nil
	}
	offer, err := d.peer.Offer(ctx)
	if err != nil {
		ms.handler.conn.Log.Info("could not create an offer; replacing the peer connection", "err", err)
		d.offered = true // until the page has requested that
		return ms.send("failed", fields{"peer": d.peer.ID(), "downlink": true})
	}
	d.stale, d.offered = false, true
	return ms.send("offer", fields{"peer": d.peer.ID(), "sdp": offer})
}

func (ms *membership) retrySubscription(s *subscription, cause error) {
	c := ms.handler.conn
	if !s.failed {
		c.Log.Info("subscription failed; retrying", "publication", s.pub.ID, "err", cause)
		if n := c.Env.Counts; n != nil && bridge.CodeOf(cause) == bridge.TooMany {
			n.TracksOmitted.Add(1)
		}
	}
	if !ms.down.retrying {
		ms.down.retrying = true
		c.After(retryTime, func(ctx context.Context) error {
			ms.down.retrying = false
			return ms.negotiate(ctx)
		})
	}
}

// wantedKinds returns the tracks of a subscription that need an m-line.
func (ms *membership) wantedKinds(s *subscription) dialects.Kinds {
	if !ms.self.Can.Has(bridge.Subscribing) {
		return dialects.Kinds{}
	}
	eager := len(ms.down.streams) <= eagerStreams
	return dialects.KindsOf(s.pub).And(dialects.Kinds{eager || s.pub.Audio == bridge.Live, eager || s.visible})
}

// subscribe applies one subscription to the engine.
func (ms *membership) subscribe(ctx context.Context, s *subscription) (err error) {
	d, want, id := &ms.down, ms.wantedKinds(s), s.pub.ID
	if want == s.sent {
		return d.selectLayer(s)
	}
	if d.peer == nil {
		if d.peer, err = ms.session.Connect(ctx, bridge.PeerOptions{MaxTracks: maxTracks}); err != nil {
			return err
		}
	}
	if want.None() {
		_ = d.peer.Drop(id) // the session may have dropped it
	} else if err := d.peer.Send(id, bridge.SendOptions{
		NoAudio: !want[bridge.Audio], NoVideo: !want[bridge.Video], Streams: [2]string{id.String(), id.String()},
	}); err != nil {
		return err
	}
	s.sent, s.playing, d.stale = want, s.playing.And(want), true
	return d.selectLayer(s)
}

func (d *downlink) selectLayer(s *subscription) error {
	if s.sent.None() {
		return nil
	}
	w := bridge.LayerWish{Silent: !s.playing[bridge.Audio], NoMore: !s.playing[bridge.Video] || !s.visible}
	if int(s.layer) < len(s.pub.Layers)-1 {
		w.RID = s.pub.Layers[s.layer].RID
	}
	return d.peer.Prefer(s.pub.ID, w)
}

func (ms *membership) acceptAnswer(ctx context.Context, q request) error {
	d := &ms.down
	if !d.offered || d.peer.ID() != q.Peer {
		return errNoPeer()
	}
	if err := d.peer.Accept(ctx, q.SDP); err != nil {
		return err
	}
	d.offered = false
	for _, s := range d.streams {
		s.playing, s.changed = s.sent, s.changed || s.playing != s.sent
	}
	return ms.negotiate(ctx)
}

// watch selects the video that the page receives of a publication.
func (ms *membership) watch(_ context.Context, q request) error {
	s := ms.down.streams[q.Stream]
	if s == nil {
		return bridge.Errorf(bridge.NotFound, "there is no such stream").WithReason("refusal.noStream")
	}
	s.visible, s.layer = q.On, q.Layer
	ms.markChanged(s)
	return nil
}
