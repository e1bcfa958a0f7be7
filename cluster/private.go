package cluster

import (
	"time"

	"dragoman/bridge"
)

// trackPrivate records the member's own message if it is private and goes to another node. The caller holds the mutex.
func (mb *member) trackPrivate(said bridge.Said) {
	if said.To.IsZero() {
		return
	}
	for _, o := range mb.proxy.members {
		if o.self.ID == said.To {
			return
		}
	}
	mb.lastPrivate = time.Now()
}

// reportPrivateLoss notifies the senders of the private messages that a failed owner may not have passed on. A running
// owner reports its failed links itself.
func (p *roomProxy) reportPrivateLoss() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, mb := range p.members {
		if time.Since(mb.lastPrivate) < bridge.PrivateLossWindow {
			mb.lastPrivate = time.Time{}
			mb.deliver(bridge.NewNotice(bridge.NoticePrivateLost).Event(mb.self.ID))
		}
	}
}
