package media

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// peer is our end of a client's PeerConnection. It implements bridge.Peer.
type peer struct {
	flow flow

	e         *shared
	cfg       bridge.PeerConfig
	log       *slog.Logger
	identity  *transport.Identity
	transport *transport.Transport
	events    *mailbox
	onClose   func(*peer)
	done      chan struct{} // closed after Close

	roaming roaming

	// Held by one method that negotiates or claims, so that they follow each other.
	// Taken before mu.
	turn       sync.Mutex
	candidates candidates
	session    session
	codecs     *codec.Catalog
	channels   *transport.Channels // nil: none were agreed on

	mu        sync.Mutex // guards what follows
	closed    bool
	state     bridge.PeerState
	deadline  int64  // when the transport must be up; 0: no hurry
	begun     int64  // when both sides could begin to find a way
	stuck     bool   // they take long
	agreed    bool   // a negotiation has been completed …
	weOffered bool   // … and we had offered
	mixed     bool   // the client takes header extensions of both sizes
	slots     []slot // the m-lines of the last description, in its order
	lines     []*line
	receives  []*receive
	sends     []*send
	viewer    *viewer // nil: no video is sent
	replaced  int     // senders; see maxReplaced
}

// session is what the descriptions of a peer have in common.
type session struct {
	id, version     uint64 // of ours
	offer           *offer // waits for its answer; nil: none does
	ufrag, password string // the client's; empty: it has not described a transport
	dtlsClient      bool   // we are, because the client insists
}

// offer is one of ours, as it was sent and by meaning.
type offer struct {
	text  string
	lines sdp.Summary
}

// slot is the place of an m-line.
type slot struct {
	mid  string
	line *line // nil: neither sound nor picture
	data bool  // it carries data channels; if neither this nor a line, it is rejected
}

// line is an m-line of sound or picture.
type line struct {
	kind webrtc.RTPCodecType
	mid  string // empty until it was offered

	formats  codec.Set // that an offer may have; 0: any
	layers   []sdp.RID // that the client has offered to send
	rejected bool      // by either side, in the last negotiation

	in       *receiver // nil: nothing has come in here
	receive  *receive  // who claims what comes in; nil: nobody
	theirs   bool      // the client has offered to send
	incoming bool      // negotiated

	out      *sender // nil: nothing was ever sent here
	send     *send   // whose publication is sent; nil: nobody's
	outgoing bool    // negotiated
}

// need is a track that a claim asks for.
type need struct {
	kind webrtc.RTPCodecType
	mid  string // the line must be this one; empty: any of the kind
	line *line  // nil: none yet
	fed  bool   // of what is received: the publication has it
}

// receive is a claim on what the client sends.
type receive struct {
	id    bridge.PublicationID
	src   bridge.Source
	pub   *publication
	needs []*need
}

// send is a publication that the client is to get.
type send struct {
	id    bridge.PublicationID
	o     bridge.SendOptions
	pub   *publication // nil: not known yet
	wish  bridge.LayerWish
	needs []*need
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

// do runs a method of the port, one at a time, unless the peer is closed, and
// then, with no lock held any more, what is to follow.
func (p *peer) do(f func() error, then ...func()) error {
	defer func() {
		for _, g := range then {
			g()
		}
	}()
	p.turn.Lock()
	defer p.turn.Unlock()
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

// states is what a transport's states are to a dialect.
var states = map[transport.State]bridge.PeerState{
	transport.Connected:    bridge.PeerConnected,
	transport.Disconnected: bridge.PeerDisconnected,
	transport.Failed:       bridge.PeerFailed,
	transport.Closed:       bridge.PeerClosed,
}

// onStateChange tells what has become of the connection. Several goroutines call it, so it looks
// at what is true now.
func (p *peer) onStateChange() {
	p.mu.Lock()
	s, ok := states[p.transport.State()]
	if !ok || s == p.state || p.closed || p.state == bridge.PeerFailed || p.state == bridge.PeerClosed {
		p.mu.Unlock()
		return
	}
	p.setState(s)
	p.mu.Unlock()
	p.update()
}

// setState posts a state. The lock is held, so that states are told in order.
func (p *peer) setState(s bridge.PeerState) {
	p.state = s
	up := s == bridge.PeerConnected
	if up {
		p.deadline, p.stuck = 0, false
	}
	p.flow.connected.Store(up || s == bridge.PeerDisconnected)
	p.log.Info("peer changed", "state", stateNames[s])
	if err := p.transport.Err(); err != nil {
		p.log.Info("the transport has failed", "error", err)
	}
	p.events.enqueue(bridge.PeerChanged{Peer: p.cfg.ID, State: s})
}

var stateNames = [...]string{
	bridge.PeerNew: "new", bridge.PeerConnected: "connected", bridge.PeerDisconnected: "disconnected",
	bridge.PeerFailed: "failed", bridge.PeerClosed: "closed",
}

// update puts the transport's state into what is sent, and tells what was left
// in the mailbox.
func (p *peer) update() {
	up := p.flow.connected.Load()
	now := p.e.now()
	p.mu.Lock()
	for _, l := range p.lines {
		if l.out != nil {
			l.out.setLive(up && l.outgoing, now)
		}
	}
	p.mu.Unlock()
	p.events.flush()
}

// sendRTCP implements flowOwner.
func (p *peer) sendRTCP(packets []rtcp.Packet) { p.flow.link.WriteRTCP(packets) }

// requestKeyFrame implements flowOwner.
func (*peer) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }

// candidates are those of the client. They are guarded by the peer's turn.
type candidates struct {
	early []string // that came before the description
	taken []uint64 // hashes of those that ICE has had since it was last started
}

// roaming follows a client whose address changes during a connection, after a NAT rebinding
// or a change of network. ICE alone would keep the dead path until it times out half a
// minute later.
type roaming struct {
	chosen atomic.Pointer[udpPath] // nil: ICE is still looking, or has chosen TCP
	remote ice.Candidate           // of chosen, as far as it is known; of the agent's goroutine
	ufrag  string                  // ours, which a restart of ICE changes; guarded by the peer's turn
}

// udpPath is where the client is, and since when that is known.
type udpPath struct {
	at    netip.AddrPort
	since int64
}
