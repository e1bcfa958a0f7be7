package dialects

// Asked records that the client was sent a request that needs a response. One frame is then exempt from the rate
// limit. Otherwise a client that receives many requests would be throttled for responding.
func (c *Conn) Asked() { c.owed.Add(1) }

// takeResponseCredit reports whether a frame is exempt from the rate limit, and consumes the exemption. Only the
// reader calls it.
func (c *Conn) takeResponseCredit() bool {
	if c.owed.Load() <= 0 {
		return false
	}
	c.owed.Add(-1)
	return true
}
