package secure

import (
	"errors"
	"io"
	"net/netip"

	"dragoman/media/internal/roaming"
)

// SetSelector makes the ICE agent's STUN messages pass through s. It must precede the first packet.
func (l *Link) SetSelector(s *roaming.Selector) { l.selector = s }

// FilterSTUN implements port.STUNFilter.
func (l *Link) FilterSTUN(b []byte, from netip.AddrPort, reply func([]byte) bool) []byte {
	if l.selector == nil {
		return b
	}
	return l.selector.Filter(b, roaming.Path{Remote: from}, reply, l.cfg.Now())
}

// SendSTUN is the roaming.Sender of the selected pair.
func (l *Link) SendSTUN(b []byte) bool { return l.hasRoute() && isOpen(l.write(b, nil)) }

// isOpen reports whether a path is still open after a write. A full queue only drops the packet.
func isOpen(writeErr error) bool { return !errors.Is(writeErr, io.ErrClosedPipe) }

// CheckPath ticks the selector, and reports whether the selected pair is closed or silent.
func (l *Link) CheckPath(now int64) (silent bool) {
	if to := l.udp.Load(); to != nil {
		l.selector.Heard(roaming.Path{Remote: to.Addr()}, to.Heard())
	}
	return l.selector.Tick(now)
}
