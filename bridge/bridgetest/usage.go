package bridgetest

import "dragoman/bridge"

// SetUsage sets what Usage returns.
func (p *Peer) SetUsage(u bridge.Usage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.usage = u
}

// Usage implements bridge.Peer.
func (p *Peer) Usage() bridge.Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.usage
}

// SetTraffic sets what each call of Measure returns.
func (p *Peer) SetTraffic(t bridge.Traffic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.traffic = t
}

// Measure implements bridge.Peer.
func (p *Peer) Measure() bridge.Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.traffic
}
