package livekit

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/inbound"
)

// viewsConfig configures views.
type viewsConfig struct {
	engine *media.Engine
	room   bridge.RoomID
	log    *slog.Logger  // nil: none
	link   *inbound.Link // nil: not shared with other rooms
	// dial opens a hidden connection without auto-subscribe. name distinguishes a node's connections.
	dial func(ctx context.Context, name string, cb *lksdk.RoomCallback, option lksdk.ConnectOption) (*lksdk.Room, error)
	// ids returns the ID of the publication that a LiveKit track belongs to.
	ids func(identity string, info *livekit.TrackInfo) bridge.PublicationID
	// speakers is called with the identities of LiveKit's active speakers. It must not block and may be nil.
	speakers func([]string)
}

// views receives the media that this node needs from a LiveKit room. LiveKit sends only one layer of a track per
// connection, so there are up to three connections, one for each quality. The high-quality connection is open
// while there is any demand: it carries audio and video without simulcast, and discovers the tracks. One goroutine
// decides which streams are needed, and each connection's goroutine subscribes to them. The methods only signal
// these goroutines.
type views struct {
	cfg   viewsConfig
	wake  chan struct{} // capacity 1
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup
	count viewCounts

	loss     inboundLoss
	reported atomic.Pointer[budgetReport]
	speaker  atomic.Value // the identity of the latest speaker

	mu     sync.Mutex // guards the fields below
	wants  map[bridge.PublicationID]media.Demand
	gates  map[bridge.PublicationID][2]bool
	feeds  map[bridge.PublicationID]*remotePublication
	views  map[livekit.VideoQuality]*view
	known  map[bridge.PublicationID][2]*livekit.TrackInfo // the LiveKit room's tracks, indexed by bridge.Track
	closed bool
}

// viewCounts holds monotonic counters.
type viewCounts struct {
	packets, bytes, missed, refused atomic.Uint64
	failed, lost, resubscribed      atomic.Uint64
}

// viewStats holds the counters of views.
type viewStats struct {
	Connections    int // currently open
	Streams        []viewStream
	Packets, Bytes uint64  // totals of all streams, including headers
	Refused        uint64  // streams with a codec that the engine does not support
	Failed, Lost   uint64  // connections
	Resubscribed   uint64  // streams that stalled and were resubscribed
	Loss           float64 // see inboundLoss
	Budget         int     // see readBudget
}

// viewStream describes a received layer.
type viewStream struct {
	Track bridge.Track
	Layer string // RID; empty without simulcast
}

// target identifies a wanted stream by its local publication, track and layer.
type target struct {
	pub   bridge.PublicationID
	track bridge.Track
	rid   string
}

// Timeouts and intervals of views.
const (
	lingerTime    = 2 * time.Second        // a stream continues this long without demand, because subscribers switch often
	idleTime      = 5 * time.Second        // an unused connection closes after this
	reconcileTime = 200 * time.Millisecond // interval of reconciliation without a trigger
	yieldTime     = 5 * time.Second        // before retrying a publication that has another source
)

// remotePublication is a local publication whose media comes from LiveKit.
type remotePublication struct {
	in    *media.Inlet // nil while the publication has another source
	hold  time.Time    // earliest retry of opening the inlet
	idle  time.Time    // since when there is no demand; zero while there is
	offer media.Availability
	takes map[target]*time.Time // wanted streams, and since when each has had no demand (zero while it has)

	keys sync.Mutex // guards flows; no other lock is taken while it is held
	// flows holds the inbound tracks, by track and RID.
	flows map[target]*inboundTrack
}

func newViews(cfg viewsConfig) *views {
	if cfg.log == nil {
		cfg.log = slog.New(slog.DiscardHandler)
	}
	if cfg.link == nil {
		cfg.link = &inbound.Link{}
	}
	v := &views{
		cfg: cfg, wake: make(chan struct{}, 1), feeds: map[bridge.PublicationID]*remotePublication{},
		views: map[livekit.VideoQuality]*view{}, known: map[bridge.PublicationID][2]*livekit.TrackInfo{},
	}
	v.ctx, v.stop = context.WithCancel(context.Background())
	v.tasks.Go(v.run)
	return v
}

// setDemands sets the demand for this LiveKit room's publications.
func (v *views) setDemands(all map[bridge.PublicationID]media.Demand) {
	v.mu.Lock()
	v.wants = all
	v.mu.Unlock()
	v.nudge()
}

// setGates sets which tracks the local room has unmuted. Missing entries count as muted.
func (v *views) setGates(all map[bridge.PublicationID][2]bool) {
	v.mu.Lock()
	v.gates = all
	v.mu.Unlock()
	v.nudge()
}

// rescan reports that the results of viewsConfig.ids have changed.
func (v *views) rescan() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range v.views {
		c.changed()
	}
}

func (v *views) nudge() { signal(v.wake) }

// close closes all connections and waits for them.
func (v *views) close() {
	v.mu.Lock()
	v.closed = true
	v.stop()
	v.mu.Unlock()
	v.tasks.Wait()
}

// run reconciles until close is called.
func (v *views) run() {
	defer v.clear()
	ticker := time.NewTicker(reconcileTime)
	defer ticker.Stop()
	for {
		select {
		case <-v.wake:
		case <-ticker.C:
		case <-v.ctx.Done():
			return
		}
		v.reconcile(time.Now())
		v.loss.update(&v.count, time.Now())
	}
}

func (v *views) clear() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, p := range v.feeds {
		p.close()
		delete(v.feeds, id)
	}
}

func (p *remotePublication) close() {
	if p.in != nil {
		p.in.Close()
	}
}

// reconcile updates the inlets and connections to match the demand.
func (v *views) reconcile(now time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id := range v.wants {
		if v.feeds[id] == nil {
			v.feeds[id] = &remotePublication{takes: map[target]*time.Time{}, flows: map[target]*inboundTrack{}}
		}
	}
	wanted := map[livekit.VideoQuality]map[target]bool{}
	for id, p := range v.feeds {
		w, is := v.wants[id]
		if is {
			p.idle = time.Time{}
		} else if lingerExpired(&p.idle, now) {
			p.close()
			delete(v.feeds, id)
			continue
		}
		v.updateInlet(id, p, now)
		for at := range p.wanted(v.streams(id, w), now) {
			q := qualityOf(at.rid)
			if wanted[q] == nil {
				wanted[q] = map[target]bool{}
			}
			wanted[q][at] = true
		}
	}
	for _, q := range []livekit.VideoQuality{livekit.VideoQuality_LOW, livekit.VideoQuality_MEDIUM, livekit.VideoQuality_HIGH} {
		used := len(wanted[q]) > 0 || q == livekit.VideoQuality_HIGH && len(v.feeds) > 0
		v.updateView(q, wanted[q], used, now)
	}
}

// lingerExpired records in idle when the demand ended, and reports whether lingerTime has passed since.
func lingerExpired(idle *time.Time, now time.Time) bool {
	if idle.IsZero() {
		*idle = now
	}
	return now.Sub(*idle) >= lingerTime
}

// streams returns a publication's streams that are both demanded and available. The caller holds the lock.
func (v *views) streams(id bridge.PublicationID, w media.Demand) (all []target) {
	info, open := v.known[id], v.gates[id]
	has := func(track bridge.Track) bool {
		// A track muted in LiveKit costs nothing, and stays subscribed so that it resumes immediately.
		return info[track] != nil && (open[track] || info[track].Muted)
	}
	if w.Sound && has(bridge.Audio) {
		all = append(all, target{id, bridge.Audio, ""})
	}
	if w.Video && has(bridge.Video) {
		for _, o := range offersOf(info[bridge.Video]) {
			if slices.Contains(w.Layers, o.RID) {
				all = append(all, target{id, bridge.Video, o.RID})
			}
		}
	}
	return all
}

// wanted returns the given streams plus those that were wanted within lingerTime.
func (p *remotePublication) wanted(now []target, at time.Time) map[target]*time.Time {
	for _, s := range now {
		p.takes[s] = &time.Time{}
	}
	for s, idle := range p.takes {
		if !slices.Contains(now, s) && lingerExpired(idle, at) {
			delete(p.takes, s)
		}
	}
	return p.takes
}

// updateInlet opens a publication's inlet if necessary and updates its availability. The caller holds the lock.
func (v *views) updateInlet(id bridge.PublicationID, p *remotePublication, now time.Time) {
	if p.in != nil && !p.in.Stats().Feeds {
		p.in.Close() // a client of this node has taken over the publication
		p.in, p.hold = nil, now.Add(yieldTime)
	}
	if p.in == nil && !now.Before(p.hold) {
		in, err := v.cfg.engine.NewInlet(id, func(rid string) { v.requestKeyFrame(p, target{id, bridge.Video, rid}) })
		if err != nil {
			p.hold = now.Add(yieldTime)
			v.cfg.log.Debug("could not open an inlet for a LiveKit publication", "publication", id, "err", err)
			return
		}
		p.in, p.offer = in, media.Availability{}
	}
	if p.in == nil {
		return
	}
	info := v.known[id]
	o := media.Availability{Open: v.gates[id], Sound: info[bridge.Audio] != nil, Layers: offersOf(info[bridge.Video])}
	if sound := info[bridge.Audio]; sound != nil {
		if src, _ := sourceOf(sound); src == bridge.Camera {
			o.MicrophoneOf = v.cfg.room
		}
	}
	if o.Open != p.offer.Open || o.MicrophoneOf != p.offer.MicrophoneOf || !slices.Equal(o.Layers, p.offer.Layers) {
		p.offer = o
		p.in.SetAvailability(o)
	}
}

// requestKeyFrame asks the view that receives a layer to send a PLI. The engine calls it, possibly with its locks
// held.
func (v *views) requestKeyFrame(p *remotePublication, at target) {
	p.keys.Lock()
	defer p.keys.Unlock()
	if t := p.flows[at]; t != nil {
		t.key.Store(true)
		t.view.nudge()
	}
}

// updateView starts, updates or stops the connection for one quality. The caller holds the lock.
func (v *views) updateView(q livekit.VideoQuality, wanted map[target]bool, used bool, now time.Time) {
	c := v.views[q]
	switch {
	case c == nil && !used:
		return
	case c == nil:
		c = newView(v, q)
		v.views[q] = c
		v.tasks.Go(c.run)
	case used:
		c.idle = time.Time{}
	case c.idle.IsZero():
		c.idle = now
	case now.Sub(c.idle) > idleTime:
		c.stop()
		delete(v.views, q)
		if q == livekit.VideoQuality_HIGH {
			v.known = map[bridge.PublicationID][2]*livekit.TrackInfo{} // replace the map, because the view shares the old one
		}
		return
	}
	c.want(wanted)
}

// setKnownTracks stores the LiveKit room's tracks.
func (v *views) setKnownTracks(known map[bridge.PublicationID][2]*livekit.TrackInfo) {
	v.mu.Lock()
	v.known = known
	v.mu.Unlock()
	v.nudge()
}

// inlet returns a stream's publication and inlet, or nil if the stream is no longer wanted.
func (v *views) inlet(at target) (*remotePublication, *media.Inlet) {
	v.mu.Lock()
	defer v.mu.Unlock()
	p := v.feeds[at.pub]
	if p == nil || p.takes[at] == nil || v.closed {
		return nil, nil
	}
	return p, p.in
}

// stats returns the current counters.
func (v *views) stats() viewStats {
	c := &v.count
	s := viewStats{
		Packets: c.packets.Load(), Bytes: c.bytes.Load(), Refused: c.refused.Load(), Resubscribed: c.resubscribed.Load(),
		Failed: c.failed.Load(), Lost: c.lost.Load(), Loss: v.loss.update(c, time.Now()), Budget: v.readBudget(time.Now()),
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range v.views {
		if c.up.Load() {
			s.Connections++
		}
	}
	for _, p := range v.feeds {
		p.keys.Lock()
		for at := range p.flows {
			s.Streams = append(s.Streams, viewStream{Track: at.track, Layer: at.rid})
		}
		p.keys.Unlock()
	}
	return s
}

// qualityOf returns the quality of the connection that receives a layer.
func qualityOf(rid string) livekit.VideoQuality {
	switch rid {
	case "q":
		return livekit.VideoQuality_LOW
	case "h":
		return livekit.VideoQuality_MEDIUM
	}
	return livekit.VideoQuality_HIGH
}
