package dialects

import (
	"context"
	"time"

	"dragoman/bridge"
)

const (
	// silenceGrace is how long a silent peer connection may take to recover once the client is known to be reachable.
	silenceGrace = 500 * time.Millisecond
	// maxExtraGrace limits the round-trip time that is added. A late pong means a slow network or the end of an outage.
	maxExtraGrace = 1500 * time.Millisecond
	// relapseGrace is added for a silence between incidentTime and relapseTime after a reconnect. The client may be
	// overloaded, and each reconnect adds to its load.
	relapseGrace = 4 * time.Second
	incidentTime = 3 * time.Second
	relapseTime  = 30 * time.Second
)

// silentPeer is a peer connection without a working candidate pair.
type silentPeer struct {
	reconnect func(context.Context) error
	pinged    time.Time
	cancel    func() // cancels the call of reconnect; nil until the pong
}

// ReconnectIfSilent calls reconnect if a peer connection stays silent although the client responds to a ping. An outage
// of the whole network therefore replaces no connection that would recover. The peer may be closed by the time of the call.
func (c *Conn) ReconnectIfSilent(e bridge.PeerPath, reconnect func(context.Context) error) error {
	p := c.silent[e.Peer]
	if !e.Silent {
		delete(c.silent, e.Peer)
		if p != nil && p.cancel != nil {
			p.cancel()
		}
		return nil
	}
	if p != nil {
		return nil
	}
	if c.silent == nil {
		c.silent = map[bridge.PeerID]*silentPeer{}
	}
	c.silent[e.Peer] = &silentPeer{reconnect: reconnect, pinged: time.Now()}
	return c.sendPing()
}

// scheduleReconnects starts the grace period of the silent peers. It is called for each pong.
func (c *Conn) scheduleReconnects() {
	grace := silenceGrace
	if since := time.Since(c.replaced); since > incidentTime && since < relapseTime {
		grace += relapseGrace
	}
	for id, p := range c.silent {
		if p.cancel != nil {
			continue
		}
		p.cancel = c.After(grace+min(time.Since(p.pinged), maxExtraGrace), func(ctx context.Context) error {
			delete(c.silent, id)
			c.replaced = time.Now()
			c.Log.Info("peer connection is silent although signalling works", "peer", id)
			return p.reconnect(ctx)
		})
	}
}
