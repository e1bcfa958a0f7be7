package media

import (
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/transport"
)

// Relay is the way of media to another node's engine: one ICE agent and one DTLS
// association for any number of tracks in both directions, without descriptions.
// What comes in feeds publications, what goes out are subscriptions of them, in the
// same loops and with the same repair as those of clients. Layers come and go by
// SSRC, which the taking end chooses, and never twice.
type Relay struct {
	flow flow

	e         *shared
	cfg       RelayConfig
	log       *slog.Logger
	onClose   func(*Relay)
	ours      RelayParams
	transport *transport.Transport
	closeDone chan struct{} // closed after Close

	mu        sync.Mutex // guards what follows; taken before package forward's
	closed    bool
	next      uint32 // SSRC that was taken last
	newest    uint32 // SSRC that was served last
	feeds     map[bridge.PublicationID]*feed
	receiving map[uint32]*receivedLayer
	sending   map[uint32]*sentLayer
	past      RelayCounts // of what is not served any more
}

// RelayConfig is what a relay has to know.
type RelayConfig struct {
	// Peer names the other node in logs.
	Peer string
	// Controlling makes this end decide in ICE, and begin DTLS. The other one does not.
	Controlling bool
	// Networks are those whose addresses of this machine are offered; none: all.
	Networks []netip.Prefix
}

// RelayParams is what two ends have to know of each other. The password and the
// fingerprint are proof of who is there: they go over a way that is safe.
type RelayParams struct {
	Ufrag       string
	Password    bridge.Secret
	Candidates  []string // RFC 8839, without "candidate:"
	Fingerprint string   // SHA-256 of the certificate, in hexadecimal
}

// maxRelayed is how many SSRCs may come in over one relay: some hundred rooms with
// all that is in them.
const maxRelayed = 16384

// Params is what the other end is told.
func (r *Relay) Params() RelayParams { return r.ours }

// Done is closed when the relay is lost, or closed.
func (r *Relay) Done() <-chan struct{} { return r.transport.Done() }

// The times of a relay's transport: nothing heard for
// relayFrozen, and then for relayLost more, and it is given up.
const (
	relayFrozen    = 1500 * time.Millisecond
	relayLost      = 2 * time.Second
	relayKeepalive = 500 * time.Millisecond
)

// sentLayer is a layer that goes out.
type sentLayer struct {
	*sender
	of  *publication
	rid string
}

// RelayCounts is what a relay has counted. Bytes in are with headers, out of payload.
type RelayCounts struct {
	PacketsIn, BytesIn   uint64
	PacketsOut, BytesOut uint64
	Repeated             uint64 // of PacketsOut
}

// sendRTCP implements flowOwner. A relay is connected only after its link has started.
func (r *Relay) sendRTCP(packets []rtcp.Packet) { r.flow.link.WriteRTCP(packets) }

// requestKeyFrame implements flowOwner.
func (*Relay) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }

// checkTimeout implements flowOwner. The context of Connect is a relay's timeout.
func (*Relay) checkTimeout(int64) {}

// allocateLayers implements flowOwner. The receiving node chooses the layers.
func (*Relay) allocateLayers(int64) {}
