package livekit

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
)

// publishedTrack is a local track published to a LiveKit room. Fields without a lock belong to the goroutine of
// tracks.
type publishedTrack struct {
	tracks *tracks
	key    trackKey
	serial uint32 // see bridge.Publication.Serial
	room   *lksdk.Room
	codec  webrtc.RTPCodecCapability
	seen   time.Time     // when media first arrived
	missed time.Time     // since when the SDK no longer lists the track as published; zero if it does
	retry  time.Time     // earliest time of the next publish attempt
	primed *media.Outlet // creates demand for a track that only flows on demand; nil if not needed
	rid    string        // the layer that primed requests
	muted  atomic.Bool   // the mute state last sent to LiveKit
	resend atomic.Bool   // see tracks.resendMuteState

	mu     sync.Mutex // guards the fields below
	pub    *lksdk.LocalTrackPublication
	layers []*publishedLayer // lowest first; empty while unpublished
}

func (t *publishedTrack) published() bool { return len(t.currentLayers()) > 0 }

func (t *publishedTrack) currentLayers() []*publishedLayer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.layers
}

// matches reports whether pub is the SDK's publication of this track.
func (t *publishedTrack) matches(pub lksdk.TrackPublication) bool {
	local, ok := pub.(*lksdk.LocalTrackPublication)
	if !ok {
		return false
	}
	for _, l := range t.currentLayers() {
		if local.TrackLocal() == webrtc.TrackLocal(l.track) || slices.Contains(local.TrackLocalForSimulcast(), l.track) {
			return true
		}
	}
	return false
}

// requestKeyFrames requests a key frame on every layer.
func (t *publishedTrack) requestKeyFrames() {
	for _, l := range t.currentLayers() {
		l.requestKeyFrame()
	}
}

// outdated reports whether the source has a different codec or a layer that was not published.
func (t *publishedTrack) outdated(codec webrtc.RTPCodecCapability, offer media.Availability) bool {
	lacksProfile := codec.MimeType == webrtc.MimeTypeH264 && t.codec.SDPFmtpLine == "" && codec.SDPFmtpLine != "" // published muted
	if codec.MimeType != t.codec.MimeType || lacksProfile {
		return true
	}
	return t.key.track == bridge.Video && slices.ContainsFunc(offer.Layers, func(o forward.Offer) bool {
		return !slices.ContainsFunc(t.currentLayers(), func(l *publishedLayer) bool { return l.source.RID == o.RID })
	})
}

// ready reports whether enough is known about the track to publish it.
func (t *publishedTrack) ready(pub bridge.Publication, offer media.Availability, now time.Time) bool {
	if t.seen.IsZero() {
		t.seen = now
	}
	if now.Before(t.retry) {
		return false
	}
	if t.key.track == bridge.Audio || now.Sub(t.seen) > sizesTime {
		return true
	}
	return len(offer.Layers) >= len(pub.Layers) && !slices.ContainsFunc(offer.Layers, func(o forward.Offer) bool { return o.Width == 0 })
}

// prime turns temporary demand for an on-demand track on or off, so that its codec becomes known.
func (t *publishedTrack) prime(on bool, offer media.Availability) {
	rid := ""
	if t.key.track == bridge.Video && len(offer.Layers) > 0 {
		rid = offer.Layers[0].RID
	}
	if t.primed != nil && (!on || rid != t.rid) {
		t.primed.Close()
		t.primed = nil
	}
	if on && t.primed == nil {
		t.rid = rid
		t.primed, _ = t.tracks.cfg.engine.NewOutlet(media.OutletConfig{ // fails only if the engine is closed
			Publication: t.key.pub, Track: t.key.track, RID: rid, Room: t.tracks.cfg.room, Selective: true, Passive: true,
			Write: func(*rtp.Header, []byte, uint8, bool) error { return nil },
		})
	}
}

// publish publishes the track. It blocks until the server responds.
func (t *publishedTrack) publish(pub bridge.Publication, codec webrtc.RTPCodecCapability, layers []forward.Offer, now time.Time) {
	o := trackOptions(pub, t.key.track, t.room.LocalParticipant.Permissions().GetCanPublishSources())
	made, err := t.createLayers(codec, layers, pub.Source == bridge.Screen)
	if err == nil {
		t.codec, t.missed = codec, time.Time{}
		t.mu.Lock()
		t.layers = made
		t.mu.Unlock()
		t.muted.Store(false)
		err = t.publishLayers(made, layers, &o)
	}
	if err != nil {
		t.tracks.count.refused.Add(1)
		t.tracks.cfg.log.Warn("could not publish a track to LiveKit", "publication", t.key.pub, "source", o.Source.String(), "err", err)
		t.release()
		t.retry = now.Add(publishRetry)
		return
	}
	t.tracks.count.published.Add(1)
	t.setMuted(pub.State(t.key.track) != bridge.Live, false)
	t.requestKeyFrames()
}

// createLayers creates the SDK track of each layer.
func (t *publishedTrack) createLayers(codec webrtc.RTPCodecCapability, layers []forward.Offer, screen bool) (all []*publishedLayer, err error) {
	defer func() {
		if err != nil {
			t.closeLayers(all)
			all = nil
		}
	}()
	id := "TR" + strconv.FormatUint(rand.Uint64(), 36)
	for i, o := range layers {
		l := &publishedLayer{engine: t.tracks.cfg.engine, screen: screen, source: media.OutletConfig{
			Publication: t.key.pub, Track: t.key.track, RID: o.RID, Room: t.tracks.cfg.room, Selective: true, JoinAV1: true,
		}}
		options := []lksdk.LocalTrackOptions{lksdk.WithRTCPHandler(func(p rtcp.Packet) { t.handleRTCP(l, p) })}
		if len(layers) > 1 {
			options = append(options, lksdk.WithSimulcast(id, &livekit.VideoLayer{
				Quality: livekit.VideoQuality(i),
				Width:   uint32(o.Width), Height: uint32(o.Height), Bitrate: uint32(o.Bitrate),
			}))
		}
		if l.track, err = lksdk.NewLocalTrack(codec, options...); err != nil {
			return all, err
		}
		all = append(all, l)
		t.tracks.cfg.exporter.addLayer(l, t.room)
		if len(layers) > 1 {
			l.probe = &demandProbe{note: t.tracks.nudge}
			l.probe.at.Store(time.Now().UnixNano())
			if err := l.track.StartWrite(l.probe, nil); err != nil {
				return all, err
			}
		}
	}
	return all, nil
}

// handleRTCP handles LiveKit's key frame requests for a layer.
func (t *publishedTrack) handleRTCP(l *publishedLayer, p rtcp.Packet) {
	switch p.(type) {
	case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
		before := l.asked.Swap(time.Now().UnixNano())
		l.requestKeyFrame()
		if l.probe != nil && time.Now().UnixNano()-before > int64(askedTime) {
			t.tracks.nudge()
		}
	}
}

// publishLayers publishes the created layers through the SDK.
func (t *publishedTrack) publishLayers(made []*publishedLayer, layers []forward.Offer, o *lksdk.TrackPublicationOptions) (err error) {
	best := layers[len(layers)-1]
	o.VideoWidth, o.VideoHeight = best.Width, best.Height
	var pub *lksdk.LocalTrackPublication
	if len(made) == 1 {
		pub, err = t.room.LocalParticipant.PublishTrack(made[0].track, o)
	} else {
		all := make([]*lksdk.LocalTrack, len(made))
		for i, l := range made {
			all[i] = l.track
		}
		pub, err = t.room.LocalParticipant.PublishSimulcastTrack(all, o)
	}
	t.mu.Lock()
	t.pub = pub
	t.mu.Unlock()
	return err
}

// setMuted sends the mute state to LiveKit. again means that the SDK may have republished the track, which resets
// that state.
func (t *publishedTrack) setMuted(on, again bool) {
	if again {
		for _, pub := range t.room.LocalParticipant.TrackPublications() {
			if local, ok := pub.(*lksdk.LocalTrackPublication); ok && t.matches(local) {
				t.mu.Lock()
				t.pub = local
				t.mu.Unlock()
			}
		}
	}
	resend := t.resend.Swap(false)
	changed := t.muted.Swap(on) != on
	if changed || resend || again && on {
		t.pub.SetMuted(on)
	}
}

// isLost reports whether the track has been unpublished for longer than republishTimeout while connected.
func (t *publishedTrack) isLost(now time.Time) bool {
	if t.room.ConnectionState() != lksdk.ConnectionStateConnected || slices.ContainsFunc(t.room.LocalParticipant.TrackPublications(), t.matches) {
		t.missed = time.Time{}
		return false
	}
	if t.missed.IsZero() {
		t.missed = now
	}
	return now.Sub(t.missed) > republishTimeout
}

// pauseUnwanted pauses the layers that are muted or that LiveKit does not want, and resumes the others.
func (t *publishedTrack) pauseUnwanted(now time.Time) {
	for _, l := range t.currentLayers() {
		l.pause(t.muted.Load() || !l.wanted(now))
	}
}

// followRecording sends old audio too while the remote room is recorded. A remote Dragoman withholds it from its listeners.
func (t *publishedTrack) followRecording() {
	recorded := t.room.IsRecording()
	for _, l := range t.currentLayers() {
		l.withOutlet(func(o *media.Outlet) { o.KeepBacklog(recorded) })
	}
}

// unpublish removes the track from the LiveKit room.
func (t *publishedTrack) unpublish() {
	t.mu.Lock()
	pub := t.pub
	t.mu.Unlock()
	t.release()
	if pub != nil {
		_ = t.room.LocalParticipant.UnpublishTrack(pub.SID()) // it may have ended with the connection
	}
}

// release closes the track's layers and keeps their counters.
func (t *publishedTrack) release() {
	t.mu.Lock()
	all := t.layers
	t.layers, t.pub = nil, nil
	t.mu.Unlock()
	packets, bytes := t.closeLayers(all)
	t.tracks.mu.Lock()
	t.tracks.past.Packets += packets
	t.tracks.past.Bytes += bytes
	t.tracks.mu.Unlock()
}

func (t *publishedTrack) closeLayers(all []*publishedLayer) (packets, bytes uint64) {
	for _, l := range all {
		l.close()
		t.tracks.cfg.exporter.removeLayer(l)
		p, b := l.countSent()
		packets += p
		bytes += b
	}
	return packets, bytes
}

// exportedLayers returns the layers to publish, lowest first, and one layer for a track without simulcast. The
// widths must increase strictly, because the SDK sorts layers by width.
func exportedLayers(pub bridge.Publication, offer media.Availability, track bridge.Track) []forward.Offer {
	if track == bridge.Audio {
		return []forward.Offer{{}}
	}
	all := slices.Clone(offer.Layers)
	for i, l := range pub.Layers {
		if !slices.ContainsFunc(all, func(o forward.Offer) bool { return o.RID == l.RID }) && !slices.ContainsFunc(all, func(o forward.Offer) bool { return o.RID == "" }) {
			all = slices.Insert(all, min(i, len(all)), forward.Offer{RID: l.RID, Width: l.Width, Height: l.Height})
		}
	}
	if len(all) == 0 {
		return []forward.Offer{{Width: 1280, Height: 720}}
	}
	all = all[max(0, len(all)-3):]
	const width, height = 1280, 720
	known := func(i int) bool {
		return all[i].Width > 0 && all[i].Height > 0 && (i == 0 || all[i].Width > all[i-1].Width)
	}
	for i := range all {
		if known(i) {
			continue
		}
		for j := range all { // replace all sizes with defaults, so that they are in order
			down := len(all) - 1 - j
			all[j].Width, all[j].Height = width>>down, height>>down
		}
		break
	}
	return all
}
