//go:build long

package relay_test

import "testing"

// If only UDP is blocked, media uses the link after the first attempt has failed, and returns to UDP when that works.
func TestTunnelWhileUDPIsBlocked(t *testing.T) {
	w, firewall, checkMedia := checkTunnel(t, false)
	firewall.blocked.Store(false)
	for _, n := range w.nodes {
		w.until("a direct lane", func() bool { s := n.relays.Stats(); return s.Tunnels == 0 && s.Lanes == 1 })
	}
	checkMedia()
}
