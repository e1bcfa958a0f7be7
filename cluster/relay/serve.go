package relay

import (
	"context"
	"reflect"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// server sends the publications of this node's clients that the node at the other end of a lane requests. It never
// forwards media from a third node. When the request stream breaks, it keeps sending for lostTime, so that a new
// stream can take over.
type server struct {
	relays *Relays
	lane   *lane

	turn chan struct{} // held by the stream being served; capacity 1
	news chan struct{} // the offers may have changed; capacity 1

	mu      sync.Mutex
	stop    context.CancelFunc // cancels the stream being served
	left    time.Time          // since when no stream is served; zero while one is
	watches map[bridge.PublicationID]*watched
	serves  map[uint32]bridge.PublicationID
	rooms   map[bridge.RoomID]*roomAccess
}

// watched is a publication for which the other node receives offers.
type watched struct {
	room      bridge.RoomID
	lastOffer *link.RelayOffer // the last offer sent, or nil
	at        time.Time
}

// roomAccess caches whether the other node may subscribe in a room, and which publications belong to that room.
// The node's own claim about a publication's room is not trusted.
type roomAccess struct {
	allowed bool
	pubs    map[bridge.PublicationID]bool // for each queried publication, whether it belongs to the room
	lost    time.Time                     // since when the owner denies access; zero while it grants it
	next    time.Time                     // time of the next query
	asking  bool
}

const (
	offerInterval   = 50 * time.Millisecond // interval of checks for changed offers
	bitrateInterval = time.Second           // minimum interval of offers that differ only in bitrate
)

func newServer(r *Relays, l *lane) *server {
	return &server{
		relays: r, lane: l, turn: make(chan struct{}, 1), news: make(chan struct{}, 1),
		watches: map[bridge.PublicationID]*watched{}, serves: map[uint32]bridge.PublicationID{},
		rooms: map[bridge.RoomID]*roomAccess{},
	}
}

// run serves a request stream, which replaces the previous one.
func (s *server) run(ctx context.Context, first link.RelayPull, stream *link.Stream) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.lane.ctx, cancel)()
	s.mu.Lock()
	if s.stop != nil {
		s.stop()
	}
	s.stop = cancel
	s.mu.Unlock()
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() {
		s.mu.Lock()
		s.left = time.Now()
		s.mu.Unlock()
		<-s.turn
	}()
	s.retainOnly(first)
	asked, failed := make(chan link.RelayPull), make(chan error, 1)
	done := make(chan struct{})
	defer close(done)
	defer stream.Close()
	go func() { failed <- listen(stream, asked, done) }() // ends with the stream, at the latest when Serve has returned
	ticker := time.NewTicker(offerInterval)
	defer ticker.Stop()
	for q, more := first, true; ; {
		var refused []uint32
		if more {
			refused = s.apply(q)
		}
		if o := s.offers(refused, time.Now()); len(o.Of)+len(o.Refused) > 0 {
			if err := stream.Send(&link.Envelope{Body: o}); err != nil {
				return err
			}
		}
		more = false
		select {
		case q = <-asked:
			more = true
		case err := <-failed:
			return err
		case <-s.news:
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// retainOnly stops the watches and layers that a new stream's first request does not list.
func (s *server) retainOnly(first link.RelayPull) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left = time.Time{}
	watch, take := map[bridge.PublicationID]bool{}, map[uint32]bool{}
	for _, w := range first.Watch {
		watch[w.ID] = true
	}
	for _, t := range first.Take {
		take[t.SSRC] = true
	}
	for ssrc := range s.serves {
		if !take[ssrc] {
			s.drop(ssrc)
		}
	}
	for id := range s.watches {
		if !watch[id] {
			delete(s.watches, id)
		}
	}
}

// apply applies a request and returns the SSRCs of the refused layers.
func (s *server) apply(q link.RelayPull) (refused []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range q.Watch {
		s.watches[w.ID] = &watched{room: w.Room}
	}
	for _, ssrc := range q.Drop {
		s.drop(ssrc)
	}
	for _, id := range q.Unwatch {
		s.unwatch(id)
	}
	for _, t := range q.Take {
		if _, on := s.serves[t.SSRC]; on {
			s.lane.relay.SetSelective(t.SSRC, t.Selective)
			continue
		}
		w := s.watches[t.ID]
		if w == nil || !s.authorized(w.room, t.ID, time.Now()) || s.lane.relay.Send(t.ID, t.Track, t.RID, t.SSRC) != nil {
			s.relays.count.refused.Add(1)
			refused = append(refused, t.SSRC)
			continue
		}
		s.lane.relay.SetSelective(t.SSRC, t.Selective)
		s.serves[t.SSRC] = t.ID
	}
	return refused
}

// drop stops sending a layer. The caller holds the mutex.
func (s *server) drop(ssrc uint32) {
	if _, on := s.serves[ssrc]; on {
		delete(s.serves, ssrc)
		s.lane.relay.StopSending(ssrc)
	}
}

// unwatch stops watching a publication and sending its layers. The caller holds the mutex.
func (s *server) unwatch(id bridge.PublicationID) {
	delete(s.watches, id)
	for ssrc, of := range s.serves {
		if of == id {
			s.drop(ssrc)
		}
	}
}

// authorized reports from the cache whether the node may subscribe in the room and the publication belongs to it.
// It starts a query if the cache is stale. The caller holds the mutex.
func (s *server) authorized(room bridge.RoomID, id bridge.PublicationID, now time.Time) bool {
	is := s.rooms[room]
	if is == nil {
		is = &roomAccess{pubs: map[bridge.PublicationID]bool{}}
		s.rooms[room] = is
	}
	if _, asked := is.pubs[id]; !is.asking && (!asked || now.After(is.next)) {
		is.asking = true
		var pubs []bridge.PublicationID
		for id, w := range s.watches {
			if w.room == room {
				pubs = append(pubs, id)
			}
		}
		s.relays.spawn(func() {
			there, sits, known := s.relays.checkAccess(s.lane.ctx, room, s.lane.node, pubs)
			s.updateAccess(room, there, sits, known)
		})
	}
	return is.allowed && is.pubs[id]
}

// updateAccess stores the owner's response. A room that has just been reopened may not know all participants yet,
// so access is revoked only after lostTime, and a publication stays assigned to its room.
func (s *server) updateAccess(room bridge.RoomID, there map[bridge.PublicationID]bool, sits, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	is := s.rooms[room]
	if is == nil {
		return
	}
	is.asking, is.next = false, now.Add(minWait)
	all := true
	for id, of := range there {
		is.pubs[id] = is.pubs[id] || of
		all = all && is.pubs[id]
	}
	switch {
	case known && sits:
		is.allowed, is.lost = true, time.Time{}
		if all {
			is.next = now.Add(accessCheckInterval)
		}
	case !known || !is.allowed:
	case is.lost.IsZero():
		is.lost = now
	case now.Sub(is.lost) > lostTime:
		is.allowed = false
		s.dropRoom(room)
	}
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// dropRoom stops sending all layers of a room. The caller holds the mutex.
func (s *server) dropRoom(room bridge.RoomID) {
	for ssrc, id := range s.serves {
		if w := s.watches[id]; w != nil && w.room == room {
			s.drop(ssrc)
		}
	}
}

// offers returns the changed offers and the refusals to send.
func (s *server) offers(refused []uint32, now time.Time) link.RelayOffers {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := link.RelayOffers{Refused: refused}
	rooms := map[bridge.RoomID]bool{}
	for id, w := range s.watches {
		rooms[w.room] = true
		is := link.RelayOffer{ID: id}
		switch {
		case s.authorized(w.room, id, now):
			is = s.offer(id)
		case !s.rooms[w.room].knows(id):
			continue
		}
		if w.lastOffer == nil || !sameOffer(*w.lastOffer, is, now.Sub(w.at) < bitrateInterval) {
			w.lastOffer, w.at = &is, now
			o.Of = append(o.Of, is)
		}
	}
	for room := range s.rooms {
		if !rooms[room] {
			delete(s.rooms, room)
		}
	}
	return o
}

// knows reports whether a query for the publication has completed.
func (a *roomAccess) knows(id bridge.PublicationID) bool {
	_, asked := a.pubs[id]
	return asked && !a.next.IsZero()
}

func (s *server) offer(id bridge.PublicationID) link.RelayOffer {
	m := s.relays.cfg.Media.Availability(id)
	o := link.RelayOffer{
		ID: id, FromClient: m.FromClient, Talking: m.Talking, Open: m.Open[bridge.Audio], OpenVideo: m.Open[bridge.Video], Sound: m.Sound,
		MaxSpeakers: m.MaxSpeakers, Microphone: m.MicrophoneOf != "",
	}
	for _, l := range m.Layers {
		o.Layers = append(o.Layers, link.RelayLayer(l))
	}
	return o
}

// sameOffer reports whether two offers are equal, ignoring bitrate changes of up to 25 %. If soon is true, it
// ignores all changes of an already known bitrate.
func sameOffer(a, b link.RelayOffer, soon bool) bool {
	if len(a.Layers) != len(b.Layers) {
		return false
	}
	layers := append([]link.RelayLayer(nil), a.Layers...)
	for i := range layers {
		was, is := layers[i].Bitrate, b.Layers[i].Bitrate
		if soon && was != 0 || max(was, is) <= min(was, is)*5/4 {
			layers[i].Bitrate = is
		}
	}
	a.Layers = layers
	if len(layers) == 0 {
		a.Layers = b.Layers
	}
	return reflect.DeepEqual(a, b)
}

// expire stops all layers if there has been no request stream for lostTime. It reports whether the node is
// watching any publication.
func (s *server) expire(now time.Time) (asked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.left.IsZero() || now.Sub(s.left) < lostTime {
		return len(s.watches) > 0
	}
	for ssrc := range s.serves {
		s.drop(ssrc)
	}
	clear(s.watches)
	clear(s.rooms)
	return false
}
