package turn

import (
	"maps"
	"net/netip"
)

// previousMaps is the number of replaced address maps that stay valid, for clients that connected before a change.
const previousMaps = 8

// mediaMaps holds maps from advertised to local media addresses, newest first. It is immutable.
type mediaMaps []map[netip.AddrPort]netip.AddrPort

// local returns the local address for an advertised one.
func (all mediaMaps) local(advertised netip.AddrPort) (netip.AddrPort, bool) {
	for _, m := range all {
		if local, ok := m[advertised]; ok {
			return local, true
		}
	}
	return netip.AddrPort{}, false
}

// hasHost reports whether an IP address is advertised.
func (all mediaMaps) hasHost(addr netip.Addr) bool {
	for _, m := range all {
		for advertised := range m {
			if advertised.Addr() == addr {
				return true
			}
		}
	}
	return false
}

// SetMedia replaces Config.Media. Existing clients can still use the previous addresses. The caller must not modify
// the map afterwards.
func (s *Server) SetMedia(media map[netip.AddrPort]netip.AddrPort) {
	for {
		old := s.media.Load()
		if maps.Equal((*old)[0], media) {
			return
		}
		next := append(mediaMaps{media}, (*old)[:min(len(*old), previousMaps)]...)
		if s.media.CompareAndSwap(old, &next) {
			return
		}
	}
}

func hasIPv4(media map[netip.AddrPort]netip.AddrPort) bool {
	for advertised := range media {
		if advertised.Addr().Is4() {
			return true
		}
	}
	return false
}
