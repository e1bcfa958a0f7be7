package livekit

import (
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

const (
	// outageTime is how long a server must be unreachable before the participants get a notice. It is also the SDK's time
	// without a packet until ICE is disconnected.
	outageTime = 10 * time.Second
	// iceFailTime is the SDK's time from then until it reconnects.
	iceFailTime = 5 * time.Second
)

// outageClock measures how long a connection has not reached its server. One goroutine writes it, and any may read it.
type outageClock struct{ since atomic.Pointer[time.Time] }

// start does nothing if the clock is running.
func (c *outageClock) start(at time.Time) { c.since.CompareAndSwap(nil, &at) }

func (c *outageClock) stop() { c.since.Store(nil) }

func (c *outageClock) isRunning() bool { return c.since.Load() != nil }

func (c *outageClock) needsNotice(now time.Time) bool {
	since := c.since.Load()
	return since != nil && now.Sub(*since) >= outageTime
}

// observe updates the clock from an established connection.
func (c *outageClock) observe(conn *lksdk.Room, events *connEvents, now time.Time) {
	silent := isSilent(conn) // first, because the SDK reports the loss before it replaces the peer connection
	switch at, lost := events.lostAt(); {
	case lost:
		c.start(at)
	case silent:
		c.start(now.Add(-outageTime))
	default:
		c.stop()
	}
}

// observeFailure updates the clock after a failed connection attempt. A refusal is no outage.
func (c *outageClock) observeFailure(unreachable bool) {
	if unreachable {
		c.start(time.Now())
	} else {
		c.stop()
	}
}

// isSilent reports whether a connection has received no packet for outageTime.
func isSilent(conn *lksdk.Room) bool {
	pc := conn.LocalParticipant.GetSubscriberPeerConnection()
	if pc == nil {
		return false
	}
	state := pc.ICEConnectionState()
	return state == webrtc.ICEConnectionStateDisconnected || state == webrtc.ICEConnectionStateFailed
}

// linkState returns the peering's value of bridge.AttrFederationLink. The link is down if the roster or all puppets of this
// node cannot reach the server.
func (p *peering) linkState(now time.Time) string {
	var up, down, rosterUp bool
	for _, one := range p.puppets {
		connected, _ := one.ready()
		up = up || connected && !one.outage.isRunning()
		down = down || one.outage.needsNotice(now)
	}
	down = down && !up
	if p.roster != nil {
		down = down || p.roster.outage.needsNotice(now)
		state, _, _ := p.roster.status.get()
		rosterUp = state == Up
	}
	switch {
	case down:
		return bridge.FederationDown
	case up || rosterUp:
		return bridge.FederationUp
	}
	return ""
}

// reportOutage passes the state of this node's links to the room, which notifies its participants.
func (r *room) reportOutage(now time.Time) {
	var state string
	for _, p := range r.peerings {
		if next := p.linkState(now); next != "" && state != bridge.FederationDown {
			state = next
		}
	}
	hadNoOutage := r.link == "" && state != bridge.FederationDown
	if hadNoOutage || state == r.link {
		return
	}
	err := r.tryCommand(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrFederationLink: state}})
	if isRetryable(err) {
		return
	}
	r.link = state
	if state == bridge.FederationDown {
		r.log.Warn("a federated server is unreachable")
	}
}

// repeatRemovals reports the puppets that the server has removed. They do not retry, so a new roster would not learn of them.
func (p *peering) repeatRemovals(now time.Time) {
	if !p.server.Import || now.Sub(p.removalsAt) < repeatTime {
		return
	}
	p.removalsAt = now
	for id, one := range p.puppets {
		if one.wasRemoved.Load() {
			p.sendToRoster(topicAdmission, nodeMessage{From: id})
		}
	}
}

// checkOutage updates the roster's outage clock.
func (r *roster) checkOutage(now time.Time) {
	if r.conn == nil {
		return
	}
	wasDown := r.outage.isRunning()
	r.outage.observe(r.conn, r.feed, now)
	if !wasDown || r.outage.isRunning() {
		return
	}
	r.reachedAt = now
	if r.silent && r.conn.LocalParticipant.SID() == r.sid {
		r.grace = time.Time{} // the session has continued
	}
	r.silent = false
	r.status.set(Up, nil)
}

// admissionNotice returns the notice for a local participant that is absent from the LiveKit room. It may be zero.
func (r *roster) admissionNotice(l *localMember, now time.Time) bridge.Notice {
	switch {
	case r.outage.isRunning(): // the room announces the outage
	case l.rejected:
		return bridge.NewNotice(noticeRefused)
	case min(now.Sub(l.since), now.Sub(r.reachedAt)) > absentTime:
		return bridge.NewNotice(noticeUnconnected)
	}
	return l.noticed[aboutAdmission]
}

// discardRejections deletes the unannounced refusals during an outage. A puppet cannot always distinguish the two.
// A puppet that is really refused reports that again.
func (r *roster) discardRejections() {
	for _, l := range r.locals {
		l.rejected = l.noticed[aboutAdmission].Kind == noticeRefused
	}
}
