package link

import "time"

// MaxSkew is how far clocks of nodes may be apart before somebody is told: tickets,
// invitations and certificates of one node end on the others by their clocks.
const MaxSkew = 5 * time.Second

// compareClocks looks at the clock of another node.
func (m *Mesh) compareClocks(p *peer, b Beat, now time.Time) {
	if b.At == 0 {
		return
	}
	skew := time.UnixMilli(b.At).Sub(now)
	m.mu.Lock()
	p.skew = skew
	apart := skew.Abs() > MaxSkew
	first := apart && !p.told
	p.told = apart
	m.mu.Unlock()
	if first {
		m.cfg.Log.Warn("the clocks of two nodes are apart: have both machines keep time (chrony, systemd-timesyncd)",
			"peer", string(p.ID), "ahead", skew.Round(time.Millisecond).String())
	}
}
