package plain

import (
	"errors"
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

// listen opens the next free pair of ports. rtcp is nil if the range ends with the even one.
func (p *Ports) listen(o bridge.PlainOptions) (rtp, rtcp *socket, err error) {
	if err := checkOptions(o); err != nil {
		return nil, nil, err
	}
	first := uint32(o.FirstPort) + uint32(o.FirstPort)%2
	count := (uint32(o.LastPort)-first)/2 + 1
	tries := count
	if o.LastPort == 0 {
		tries = 32 // the neighbour of the port that the kernel picks may be in use
	}
	start := p.next.Load()
	for i := range tries {
		if rtp, rtcp, err = listenPair(o, int(first+(start+i)%count*2)); err == nil {
			p.next.Store(start + i + 1)
			return rtp, rtcp, nil
		}
	}
	return nil, nil, errors.Join(bridge.Errorf(bridge.Unavailable, "cannot open an RTP port: none from %d to %d is free", o.FirstPort, o.LastPort), err)
}

// listenPair opens an even port and the next one, or any such pair if number is 0.
func listenPair(o bridge.PlainOptions, number int) (rtp, rtcp *socket, err error) {
	if rtp, err = openSocket(o, number); err != nil || rtp.port() == int(o.LastPort) {
		return rtp, nil, err
	}
	if rtcp, err = openSocket(o, rtp.port()^1); err != nil {
		return nil, nil, errors.Join(err, rtp.udp.Close())
	}
	if rtp.port()%2 != 0 {
		return rtcp, rtp, nil
	}
	return rtp, rtcp, nil
}
