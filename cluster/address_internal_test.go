package cluster

import (
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestLostAddressIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var host atomic.Value
		host.Store("10.9.0.3")
		list := func() ([]net.Addr, error) { return []net.Addr{&net.IPNet{IP: net.ParseIP(host.Load().(string))}}, nil }
		var out strings.Builder
		log := slog.New(slog.NewTextHandler(&out, nil))
		r := &Running{Host: &Host{}, address: newAddressWatch(list, log, "10.9.0.3:7946", "node3:7947")}
		r.registry.Store(&registryState{unready: net.ErrClosed})
		behindNAT := newAddressWatch(list, log, "192.0.2.1:7946")
		go r.address.run(t.Context(), func(bool) {})
		go behindNAT.run(t.Context(), func(bool) {})
		for _, address := range []string{"10.9.0.3", "10.9.0.33", "10.9.0.3"} {
			host.Store(address)
			time.Sleep(90 * time.Second) // virtual time
			synctest.Wait()
			if err := r.CheckLinks(); strings.Contains(err.Error(), AddressLost+"10.9.0.3; restart") != (address == "10.9.0.33") || behindNAT.check() != nil {
				t.Errorf("at %s: %v; behind NAT: %v", address, err, behindNAT.check())
			}
		}
		if strings.Count(out.String(), "cluster address lost") != 2 || strings.Count(out.String(), "cluster address is back") != 1 {
			t.Errorf("log:\n%s", &out)
		}
	})
}
