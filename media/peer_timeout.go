package media

import (
	"strings"
	"time"

	"dragoman/bridge"
)

const (
	// unreachedAfter is how long a client may take to find a way to us until something is
	// taken to be wrong. Those that can do in a second or two.
	unreachedAfter = int64(8 * time.Second)
	// unreachedGap is the least time between two warnings: what is wrong with one client
	// because of our configuration is so with all.
	unreachedGap = int64(time.Hour)
)

// warnUnreached notices that a client has not found a way to us. The lock is held.
func (p *peer) warnUnreached(now int64) {
	if p.stuck || p.deadline == 0 || now < min(p.deadline, p.begun+unreachedAfter) {
		return
	}
	p.stuck = true
	p.log.Info("a client has not found a way to media yet")
	e := p.e
	last := e.warnedUnreached.Load()
	if last != 0 && now-last < unreachedGap || !e.warnedUnreached.CompareAndSwap(last, max(now, 1)) {
		return
	}
	e.log.Warn("a client was told addresses for media and gets through to none of them",
		"peer", p.cfg.ID, "addresses", strings.Join(e.offered(), ", "),
		"change", "media.advertise to an address of this server that clients reach, or let the ports of media.udp and media.tcp through")
}

// checkTimeout fails a peer whose transport is not up in time.
func (p *peer) checkTimeout(now int64) {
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
