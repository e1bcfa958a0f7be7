package livekit

import (
	"context"
	"io"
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
	sdkmedia "github.com/pion/webrtc/v4/pkg/media"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
)

// publishedTrack is a local track published to a LiveKit room. Fields without a lock belong to the goroutine of
// tracks.
type publishedTrack struct {
	t      *tracks
	key    trackKey
	room   *lksdk.Room
	source livekit.TrackSource
	codec  webrtc.RTPCodecCapability
	seen   time.Time     // when media first arrived
	missed time.Time     // since when the SDK no longer lists the track as published; zero if it does
	retry  time.Time     // earliest time of the next publish attempt
	primed *media.Outlet // creates demand for a track that only flows on demand; nil if not needed
	rid    string        // the layer that primed requests
	muted  atomic.Bool   // the mute state last sent to LiveKit

	mu     sync.Mutex // guards the fields below
	pub    *lksdk.LocalTrackPublication
	layers []*publishedLayer // lowest first; empty while unpublished
}

// publishedLayer is a simulcast layer, or the whole track without simulcast.
type publishedLayer struct {
	rid   string // the local RID
	track *lksdk.LocalTrack
	out   *media.Outlet
	probe *demandProbe // nil if the layer is always sent
	asked atomic.Int64 // time of LiveKit's last key frame request, in Unix nanoseconds

	// Used by write, which is never called concurrently.
	packet rtp.Packet
	level  uint8
	levels lksdk.SampleWriteOptions // points to level
}

// demandProbe detects whether LiveKit wants a layer. The SDK does not expose that, but it asks a sample provider
// for the audio level only while the layer is enabled. demandProbe is an lksdk.AudioSampleProvider that provides
// empty samples.
type demandProbe struct {
	lksdk.BaseSampleProvider
	at   atomic.Int64 // when the layer was last wanted, in Unix nanoseconds
	note func()       // called when the layer is wanted again
	over atomic.Bool  // the layer is closed; the SDK's Close misses a writer that is just starting
}

// NextSample implements lksdk.SampleProvider.
func (g *demandProbe) NextSample(ctx context.Context) (sdkmedia.Sample, error) {
	if g.over.Load() {
		return sdkmedia.Sample{}, io.EOF
	}
	return sdkmedia.Sample{Duration: probeInterval}, ctx.Err()
}

// CurrentAudioLevel implements lksdk.AudioSampleProvider.
func (g *demandProbe) CurrentAudioLevel() uint8 {
	now := time.Now().UnixNano()
	if now-g.at.Swap(now) > int64(4*probeInterval) {
		g.note()
	}
	return 0
}

// close closes the layer's track and stops its probe.
func (l *publishedLayer) close() {
	if l.probe != nil {
		l.probe.over.Store(true)
	}
	_ = l.track.Close() // it never fails
}

// wanted reports whether LiveKit wants the layer.
func (l *publishedLayer) wanted(now time.Time) bool {
	return l.probe == nil || now.UnixNano()-l.probe.at.Load() <= int64(4*probeInterval) ||
		now.UnixNano()-l.asked.Load() <= int64(askedTime)
}

// write sends an RTP packet to LiveKit. It serves as media.OutletConfig.Write.
func (l *publishedLayer) write(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error {
	l.packet.Header, l.packet.Payload = *h, payload
	var o *lksdk.SampleWriteOptions
	if hasLevel {
		l.level = level & 0x7f // the SDK expects the level without the voice activity bit
		l.levels.AudioLevel, o = &l.level, &l.levels
	}
	return l.track.WriteRTP(&l.packet, o)
}

func (u *publishedTrack) published() bool { return len(u.currentLayers()) > 0 }

func (u *publishedTrack) currentLayers() []*publishedLayer {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.layers
}

// matches reports whether pub is the SDK's publication of this track.
func (u *publishedTrack) matches(pub lksdk.TrackPublication) bool {
	local, ok := pub.(*lksdk.LocalTrackPublication)
	if !ok {
		return false
	}
	for _, l := range u.currentLayers() {
		if local.TrackLocal() == webrtc.TrackLocal(l.track) || slices.Contains(local.TrackLocalForSimulcast(), l.track) {
			return true
		}
	}
	return false
}

// requestKeyFrames requests a key frame on every layer.
func (u *publishedTrack) requestKeyFrames() {
	for _, l := range u.currentLayers() {
		l.out.RequestKeyFrame()
	}
}

// outdated reports whether the source has a different codec or a layer that was not published.
func (u *publishedTrack) outdated(codec webrtc.RTPCodecCapability, offer media.Availability) bool {
	if codec.MimeType != u.codec.MimeType {
		return true
	}
	return u.key.track == bridge.Video && slices.ContainsFunc(offer.Layers, func(o forward.Offer) bool {
		return !slices.ContainsFunc(u.currentLayers(), func(l *publishedLayer) bool { return l.rid == o.RID })
	})
}

// ready reports whether enough is known about the track to publish it.
func (u *publishedTrack) ready(pub bridge.Publication, offer media.Availability, now time.Time) bool {
	if u.seen.IsZero() {
		u.seen = now
	}
	if now.Before(u.retry) {
		return false
	}
	if u.key.track == bridge.Audio || now.Sub(u.seen) > sizesTime {
		return true
	}
	return len(offer.Layers) >= len(pub.Layers) && !slices.ContainsFunc(offer.Layers, func(o forward.Offer) bool { return o.Width == 0 })
}

// prime turns temporary demand for an on-demand track on or off, so that its codec becomes known.
func (u *publishedTrack) prime(on bool, offer media.Availability) {
	rid := ""
	if u.key.track == bridge.Video && len(offer.Layers) > 0 {
		rid = offer.Layers[0].RID
	}
	if u.primed != nil && (!on || rid != u.rid) {
		u.primed.Close()
		u.primed = nil
	}
	if on && u.primed == nil {
		u.rid = rid
		u.primed, _ = u.t.cfg.engine.NewOutlet(media.OutletConfig{ // fails only if the engine is closed
			Publication: u.key.pub, Track: u.key.track, RID: rid, Room: u.t.cfg.room, Selective: true,
			Write: func(*rtp.Header, []byte, uint8, bool) error { return nil },
		})
	}
}

// publish publishes the track. It blocks until the server responds.
func (u *publishedTrack) publish(codec webrtc.RTPCodecCapability, layers []forward.Offer, now time.Time) {
	made, err := u.createLayers(codec, layers)
	if err == nil {
		u.codec, u.missed = codec, time.Time{}
		u.mu.Lock()
		u.layers = made
		u.mu.Unlock()
		u.muted.Store(false)
		err = u.publishLayers(made, layers)
	}
	if err != nil {
		u.t.count.refused.Add(1)
		u.t.cfg.log.Warn("could not publish a track to LiveKit", "publication", u.key.pub, "source", u.source.String(), "err", err)
		u.release()
		u.retry = now.Add(publishRetry)
		return
	}
	u.t.count.published.Add(1)
	u.requestKeyFrames()
}

// createLayers creates the SDK track and the engine outlet of each layer.
func (u *publishedTrack) createLayers(codec webrtc.RTPCodecCapability, layers []forward.Offer) (all []*publishedLayer, err error) {
	defer func() {
		if err != nil {
			closeLayers(all)
			all = nil
		}
	}()
	id := "TR" + strconv.FormatUint(rand.Uint64(), 36)
	for i, o := range layers {
		l := &publishedLayer{rid: o.RID}
		options := []lksdk.LocalTrackOptions{lksdk.WithRTCPHandler(func(p rtcp.Packet) { u.handleRTCP(l, p) })}
		if len(layers) > 1 {
			options = append(options, lksdk.WithSimulcast(id, &livekit.VideoLayer{
				Quality: livekit.VideoQuality(i),
				Width:   uint32(o.Width), Height: uint32(o.Height), Bitrate: uint32(o.Bitrate),
			}))
		}
		if l.track, err = lksdk.NewLocalTrack(codec, options...); err != nil {
			return all, err
		}
		l.out, err = u.t.cfg.engine.NewOutlet(media.OutletConfig{
			Publication: u.key.pub, Track: u.key.track, RID: o.RID, Room: u.t.cfg.room, Write: l.write, Selective: true,
		})
		if err != nil {
			return all, err
		}
		all = append(all, l)
		l.track.OnBind(l.out.RequestKeyFrame)
		if len(layers) > 1 {
			l.probe = &demandProbe{note: u.t.nudge}
			l.probe.at.Store(time.Now().UnixNano())
			if err := l.track.StartWrite(l.probe, nil); err != nil {
				return all, err
			}
		}
	}
	return all, nil
}

// handleRTCP handles LiveKit's key frame requests for a layer.
func (u *publishedTrack) handleRTCP(l *publishedLayer, p rtcp.Packet) {
	switch p.(type) {
	case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
		before := l.asked.Swap(time.Now().UnixNano())
		l.out.RequestKeyFrame()
		if l.probe != nil && time.Now().UnixNano()-before > int64(askedTime) {
			u.t.nudge()
		}
	}
}

// publishLayers publishes the created layers through the SDK.
func (u *publishedTrack) publishLayers(made []*publishedLayer, layers []forward.Offer) (err error) {
	names := map[livekit.TrackSource]string{
		livekit.TrackSource_MICROPHONE: "microphone", livekit.TrackSource_CAMERA: "camera",
		livekit.TrackSource_SCREEN_SHARE: "screen", livekit.TrackSource_SCREEN_SHARE_AUDIO: "screen sound",
	}
	best := layers[len(layers)-1]
	o := &lksdk.TrackPublicationOptions{Name: names[u.source], Source: u.source, VideoWidth: best.Width, VideoHeight: best.Height}
	var pub *lksdk.LocalTrackPublication
	if len(made) == 1 {
		pub, err = u.room.LocalParticipant.PublishTrack(made[0].track, o)
	} else {
		all := make([]*lksdk.LocalTrack, len(made))
		for i, l := range made {
			all[i] = l.track
		}
		pub, err = u.room.LocalParticipant.PublishSimulcastTrack(all, o)
	}
	u.mu.Lock()
	u.pub = pub
	u.mu.Unlock()
	return err
}

// setMuted sends the mute state to LiveKit. again means that the SDK may have republished the track, which resets
// that state.
func (u *publishedTrack) setMuted(on, again bool) {
	if again {
		for _, pub := range u.room.LocalParticipant.TrackPublications() {
			if local, ok := pub.(*lksdk.LocalTrackPublication); ok && u.matches(local) {
				u.mu.Lock()
				u.pub = local
				u.mu.Unlock()
			}
		}
	}
	if u.muted.Swap(on) != on || again && on {
		u.pub.SetMuted(on)
	}
}

// isLost reports whether the track has been unpublished for longer than republishTimeout while connected.
func (u *publishedTrack) isLost(now time.Time) bool {
	if u.room.ConnectionState() != lksdk.ConnectionStateConnected || slices.ContainsFunc(u.room.LocalParticipant.TrackPublications(), u.matches) {
		u.missed = time.Time{}
		return false
	}
	if u.missed.IsZero() {
		u.missed = now
	}
	return now.Sub(u.missed) > republishTimeout
}

// pauseUnwanted pauses the layers that are muted or that LiveKit does not want, and resumes the others.
func (u *publishedTrack) pauseUnwanted(now time.Time) {
	for _, l := range u.currentLayers() {
		l.out.Pause(u.muted.Load() || !l.wanted(now))
	}
}

// unpublish removes the track from the LiveKit room.
func (u *publishedTrack) unpublish() {
	u.mu.Lock()
	pub := u.pub
	u.mu.Unlock()
	u.release()
	if pub != nil {
		_ = u.room.LocalParticipant.UnpublishTrack(pub.SID()) // it may have ended with the connection
	}
}

// release closes the track's layers and keeps their counters.
func (u *publishedTrack) release() {
	u.mu.Lock()
	all := u.layers
	u.layers, u.pub = nil, nil
	u.mu.Unlock()
	packets, bytes := closeLayers(all)
	u.t.mu.Lock()
	u.t.past.Packets += packets
	u.t.past.Bytes += bytes
	u.t.mu.Unlock()
}

func closeLayers(all []*publishedLayer) (packets, bytes uint64) {
	for _, l := range all {
		l.out.Close()
		l.close()
		c := l.out.Stats()
		packets += c.Packets
		bytes += c.Bytes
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
