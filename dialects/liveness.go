package dialects

import (
	"time"

	"dragoman/bridge"
)

// livenessTimeout is how long a client that is suspected to be gone may take to respond to a ping.
const livenessTimeout = 5 * time.Second

// livenessFailure is the evidence that a client's connection is dead.
type livenessFailure struct {
	mediaDown bool // its peer connection is disconnected or has failed
	duplicate bool // a participant with the same name and dialect has joined since its last pong
}

// checkLiveness updates the evidence from a session's event. A client that changes networks and has no resume
// token appears twice until its old connection times out. So if a client's media is down and a participant with
// the same name and dialect joins, the client is pinged with a short deadline. Otherwise the normal timeout
// applies, because the network may recover.
func (c *Conn) checkLiveness(x *bridge.Session, e bridge.Event) error {
	was := c.liveness
	switch e := e.(type) {
	case bridge.PeerChanged:
		switch e.State {
		case bridge.PeerDisconnected, bridge.PeerFailed:
			c.liveness.mediaDown = true
		case bridge.PeerConnected:
			c.liveness.mediaDown = false
		}
	case bridge.Joined:
		c.liveness.duplicate = c.liveness.duplicate || e.P.Name == x.At.Self.Name && e.P.Dialect == x.At.Self.Dialect
	}
	if c.liveness == was || !c.liveness.duplicate {
		return nil
	}
	if c.liveness.mediaDown {
		c.liveness.duplicate = false
		c.transport.setPongDeadline(livenessTimeout)
	}
	return c.sendPing() // a pong shows that the joiner is another client: Spreed's pages all join without a name
}
