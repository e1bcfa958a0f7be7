package media

import (
	"errors"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/transport"
	"dragoman/media/port"
)

// The IDs of the header extensions on relays.
const (
	relayLevel  = 1 // audio level (RFC 6464)
	relayNumber = 2 // transport-wide sequence number
)

// Watch makes the relay the source of a publication, without any layers yet. It returns Exists if a local client
// publishes it.
func (r *Relay) Watch(id bridge.PublicationID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.closed:
		return errClosed()
	case r.feeds[id] != nil:
		return nil
	}
	shard := slices.MinFunc(r.shards, func(a, b *flow) int { return len(*a.ins.Load()) - len(*b.ins.Load()) })
	fd, err := newFeed(shard, &r.engine.pubs, id, (*publication).fromClient)
	if err != nil {
		return err
	}
	for i, in := range fd.ins {
		fd.pub.tracks[i].Feed(in.source, r.engine.now())
	}
	r.feeds[id] = fd
	shard.setTracks(slices.Concat(*shard.ins.Load(), fd.ins[:]), nil)
	return nil
}

// SetAvailability sets the layers and gate states that the other node reports for a watched publication.
func (r *Relay) SetAvailability(id bridge.PublicationID, a Availability) {
	r.mu.Lock()
	fd := r.feeds[id]
	if fd != nil {
		fd.setAvailability(a)
	}
	r.mu.Unlock()
	r.engine.demand.signal()
}

// Receive prepares for a layer of a watched publication, and returns the SSRC that the other
// node is to send it on.
func (r *Relay) Receive(id bridge.PublicationID, track bridge.Track, rid string) (ssrc uint32, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fd := r.feeds[id]
	switch {
	case r.closed:
		return 0, errClosed()
	case fd == nil || track > bridge.Video:
		return 0, bridge.Errorf(bridge.NotFound, "the stream is not watched")
	case len(r.receiving) >= maxRelayed/2:
		return 0, bridge.Errorf(bridge.TooMany, "too many streams from one node")
	case r.next >= port.ShardedSSRCs-2*port.LoopsMost:
		r.transport.Fail(errors.New("out of SSRCs")) // the nodes then open another relay
		return 0, bridge.Errorf(bridge.TooMany, "the relay has run out of SSRCs")
	}
	shard := fd.ins[track].flow
	for r.next++; r.shards[int(r.next)%len(r.shards)] != shard; {
		r.next++
	}
	r.receiving[r.next] = &receivedLayer{of: id, track: track, rid: rid, in: fd.ins[track]}
	r.reroute(shard)
	return r.next, nil
}

// StopReceiving undoes Receive.
func (r *Relay) StopReceiving(ssrc uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopReceiving(ssrc)
}

func (r *Relay) stopReceiving(ssrc uint32) {
	rl := r.receiving[ssrc]
	if rl == nil {
		return
	}
	delete(r.receiving, ssrc)
	shard := rl.in.flow
	r.reroute(shard)
	shard.removeSSRC(ssrc) // after this, no packet of the SSRC is being handled
	shard.recvMu.Lock()
	defer shard.recvMu.Unlock()
	rl.in.drop(rl.rid, r.engine.now())
}

// Unwatch undoes Watch.
func (r *Relay) Unwatch(id bridge.PublicationID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unwatch(id)
}

func (r *Relay) unwatch(id bridge.PublicationID) {
	fd := r.feeds[id]
	if fd == nil {
		return
	}
	for ssrc, o := range r.receiving {
		if o.of == id {
			r.stopReceiving(ssrc)
		}
	}
	delete(r.feeds, id)
	for i, in := range fd.ins {
		fd.pub.tracks[i].RemoveSource(in.source, r.engine.now())
	}
	r.engine.pubs.release(fd.pub)
	shard := fd.ins[bridge.Audio].flow
	isRemoved := func(in *receiver) bool { return slices.Contains(fd.ins[:], in) }
	shard.setTracks(slices.DeleteFunc(slices.Clone(*shard.ins.Load()), isRemoved), nil)
}

// reroute rebuilds the routes of a shard's SSRCs. The lock is held.
func (r *Relay) reroute(shard *flow) {
	before := shard.routes.Load()
	all := &routes{ssrcs: make(map[uint32]*route, len(before.ssrcs)+1), transport: relayNumber}
	for ssrc, rl := range r.receiving {
		if rl.in.flow != shard {
			continue
		}
		to := before.ssrcs[ssrc]
		if to == nil {
			to = r.feeds[rl.of].route(rl.track, rl.rid, ssrc)
			to.level = relayLevel
			for i := range to.nack {
				to.nack[i] = true
			}
			rl.in.route.Store(to)
		}
		all.ssrcs[ssrc] = to
	}
	shard.routes.Store(all)
}

// updateSenders gives the flow the current outgoing tracks, oldest first. The lock is held.
func (r *Relay) updateSenders() {
	outs := make([]*sender, 0, len(r.sending))
	for _, s := range r.budget.layers {
		outs = append(outs, s.sender)
	}
	r.flow.setTracks(nil, outs)
}

// Send starts sending a layer of a publication. ssrc must be higher than all previous ones. It returns NotFound if
// no local client publishes the publication.
func (r *Relay) Send(id bridge.PublicationID, track bridge.Track, rid string, ssrc uint32) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.closed || !r.flow.link.Active():
		return errClosed()
	case track > bridge.Video || ssrc <= r.newest || ssrc >= 1<<31:
		return bridge.Errorf(bridge.BadRequest, "cannot relay the stream: invalid track or SSRC")
	case len(r.sending) >= maxRelayed/2:
		return bridge.Errorf(bridge.TooMany, "too many streams to one node")
	}
	r.newest = ssrc
	pub, err := r.engine.pubs.acquire(id, bridge.ParticipantID{})
	if err != nil {
		return err
	}
	if !pub.fromClient() {
		r.engine.pubs.release(pub)
		return bridge.Errorf(bridge.NotFound, "no client of this node publishes the stream")
	}
	s := &sentLayer{sender: newSender(&r.flow, kindOf(track), id.String()), of: pub, rid: rid}
	s.relayed, s.exempt = pub.tracks[track], true
	s.initStream(ssrc, 0)
	s.down.SetFormats(codec.DefaultTypes())
	awaitsBudget := r.budget.controls(s)
	s.down.SetTarget(rid, awaitsBudget)
	r.sending[ssrc] = s
	r.addToBudget(s)
	r.updateSenders()
	now := r.engine.now()
	s.attach(pub.tracks[track], now)
	if !awaitsBudget {
		s.reportAhead(now)
	}
	s.setLive(true, now)
	return nil
}

// StopSending undoes Send.
func (r *Relay) StopSending(ssrc uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopSending(ssrc)
}

func (r *Relay) stopSending(ssrc uint32) {
	s := r.sending[ssrc]
	if s == nil {
		return
	}
	delete(r.sending, ssrc)
	r.budget.removeLayer(s)
	r.updateSenders()
	s.detach()
	r.flow.link.RetireOutgoing(ssrc)
	r.engine.pubs.release(s.of)
	c := s.down.Stats()
	r.past.PacketsOut += c.Packets
	r.past.BytesOut += c.Bytes
	r.past.Repeated += c.Repeated
}

// RelayStats holds the state and counters of a relay.
type RelayStats struct {
	RelayCounts
	Up, Frozen bool
	Budget     int    // towards the other node, in bit/s; 0: it limits no video
	Lost       uint64 // packets lost on the current incoming layers
	Dropped    Drops  // packets that were not forwarded
	Takes      []RelayStream
	Serves     []RelayStream
}

// Stats returns the relay's state and counters.
func (r *Relay) Stats() RelayStats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := RelayStats{RelayCounts: r.past, Up: r.flow.connected.Load() && !r.closed, Frozen: r.transport.State() == transport.Disconnected}
	if r.budget.limited {
		s.Budget = r.budget.estimate
	}
	all := r.flow.counts()
	for _, f := range r.shards {
		all.add(f.counts())
	}
	s.PacketsIn, s.BytesIn, s.Lost, s.Dropped = all.PacketsIn, all.BytesIn, all.Lost, all.Dropped
	for _, ssrc := range slices.Sorted(maps.Keys(r.receiving)) {
		s.Takes = append(s.Takes, r.receiving[ssrc].stats(ssrc))
	}
	for _, ssrc := range slices.Sorted(maps.Keys(r.sending)) {
		o := r.sending[ssrc]
		c := o.down.Stats()
		s.Serves = append(s.Serves, RelayStream{Publication: o.of.id, Track: trackOf(o.kind), RID: o.rid, SSRC: ssrc, Out: c})
		s.PacketsOut += c.Packets
		s.BytesOut += c.Bytes
		s.Repeated += c.Repeated
	}
	return s
}
