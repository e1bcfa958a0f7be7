package sip

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Reasons for refusing a source. Each names the setting to change.
const (
	refusedAddress     = "SIP from an address that is not in sip.trunks[].addresses"
	refusedThirdParty  = "SIP within a call from an address that is not in its sip.trunks[].addresses"
	refusedRTP         = "RTP from an address that is not in sip.trunks[].media_addresses"
	refusedStoredRTP   = "RTP from an address that is not in the LiveKit trunk's allowed_addresses or in sip.trunks[].media_addresses"
	refusedNumbers     = "the call does not match a LiveKit trunk's numbers and allowed_numbers"
	refusedCredentials = "the credentials do not match sip.trunks[].username and password"
	refusedUnencrypted = "the call does not use TLS (sip.trunks[].require_srtp)"
	refusedConnections = "too many connections (sip.max_calls)"
)

// reportRefusal logs a refusal and lists it as a failure. Beyond the rate limit it is only a debug message. The reason
// must be a constant.
func (s *Server) reportRefusal(from netip.Addr, reason string) {
	const text = "dial-in source refused"
	if !s.refusals.allow(from, reason) {
		s.env.Log.Debug(text, "remote", from, "reason", reason)
		return
	}
	s.env.Log.Warn(text, "remote", from, "reason", reason)
	if s.cfg.OnRefusal != nil {
		s.cfg.OnRefusal(from, reason)
	}
}

func (c *call) reportRefusedRTP(from netip.Addr) {
	if c.trunk.stored {
		c.server.reportRefusal(from, refusedStoredRTP)
	} else {
		c.server.reportRefusal(from, refusedRTP)
	}
}

const (
	refusalsPerMinute = 5                // for each reason, so that scanners do not hide the problems of a trunk
	refusalRepeat     = 10 * time.Minute // for one address and reason
)

// refusalLimiter rate-limits the reports of refusals. The rate also bounds its size.
type refusalLimiter struct {
	mu       sync.Mutex
	reported map[string][]refusal // by reason, oldest first
}

type refusal struct {
	from netip.Addr
	at   time.Time
}

func (l *refusalLimiter) allow(from netip.Addr, reason string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	recent := l.reported[reason]
	for len(recent) > 0 && time.Since(recent[0].at) >= refusalRepeat {
		recent = recent[1:]
	}
	if i := len(recent) - refusalsPerMinute; i >= 0 && time.Since(recent[i].at) < time.Minute ||
		slices.ContainsFunc(recent, func(r refusal) bool { return r.from == from }) {
		return false
	}
	if l.reported == nil {
		l.reported = map[string][]refusal{}
	}
	l.reported[reason] = append(recent, refusal{from, time.Now()})
	return true
}
