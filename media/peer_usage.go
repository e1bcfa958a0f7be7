package media

import "dragoman/bridge"

// Usage implements bridge.Peer.
func (p *peer) Usage() bridge.Usage {
	u := bridge.Usage{Demand: map[bridge.PublicationID][2]bridge.Demand{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.receives {
		var both [2]bridge.Demand
		for i, t := range r.pub.tracks {
			both[i] = bridge.Demand{Subscribed: t.Receivers() > 0, RIDs: t.Demand()}
		}
		u.Demand[r.id] = both
	}
	return u
}
