package dialects

// Asked says that the client was sent a request that it has to answer: as many frames of
// it do not count towards its rate. Otherwise whoever is told much would be held up for
// answering.
func (c *Conn) Asked() { c.owed.Add(1) }

// answers reports whether a frame may be an answer. Only the reader calls it.
func (c *Conn) answers() bool {
	if c.owed.Load() <= 0 {
		return false
	}
	c.owed.Add(-1)
	return true
}
