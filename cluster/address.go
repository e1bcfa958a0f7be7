package cluster

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// AddressLost starts the text of CheckAddress's error. The address and a semicolon follow it.
const AddressLost = "this host no longer has the node's cluster address "

// AddressLostAdvice ends that text.
const AddressLostAdvice = "restart the node, after correcting any cluster key that names this address"

const (
	addressCheckInterval = 5 * time.Second
	addressLogInterval   = time.Minute
)

// addressWatch detects that the host has lost an address that the node advertises. Gossip cannot change the address of a
// running member.
type addressWatch struct {
	list func() ([]net.Addr, error) // the host's addresses
	log  *slog.Logger
	own  []netip.Addr // the advertised addresses that the host had at the start; behind NAT, none
	lost atomic.Pointer[netip.Addr]
}

// newAddressWatch returns a watch for advertised addresses of the form host:port.
func newAddressWatch(list func() ([]net.Addr, error), log *slog.Logger, advertised ...string) *addressWatch {
	w := &addressWatch{list: list, log: log}
	present, _ := list() // without the list, nothing is watched
	for _, text := range advertised {
		if at, err := netip.ParseAddrPort(text); err == nil && hasAddress(present, at.Addr()) {
			w.own = append(w.own, at.Addr())
		}
	}
	return w
}

func hasAddress(present []net.Addr, addr netip.Addr) bool {
	return slices.ContainsFunc(present, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(addr.AsSlice())
	})
}

// run checks the addresses until ctx ends, and passes each result to report.
func (w *addressWatch) run(ctx context.Context, report func(lost bool)) {
	var logged time.Time
	for len(w.own) > 0 && bridge.Sleep(ctx, addressCheckInterval) {
		present, err := w.list()
		if err != nil {
			continue // the last result stays
		}
		i := slices.IndexFunc(w.own, func(a netip.Addr) bool { return !hasAddress(present, a) })
		report(i >= 0)
		if i < 0 {
			if was := w.lost.Swap(nil); was != nil {
				w.log.Info("cluster address is back", "addr", was.String())
			}
			continue
		}
		if w.lost.Swap(&w.own[i]) == nil || time.Since(logged) >= addressLogInterval {
			logged = time.Now()
			w.log.Error("cluster address lost", "reason", bridge.MessageOf(w.check()))
		}
	}
}

func (w *addressWatch) check() error {
	if lost := w.lost.Load(); lost != nil {
		return bridge.Errorf(bridge.Unavailable, "%s%s; %s", AddressLost, lost, AddressLostAdvice)
	}
	return nil
}

// WatchAddress compares the node's advertised addresses with those of the host until ctx ends. While one is lost, it silences
// gossip, which would blame the network twice a second.
func (r *Running) WatchAddress(ctx context.Context) { r.address.run(ctx, r.Gossip.SetQuiet) }

// CheckAddress returns an error while the host lacks an address at which the other nodes expect this one.
func (r *Running) CheckAddress() error { return r.address.check() }

// CheckLinks is Host.CheckLinks, with a lost address as the cause if there is one. The loss alone leaves the node ready,
// because it may be the only node.
func (r *Running) CheckLinks() error {
	err := r.Host.CheckLinks()
	if lost := r.CheckAddress(); err != nil && lost != nil {
		return lost
	}
	return err
}
