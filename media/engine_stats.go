package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/port"
)

// Sockets returns the counters of the engine's sockets.
func (e *Engine) Sockets() Sockets {
	s := socketsOf(e.port.Stats())
	for _, u := range e.port.Usage() {
		s.Overflow += u.Dropped
	}
	if e.tcp != nil {
		s.TCP, s.TCPRefused = e.tcp.Connections()
	}
	return s
}

// WatchLoops returns a function that reports how long the busiest forwarding loop has worked since the previous call,
// which was period ago; see port.Busiest.
func (e *Engine) WatchLoops() func(period time.Duration) time.Duration {
	last := e.port.Usage()
	return func(period time.Duration) time.Duration {
		before := last
		last = e.port.Usage()
		return port.Busiest(before, last, period)
	}
}

// Stats returns the engine's counters.
func (e *Engine) Stats() Stats {
	e.mu.Lock()
	flows := make([]*flow, 0, len(e.peers)+len(e.inlets))
	for p := range e.peers {
		flows = append(flows, &p.flow)
	}
	for in := range e.inlets {
		flows = append(flows, &in.flow)
	}
	s := e.past
	s.Peers = len(e.peers) + len(e.plains)
	for p := range e.plains {
		s.add(p.counts())
	}
	outlets := *e.outlets.Load()
	e.mu.Unlock()
	for _, f := range flows {
		s.add(f.counts())
	}
	for _, o := range outlets {
		s.addSent(o.down.Stats())
	}
	for _, pub := range e.pubs.all() {
		s.Publications++
		s.Subscriptions += max(pub.tracks[bridge.Audio].Receivers(), pub.tracks[bridge.Video].Receivers())
	}
	s.Dropped.addPortDrops(e.port.Stats())
	if e.tcp != nil {
		s.Dropped.Socket += e.tcp.Dropped()
	}
	return s
}

// PeerStats returns the statistics of every peer.
func (e *Engine) PeerStats() []PeerStats { return e.SummarizePeers(anyRoom) }

func anyRoom(bridge.RoomID) bool { return true }

// SummarizePeers is PeerStats with Receives and Sends only for the peers of some rooms. Those are most of its cost.
func (e *Engine) SummarizePeers(withStreams func(bridge.RoomID) bool) []PeerStats {
	type measured interface {
		stats(withStreams func(bridge.RoomID) bool) PeerStats
	}
	var all []PeerStats
	for _, f := range *e.snapshot.Load() {
		if p, ok := f.owner.(measured); ok {
			all = append(all, p.stats(withStreams))
		}
	}
	return all
}

func (p *peer) stats(withStreams func(bridge.RoomID) bool) PeerStats {
	f := &p.flow
	rate := f.viewer.readLine(f.now()).Estimate
	p.mu.Lock()
	defer p.mu.Unlock()
	s := PeerStats{
		ID: p.cfg.ID, Room: p.cfg.Room, Owner: p.cfg.Owner, State: p.state, Unreached: p.stuck, Estimate: rate,
		PacketsIn: f.packetsIn.Load(), BytesIn: f.bytesIn.Load(), Path: p.flow.link.Transport(),
		RoundTrip: time.Duration(f.roundTrip.Load()),
	}
	if !withStreams(s.Room) {
		return s
	}
	for _, l := range p.lines {
		if l.in != nil {
			in := StreamStats{Publication: l.in.claimed(), Track: trackOf(l.kind)}
			for _, layer := range *l.in.layers.Load() {
				in.Layers = append(in.Layers, layer.Stats())
			}
			s.Receives = append(s.Receives, in)
		}
		if l.out != nil {
			out := StreamStats{Track: trackOf(l.kind), Sent: l.out.down.Stats()}
			out.Layer, _ = l.out.down.Current()
			if l.send != nil {
				out.Publication = l.send.id
			}
			s.Sends = append(s.Sends, out)
		}
	}
	return s
}
