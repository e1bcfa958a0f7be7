package livekit

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media"
)

const (
	tickTime     = 200 * time.Millisecond
	settleTime   = time.Second      // interval of reconciliation without a trigger
	repeatTime   = 5 * time.Second  // interval at which the active speakers are reported again
	hostTime     = 10 * time.Second // timeout for a command of the hidden participant
	lastSendTime = 2 * time.Second  // timeout for the last messages of a roster or a puppet
	maxCalls     = 256
)

// room is the actor that watches a local room as a hidden participant and manages its peerings. It exists on the
// node that runs the room and on each node with clients in it.
type room struct {
	federation *Federation
	id         bridge.RoomID
	log        *slog.Logger
	ctx        context.Context
	stop       context.CancelFunc
	wake       chan struct{} // runs, sits or wants has changed; capacity 1
	watching   chan struct{} // closed when the actor has joined the room
	calls      chan func()   // work posted by the peerings' goroutines
	waiting    chan func()   // the same for goroutines that wait; unbuffered

	mu    sync.Mutex
	runs  bool                                  // the room runs on this node
	sits  map[bridge.ParticipantID]bool         // participants connected to this node
	views []Peering                             // the latest status, for Federation.Peerings
	wants map[bridge.PublicationID]media.Demand // this node's demand for the room's media

	// Owned by the actor's goroutine.
	session  *bridge.Session
	info     bridge.Info
	unproven bool // the meeting has had a moderator who is not proven
	mirrors  bool // see mirrorRecording

	subjects  bridge.Subjects // see mirrorSubjects
	streams   string          // see mirrorStream
	link      string          // see reportOutage
	overrides overrides
	people    map[bridge.ParticipantID]bridge.Participant
	pubs      map[bridge.PublicationID]bridge.Publication
	peerings  map[string]*peering
	settled   time.Time
	dirty     bool
}

func newRoom(f *Federation, id bridge.RoomID) *room {
	r := &room{
		federation: f, id: id, log: f.log.With("room", string(id)), wake: make(chan struct{}, 1), calls: make(chan func(), maxCalls),
		people: map[bridge.ParticipantID]bridge.Participant{}, pubs: map[bridge.PublicationID]bridge.Publication{},
		peerings: map[string]*peering{}, waiting: make(chan func()), watching: make(chan struct{}),
	}
	r.ctx, r.stop = context.WithCancel(f.ctx)
	return r
}

// set records whether the room runs on this node and which participants are connected here.
func (r *room) set(runs bool, sits map[bridge.ParticipantID]bool) {
	r.mu.Lock()
	changed := r.runs != runs || !maps.Equal(r.sits, sits)
	r.runs, r.sits = runs, sits
	r.mu.Unlock()
	if changed {
		signal(r.wake)
	}
}

// setDemands records this node's demand for the room's media.
func (r *room) setDemands(wishes map[bridge.PublicationID]media.Demand) {
	r.mu.Lock()
	changed := !maps.EqualFunc(r.wants, wishes, func(a, b media.Demand) bool {
		return a.Sound == b.Sound && a.Video == b.Video && slices.Equal(a.Layers, b.Layers)
	})
	r.wants = wishes
	r.mu.Unlock()
	if changed {
		signal(r.wake)
	}
}

func (r *room) demands() map[bridge.PublicationID]media.Demand {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wants
}

func (r *room) localState() (runs bool, sits map[bridge.ParticipantID]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs, r.sits
}

// post queues f for the actor's goroutine, or drops it if the queue is full.
func (r *room) post(f func()) {
	select {
	case r.calls <- f:
	default:
		r.federation.count.dropped.Add(1)
	}
}

// call passes f to the actor's goroutine, and waits until that takes it or the actor stops.
func (r *room) call(f func()) {
	select {
	case r.waiting <- f:
	case <-r.ctx.Done():
	}
}

// run runs the actor until the room ends or the actor is stopped.
func (r *room) run() {
	defer r.end()
	if !r.joinHidden() {
		return
	}
	close(r.watching)
	tick := time.NewTicker(tickTime)
	defer tick.Stop()
	for {
		if r.session == nil && !r.joinHidden() {
			return
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.session.Ready():
			if !r.readEvents() {
				return
			}
		case f := <-r.calls:
			f()
		case f := <-r.waiting:
			f()
		case <-r.wake:
			r.dirty = true
		case now := <-tick.C:
			r.tick(now)
			r.updateStatus() // the traffic counters change on every tick
		}
		if r.dirty && r.session != nil {
			r.reconcile(time.Now())
		}
	}
}

// end closes all peerings. The LiveKit participants leave first, then the puppets.
func (r *room) end() {
	r.stop()
	rosters := []*roster{}
	for _, p := range r.peerings {
		if p.roster != nil {
			rosters = append(rosters, p.roster)
			p.endRoster(false)
		}
	}
	for _, p := range rosters {
		<-p.done
	}
	for _, p := range r.peerings {
		p.close()
	}
	if r.session != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), commandTimeout)
		_ = r.session.Leave(ctx, bridge.ByWish) // the session ends even on an error
		cancel()
	}
	r.federation.setRemotePublications(r.id, nil)
}

// joinHidden joins the room as a hidden participant, retrying until it succeeds. It reports false if the room has
// ended or the actor is stopped.
func (r *room) joinHidden() bool {
	var wait backoff
	for {
		ctx, cancel := context.WithTimeout(r.ctx, hostTime)
		req := bridge.ServiceRequest(r.id, dialect)
		req.Name, req.Shows = "LiveKit", 0                               // encrypted publications are not federated
		req.Attrs = map[string]string{attrVia: r.federation.cfg.Cluster} // see bridge.Info.RemoteRecording
		s, err := r.federation.cfg.Host.Join(ctx, req)
		cancel()
		if err == nil {
			r.loadSnapshot(s)
			return true
		}
		if code := bridge.CodeOf(err); code == bridge.NotFound || code == bridge.Closed {
			return false
		}
		if !bridge.Sleep(r.ctx, wait.next(nil)) {
			return false
		}
	}
}

// loadSnapshot initializes the actor's state from a new session.
func (r *room) loadSnapshot(s *bridge.Session) {
	r.session, r.info, r.mirrors, r.subjects = s, s.At.Room, false, ""
	r.link, r.streams = "", ""
	r.overrides, _ = decodeOverrides([]byte(s.At.Room.Attrs[Agreed]))
	clear(r.people)
	clear(r.pubs)
	for _, p := range s.At.Participants {
		r.setParticipant(p)
	}
	for _, p := range s.At.Publications {
		r.pubs[p.ID] = p
	}
	for _, d := range s.At.Docs {
		r.doc(d)
	}
	r.dirty = true
}

// readEvents applies the pending events. It reports false if the room has ended.
func (r *room) readEvents() bool {
	events, err := r.session.Drain(r.ctx)
	for _, e := range events {
		if _, over := e.(bridge.Ended); over {
			return false
		}
		r.apply(e)
	}
	if err == nil {
		return true
	}
	r.session = nil // the session lagged or lost the room; run joins again
	return r.ctx.Err() == nil
}

func (r *room) doc(d bridge.Doc) {
	for _, s := range r.federation.servers {
		if d.Key == s.siteDocKey() && len(d.Value) > 0 {
			r.federation.sites.Store(s.Name, string(d.Value))
			r.dirty = true
		}
	}
	if d.Key != docKey {
		return
	}
	var ok bool
	if r.overrides, ok = decodeOverrides(d.Value); !ok && len(d.Value) > 0 {
		r.log.Warn("ignoring the room's invalid LiveKit peerings document")
	}
	r.dirty = true
}

// apply updates the actor's state from an event.
func (r *room) apply(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Joined:
		r.setParticipant(e.P)
	case bridge.Changed:
		r.setParticipant(e.P)
	case bridge.Left:
		if e.Reason == bridge.ByMove { // a move does not pass through Federation.Host
			signal(r.federation.wake)
		}
		delete(r.people, e.P.ID)
		r.excludeRemoved(e)
		r.dirty = true
	case bridge.Published:
		r.pubs[e.Pub.ID], r.dirty = e.Pub, true
	case bridge.PublicationChanged:
		r.reportUnmutes(e.Pub)
		r.pubs[e.Pub.ID], r.dirty = e.Pub, true
	case bridge.Unpublished:
		delete(r.pubs, e.Pub.ID)
		r.dirty = true
	case bridge.RoomChanged:
		e.Room.Recording = r.info.Recording // a merged RoomChanged may be newer than the next Recording event
		r.info, r.dirty = e.Room, true
	case bridge.Recording:
		r.info.Recording, r.mirrors, r.dirty = e.On, r.mirrors && e.On, true
	case bridge.DocChanged:
		r.doc(e.Doc)
	default:
		r.forwardMessage(e)
	}
}

func (r *room) forwardMessage(e bridge.Event) {
	switch e := e.(type) {
	case bridge.Said:
		r.forwardPublicChat(e)
	case bridge.Caption:
		r.exportCaption(e)
	case bridge.Data:
		r.handleData(e)
	}
}

func (r *room) setParticipant(who bridge.Participant) {
	if who.Kind.Hidden() { // the actor itself
		return
	}
	r.unproven = r.unproven && len(r.people) > 0 || !who.Proven && who.Can&(bridge.MutingOthers|bridge.Admitting|bridge.Managing) != 0
	r.people[who.ID], r.dirty = who, true
}

// tick runs the periodic work.
func (r *room) tick(now time.Time) {
	if now.Sub(r.settled) >= settleTime {
		r.dirty = true
	}
	for _, p := range r.peerings {
		p.tick(now)
	}
	r.reportOutage(now)
}

// reconcile creates, updates and closes peerings to match the configuration.
func (r *room) reconcile(now time.Time) {
	r.dirty, r.settled = false, now
	runs, sits := r.localState()
	want := peersOf(r.federation.servers, r.id, r.info.Home, r.overrides)
	if len(r.people) == 0 {
		// Rules apply only to rooms with visible participants. Dialects create internal rooms that have none and
		// whose names are secret.
		maps.DeleteFunc(want, func(_ string, w desiredPeering) bool { return w.origin == ByRule })
	}
	for name, p := range r.peerings {
		if w, ok := want[name]; !ok || w.remoteRoom != p.remoteRoom {
			p.close()
			delete(r.peerings, name)
		}
	}
	for name, w := range want {
		if r.peerings[name] == nil {
			r.peerings[name] = newPeering(r, w)
		}
		r.peerings[name].origin = w.origin
		r.peerings[name].reconcile(runs, sits)
	}
	r.mirrorRecording()
	foreign, wishes := r.remotePublications(), r.demands()
	r.federation.setRemotePublications(r.id, foreign)
	if r.federation.cfg.Media != nil {
		for _, p := range r.peerings {
			p.syncViews(wishes, foreign)
		}
	}
	r.updateStatus()
}

// remotePublications returns the publications that come from LiveKit, with the server of each.
func (r *room) remotePublications() map[bridge.PublicationID]string {
	all := map[bridge.PublicationID]string{}
	for id, p := range r.pubs {
		if server, ok := federated(r.people[p.Owner]); ok {
			all[id] = server
		}
	}
	return all
}

// updateStatus stores the peerings' status for Federation.Peerings.
func (r *room) updateStatus() {
	all := make([]Peering, 0, len(r.peerings))
	for _, name := range slices.Sorted(maps.Keys(r.peerings)) {
		all = append(all, r.peerings[name].report())
	}
	r.mu.Lock()
	r.views = all
	r.mu.Unlock()
}

// do sends a command as the hidden participant, and logs a refusal.
func (r *room) do(c bridge.Command) {
	err := r.tryCommand(c)
	r.logRefusal(err)
}

func (r *room) logRefusal(err error) {
	if err != nil && r.session != nil {
		r.log.Info("the room refused a command from the LiveKit federation", "err", err)
	}
}

func (r *room) tryCommand(c bridge.Command) error {
	if r.session == nil {
		return bridge.Errorf(bridge.Unavailable, "the federation has lost its session in the room")
	}
	ctx, cancel := context.WithTimeout(r.ctx, hostTime)
	defer cancel()
	return r.session.Do(ctx, c)
}
