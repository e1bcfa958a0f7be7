//go:build !race || long

package media_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/mediatest"
)

// Some browsers do not talk to loopback addresses. A server for this machine only can be had
// at another address of it as well, where it has one.
func TestThisMachineByAnotherAddress(t *testing.T) {
	forBothEngines(t, testThisMachineByAnotherAddress)
}

func testThisMachineByAnotherAddress(t *testing.T, engine func(*media.Config)) {
	ctx := testContext(t)
	e := newEngine(t, engine)
	other := false
	for told := range e.AdvertisedAddrs() {
		other = other || !told.Addr().IsLoopback()
	}
	if want := another(t).IsValid(); other != want {
		t.Fatalf("told %v; the machine has another address: %v", e.AdvertisedAddrs(), want)
	}
	p := publish(ctx, t, e, mediatest.Config{NoLoopback: other}, bridge.PeerOptions{})
	s, c := subscribe(ctx, t, e, p.id, mediatest.Config{NoLoopback: other}, bridge.PeerOptions{})
	s.awaitState(ctx, bridge.PeerConnected)
	must(t, c.WaitVideo(ctx, "", 10))
}

// another is an address of this machine that is not a loopback one; invalid: it has none.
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

// Who says what clients are told has nothing else told.
func TestOnlyWhatIsAdvertised(t *testing.T) { forBothEngines(t, testOnlyWhatIsAdvertised) }

func testOnlyWhatIsAdvertised(t *testing.T, engine func(*media.Config)) {
	e := newEngine(t, engine, func(c *media.Config) { c.Advertise = []string{"127.0.0.1"} })
	for told := range e.AdvertisedAddrs() {
		if !strings.HasPrefix(told.String(), "127.0.0.1:") {
			t.Errorf("clients are told %s", told)
		}
	}
}
