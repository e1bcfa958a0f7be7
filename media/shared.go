package media

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/transport/v5/stdnet"

	"dragoman/bridge"
	"dragoman/media/internal/secure"
	"dragoman/media/internal/socket"
	"dragoman/media/internal/transport"
	"dragoman/media/layer"
	"dragoman/media/port"
)

// shared is the part of an Engine that its peers, relays, inlets and outlets use. It knows
// none of them.
type shared struct {
	timebase
	cfg       Config
	log       *slog.Logger
	advertise []address
	blank     []byte // a black VP8 key frame

	reach  *port.Reach // by which addresses clients get here
	port   *port.Port  // nil: the portable engine
	udp    *socket.UDP // of the portable engine
	tcp    *socket.TCP // nil: none
	udpMux ice.UDPMux  // of the portable engine
	tcpMux *ice.TCPMuxDefault

	pubs            registry
	viewers         viewers
	allocator       *layer.Allocator
	demand          broadcast    // signalled when subscriptions change
	warnedUnreached atomic.Int64 // when a client without media was last logged; 0: never

	cacheMu sync.Mutex // guards what follows
	cert    *transport.Identity
	net     *stdnet.Net // interfaces of the machine …
	netAt   int64       // … as they were at that time
}

// initServerFlow prepares the flow of a relay or an inlet, whose events nobody reads.
func (e *shared) initServerFlow(f *flow, owner flowOwner) {
	f.init(flowConfig{
		timebase: e.timebase, owner: owner, demand: &e.demand, events: newMailbox(func(bridge.Event) {}),
		ssrc: rand.Uint32() | 1<<31, // the SSRCs of tracks count from 1
	})
	f.routes.Store(&routes{ssrcs: map[uint32]*route{}})
}

// identity returns the certificate that all peers share, and makes a new one in time.
func (e *shared) identity() (*transport.Identity, error) {
	const margin = 7 * 24 * time.Hour // longer than any peer lives
	e.cacheMu.Lock()
	defer e.cacheMu.Unlock()
	if e.cert == nil || time.Until(e.cert.Expires()) < margin {
		cert, err := transport.NewIdentity()
		if err != nil {
			return nil, err
		}
		e.cert = cert
	}
	return e.cert, nil
}

// agentOptions puts an ICE agent on the engine's UDP port, and on its TCP port if that is wanted.
func (e *shared) agentOptions(link *secure.Link, tcp bool) ([]ice.AgentOption, error) {
	network, err := e.network()
	if err != nil {
		return nil, err
	}
	udpMux, tcpMux := e.udpMux, ice.TCPMux(e.tcpMux)
	if e.port != nil {
		udpMux, tcpMux = e.port.Mux(link), link.TCPMux(e.tcpMux)
	}
	all := []ice.AgentOption{
		ice.WithNet(network), ice.WithUDPMux(udpMux), ice.WithCandidateTypes([]ice.CandidateType{ice.CandidateTypeHost}),
		ice.WithMulticastDNSMode(ice.MulticastDNSModeDisabled), ice.WithDisableActiveTCP(),
		ice.WithHostAcceptanceMinWait(0), ice.WithPrflxAcceptanceMinWait(0),
		ice.WithSrflxAcceptanceMinWait(0), ice.WithRelayAcceptanceMinWait(0),
	}
	networks := []ice.NetworkType{ice.NetworkTypeUDP4, ice.NetworkTypeUDP6}
	if tcp && e.tcpMux != nil {
		all, networks = append(all, ice.WithTCPMux(tcpMux)), append(networks, ice.NetworkTypeTCP4, ice.NetworkTypeTCP6)
	}
	if e.cfg.Loopback || e.reach.At.Addr().IsLoopback() {
		all = append(all, ice.WithIncludeLoopback())
	}
	return append(all, ice.WithNetworkTypes(networks)), nil
}

// network returns the machine's interfaces, which all peers share, because they
// are much to ask the kernel for and to keep.
func (e *shared) network() (*stdnet.Net, error) {
	const fresh = int64(10 * time.Second)
	e.cacheMu.Lock()
	defer e.cacheMu.Unlock()
	if now := e.now(); e.net == nil || now-e.netAt > fresh {
		n, err := stdnet.NewNet()
		if err != nil {
			return nil, fmt.Errorf("look up network interfaces: %w", err)
		}
		e.net, e.netAt = n, now
	}
	return e.net, nil
}

// checksWithin is how often ICE asks a client in vain before it gives up a way to it: for as
// long as the connection may take. Pion's own limit is over after 1.4 seconds, in which a busy
// client may not have got round to its first answer, and what is given up is not tried again.
func checksWithin(timeout time.Duration) uint16 {
	const gap = 200 * time.Millisecond // from one check to the next, Pion's default
	return uint16(min(timeout/gap+1, math.MaxUint16))
}

const (
	disconnectAfter = 5 * time.Second
	keepalive       = 2 * time.Second
)

func errClosed() error { return bridge.Errorf(bridge.Closed, "the peer is closed") }
