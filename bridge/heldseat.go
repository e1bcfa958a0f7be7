package bridge

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// answerTime is how long a session waits for the room where its caller has given
// no context: a local room answers at once, another node's within seconds.
const answerTime = 10 * time.Second

// heldSeat is what a session has of its seat, and what lasts from one session to the
// next when its client comes back: the link, the unread events and the peers.
//
// Its goroutine is the session's, or while the client is away the caretaker's.
// The mutex is for those who come from elsewhere: peers that are closed, and a
// Local that closes. It is never held during a call of the link or of media.
type heldSeat struct {
	local      *Local
	link       Link
	room       RoomID
	self       ParticipantID
	kind       Kind
	dialect    string
	maxBitrate int // bit/s of its video that the room allows; 0: no limit
	out        *Outbox

	mu      sync.Mutex
	holder  *Session // who may use it; nil while the client is away
	memo    any
	away    *absence
	over    bool
	waiting bool
	can     Permissions
	talking bool // as reported
	peers   []*leg
	opening map[PeerID]struct{} // peers that are being made
	feeds   map[PublicationID]*feed
	subs    map[PublicationID]int          // how many peers send it
	denied  map[PublicationID]deniedTracks // only publications with a denied track
}

func newHeldSeat(l *Local, link Link, room RoomID, at Snapshot, out *Outbox) *heldSeat {
	h := &heldSeat{
		local: l, link: link, room: room, self: at.Self.ID, kind: at.Self.Kind, dialect: at.Self.Dialect, out: out,
		maxBitrate: at.Room.MaxBitrate, waiting: at.Waiting, can: at.Self.Can,
		opening: map[PeerID]struct{}{},
		feeds:   map[PublicationID]*feed{},
		subs:    map[PublicationID]int{},
		denied:  map[PublicationID]deniedTracks{},
	}
	h.applyAudiences(at)
	return h
}

// heldBy reports whether the session may use the held seat.
func (h *heldSeat) heldBy(s *Session) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holder == s
}

func (h *heldSeat) leave(ctx context.Context, why Reason) error {
	h.finish()
	return h.link.Leave(ctx, why)
}

// finish ends what the held seat has, once.
func (h *heldSeat) finish() {
	h.mu.Lock()
	over := h.over
	h.over = true
	h.mu.Unlock()
	h.closePeers()
	if !over {
		h.local.forgetHold(h)
	}
}

// do posts a command of the session's own.
func (h *heldSeat) do(c Command) error {
	ctx, cancel := context.WithTimeout(h.local.ctx, answerTime)
	defer cancel()
	return h.link.Do(ctx, c)
}

// limit is a limit of video within the room's, in bit/s.
func (h *heldSeat) limit(bps int) int {
	if h.maxBitrate > 0 && (bps <= 0 || bps > h.maxBitrate) {
		return h.maxBitrate
	}
	return bps
}

// open takes a place for a peer, which may be of one who waits.
func (h *heldSeat) open(id PeerID, waits bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.local.cfg.Media == nil:
		return Errorf(NotSupported, "media is not available on this server")
	case h.over:
		return Errorf(Closed, "you are not in the room any more")
	case h.waiting && !waits:
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet")
	case len(h.peers)+len(h.opening) >= h.local.cfg.Peers:
		return Errorf(TooMany, "the session has too many peer connections")
	}
	h.opening[id] = struct{}{}
	return nil
}

// opened fills the place; nil gives it back. It reports false if the session has
// ended in the meantime.
func (h *heldSeat) opened(id PeerID, l *leg) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, wanted := h.opening[id]
	delete(h.opening, id)
	if l == nil || !wanted {
		return false
	}
	h.peers = append(h.peers, l)
	h.local.count.peers.Add(1)
	return true
}

// knows reports whether a peer of this id is the session's and open.
func (h *heldSeat) knows(id PeerID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, opening := h.opening[id]
	return opening || slices.ContainsFunc(h.peers, func(l *leg) bool { return l.ID() == id })
}

// closePeers closes all peers, and those that are being made as soon as they are.
func (h *heldSeat) closePeers() {
	h.mu.Lock()
	peers := h.peers
	h.peers = nil
	clear(h.opening)
	clear(h.subs)
	for id, f := range h.feeds {
		if f.leg = nil; !f.published {
			delete(h.feeds, id)
		}
	}
	h.mu.Unlock()
	for _, l := range peers {
		h.local.count.peers.Add(-1)
		_ = l.Peer.Close()
	}
}

func (h *heldSeat) peersNow() []Peer {
	h.mu.Lock()
	defer h.mu.Unlock()
	peers := make([]Peer, len(h.peers))
	for i, l := range h.peers {
		peers[i] = l
	}
	return peers
}

func (h *heldSeat) carries(id PeerID) (receives, sends []PublicationID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.peers {
		if l.ID() == id {
			return sortedIDs(l.receives), sortedIDs(l.sends)
		}
	}
	return nil, nil
}

func sortedIDs(set map[PublicationID]struct{}) []PublicationID {
	ids := make([]PublicationID, 0, len(set))
	for id := range set {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b PublicationID) int { return cmp.Compare(a.String(), b.String()) })
	return ids
}

func (h *heldSeat) published() []Publication {
	h.mu.Lock()
	defer h.mu.Unlock()
	var pubs []Publication
	for _, f := range h.feeds {
		if f.published {
			pubs = append(pubs, f.pub)
		}
	}
	slices.SortFunc(pubs, func(a, b Publication) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	return pubs
}

// forgetHold drops a held seat that is over.
func (l *Local) forgetHold(h *heldSeat) {
	h.mu.Lock()
	away := h.away
	h.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, held := l.holds[h]; !held {
		return
	}
	delete(l.holds, h)
	l.count.sessions.Add(-1)
	if away == nil {
		return
	}
	if _, waits := l.away[away.token]; waits {
		delete(l.away, away.token)
		l.count.detached.Add(-1)
	}
}

// absence is the time that a client is away from its seat.
type absence struct {
	token ResumeToken
	stop  chan struct{} // closed when the client comes back
	done  chan struct{} // closed when the caretaker has gone
}

// feed is a publication of this session's own client.
type feed struct {
	pub        Publication // as told last; before that only what Receive said
	published  bool
	leg        *leg // the peer that receives it; nil: none
	silent     bool // the engine hears that the client has muted itself
	heard      bool // the engine hears somebody talk
	autoMuted  bool // the mute of its sound is ours, after what the engine heard
	gateClosed [2]bool
	resendGate bool // media is told whether it is shut even if nothing has changed
}

// leg is a peer of media's with what its session may do with it. What is in it
// is guarded by the held seat's mutex.
type leg struct {
	Peer
	hold     *heldSeat
	detect   bool // its client mutes without saying so
	receives map[PublicationID]struct{}
	sends    map[PublicationID]struct{}
	wishes   map[PublicationID]LayerWish // as the dialect gave them
}
