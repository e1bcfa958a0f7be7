package plain

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"

	"dragoman/bridge"
)

// Ports assigns UDP ports in turn, so that late packets of one call do not reach the next. The zero value is ready
// to use.
type Ports struct{ next atomic.Uint32 }

// checkOptions validates the options of a peer.
func checkOptions(o bridge.PlainOptions) error {
	switch {
	case !o.Address.IsValid() || o.Address.IsUnspecified():
		return errors.New("a plain RTP peer requires the local address for its SDP")
	case len(o.Networks) == 0:
		return errors.New("a plain RTP peer requires the networks from which RTP is accepted")
	case o.LastPort != 0 && (o.FirstPort == 0 || int(o.FirstPort)+int(o.FirstPort)%2 > int(o.LastPort)), o.LastPort == 0 && o.FirstPort != 0:
		return errors.New("the port range of a plain RTP peer has no even port")
	}
	return nil
}

// listen opens a socket on the next free even port of the range.
func (p *Ports) listen(o bridge.PlainOptions) (*net.UDPConn, error) {
	if err := checkOptions(o); err != nil {
		return nil, err
	}
	addr, network := o.Listen, "udp4"
	if !addr.IsValid() {
		addr = o.Address
	}
	if o.Address.Is6() {
		network = "udp6"
	}
	if addr.IsUnspecified() {
		addr = netip.Addr{} // the wildcard of the network
	}
	first := uint32(o.FirstPort) + uint32(o.FirstPort)%2
	count := (uint32(o.LastPort)-first)/2 + 1
	start := p.next.Load()
	var err error
	for i := range count {
		var conn *net.UDPConn
		at := &net.UDPAddr{IP: addr.AsSlice(), Port: int(first + (start+i)%count*2)}
		if conn, err = net.ListenUDP(network, at); err == nil {
			p.next.Store(start + i + 1)
			return conn, nil
		}
	}
	return nil, errors.Join(bridge.Errorf(bridge.Unavailable, "cannot open an RTP port: none from %d to %d is free", o.FirstPort, o.LastPort), err)
}
