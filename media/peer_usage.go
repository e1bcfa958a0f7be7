package media

import "dragoman/bridge"

// Usage implements bridge.Peer.
func (p *peer) Usage() bridge.Usage {
	u := bridge.Usage{Demand: map[bridge.PublicationID][2]bridge.Demand{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	u.State = p.state
	for _, r := range p.receives {
		var both [2]bridge.Demand
		for i, t := range r.pub.tracks {
			both[i] = bridge.Demand{Subscribed: t.Receivers() > 0, RIDs: t.Demand()}
		}
		u.Demand[r.id] = both
	}
	for _, l := range p.lines {
		if l.in != nil {
			for _, layer := range l.in.source.Layers() {
				s := layer.Stats()
				u.Packets += s.Packets + s.Lost
				u.Lost += s.Repaired + s.Lost
			}
		}
		if l.out != nil {
			s := l.out.down.Stats()
			u.Packets += s.Packets
			u.Lost += s.Nacked
		}
	}
	return u
}
