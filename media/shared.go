package media

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/internal/plain"
	"dragoman/media/internal/socket"
	"dragoman/media/internal/transport"
	"dragoman/media/port"
)

// shared is the part of an Engine that its peers, relays, inlets and outlets use. It holds no references to them.
type shared struct {
	timebase
	cfg       Config
	log       *slog.Logger
	advertise *advertiser
	blank     []byte // a black VP8 key frame

	port   *port.Port
	tcp    *socket.TCP // nil: none
	tcpMux *transport.TCPMux

	sharedPort atomic.Uint32 // see SharePort; 0: none

	pubs            registry
	viewers         viewers
	listeners       listeners
	mixers          mixers
	ports           plain.Ports
	overload        overload
	demand          broadcast    // signalled when subscriptions change
	stalled         atomic.Int64 // the sum of the ticker's pauses above maxTickGap, in ns
	warnedUnreached atomic.Int64 // when a client without media was last logged; 0: never

	hasReception func(bridge.ParticipantID) bool // Engine.findReception

	cacheMu sync.Mutex // guards the fields below
	cert    *transport.Identity
	network *network
}

// initServerFlow prepares the flow of a relay or an inlet, whose events are discarded.
func (e *shared) initServerFlow(f *flow, owner flowOwner) {
	f.init(flowConfig{
		timebase: e.timebase, owner: owner, overload: &e.overload, demand: &e.demand, spreader: e.port, events: newMailbox(func(bridge.Event) {}),
		ssrc: rand.Uint32() | 1<<31, // the SSRCs of tracks count from 1
	})
	f.routes.Store(&routes{ssrcs: map[uint32]*route{}})
}

// identity returns the certificate that all peers share, and renews it before it expires.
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

// checksWithin returns the number of unanswered connectivity checks that fit into timeout. Pion's default gives up
// a candidate pair after 1.4 s, before a busy client may have answered, and never retries it.
func checksWithin(timeout time.Duration) uint16 {
	const gap = 200 * time.Millisecond // from one check to the next, Pion's default
	return uint16(min(timeout/gap+1, math.MaxUint16))
}

const (
	disconnectAfter = 5 * time.Second
	keepalive       = 2 * time.Second
)

func errClosed() error { return bridge.Errorf(bridge.Closed, "the peer is closed") }
