package link

import "time"

// MaxSkew is the clock difference between nodes above which a warning is logged. Each node checks the expiry of
// tickets, invitations and certificates against its own clock.
const MaxSkew = 5 * time.Second

// compareClocks records a peer's clock skew, and logs a warning when it first exceeds MaxSkew.
func (m *Mesh) compareClocks(p *peer, b Beat, now time.Time) {
	if b.At == 0 {
		return
	}
	skew := time.UnixMilli(b.At).Sub(now)
	m.mu.Lock()
	p.skew = skew
	apart := skew.Abs() > MaxSkew
	first := apart && !p.skewLogged
	p.skewLogged = apart
	m.mu.Unlock()
	if first {
		m.cfg.Log.Warn("clock skew between cluster nodes is too large; enable time synchronization on both hosts (chrony, systemd-timesyncd)",
			"remote_node", string(p.ID), "ahead", skew.Round(time.Millisecond).String())
	}
}
