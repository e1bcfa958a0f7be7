package bridge

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// commandTimeout is how long a session waits for the room when its caller passes no context. A local room responds
// immediately, a remote one within seconds.
const commandTimeout = 10 * time.Second

// sessionState is the part of a session that survives Detach and Resume: the link, the unread events and the
// peers.
//
// The session's goroutine uses it, or runDetached while the client is away. The mutex guards against other
// goroutines, which close peers or the Local. It is never held during a call to the link or the media engine.
type sessionState struct {
	local      *Local
	share      *roomShare
	place      *place        // guarded by the placeTable; may be nil
	link       Link          // a sessionLink
	room       RoomID        // changed by a move, with the mutexes of the session and the Local held
	self       ParticipantID // the same
	mediaOwner ParticipantID // the first value of self, by which the engine knows the client
	mediaKind  Kind          // the kind of mediaOwner
	companion  ParticipantID // the member's id if it is a companion; self is then its parent
	listedAs   ParticipantID // Participant.ListedAs in the current room; changed with the mutex held
	kind       Kind          // of a player: that of its entry
	dialect    string
	shows      Features
	maxBitrate int      // the room's video limit in bit/s; 0: no limit
	codecs     []string // the room's preferred codecs

	outMu sync.Mutex // held to replace out, and to use it outside the session's goroutine
	out   *Outbox    // for the events of room and of the peers

	route      route
	awaitsTurn atomic.Bool // see wakeForTurn
	pending    []Event     // already enforced; the next Drain returns them first
	viewers    viewerFilter
	chat       ChatLimit
	delivery   delivery
	recordable *recordFilter // nil unless the session is a recording service

	otherRooms     OtherRooms
	hidesElsewhere bool // the client has no list of the other rooms; see syncElsewhere

	captionsInChat atomic.Bool           // see "/captions on"
	signIn         atomic.Pointer[Grant] // see Session.BindSignIn

	showsEncrypted  bool // the participant has ShowsEncrypted
	noticedMessages bool // the notice for TopicEncrypted was passed on; used only by drain
	noticedTracks   bool // the same for the notice about encrypted publications

	mu       sync.Mutex
	home     Link             // to room
	group    *groupMembership // nil: the session is in no breakout group
	holder   *Session         // the session that may use it; nil while the client is away
	memo     any
	away     *detachment
	over     bool
	waiting  bool
	can      Permissions
	talking  bool            // as last reported to the room
	speakers []ParticipantID // the room's participants who are talking, in the order in which they started
	cameras  liveCameras
	devices  deviceRecord
	quality  qualityMeter
	audio    audioMonitor
	call     callMeter
	peers    []*peerConn
	pictures []*pictureLine      // copied on write
	opening  map[PeerID]struct{} // peers that are being created
	ownPubs  map[PublicationID]*ownPublication
	subs     map[PublicationID]int                    // number of peers that send each publication
	denied   map[PublicationID]deniedTracks           // only publications with a denied track
	known    *Roster[PublicationID, knownPublication] // the publications of the room

	voting      votingState
	commands    commandView
	lastCommand MessageID // see runChatCommand

	restartAt time.Time   // of the last Restarting event; guarded by mu
	cutOff    atomic.Bool // see LocalSession.SetCutOff
}

func newSessionState(l *Local, link Link, room RoomID, at Snapshot, out *Outbox) *sessionState {
	st := &sessionState{
		local: l, home: link, room: room, self: at.Self.ID, mediaOwner: at.Self.ID, mediaKind: at.Self.Kind,
		kind: at.Self.Kind, dialect: at.Self.Dialect, shows: at.Self.Shows, out: out,
		maxBitrate: at.Room.MaxBitrate, codecs: at.Room.Codecs(), waiting: at.Waiting, can: at.Self.Can,
		showsEncrypted: at.Self.Shows.Has(ShowsEncrypted), devices: deviceRecord{shows: at.Self.Shows},

		opening: map[PeerID]struct{}{},
		ownPubs: map[PublicationID]*ownPublication{},
		subs:    map[PublicationID]int{},
		denied:  map[PublicationID]deniedTracks{},
	}
	st.share = l.shares.acquire(room)
	st.known = newRoster[PublicationID](st.share, EqualValues[knownPublication])
	st.link = sessionLink{st}
	out.stall.session.Store(st)
	return st
}

// heldBy reports whether s is the current holder of the state.
func (st *sessionState) heldBy(s *Session) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.holder == s
}

func (st *sessionState) leave(ctx context.Context, why Reason) error {
	st.finish(why)
	return st.link.Leave(ctx, why)
}

// finish closes the peers and unregisters the session. It is idempotent.
func (st *sessionState) finish(why Reason) {
	st.endCall(why)
	st.mu.Lock()
	over := st.over
	st.over = true
	if st.route.timer != nil {
		st.route.timer.Stop()
	}
	st.delivery.stopTimer()
	st.mu.Unlock()
	st.closePeers()
	if !over {
		st.local.places.leave(st)
		st.local.removeSession(st)
		st.local.shares.release(st.share)
	}
}

// do sends a command on the session's behalf, with commandTimeout.
func (st *sessionState) do(c Command) error {
	ctx, cancel := context.WithTimeout(st.local.ctx, commandTimeout)
	defer cancel()
	return st.link.Do(ctx, c)
}

// clampBitrate restricts a video bitrate, in bit/s, to the room's limit.
func (st *sessionState) clampBitrate(bps int) int {
	if st.maxBitrate > 0 && (bps <= 0 || bps > st.maxBitrate) {
		return st.maxBitrate
	}
	return bps
}

// reservePeer reserves capacity for a new peer. If waits is set, the participant may be in the waiting room.
func (st *sessionState) reservePeer(id PeerID, waits bool) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch {
	case st.local.cfg.Media == nil:
		return Errorf(NotSupported, "media is not available on this server")
	case st.over:
		return Errorf(Closed, "you are not in the room any more").WithReason("refusal.notInRoom")
	case st.waiting && !waits:
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet").WithReason("refusal.waiting")
	case len(st.peers)+len(st.opening) >= int(st.local.maxPeers.Load()):
		st.local.count.peersRefused.Add(1)
		return Errorf(TooMany, "a participant may have at most %d peer connections (limits.peer_connections)", st.local.maxPeers.Load())
	}
	st.opening[id] = struct{}{}
	return nil
}

// commitPeer completes a reservation, or cancels it if pc is nil. It returns false if the session has ended in the
// meantime.
func (st *sessionState) commitPeer(id PeerID, pc *peerConn) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	_, wanted := st.opening[id]
	delete(st.opening, id)
	if pc == nil || !wanted {
		return false
	}
	st.peers = append(st.peers, pc)
	st.local.count.peers.Add(1)
	st.startMeasuring()
	return true
}

// hasPeerID reports whether the session has an open or opening peer with this id.
func (st *sessionState) hasPeerID(id PeerID) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	_, opening := st.opening[id]
	return opening || slices.ContainsFunc(st.peers, func(pc *peerConn) bool { return pc.ID() == id })
}

// closePeers closes all peers. Peers that are being created are closed as soon as they exist.
func (st *sessionState) closePeers() {
	st.mu.Lock()
	peers := st.peers
	st.peers = nil
	clear(st.opening)
	clear(st.subs)
	for id, p := range st.ownPubs {
		if p.peer = nil; !p.published {
			delete(st.ownPubs, id)
		}
	}
	st.mu.Unlock()
	for _, pc := range peers {
		st.local.count.peers.Add(-1)
		_ = pc.closeMeasured()
	}
}

func (st *sessionState) openPeers() []Peer {
	st.mu.Lock()
	defer st.mu.Unlock()
	peers := make([]Peer, len(st.peers))
	for i, pc := range st.peers {
		peers[i] = pc
	}
	return peers
}

func sortedIDs(set map[PublicationID]struct{}) []PublicationID {
	ids := make([]PublicationID, 0, len(set))
	for id := range set {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b PublicationID) int { return cmp.Compare(a.String(), b.String()) })
	return ids
}

func (st *sessionState) published() []Publication {
	st.mu.Lock()
	defer st.mu.Unlock()
	var pubs []Publication
	for _, p := range st.ownPubs {
		if p.published {
			pubs = append(pubs, p.pub)
		}
	}
	slices.SortFunc(pubs, func(a, b Publication) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	return pubs
}

// removeSession unregisters a session that has ended.
func (l *Local) removeSession(st *sessionState) {
	st.mu.Lock()
	away := st.away
	st.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, held := l.sessions[st]; !held {
		return
	}
	delete(l.sessions, st)
	l.count.sessions.Add(-1)
	if away == nil {
		return
	}
	if _, waits := l.away[away.token]; waits {
		delete(l.away, away.token)
		l.count.detached.Add(-1)
	}
}

// detachment is one period during which a client is away.
type detachment struct {
	token ResumeToken
	stop  chan struct{} // closed when the client resumes
	done  chan struct{} // closed when runDetached has returned
}

// ownPublication is a publication of this session's client.
type ownPublication struct {
	pub        Publication // state from the last event; before that, only the arguments of Receive
	published  bool
	peer       *peerConn // the peer that receives it; nil: none
	silent     bool      // the engine detects that the client has muted
	stalled    bool      // see PeerSilence.Stalled
	heard      bool      // the engine detects speech
	autoMuted  bool      // the session muted the audio because of that detection
	codecs     [2]Codec  // by Track: as the engine receives them
	reported   [2]Codec  // by Track: the codec of the last ReportCodec, until the room has it
	gateClosed [2]bool
	backup     bool // the engine also receives its backup encodings
	carried    bool // it was published in the session's previous room, and not yet in this one
	resendGate bool // call Media.Gate even if the state is unchanged
}

// peerConn wraps a Peer of the media engine and enforces the session's permissions on it. The mutex of
// sessionState guards its fields.
type peerConn struct {
	Peer
	state    *sessionState
	bitrate  int          // the video limit that the dialect has requested, in bit/s
	early    bool         // PeerOptions.ReceivesEarly
	detect   bool         // the client mutes without signalling it
	video    *videoSwitch // nil without PeerOptions.SwitchVideo
	receives map[PublicationID]struct{}
	sends    map[PublicationID]struct{}
	wishes   map[PublicationID]LayerWish // as requested by the dialect
	mixed    []mixedSend
	reduced  map[PublicationID]reducedSend // nil without PeerOptions.ReduceVideo

	connected bool
	faults    AudioFaults
}
