package livekit

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

// view is a hidden connection that receives the streams of one video quality. Fields without a lock belong to its
// goroutine.
type view struct {
	v        *views
	quality  livekit.VideoQuality
	wake     chan struct{} // capacity 1
	ctx      context.Context
	stop     context.CancelFunc
	up       atomic.Bool
	again    atomic.Bool // the SDK has reconnected
	news     atomic.Bool // the room's tracks may have changed
	idle     time.Time   // since when the view is unused; owned by views
	subs     map[target]*subscription
	left     map[string]time.Time   // unsubscribe time by SID, for tracks that the server may still send
	all      map[target]remoteTrack // the room's tracks at the time in looked
	looked   time.Time
	talking  []string
	watchdog watchdog
	reads    sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	wanted map[target]bool
	asked  map[target]string              // SIDs of the subscriptions; a copy of subs for the reader goroutines
	tracks map[*webrtc.TrackRemote]string // tracks being read, with their SIDs
	over   bool                           // the connection has ended; new tracks are ignored
}

// subscription is a track requested from the server.
type subscription struct {
	sid   string
	pub   *lksdk.RemoteTrackPublication
	rp    *lksdk.RemoteParticipant
	watch stallState
	renew time.Time // when to resubscribe after the watchdog unsubscribed; otherwise zero
}

const (
	minWait = time.Second      // initial reconnect backoff; it doubles each time
	maxWait = 30 * time.Second // maximum reconnect backoff
	// steady is how long a connection must last to reset the backoff.
	steady     = 10 * time.Second
	keyTime    = 500 * time.Millisecond // minimum interval of key frame requests
	surveyTime = time.Second            // interval of scans of the room's tracks without a trigger
	renewTime  = 500 * time.Millisecond // between unsubscribing and resubscribing
	leaveTime  = 3 * time.Second        // how long the server may take to stop a stream
)

func newView(v *views, q livekit.VideoQuality) *view {
	c := &view{v: v, quality: q, wake: make(chan struct{}, 1), tracks: map[*webrtc.TrackRemote]string{}}
	c.ctx, c.stop = context.WithCancel(v.ctx)
	return c
}

func (c *view) want(all map[target]bool) {
	c.mu.Lock()
	c.wanted = all
	c.mu.Unlock()
	c.nudge()
}

func (c *view) nudge() { signal(c.wake) }

// run maintains the connection until the view is stopped.
func (c *view) run() {
	for wait := minWait; c.ctx.Err() == nil; wait = min(2*wait, maxWait) {
		began := time.Now()
		c.runConnection()
		if time.Since(began) > steady {
			wait = minWait
		}
		late := time.NewTimer(wait/2 + rand.N(wait))
		select {
		case <-late.C:
		case <-c.ctx.Done():
			late.Stop()
		}
	}
}

// runConnection connects and serves one connection until it ends.
func (c *view) runConnection() {
	lost := make(chan struct{})
	end := sync.OnceFunc(func() { close(lost) })
	name := "view-" + strings.ToLower(c.quality.String())
	room, err := c.v.cfg.dial(c.ctx, name, c.callbacks(end))
	if err != nil {
		if c.ctx.Err() == nil {
			c.v.count.failed.Add(1)
			c.v.cfg.log.Warn("could not open a media connection to LiveKit; retrying", "view", name, "err", err)
		}
		return
	}
	c.v.count.connections.Add(1)
	c.up.Store(true)
	c.watchdog = watchdog{since: time.Now(), wait: c.watchdog.wait}
	c.subs, c.left = map[target]*subscription{}, map[string]time.Time{}
	c.news.Store(true)
	c.mu.Lock()
	c.over = false
	c.mu.Unlock()
	c.reconcileLoop(room, lost)
	c.up.Store(false)
	c.stopReaders()
	room.Disconnect()
	c.reportSpeakers(nil)
}

// reconcileLoop maintains the subscriptions until the connection is lost.
func (c *view) reconcileLoop(room *lksdk.Room, lost <-chan struct{}) {
	ticker := time.NewTicker(reconcileTime)
	defer ticker.Stop()
	for {
		now := time.Now()
		c.reconcile(room, now)
		if c.watchdog.check(c, now) {
			c.v.cfg.log.Warn("no media arrives on a LiveKit connection; reconnecting", "view", c.quality.String())
			return
		}
		select {
		case <-c.wake:
		case <-ticker.C:
		case <-lost:
			c.v.count.lost.Add(1)
			return
		case <-c.ctx.Done():
			return
		}
	}
}

// callbacks returns SDK callbacks that only signal the view's goroutine. lost is called when the connection ends.
func (c *view) callbacks(lost func()) *lksdk.RoomCallback {
	return &lksdk.RoomCallback{
		OnDisconnected: lost,
		OnReconnected: func() {
			c.v.count.reconnected.Add(1)
			c.again.Store(true)
			c.changed()
		},
		OnParticipantConnected:    func(*lksdk.RemoteParticipant) { c.changed() },
		OnParticipantDisconnected: func(*lksdk.RemoteParticipant) { c.changed() },
		OnActiveSpeakersChanged:   func([]lksdk.Participant) { c.nudge() },
		ParticipantCallback: lksdk.ParticipantCallback{
			OnTrackPublished:   func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { c.changed() },
			OnTrackUnpublished: func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { c.changed() },
			OnTrackMuted:       func(lksdk.TrackPublication, lksdk.Participant) { c.changed() },
			OnTrackUnmuted:     func(lksdk.TrackPublication, lksdk.Participant) { c.changed() },
			OnTrackSubscribed:  c.receive,
		},
	}
}

// changed signals that the room's tracks may have changed.
func (c *view) changed() {
	c.news.Store(true)
	c.nudge()
}

// reconcile subscribes and unsubscribes to match the wanted streams.
func (c *view) reconcile(room *lksdk.Room, now time.Time) {
	if c.again.Swap(false) {
		c.subs = map[target]*subscription{} // subscribe to everything again
	}
	if c.news.Swap(false) || now.Sub(c.looked) > surveyTime {
		c.all, c.looked = c.scanTracks(room), now
	}
	for sid, since := range c.left {
		if now.Sub(since) > leaveTime {
			delete(c.left, sid)
		}
	}
	c.mu.Lock()
	wanted := c.wanted
	c.mu.Unlock()
	for at := range wanted {
		c.subscribe(at, now)
	}
	for at, s := range c.subs {
		if !wanted[at] {
			_ = s.pub.SetSubscribed(false) // fails only without a connection, which has no subscriptions
			delete(c.subs, at)
			c.left[s.sid] = now
			c.stopForwarding(at, s.sid)
		}
	}
	c.shareSubscriptions()
	c.sendKeyFrameRequests(now)
	if c.quality == livekit.VideoQuality_HIGH && c.v.cfg.speakers != nil {
		c.pollSpeakers(room)
	}
}

// shareSubscriptions publishes the current subscriptions to the reader goroutines.
func (c *view) shareSubscriptions() {
	asked := make(map[target]string, len(c.subs))
	for at, s := range c.subs {
		asked[at] = s.sid
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = asked
}

// subscribe subscribes to a wanted stream if it exists and is not subscribed yet.
func (c *view) subscribe(at target, now time.Time) {
	found, is := c.all[target{pub: at.pub, track: at.track}]
	if !is {
		return
	}
	if s := c.subs[at]; s != nil && s.sid == found.pub.SID() {
		if !s.renew.IsZero() && now.After(s.renew) && c.requestTrack(at, s) == nil {
			s.renew = time.Time{}
		}
		return
	}
	if c.isUnsubscribing(found.pub.SID(), now) {
		return
	}
	s := &subscription{sid: found.pub.SID(), pub: found.pub, rp: found.rp, watch: stallState{since: now}}
	if c.requestTrack(at, s) == nil {
		c.subs[at] = s
	}
}

// isUnsubscribing reports whether the server has yet to remove a recently unsubscribed track. Subscribing now
// would not restart it.
func (c *view) isUnsubscribing(sid string, now time.Time) bool {
	since, is := c.left[sid]
	if !is {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, read := range c.tracks {
		if read == sid && now.Sub(since) < leaveTime {
			return true
		}
	}
	delete(c.left, sid)
	return false
}

// requestTrack sends the subscription and the video quality to the server.
func (c *view) requestTrack(at target, s *subscription) error {
	if err := s.pub.SetSubscribed(true); err != nil {
		return err
	}
	if at.track == bridge.Video {
		return s.pub.SetVideoQuality(c.quality)
	}
	return nil
}

// remoteTrack is a track in the LiveKit room and its participant.
type remoteTrack struct {
	pub *lksdk.RemoteTrackPublication
	rp  *lksdk.RemoteParticipant
}

// scanTracks returns the room's usable tracks, by publication and kind. End-to-end encrypted tracks are skipped.
func (c *view) scanTracks(room *lksdk.Room) map[target]remoteTrack {
	all, known := map[target]remoteTrack{}, map[bridge.PublicationID][2]*livekit.TrackInfo{}
	for _, rp := range room.GetRemoteParticipants() {
		for _, p := range rp.TrackPublications() {
			pub, ok := p.(*lksdk.RemoteTrackPublication)
			if !ok {
				continue
			}
			info := pub.TrackInfo()
			if info == nil || info.Type == livekit.TrackType_DATA || info.Encryption != livekit.Encryption_NONE {
				continue
			}
			_, track := sourceOf(info)
			at := target{pub: c.v.cfg.ids(rp.Identity(), info), track: track}
			if other, is := all[at]; is && other.pub.SID() < pub.SID() {
				continue // the first of the two is not known yet; pick the same one on all connections
			}
			all[at] = remoteTrack{pub, rp}
			of := known[at.pub]
			of[track] = info
			known[at.pub] = of
		}
	}
	if c.quality == livekit.VideoQuality_HIGH && c.watchdog.updateKnown(known) {
		c.v.setKnownTracks(known)
	}
	return all
}

// pollSpeakers reports the SDK's active speakers.
func (c *view) pollSpeakers(room *lksdk.Room) {
	var all []string
	for _, p := range room.ActiveSpeakers() {
		all = append(all, p.Identity())
	}
	slices.Sort(all)
	c.reportSpeakers(all)
}

// reportSpeakers reports the active speakers if they have changed.
func (c *view) reportSpeakers(all []string) {
	if !slices.Equal(all, c.talking) {
		c.talking = all
		c.v.cfg.speakers(all)
	}
}

// receive starts reading a newly subscribed track. The SDK calls it.
func (c *view) receive(track *webrtc.TrackRemote, pub *lksdk.RemoteTrackPublication, rp *lksdk.RemoteParticipant) {
	info := pub.TrackInfo()
	if info == nil {
		return
	}
	_, kind := sourceOf(info)
	at := target{pub: c.v.cfg.ids(rp.Identity(), info), track: kind}
	if kind == bridge.Video && len(offersOf(info)) > 1 {
		at.rid = rids()[c.quality]
	}
	s := &inboundTrack{view: c, at: at, sid: pub.SID(), track: track, rp: rp}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over {
		return
	}
	c.tracks[track] = s.sid
	c.reads.Go(func() {
		s.run(pub)
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.tracks, track)
	})
}

// inboundFor returns the inbound track of a subscription, or nil if it has not started.
func (c *view) inboundFor(at target, sid string) *inboundTrack {
	f, _ := c.v.inlet(at)
	if f == nil {
		return nil
	}
	f.keys.Lock()
	defer f.keys.Unlock()
	if s := f.flows[at]; s != nil && s.view == c && s.sid == sid {
		return s
	}
	return nil
}

// stopForwarding stops an unwanted stream without waiting for the server.
func (c *view) stopForwarding(at target, sid string) {
	if s := c.inboundFor(at, sid); s != nil {
		if in := s.in.Load(); in != nil {
			in.Close()
		}
	}
}

// sendKeyFrameRequests sends the PLIs that are due.
func (c *view) sendKeyFrameRequests(now time.Time) {
	for at, sub := range c.subs {
		s := c.inboundFor(at, sub.sid)
		if s != nil && s.key.Load() && now.Sub(s.asked) >= keyTime {
			s.key.Store(false)
			s.asked = now
			s.rp.WritePLI(s.track.SSRC())
		}
	}
}

// stopReaders stops all track readers and waits for them.
func (c *view) stopReaders() {
	c.mu.Lock()
	c.over = true
	for t := range c.tracks {
		_ = t.SetReadDeadline(time.Now()) // on an error the read ends with the connection
	}
	c.mu.Unlock()
	c.reads.Wait()
}
