package config

// WHIP is publishing into rooms by WHIP (RFC 9725) and playing them by WHEP.
type WHIP struct {
	// Serve /whip/ROOM and /whep/ROOM on the shared listener, and LiveKit's /whip/v1 and Ingress service. In
	// development mode, clients need no stream key.
	Enabled bool
	// Maximum number of concurrent encoders and players on this node. Must be positive.
	MaxSessions int
	// Maximum number of stream keys, and maximum number of LiveKit ingresses. Must be positive.
	MaxKeys int
}

func (w WHIP) check(p *Problems) {
	p.positive("whip.max_sessions", int64(w.MaxSessions))
	p.positive("whip.max_keys", int64(w.MaxKeys))
}
