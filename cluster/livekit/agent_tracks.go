package livekit

import (
	"bytes"
	"maps"

	lksdk "github.com/livekit/server-sdk-go/v2"
)

// An agent waits for the first subscriber of its track before it speaks, and a LiveKit server does not count hidden
// subscribers. When a view has subscribed to such a track, one puppet therefore does too, until the first packet.

// agentTracks maps the SIDs of tracks to the identities of the agents that publish them.
type agentTracks map[string]string

// subscribedAgentTracks returns the agents' tracks to which the views are subscribed.
func (v *views) subscribedAgentTracks() agentTracks {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := agentTracks{}
	for _, c := range v.views {
		c.mu.Lock()
		maps.Copy(all, c.agents)
		c.mu.Unlock()
	}
	return all
}

// assignAgentTracks passes the agents' tracks to the connected puppet with the lowest ID.
func (p *peering) assignAgentTracks() {
	if p.views == nil {
		return
	}
	wanted := p.views.subscribedAgentTracks()
	if len(wanted) == 0 {
		return
	}
	var first *puppet
	for _, one := range p.puppets {
		if up, _ := one.ready(); up && (first == nil || bytes.Compare(one.id.Bytes(), first.id.Bytes()) < 0) {
			first = one
		}
	}
	if first != nil {
		first.media.update(func() { first.media.agents = wanted })
	}
}

// briefSubscriptions holds a puppet's subscriptions to agents' tracks. The value is false after unsubscribing.
type briefSubscriptions map[*lksdk.RemoteTrackPublication]bool

// reconcile subscribes once to each wanted track, and unsubscribes when it has arrived or is no longer wanted.
func (b briefSubscriptions) reconcile(room *lksdk.Room, wanted agentTracks) {
	current := map[*lksdk.RemoteTrackPublication]bool{}
	for sid, identity := range wanted {
		if pub := findRemoteTrack(room, identity, sid); pub != nil {
			current[pub] = true
			if _, known := b[pub]; !known && pub.SetSubscribed(true) == nil {
				b[pub] = true
			}
		}
	}
	for pub, subscribed := range b {
		if subscribed && (pub.TrackRemote() != nil || !current[pub]) {
			b[pub] = pub.SetSubscribed(false) != nil
		}
		if !current[pub] {
			delete(b, pub)
		}
	}
}

// findRemoteTrack returns a participant's track, or nil.
func findRemoteTrack(room *lksdk.Room, identity, sid string) *lksdk.RemoteTrackPublication {
	if rp := room.GetParticipantByIdentity(identity); rp != nil {
		for _, p := range rp.TrackPublications() {
			if pub, ok := p.(*lksdk.RemoteTrackPublication); ok && pub.SID() == sid {
				return pub
			}
		}
	}
	return nil
}
