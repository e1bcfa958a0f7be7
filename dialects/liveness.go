package dialects

import (
	"fmt"
	"time"

	"dragoman/bridge"
)

// livenessTimeout is how long a client that is suspected to be gone may take to respond to a ping.
const stillThere = 5 * time.Second

// livenessFailure is the evidence that a client's connection is dead.
type doubt struct {
	silent bool // its peer connection is disconnected or has failed
	double bool // a participant with the same name and dialect has joined after it
}

// checkLiveness updates the evidence from a session's event. A client that changes networks and has no resume
// token appears twice until its old connection times out. So if a client's media is down and a participant with
// the same name and dialect joins, the client is pinged with a short deadline. Otherwise the normal timeout
// applies, because the network may recover.
func (c *Conn) doubts(x *bridge.Session, e bridge.Event) error {
	was := c.doubt
	switch e := e.(type) {
	case bridge.PeerChanged:
		switch e.State {
		case bridge.PeerDisconnected, bridge.PeerFailed:
			c.doubt.silent = true
		case bridge.PeerConnected:
			c.doubt.silent = false
		}
	case bridge.Joined:
		c.doubt.double = c.doubt.double || e.P.Name == x.At.Self.Name && e.P.Dialect == x.At.Self.Dialect
	}
	if c.doubt == was || !c.doubt.silent || !c.doubt.double {
		return nil
	}
	c.doubt.double = false
	c.wire.expect(stillThere)
	if err := c.wire.ping(c.limits.Write); err != nil {
		return fmt.Errorf("%w: %w", ErrGone, err)
	}
	return nil
}
