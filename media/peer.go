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
)

// peer is one PeerConnection. It implements bridge.Peer.
type peer struct {
	flow flow

	e       *shared
	cfg     bridge.PeerConfig
	log     *slog.Logger
	pc      *webrtc.PeerConnection
	api     *webrtc.API
	events  *mailbox
	onClose func(*peer)
	quit    chan struct{}
	done    chan struct{} // closed after Close

	channels channels
	roaming  roaming

	// Held by one method that negotiates or claims, so that they follow each other.
	// Taken before mu.
	turn       sync.Mutex
	candidates candidates
	dtlsClient bool // we are the DTLS client, because the client insists

	mu        sync.Mutex // guards what follows
	closed    bool
	state     bridge.PeerState
	deadline  int64 // when the transport must be up; 0: no hurry
	begun     int64 // when both sides could begin to find a way
	stuck     bool  // they take long
	offer     string
	offering  bool // an offer waits for its answer
	agreed    bool // a negotiation has been completed …
	weOffered bool // … and we had offered
	lines     []*line
	receives  []*receive
	sends     []*send
	viewer    *viewer // nil: no video is sent
	replaced  int     // senders; see reuse
}

// line is an m-line of sound or picture.
type line struct {
	kind webrtc.RTPCodecType
	mid  string // empty until it was offered
	tr   *webrtc.RTPTransceiver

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

// states is what Pion's states are to a dialect.
var states = map[webrtc.PeerConnectionState]bridge.PeerState{
	webrtc.PeerConnectionStateConnected:    bridge.PeerConnected,
	webrtc.PeerConnectionStateDisconnected: bridge.PeerDisconnected,
	webrtc.PeerConnectionStateFailed:       bridge.PeerFailed,
	webrtc.PeerConnectionStateClosed:       bridge.PeerClosed,
}

// onStateChange tells what has become of the connection. Pion calls it from a new
// goroutine each time, so it looks at what is true now.
func (p *peer) onStateChange() {
	p.mu.Lock()
	s, ok := states[p.pc.ConnectionState()]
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
func (p *peer) sendRTCP(packets []rtcp.Packet) {
	if p.flow.link.Active() {
		p.flow.link.WriteRTCP(packets)
		return
	}
	_ = p.pc.WriteRTCP(packets)
}

// requestKeyFrame implements flowOwner.
func (*peer) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }

// candidates are those of the client. They are guarded by the peer's turn.
type candidates struct {
	early  []string // that came before the description
	taken  int
	remote bool // there is a description
}

// channels are the data channels of a peer, by label. Of two with the same label
// the newer one that is open is used.
type channels struct {
	mu   sync.Mutex
	list []*webrtc.DataChannel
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
