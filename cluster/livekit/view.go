package livekit

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/media/forward"
	"dragoman/media/inbound"
)

// view is a hidden connection that receives the streams of one video quality. Fields without a lock belong to its
// goroutine.
type view struct {
	views    *views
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

	repairs   repairReader
	nacks     chan rtcp.Packet // capacity maxQueuedNACKs
	budgeted  atomic.Bool      // the server is not a Dragoman
	roundTrip time.Duration    // at the time in measured
	measured  time.Time

	mu     sync.Mutex // guards the fields below
	wanted map[target]bool
	agents agentTracks
	asked  map[target]string              // SIDs of the subscriptions; a copy of subs for the reader goroutines
	tracks map[*webrtc.TrackRemote]string // tracks being read, with their SIDs
	over   bool                           // the connection has ended; new tracks are ignored
}

func (v *view) log() *slog.Logger { return v.views.cfg.log }

// subscription is a track requested from the server.
type subscription struct {
	sid    string
	pub    *lksdk.RemoteTrackPublication
	rp     *lksdk.RemoteParticipant
	watch  stallState
	renew  time.Time      // when to resubscribe after the watchdog unsubscribed; otherwise zero
	choice inbound.Choice // as last requested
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
	c := &view{views: v, quality: q, wake: make(chan struct{}, 1), tracks: map[*webrtc.TrackRemote]string{}}
	c.nacks = make(chan rtcp.Packet, maxQueuedNACKs)
	c.ctx, c.stop = context.WithCancel(v.ctx)
	return c
}

func (v *view) want(all map[target]bool) {
	v.mu.Lock()
	v.wanted = all
	v.mu.Unlock()
	v.nudge()
}

func (v *view) nudge() { signal(v.wake) }

// run maintains the connection until the view is stopped.
func (v *view) run() {
	for wait := minWait; v.ctx.Err() == nil; wait = min(2*wait, maxWait) {
		began := time.Now()
		v.runConnection()
		if time.Since(began) > steady {
			wait = minWait
		}
		late := time.NewTimer(wait/2 + rand.N(wait))
		select {
		case <-late.C:
		case <-v.ctx.Done():
			late.Stop()
		}
	}
}

// runConnection connects and serves one connection until it ends.
func (v *view) runConnection() {
	lost := make(chan struct{})
	end := sync.OnceFunc(func() { close(lost) })
	name := "view-" + strings.ToLower(v.quality.String())
	room, err := v.views.cfg.dial(v.ctx, name, v.callbacks(end), v.interceptors())
	if err != nil {
		if v.ctx.Err() == nil {
			v.views.count.failed.Add(1)
			v.log().Warn("could not open a media connection to LiveKit; retrying", "view", name, "err", err)
		}
		return
	}
	defer end()
	v.views.tasks.Go(func() { v.sendNACKs(room.LocalParticipant.GetSubscriberPeerConnection(), lost) })
	v.budgeted.Store(!isDragoman(room))
	v.up.Store(true)
	v.watchdog = watchdog{since: time.Now(), wait: v.watchdog.wait}
	v.subs, v.left = map[target]*subscription{}, map[string]time.Time{}
	v.news.Store(true)
	v.mu.Lock()
	v.over = false
	v.mu.Unlock()
	v.reconcileLoop(room, lost)
	v.up.Store(false)
	v.stopReaders()
	deleted := room.DisconnectReason() == livekit.DisconnectReason_ROOM_DELETED
	sdkhook.Disconnect(room)
	v.reportSpeakers(nil)
	if deleted { // wait until the unused view is stopped, because a join would create the room again
		bridge.Sleep(v.ctx, lingerTime+2*idleTime)
	}
}

// reconcileLoop maintains the subscriptions until the connection is lost.
func (v *view) reconcileLoop(room *lksdk.Room, lost <-chan struct{}) {
	ticker := time.NewTicker(reconcileTime)
	defer ticker.Stop()
	pc := room.LocalParticipant.GetSubscriberPeerConnection()
	for {
		// After a failed resume, the SDK joins again but keeps the participants and tracks of the old session.
		if room.ConnectionState() == lksdk.ConnectionStateConnected && room.LocalParticipant.GetSubscriberPeerConnection() != pc {
			v.log().Info("a LiveKit session could not be resumed; reconnecting", "view", v.quality.String())
			return
		}
		now := time.Now()
		v.reconcile(room, now)
		if v.watchdog.check(v, now) {
			v.log().Warn("no media arrives on a LiveKit connection; reconnecting", "view", v.quality.String())
			return
		}
		select {
		case <-v.wake:
		case <-ticker.C:
		case <-lost:
			v.views.count.lost.Add(1)
			return
		case <-v.ctx.Done():
			return
		}
	}
}

// callbacks returns SDK callbacks that only signal the view's goroutine. lost is called when the connection ends.
func (v *view) callbacks(lost func()) *lksdk.RoomCallback {
	return &lksdk.RoomCallback{
		OnDisconnected: lost,
		OnReconnected: func() {
			v.again.Store(true)
			v.changed()
		},
		OnParticipantConnected:    func(*lksdk.RemoteParticipant) { v.changed() },
		OnParticipantDisconnected: func(*lksdk.RemoteParticipant) { v.changed() },
		OnActiveSpeakersChanged:   func([]lksdk.Participant) { v.nudge() },
		ParticipantCallback: lksdk.ParticipantCallback{
			OnTrackPublished:   func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { v.changed() },
			OnTrackUnpublished: func(*lksdk.RemoteTrackPublication, *lksdk.RemoteParticipant) { v.changed() },
			OnTrackMuted:       func(lksdk.TrackPublication, lksdk.Participant) { v.changed() },
			OnTrackUnmuted:     func(lksdk.TrackPublication, lksdk.Participant) { v.changed() },
			OnTrackSubscribed:  v.receive,
		},
	}
}

// changed signals that the room's tracks may have changed.
func (v *view) changed() {
	v.news.Store(true)
	v.nudge()
}

// reconcile subscribes and unsubscribes to match the wanted streams.
func (v *view) reconcile(room *lksdk.Room, now time.Time) {
	if v.again.Swap(false) {
		v.subs = map[target]*subscription{} // subscribe to everything again
	}
	if v.news.Swap(false) || now.Sub(v.looked) > surveyTime {
		v.all, v.looked = v.scanTracks(room), now
	}
	for sid, since := range v.left {
		if now.Sub(since) > leaveTime {
			delete(v.left, sid)
		}
	}
	v.mu.Lock()
	wanted := v.wanted
	v.mu.Unlock()
	for at, s := range v.subs {
		if found := v.all[target{pub: at.pub, track: at.track}]; !wanted[at] || found.pub != s.pub {
			_ = s.pub.SetSubscribed(false) // fails only without a connection, which has no subscriptions
			delete(v.subs, at)
			v.left[s.sid] = now
			v.stopForwarding(at, s.sid)
		}
	}
	for at := range wanted {
		v.subscribe(at, now)
	}
	v.shareSubscriptions()
	v.applyBudget(room, now)
	v.sendKeyFrameRequests(now)
	if v.quality == livekit.VideoQuality_HIGH && v.views.cfg.speakers != nil {
		v.pollSpeakers(room)
	}
}

// shareSubscriptions publishes the current subscriptions to the reader goroutines.
func (v *view) shareSubscriptions() {
	asked, agents := make(map[target]string, len(v.subs)), agentTracks{}
	for at, s := range v.subs {
		asked[at] = s.sid
		if s.rp.Kind() == lksdk.ParticipantAgent {
			agents[s.sid] = s.rp.Identity()
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.asked, v.agents = asked, agents
}

// subscribe subscribes to a wanted stream if it exists and is not subscribed yet.
func (v *view) subscribe(at target, now time.Time) {
	found, is := v.all[target{pub: at.pub, track: at.track}]
	if !is {
		return
	}
	if s := v.subs[at]; s != nil {
		if !s.renew.IsZero() && now.After(s.renew) && v.requestTrack(at, s) == nil {
			s.renew = time.Time{}
		}
		return
	}
	if v.isUnsubscribing(found.pub.SID(), now) {
		return
	}
	s := &subscription{sid: found.pub.SID(), pub: found.pub, rp: found.rp, watch: stallState{since: now}}
	if v.requestTrack(at, s) == nil {
		v.subs[at] = s
	}
}

// isUnsubscribing reports whether the server has yet to remove a recently unsubscribed track. Subscribing now
// would not restart it.
func (v *view) isUnsubscribing(sid string, now time.Time) bool {
	since, is := v.left[sid]
	if !is {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, read := range v.tracks {
		if read == sid && now.Sub(since) < leaveTime {
			return true
		}
	}
	delete(v.left, sid)
	return false
}

// requestTrack sends the subscription and the video quality to the server.
func (v *view) requestTrack(at target, s *subscription) error {
	if err := s.pub.SetSubscribed(true); err != nil {
		return err
	}
	if at.track == bridge.Video {
		s.choice = inbound.Choice{}
		return s.pub.SetVideoQuality(v.quality)
	}
	return nil
}

// remoteTrack is a track in the LiveKit room and its participant.
type remoteTrack struct {
	pub    *lksdk.RemoteTrackPublication
	rp     *lksdk.RemoteParticipant
	source bridge.Source
	layers []forward.Offer
}

// scanTracks returns the room's usable tracks, by publication and kind. End-to-end encrypted tracks are skipped.
func (v *view) scanTracks(room *lksdk.Room) map[target]remoteTrack {
	all, known := map[target]remoteTrack{}, map[bridge.PublicationID][2]*livekit.TrackInfo{}
	for _, rp := range room.GetRemoteParticipants() {
		for _, p := range rp.TrackPublications() {
			pub, ok := p.(*lksdk.RemoteTrackPublication)
			if !ok {
				continue
			}
			info := pub.TrackInfo()
			if !isForwardable(info) {
				continue
			}
			source, track := sourceOf(info)
			at := target{pub: v.views.cfg.ids(rp.Identity(), info), track: track}
			all[at] = remoteTrack{pub, rp, source, offersOf(info)}
			of := known[at.pub]
			of[track] = info
			known[at.pub] = of
		}
	}
	if v.quality == livekit.VideoQuality_HIGH && v.watchdog.updateKnown(known) {
		v.views.setKnownTracks(known)
	}
	return all
}

// pollSpeakers reports the SDK's active speakers.
func (v *view) pollSpeakers(room *lksdk.Room) {
	var all []string
	for _, p := range room.ActiveSpeakers() {
		all = append(all, p.Identity())
	}
	slices.Sort(all)
	v.reportSpeakers(all)
}

// reportSpeakers reports the active speakers if they have changed.
func (v *view) reportSpeakers(all []string) {
	if !slices.Equal(all, v.talking) {
		v.talking = all
		v.views.chooseSpeaker(all)
		v.views.cfg.speakers(all)
	}
}

// receive starts reading a newly subscribed track. The SDK calls it.
func (v *view) receive(track *webrtc.TrackRemote, pub *lksdk.RemoteTrackPublication, rp *lksdk.RemoteParticipant) {
	info := pub.TrackInfo()
	if info == nil {
		return
	}
	_, kind := sourceOf(info)
	at := target{pub: v.views.cfg.ids(rp.Identity(), info), track: kind}
	if kind == bridge.Video && len(offersOf(info)) > 1 {
		at.rid = rids()[v.quality]
	}
	t := &inboundTrack{view: v, at: at, sid: pub.SID(), track: track, rp: rp}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.over {
		return
	}
	v.tracks[track] = t.sid
	v.reads.Go(func() {
		t.run(pub)
		v.mu.Lock()
		defer v.mu.Unlock()
		delete(v.tracks, track)
	})
}

// inboundFor returns the inbound track of a subscription, or nil if it has not started.
func (v *view) inboundFor(at target, sid string) *inboundTrack {
	p, _ := v.views.inlet(at)
	if p == nil {
		return nil
	}
	p.keys.Lock()
	defer p.keys.Unlock()
	if t := p.flows[at]; t != nil && t.view == v && t.sid == sid {
		return t
	}
	return nil
}

// stopForwarding stops an unwanted stream without waiting for the server.
func (v *view) stopForwarding(at target, sid string) {
	if in := v.inboundFor(at, sid).sink(); in != nil {
		in.close()
	}
}

// stopReaders stops all track readers and waits for them.
func (v *view) stopReaders() {
	v.mu.Lock()
	v.over = true
	for t := range v.tracks {
		_ = t.SetReadDeadline(time.Now()) // on an error the read ends with the connection
	}
	v.mu.Unlock()
	v.reads.Wait()
}
