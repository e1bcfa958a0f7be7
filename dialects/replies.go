package dialects

// Asked records that the client was sent a request that needs a response. One frame is then exempt from the rate
// limit. Otherwise a client that receives many requests would be throttled for responding.
func (c *Conn) Asked() { c.owed.Add(1) }

// framesPerPeer is the number of frames with which a browser sets up a peer connection: SDP and ICE candidates.
const framesPerPeer = 25

// creditPeers exempts the setup of each additional peer connection from the rate limit. A client that joins a
// large meeting would otherwise be throttled until its connections time out. Only a new peak counts, so closing
// and reopening peers earns nothing.
func (c *Conn) creditPeers() {
	peers := 0
	for _, s := range c.sessions {
		peers += s.PeerCount()
	}
	if peers > c.peakPeers {
		c.owed.Add(int64(framesPerPeer * (peers - c.peakPeers)))
		c.peakPeers = peers
	}
}

// takeResponseCredit reports whether a frame is exempt from the rate limit, and consumes the exemption. Only the
// reader calls it.
func (c *Conn) takeResponseCredit() bool {
	if c.owed.Load() <= 0 {
		return false
	}
	c.owed.Add(-1)
	return true
}
