package media

// Received returns the payload bytes that have reached this node for the track's current layers, including those that
// the outlet has withheld while it waited for a key frame.
func (o *Outlet) Received() uint64 { return o.pub.tracks[o.cfg.Track].Received() }
