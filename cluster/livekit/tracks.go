package livekit

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
)

// tracksConfig configures tracks.
type tracksConfig struct {
	engine   *media.Engine
	exporter *exporter     // of the server
	room     bridge.RoomID // the local room, for tracks that flow only on demand
	// transit means that the participant comes from another LiveKit room, so its media flows only on demand.
	transit bool
	log     *slog.Logger // nil: none
	// onMuted is called when a LiveKit moderator mutes a track. It must not block.
	onMuted func(bridge.PublicationID, bridge.Track)
	// renew is called when a new connection is needed, because on an existing one the server keeps announcing the
	// first audio codec. It must not block and may be nil.
	renew func()
}

// tracks publishes a participant's local publications over its puppet's connection. Publishing blocks on the
// server, so one goroutine reconciles the published tracks with the desired ones. The methods only signal that
// goroutine.
type tracks struct {
	cfg  tracksConfig
	wake chan struct{} // capacity 1
	quit chan struct{}
	done chan struct{}
	end  func()

	brief briefSubscriptions // owned by the goroutine

	count struct{ published, refused, theirMutes atomic.Uint64 }

	mu     sync.Mutex // guards the fields below
	want   []bridge.Publication
	room   *lksdk.Room
	again  bool // the SDK has republished the tracks
	byKey  map[trackKey]*publishedTrack
	past   trackStats
	agents agentTracks
}

// trackKey identifies a local track.
type trackKey struct {
	pub   bridge.PublicationID
	track bridge.Track
}

// trackStats holds the counters of tracks.
type trackStats struct {
	Published          int    // currently published tracks
	Publishes, Refused uint64 // totals; refused by the server, or because of an unsupported codec
	TheirMutes         uint64
	Packets, Bytes     uint64 // sent to LiveKit; payload only
}

// Timeouts and intervals of tracks.
const (
	publishRetry     = 5 * time.Second        // after the server has refused a track
	sizesTime        = time.Second            // how long to wait for unknown layer sizes
	probeInterval    = 200 * time.Millisecond // interval of checks whether LiveKit wants a layer
	republishTimeout = 12 * time.Second       // how long the SDK may take to republish a track
	askedTime        = 2 * time.Second        // a key frame request marks the layer as wanted for this long
	closeTime        = 2 * time.Second        // how long close waits
)

func newTracks(cfg tracksConfig) *tracks {
	if cfg.log == nil {
		cfg.log = slog.New(slog.DiscardHandler)
	}
	t := &tracks{
		cfg: cfg, wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}), byKey: map[trackKey]*publishedTrack{},
		brief: briefSubscriptions{},
	}
	t.end = sync.OnceFunc(func() { close(t.quit) })
	go t.run()
	return t
}

// attach sets the connection to publish on.
func (t *tracks) attach(room *lksdk.Room) { t.update(func() { t.room = room }) }

// set sets the participant's current publications.
func (t *tracks) set(pubs []bridge.Publication) { t.update(func() { t.want = slices.Clone(pubs) }) }

// poll triggers a check for changes in the media. It is called several times a second.
func (t *tracks) poll(time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.want) > 0 || len(t.agents) > 0 {
		t.nudge()
	}
}

// reconnected is called after a reconnect, in which the SDK may have republished all tracks unmuted.
func (t *tracks) reconnected() { t.update(func() { t.again = true }) }

// resendMuteState makes the local state of a track replace a mute by LiveKit.
func (t *tracks) resendMuteState(key trackKey) {
	t.update(func() {
		if u := t.byKey[key]; u != nil {
			u.resend.Store(true)
		}
	})
}

func (t *tracks) update(note func()) {
	t.mu.Lock()
	note()
	t.mu.Unlock()
	t.nudge()
}

func (t *tracks) nudge() { signal(t.wake) }

// close stops publishing. It waits up to closeTime for a publish that is in progress.
func (t *tracks) close() {
	t.end()
	late := time.NewTimer(closeTime)
	defer late.Stop()
	select {
	case <-t.done:
	case <-late.C:
	}
}

// run reconciles until close is called.
func (t *tracks) run() {
	defer close(t.done)
	defer t.clear()
	for {
		select {
		case <-t.wake:
		case <-t.quit:
			return
		}
		t.reconcile(time.Now())
	}
}

// callbacks returns the SDK callbacks for the attached room.
func (t *tracks) callbacks() lksdk.ParticipantCallback {
	return lksdk.ParticipantCallback{
		OnTrackMuted: func(pub lksdk.TrackPublication, p lksdk.Participant) {
			if _, local := p.(*lksdk.LocalParticipant); local {
				t.handleMuted(pub)
			}
		},
		// The SDK has republished a track after a reconnect.
		OnLocalTrackPublished: func(*lksdk.LocalTrackPublication, *lksdk.LocalParticipant) { t.reconnected() },
	}
}

// subscribed serves as lksdk.RoomCallback.OnLocalTrackSubscribed. It requests key frames for the new subscriber.
func (t *tracks) subscribed(pub *lksdk.LocalTrackPublication, _ *lksdk.LocalParticipant) {
	if u := t.find(pub); u != nil {
		u.requestKeyFrames()
	}
}

// find returns the track that is published as pub, or nil.
func (t *tracks) find(pub lksdk.TrackPublication) *publishedTrack {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.byKey {
		if u.matches(pub) {
			return u
		}
	}
	return nil
}

// handleMuted reports a mute that came from LiveKit and not from this node.
func (t *tracks) handleMuted(pub lksdk.TrackPublication) {
	u := t.find(pub)
	if u == nil || u.muted.Load() {
		return
	}
	t.count.theirMutes.Add(1)
	if t.cfg.onMuted != nil {
		t.cfg.onMuted(u.key.pub, u.key.track)
	}
}

// reconcile publishes, updates and unpublishes tracks to match the desired state.
func (t *tracks) reconcile(now time.Time) {
	t.mu.Lock()
	want, room, again, agents := t.want, t.room, t.again, t.agents
	t.again = false
	t.mu.Unlock()
	if room == nil {
		return
	}
	t.brief.reconcile(room, agents)
	wanted := map[trackKey]bool{}
	for _, pub := range want {
		offer := t.cfg.engine.Availability(pub.ID)
		offer.Layers = forward.WithoutSpare(offer.Layers) // a new layer would republish the track
		for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
			if pub.State(track) != bridge.Absent {
				key := trackKey{pub.ID, track}
				wanted[key] = true
				t.reconcileTrack(t.trackFor(key, pub, room), pub, offer, again, now)
			}
		}
	}
	for key, u := range t.byKey { // only this goroutine modifies the map
		if !wanted[key] {
			u.unpublish()
			u.prime(false, media.Availability{})
			t.remove(key)
		}
	}
}

// trackFor returns a track's state, and resets it if the connection has changed or another track has taken its place.
func (t *tracks) trackFor(key trackKey, pub bridge.Publication, room *lksdk.Room) *publishedTrack {
	u := t.byKey[key]
	if u != nil && u.room == room {
		if u.serial == pub.Serial(key.track) {
			return u
		}
		u.unpublish()
	}
	if u != nil {
		u.release()
	}
	next := &publishedTrack{tracks: t, key: key, serial: pub.Serial(key.track), room: room}
	if u != nil {
		next.primed, next.rid = u.primed, u.rid
	}
	t.mu.Lock()
	t.byKey[key] = next
	t.mu.Unlock()
	return next
}

// remove deletes a track's state.
func (t *tracks) remove(key trackKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byKey, key)
}

// reconcileTrack reconciles one track.
func (t *tracks) reconcileTrack(u *publishedTrack, pub bridge.Publication, offer media.Availability, again bool, now time.Time) {
	live := pub.State(u.key.track) == bridge.Live
	codec := codecOf(offer, u.key.track)
	if u.published() && codec.MimeType != "" && u.outdated(codec, offer) {
		if u.key.track == bridge.Audio && t.cfg.renew != nil {
			t.cfg.renew()
			return
		}
		u.unpublish()
	}
	if !u.published() {
		t.publishIfReady(u, pub, offer, now)
		return
	}
	if u.isLost(now) { // the server has unpublished it, probably for lack of permission
		u.release()
		u.retry = now.Add(publishRetry)
		return
	}
	u.setMuted(!live, again)
	u.pauseUnwanted(now)
	u.followRecording()
}

// publishIfReady publishes a track once its codec is known. A muted track waits for its unmute, unless it is a LiveKit
// client's, whose application expects to see it.
func (t *tracks) publishIfReady(u *publishedTrack, pub bridge.Publication, offer media.Availability, now time.Time) {
	kind := u.key.track
	live := pub.State(kind) == bridge.Live
	info := readDescription(pub, kind)
	if !live && info != nil {
		offer.Codecs[kind] = cmp.Or(offer.Codecs[kind], pub.Codec(kind).Name, announcedCodec(info).Name)
	}
	codec := codecOf(offer, kind)
	u.prime(t.cfg.transit && live && codec.MimeType == "", offer)
	due := codec.MimeType != "" && (live || info != nil)
	if due && u.ready(pub, offer, now) && u.room.ConnectionState() == lksdk.ConnectionStateConnected {
		u.publish(pub, codec, exportedLayers(pub, offer, kind), now)
		u.prime(false, offer)
	}
}

// clear releases all tracks at close.
func (t *tracks) clear() {
	for key, u := range t.byKey {
		u.release()
		u.prime(false, media.Availability{})
		t.remove(key)
	}
}

// stats returns the current counters.
func (t *tracks) stats() trackStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.past
	s.Publishes, s.Refused, s.TheirMutes = t.count.published.Load(), t.count.refused.Load(), t.count.theirMutes.Load()
	for _, u := range t.byKey {
		if u.published() {
			s.Published++
		}
		for _, l := range u.currentLayers() {
			packets, bytes := l.countSent()
			s.Packets += packets
			s.Bytes += bytes
		}
	}
	return s
}

// codecOf returns the codec of a track's incoming media. MimeType is empty if there is no media or LiveKit does
// not support the codec.
func codecOf(o media.Availability, track bridge.Track) webrtc.RTPCodecCapability {
	rates := map[string]uint32{"PCMU": 8000, "PCMA": 8000, "opus": 48000, "VP8": 90000, "VP9": 90000, "H264": 90000, "AV1": 90000}
	name := o.Codecs[track]
	c := webrtc.RTPCodecCapability{ClockRate: rates[name], SDPFmtpLine: o.Params[track]}
	switch {
	case c.ClockRate == 0: // G722
		return webrtc.RTPCodecCapability{}
	case track == bridge.Video:
		c.MimeType = "video/" + name
	default:
		c.MimeType = "audio/" + name
	}
	if name == "opus" {
		c.Channels = 2
	}
	return c
}
