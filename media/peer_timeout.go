package media

import (
	"strings"
	"time"

	"dragoman/bridge"
)

const (
	// unreachedAfter is how long a client may take to connect before a problem is logged. Connecting normally
	// takes one or two seconds.
	unreachedAfter = int64(8 * time.Second)
	// unreachedGap is the minimum interval between warnings, since a configuration error affects every client.
	unreachedGap = int64(time.Hour)
)

// warnUnreached logs that a client has not connected in time. The lock is held.
func (p *peer) warnUnreached(now int64) {
	if p.stuck || p.deadline == 0 || now < min(p.deadline, p.begun+unreachedAfter) {
		return
	}
	p.stuck = true
	p.log.Info("ICE has not connected yet")
	e := p.engine
	last := e.warnedUnreached.Load()
	if last != 0 && now-last < unreachedGap || !e.warnedUnreached.CompareAndSwap(last, max(now, 1)) {
		return
	}
	e.log.Warn("ICE failed: a client cannot reach any advertised media address",
		"peer", p.cfg.ID, "addresses", strings.Join(e.offered(), ", "),
		"change", "set media.advertise to an address that clients can reach, or open the ports of media.udp and media.tcp in the firewall")
}

// checkTimeout fails a peer whose transport is not up in time.
func (p *peer) checkTimeout(now int64) {
	p.checkPath(now)
	p.mu.Lock()
	p.warnUnreached(now)
	late := p.deadline != 0 && now > p.deadline && !p.closed && p.state == bridge.PeerNew
	if late {
		p.deadline = 0
		p.setState(bridge.PeerFailed)
	}
	p.mu.Unlock()
	if late {
		p.events.flush()
	}
}
