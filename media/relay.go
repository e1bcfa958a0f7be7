package media

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/transport"
)

// Relay is a media connection to another node's engine: one ICE agent and one DTLS association, without SDP, for
// any number of tracks in both directions. Incoming layers feed publications; outgoing layers are subscriptions.
// Both use the same read loops and retransmission as client tracks. Layers are identified by SSRCs, which the
// receiving end chooses and never reuses.
type Relay struct {
	flow flow // sends
	// shards receive, one in each loop. The layers of a publication share a shard, which their SSRCs select.
	shards []*flow
	// meter is nil before Connect, and if RelayParams.Shards of the other node is out of range.
	meter atomic.Pointer[relayMeter]

	engine    *shared
	cfg       RelayConfig
	log       *slog.Logger
	onClose   func(*Relay)
	local     RelayParams
	transport *transport.Transport
	closeDone chan struct{} // closed after Close

	mu        sync.Mutex // guards the fields below; taken before package forward's
	closed    bool
	next      uint32 // last SSRC assigned by Receive
	newest    uint32 // last SSRC accepted by Send
	feeds     map[bridge.PublicationID]*feed
	receiving map[uint32]*receivedLayer
	sending   map[uint32]*sentLayer
	budget    relayBudget
	past      RelayCounts // counters of layers that are no longer sent
}

// RelayConfig configures a Relay.
type RelayConfig struct {
	// Peer names the other node in logs.
	Peer string
	// Controlling makes this end the controlling ICE agent and the DTLS client. Exactly one end sets it.
	Controlling bool
	// Networks restricts the local candidates to these prefixes; empty allows all.
	Networks []netip.Prefix
}

// RelayParams holds the parameters that the two ends exchange. The password and the fingerprint authenticate the
// node, so they must be sent over a secure channel.
type RelayParams struct {
	Ufrag       string
	Password    bridge.Secret
	Candidates  []string // RFC 8839, without "candidate:"
	Fingerprint string   // SHA-256 of the certificate, in hexadecimal
	Shards      int      // the number of shards that send transport-wide feedback
}

// maxRelayed is the maximum number of incoming SSRCs on one relay, enough for several hundred rooms.
const maxRelayed = 16384

// Params returns the parameters to send to the other end.
func (r *Relay) Params() RelayParams { return r.local }

// Done is closed when the relay is lost, or closed.
func (r *Relay) Done() <-chan struct{} { return r.transport.Done() }

// ICE timeouts of a relay. It is disconnected after relayFrozen without packets, and fails after a further
// relayLost.
const (
	relayFrozen    = 1500 * time.Millisecond
	relayLost      = 2 * time.Second
	relayKeepalive = 500 * time.Millisecond
)

// sentLayer is an outgoing layer.
type sentLayer struct {
	*sender
	of  *publication
	rid string // as requested; a limited link may carry a lower layer

	counted forward.DownStats // the counters at the last check of the link
}

// RelayCounts holds a relay's traffic counters. BytesIn includes headers; BytesOut counts only payload.
type RelayCounts struct {
	PacketsIn, BytesIn   uint64
	PacketsOut, BytesOut uint64
	Repeated             uint64 // retransmissions, included in PacketsOut
}

// sendRTCP implements flowOwner. A relay is connected only after its link has started.
func (r *Relay) sendRTCP(packets []rtcp.Packet) { r.flow.link.WriteRTCP(packets) }

// requestKeyFrame implements flowOwner.
func (*Relay) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }

// checkTimeout implements flowOwner. The context of Connect is a relay's timeout.
func (*Relay) checkTimeout(int64) {}

// relayShard is the flowOwner of a relay's shard.
type relayShard struct{ *Relay }

// tickTracks implements flowOwner. A shard sends no media.
func (relayShard) tickTracks(int64) {}
