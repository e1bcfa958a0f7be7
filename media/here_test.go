//go:build !race || long

package media_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// Some browsers do not use loopback candidates, so a server on a loopback address is also reachable through
// another local address, if the host has one.
func TestLoopbackOffersAnotherLocalAddress(t *testing.T) {
	forBothEngines(t, testLoopbackOffersAnotherLocalAddress)
}

func testLoopbackOffersAnotherLocalAddress(t *testing.T, engine func(*media.Config)) {
	ctx := testContext(t)
	e := newEngine(t, engine)
	other := false
	for addr := range e.AdvertisedAddrs() {
		other = other || !addr.Addr().IsLoopback()
	}
	if want := another(t).IsValid(); other != want {
		t.Fatalf("advertised %v; the host has another address: %v", e.AdvertisedAddrs(), want)
	}
	p := publish(ctx, t, e, synth.Config{NoLoopback: other}, bridge.PeerOptions{})
	s, c := subscribe(ctx, t, e, p.id, synth.Config{NoLoopback: other}, bridge.PeerOptions{})
	s.awaitState(ctx, bridge.PeerConnected)
	must(t, c.WaitVideo(ctx, "", 10))
}

// another returns a non-loopback address of this host, or the zero Addr.
func another(t *testing.T) netip.Addr {
	t.Helper()
	all, err := net.InterfaceAddrs()
	must(t, err)
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() && !p.Addr().IsLoopback() && !p.Addr().IsLinkLocalUnicast() {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

// With Advertise set, no other address is offered.
func TestOnlyAdvertisedAddresses(t *testing.T) { forBothEngines(t, testOnlyAdvertisedAddresses) }

func testOnlyAdvertisedAddresses(t *testing.T, engine func(*media.Config)) {
	e := newEngine(t, engine, func(c *media.Config) { c.Advertise = []string{"127.0.0.1"} })
	for addr := range e.AdvertisedAddrs() {
		if !strings.HasPrefix(addr.String(), "127.0.0.1:") {
			t.Errorf("unexpected advertised address %s", addr)
		}
	}
}
