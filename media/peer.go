package media

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// peer is the server's end of a client's PeerConnection. It implements bridge.Peer.
type peer struct {
	flow flow

	engine    *shared
	cfg       bridge.PeerConfig
	log       *slog.Logger
	identity  *transport.Identity
	transport *transport.Transport
	events    *mailbox
	onClose   func(*peer)
	done      chan struct{} // closed after Close

	paths        pathState
	path         atomic.Pointer[selectedPath] // nil until ICE has selected a pair
	reconnecting atomic.Bool                  // interrupted or restarted since Measure last found the peer connected

	// Serializes the methods that negotiate or change claims. Taken before mu.
	negotiationMu sync.Mutex
	candidates    candidates
	session       session
	codecs        *codec.Catalog
	audio         map[string]bridge.AudioOptions // by mid; see TuneAudio
	channels      *transport.Channels            // nil if no data channels were negotiated

	mu        sync.Mutex // guards the fields below
	closed    bool
	state     bridge.PeerState
	deadline  int64  // when the transport must be connected; 0: no deadline
	begun     int64  // when connectivity checks could start
	stalled   int64  // see stalledSince
	stuck     bool   // connecting takes longer than unreachedAfter
	agreed    bool   // a negotiation has been completed
	weOffered bool   // the server made the last offer
	mixed     bool   // the client accepts mixed one- and two-byte header extensions
	slots     []slot // the m-lines of the last SDP, in order
	lines     []*line
	receives  []*receiveClaim
	sends     []*sendClaim
	listening listening
	sharing   sharedLines
	replaced  int // number of replaced senders; see maxReplaced
}

// session is the SDP state that persists across negotiations.
type session struct {
	id, version     uint64 // for the o= line of the local SDP
	offer           *offer // the local offer awaiting an answer, or nil
	ufrag, password string // the client's ICE credentials; empty until its SDP has a transport
	dtlsClient      bool   // the server is the DTLS client, because the remote SDP requires it
}

// offer is a local offer, as sent and as parsed.
type offer struct {
	text  string
	lines sdp.Summary
}

// slot is the position of an m-line in the SDP.
type slot struct {
	mid  string
	line *line // nil unless the m-line is audio or video
	data bool  // it carries data channels; a slot with neither data nor a line is rejected
}

// line is an audio or video m-line.
type line struct {
	kind webrtc.RTPCodecType
	mid  string // empty until it was offered

	formats  codec.Set // formats allowed in an offer; 0: any
	layers   []sdp.RID // simulcast layers that the client has offered to send
	rejected bool      // by either side, in the last negotiation

	in          *receiver     // nil if the line has never received
	receive     *receiveClaim // the claim on the incoming track, or nil
	clientSends bool          // the client has offered to send
	incoming    bool          // receiving is negotiated

	out      *sender    // nil if the line has never sent
	send     *sendClaim // the publication being sent, or nil
	outgoing bool       // sending is negotiated
}

// lineRequest is a claim's request for an m-line to carry one track.
type lineRequest struct {
	kind webrtc.RTPCodecType
	mid  string // the line must be this one; empty: any of the kind
	line *line  // nil: none yet
	fed  bool   // for incoming tracks: the line is attached to the publication
}

// receiveClaim assigns the client's incoming tracks to a publication.
type receiveClaim struct {
	id    bridge.PublicationID
	src   bridge.Source
	role  claimRole
	pub   *publication
	needs []*lineRequest
}

// sendClaim is a publication to be sent to the client.
type sendClaim struct {
	backup backupState
	id     bridge.PublicationID
	o      bridge.SendOptions
	pub    *publication // nil: not known yet
	wish   bridge.LayerWish
	needs  []*lineRequest
	mix    *claimMix // nil without bridge.LayerWish.Mix

	internal bool // it belongs to sharedLines, and pub is not in the registry
}

const defaultTimeout = 30 * time.Second

// ID implements bridge.Peer.
func (p *peer) ID() bridge.PeerID { return p.cfg.ID }

func (p *peer) timeout() time.Duration {
	if p.cfg.Timeout > 0 {
		return p.cfg.Timeout
	}
	return defaultTimeout
}

// runSerialized runs f under negotiationMu, unless the peer is closed. It then calls the functions in then with no
// lock held.
func (p *peer) runSerialized(f func() error, then ...func()) error {
	defer func() {
		for _, g := range then {
			g()
		}
	}()
	p.negotiationMu.Lock()
	defer p.negotiationMu.Unlock()
	if p.isClosed() {
		return errClosed()
	}
	return f()
}

func (p *peer) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// states maps transport states to the states that dialects see.
var states = map[transport.State]bridge.PeerState{
	transport.Connected:    bridge.PeerConnected,
	transport.Disconnected: bridge.PeerDisconnected,
	transport.Failed:       bridge.PeerFailed,
	transport.Closed:       bridge.PeerClosed,
}

// onStateChange reports a change of the connection state. Several goroutines call it, so it reads the current
// state itself.
func (p *peer) onStateChange() {
	p.mu.Lock()
	s, ok := states[p.transport.State()]
	ended := p.closed || p.state == bridge.PeerFailed || p.state == bridge.PeerClosed
	if !ok || s == p.state || ended {
		p.mu.Unlock()
		return
	}
	p.setState(s)
	p.mu.Unlock()
	p.update()
}

// setState queues a state event. The lock is held, which keeps the events in order.
func (p *peer) setState(s bridge.PeerState) {
	if p.state == bridge.PeerDisconnected && s == bridge.PeerConnected {
		p.reconnecting.Store(true)
	}
	p.state = s
	up := s == bridge.PeerConnected
	if up {
		p.deadline, p.stuck = 0, false
	}
	p.flow.connected.Store(up || s == bridge.PeerDisconnected)
	p.log.Info("peer connection state changed", "state", stateNames[s])
	if err := p.transport.Err(); err != nil {
		p.log.Info("peer connection failed", "error", err)
		if report := p.engine.cfg.OnHandshakeFailure; report != nil && errors.Is(err, transport.ErrHandshake) {
			report(p.cfg.Room, p.cfg.Owner, err.Error())
		}
	}
	p.events.enqueue(bridge.PeerChanged{Peer: p.cfg.ID, State: s})
}

var stateNames = [...]string{
	bridge.PeerNew: "new", bridge.PeerConnected: "connected", bridge.PeerDisconnected: "disconnected",
	bridge.PeerFailed: "failed", bridge.PeerClosed: "closed",
}

// update starts or stops the senders to match the transport state, and flushes the events.
func (p *peer) update() {
	up := p.flow.connected.Load()
	now := p.engine.now()
	p.mu.Lock()
	for _, l := range p.lines {
		if l.out != nil {
			l.out.setLive(up && l.outgoing, now)
		}
	}
	p.updateMixer()
	p.mu.Unlock()
	p.events.flush()
}

// sendRTCP implements flowOwner.
func (p *peer) sendRTCP(packets []rtcp.Packet) { p.flow.link.WriteRTCP(packets) }

// requestKeyFrame implements flowOwner.
func (*peer) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }

// candidates tracks the client's ICE candidates. It is guarded by the peer's negotiationMu.
type candidates struct {
	early []string // received before the remote SDP
	taken []uint64 // hashes of those passed to ICE since its last restart
}
