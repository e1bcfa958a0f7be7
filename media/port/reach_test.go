package port

import (
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
)

// A port with Reach.HostOnly exchanges no packets with other hosts, although its socket could.
func TestHereRejectsOtherHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, dev := newPort(t, nil)
		p.reach.HostOnly = true
		a := newAgent(t, p, "a", nil)
		defer a.Close()
		go a.read()
		here, elsewhere := netip.MustParseAddrPort("127.0.0.3:9"), netip.MustParseAddrPort("198.51.100.7:9")
		for _, from := range []netip.AddrPort{elsewhere, here} {
			dev.in <- []datagram{{b: stunFor("a:them"), at: from}}
		}
		synctest.Wait()
		if all := a.took(); len(all) != 1 || all[0].at != here {
			t.Errorf("heard %v", all)
		}
		if _, err := a.WriteToAddrPort(success(), elsewhere); !errors.Is(err, errElsewhere) {
			t.Errorf("sending to another host: got %v, want errElsewhere", err)
		}
		a.write(success(), here)
		got(t, "sent", dev.took(), string(success()))
	})
}

// The address offered in addition to loopback is a local one that the port admits.
func TestReach(t *testing.T) {
	r := &Reach{At: netip.MustParseAddrPort("127.0.0.1:7"), HostOnly: true}
	for _, at := range r.Offered() {
		if at.Port() != 7 || !r.Admits(at.Addr()) || !at.Addr().Is4() {
			t.Errorf("offered %s", at)
		}
	}
	if r.HostOnly = false; len(r.Offered()) != 1 || !r.Admits(netip.MustParseAddr("198.51.100.7")) {
		t.Error("without HostOnly, the port must offer one address and admit any host")
	}
}
