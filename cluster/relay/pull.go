package relay

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/media"
	"dragoman/media/forward"
)

// want is this node's demand for a publication.
type want struct {
	media.Demand
	loud bool // it is among the speakers whose audio is relayed
}

// puller pulls the demanded media from one origin node. The fields below talking belong to its goroutine.
type puller struct {
	relays *Relays
	node   bridge.NodeID
	wake   chan struct{} // capacity 1

	mu      sync.Mutex
	wants   map[bridge.PublicationID]want
	talking []bridge.PublicationID

	lane *lane
	of   map[bridge.PublicationID]*pulled
}

// pulled is a publication that the puller watches.
type pulled struct {
	room  bridge.RoomID
	offer media.Availability
	takes map[layer]*pulledLayer
	idle  time.Time // since when there is no demand; zero while there is
	hold  time.Time // after a refusal, no layer is requested until this time
}

// layer identifies a track and simulcast layer of a publication.
type layer struct {
	track bridge.Track
	rid   string
}

// pulledLayer is a layer that is being received.
type pulledLayer struct {
	ssrc      uint32
	selective bool      // see link.RelayTake
	idle      time.Time // since when there is no demand; zero while there is
}

// request returns the request for the layer at of a publication.
func (l *pulledLayer) request(id bridge.PublicationID, at layer) link.RelayTake {
	return link.RelayTake{ID: id, Track: at.track, RID: at.rid, SSRC: l.ssrc, Selective: l.selective}
}

func newPuller(r *Relays, node bridge.NodeID) *puller {
	return &puller{relays: r, node: node, wake: make(chan struct{}, 1), of: map[bridge.PublicationID]*pulled{}}
}

// setWants sets the demand.
func (p *puller) setWants(all map[bridge.PublicationID]want) {
	p.mu.Lock()
	p.wants = all
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *puller) wanted() map[bridge.PublicationID]want {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.wants
}

// talkers returns the origin node's publications that have an active speaker.
func (p *puller) talkers() []bridge.PublicationID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.talking
}

// run pulls from the node, with retries, for as long as there is demand.
func (p *puller) run() {
	for wait := minWait; !p.done(); wait = min(2*wait, maxWait) {
		began := time.Now()
		err := p.runStream()
		if err == nil || time.Since(began) > maxWait {
			wait = minWait / 2
		}
		if err != nil && p.relays.ctx.Err() == nil {
			p.relays.log.Debug("pulling media from a node failed; retrying", "remote_node", string(p.node), "err", err)
		}
		bridge.Sleep(p.relays.ctx, wait)
	}
}

// done reports whether the demand has ended, and if so removes the puller.
func (p *puller) done() bool {
	p.relays.mu.Lock()
	defer p.relays.mu.Unlock()
	if p.relays.ctx.Err() == nil && len(p.wanted()) > 0 {
		return false
	}
	for id := range p.of {
		p.lane.relay.Unwatch(id)
	}
	delete(p.relays.pullers, p.node)
	return true
}

// runStream runs one request stream until it fails or the demand ends.
func (p *puller) runStream() error {
	ctx, cancel := context.WithCancel(p.relays.ctx)
	defer cancel()
	l, err := p.relays.laneTo(ctx, p.node)
	if err != nil {
		return err
	}
	if p.lane != l {
		p.lane, p.of = l, map[bridge.PublicationID]*pulled{} // the tracks of the previous lane have ended
		p.setTalkers(nil)
	}
	defer context.AfterFunc(l.ctx, cancel)()
	s, err := p.relays.cfg.Cluster.Open(ctx, p.node)
	if err != nil {
		return err
	}
	defer s.Close()
	first := p.fullRequest()
	p.reconcile(time.Now(), &first)
	first.Relay = l.id
	if err := s.Send(&link.Envelope{Body: first}); err != nil {
		return err
	}
	return p.reconcileLoop(ctx, s)
}

// fullRequest returns a request for all current watches and layers.
func (p *puller) fullRequest() (q link.RelayPull) {
	for id, it := range p.of {
		q.Watch = append(q.Watch, link.RelayWatch{Room: it.room, ID: id})
		for at, l := range it.takes {
			q.Take = append(q.Take, l.request(id, at))
		}
	}
	return q
}

// reconcileLoop sends demand changes and applies offers until the stream or the demand ends.
func (p *puller) reconcileLoop(ctx context.Context, s *link.Stream) error {
	heard, failed := make(chan link.RelayOffers), make(chan error, 1)
	done := make(chan struct{})
	defer close(done)
	p.relays.tasks.Go(func() { failed <- listen(s, heard, done) })
	ticker := time.NewTicker(reconcileInterval)
	defer ticker.Stop()
	for {
		var q link.RelayPull
		p.reconcile(time.Now(), &q)
		if len(q.Watch)+len(q.Take)+len(q.Drop)+len(q.Unwatch) > 0 {
			if err := s.Send(&link.Envelope{Body: q}); err != nil {
				return err
			}
		}
		if len(p.of) == 0 {
			return nil
		}
		select {
		case o := <-heard:
			p.applyOffers(o)
		case err := <-failed:
			return err
		case <-p.wake:
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// listen receives messages of type T until the stream ends or done is closed.
func listen[T any](s *link.Stream, heard chan<- T, done <-chan struct{}) error {
	for {
		e, err := s.Recv()
		switch {
		case e == nil:
			return err
		case err != nil:
			continue // an unknown message type from a newer node
		case e.Err != nil:
			return e.Err
		}
		if body, ok := e.Body.(T); ok {
			select {
			case heard <- body:
			case <-done:
				return nil
			}
		}
	}
}

// reconcile compares the demand with the current subscriptions and adds the changes to q.
func (p *puller) reconcile(now time.Time, q *link.RelayPull) {
	wants := p.wanted()
	for id, w := range wants {
		switch it := p.of[id]; {
		case it == nil && p.lane.relay.Watch(id) == nil:
			p.of[id] = &pulled{room: w.Room, takes: map[layer]*pulledLayer{}}
		case it != nil && it.room != w.Room: // the publisher has moved
			it.room = w.Room
		default:
			continue
		}
		q.Watch = append(q.Watch, link.RelayWatch{Room: w.Room, ID: id})
	}
	for id, it := range p.of {
		w, wanted := wants[id]
		if wanted {
			it.idle = time.Time{}
			p.reconcileLayers(id, it, w, now, q)
			continue
		}
		if lingerExpired(&it.idle, now) {
			p.relays.count.dropped.Add(uint64(len(it.takes)))
			p.lane.relay.Unwatch(id)
			delete(p.of, id)
			q.Unwatch = append(q.Unwatch, id)
		}
	}
	// The sender accepts only increasing SSRCs, so request them in order.
	slices.SortFunc(q.Take, func(a, b link.RelayTake) int { return cmp.Compare(a.SSRC, b.SSRC) })
}

// lingerExpired records in idle when the demand ended, and reports whether lingerTime has passed since.
func lingerExpired(idle *time.Time, now time.Time) bool {
	if idle.IsZero() {
		*idle = now
	}
	return now.Sub(*idle) >= lingerTime
}

// reconcileLayers reconciles the layers of one publication.
func (p *puller) reconcileLayers(id bridge.PublicationID, it *pulled, w want, now time.Time, q *link.RelayPull) {
	w.loud = w.loud || w.AllSound || p.relays.cfg.allows(it.offer.MaxSpeakers)
	wanted := it.wanted(w)
	for _, at := range wanted {
		selective := p.isSelective(w, at)
		if l := it.takes[at]; l != nil {
			l.idle = time.Time{}
			if l.selective != selective {
				l.selective = selective
				q.Take = append(q.Take, l.request(id, at))
			}
			continue
		}
		if now.Before(it.hold) {
			continue
		}
		ssrc, err := p.lane.relay.Receive(id, at.track, at.rid)
		if err != nil {
			it.hold = now.Add(maxWait)
			p.relays.log.Warn("cannot receive a relayed track", "remote_node", string(p.node), "err", err)
			continue
		}
		p.relays.count.pulled.Add(1)
		it.takes[at] = &pulledLayer{ssrc: ssrc, selective: selective}
		q.Take = append(q.Take, it.takes[at].request(id, at))
	}
	p.dropUnwanted(it, wanted, now, q)
}

// isSelective returns link.RelayTake.Selective for a wanted layer.
func (p *puller) isSelective(w want, at layer) bool {
	if at.track == bridge.Video {
		return slices.Contains(w.Stills, at.rid)
	}
	return !w.AllSound && !w.Exempt && p.relays.cfg.MaxSpeakers > 0
}

// dropUnwanted stops the layers of a publication that have not been wanted for lingerTime.
func (p *puller) dropUnwanted(it *pulled, wanted []layer, now time.Time, q *link.RelayPull) {
	for at, l := range it.takes {
		if !slices.Contains(wanted, at) && lingerExpired(&l.idle, now) {
			p.relays.count.dropped.Add(1)
			p.lane.relay.StopReceiving(l.ssrc)
			delete(it.takes, at)
			q.Drop = append(q.Drop, l.ssrc)
		}
	}
}

// wanted returns the layers that are both demanded and available.
func (it *pulled) wanted(w want) (all []layer) {
	if !it.offer.FromClient {
		return nil
	}
	if w.Sound && w.loud && it.offer.Sound {
		all = append(all, layer{track: bridge.Audio})
	}
	for _, o := range it.offer.Layers {
		if w.Video && slices.Contains(w.Layers, o.RID) {
			all = append(all, layer{bridge.Video, o.RID})
		}
	}
	return all
}

// applyOffers applies the origin node's offers and refusals.
func (p *puller) applyOffers(o link.RelayOffers) {
	for _, of := range o.Of {
		it := p.of[of.ID]
		if it == nil {
			continue
		}
		it.offer = availabilityOf(of, it.room)
		p.lane.relay.SetAvailability(of.ID, it.offer)
		if of.FromClient {
			p.relays.origins.confirm(of.ID)
		} else {
			p.relays.origins.invalidate(of.ID, p.node)
		}
	}
	for _, ssrc := range o.Refused {
		for _, it := range p.of {
			for at, l := range it.takes {
				if l.ssrc == ssrc {
					p.lane.relay.StopReceiving(ssrc)
					delete(it.takes, at)
					it.hold = time.Now().Add(time.Second)
				}
			}
		}
	}
	var talking []bridge.PublicationID
	for id, it := range p.of {
		if it.offer.Talking {
			talking = append(talking, id)
		}
	}
	p.setTalkers(talking)
	p.relays.nudge()
}

func (p *puller) setTalkers(who []bridge.PublicationID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.talking = who
}

func availabilityOf(o link.RelayOffer, room bridge.RoomID) media.Availability {
	m := media.Availability{FromClient: o.FromClient, Talking: o.Talking, Open: [2]bool{o.Open, o.OpenVideo}, Sound: o.Sound}
	if m.MaxSpeakers = o.MaxSpeakers; o.Microphone {
		m.MicrophoneOf = room
	}
	for _, l := range o.Layers {
		m.Layers = append(m.Layers, forward.Offer(l))
	}
	return m
}
