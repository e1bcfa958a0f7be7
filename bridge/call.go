package bridge

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// MeasureInterval is the time between two measurements of a session.
	MeasureInterval = 5 * time.Second
	// maxClient is the length of the longest Call.Client, in bytes.
	maxClient = 256
)

// A Call is a session's stay in one main room. It continues after Resume and in breakout groups.
type Call struct {
	ID          UUID
	Room        RoomID
	Participant ParticipantID
	User        UserID
	Kind        Kind
	Name        string
	Dialect     string
	Client      string // see Session.SetClient
	Device      string // a hash of the room and JoinRequest.Key; may be empty

	HasClient bool       // a client has joined, and not the server on behalf of a remote participant or a program
	Address   netip.Addr // JoinRequest.Remote
}

// A CallReport describes one period of a call; see LocalConfig.ReportCall.
type CallReport struct {
	Call
	Traffic
	From, To time.Time
	Arrived  bool // this is the first report of a session that does not continue an earlier one
	Resumes  int
	Imported []PublicationID // the streams of a Federated participant, which has no peers
	Ended    bool            // this is the call's last report
	Reason   Reason          // with Ended

	Faults    AudioFaults   // the latest in this period
	FaultTime time.Duration // their duration, including the time before their detection
}

// callMeter measures a session periodically.
type callMeter struct {
	reporting sync.Mutex // keeps the reports in order; taken before the mutex of sessionState

	// The mutex of sessionState guards the other fields.
	timer   *time.Timer // nil until the session is measured
	next    CallReport  // with the traffic of the peers that were closed in this period
	latest  Traffic
	unsent  []Command // see queueTraffic
	arrived bool      // a report had Arrived, or the session continues an earlier one
	hungUp  bool      // see Session.NoteHangup
	player  bool      // the call has no quality score, and its reports pass through playerCalls
}

// SetClient sets the client's user agent or SDK, for the call history and the counts of clients.
func (s *Session) SetClient(client string) {
	client = strings.Clone(strings.ToValidUTF8(client[:min(len(client), maxClient)], ""))
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.call.next.Client, s.state.call.next.HasClient = client, true
}

// NoteHangup records that the client has closed its connection in an orderly way. Unless the session is resumed, its call
// then ends ByWish, even if the dialect reports a lost connection to the room.
func (s *Session) NoteHangup() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.call.hungUp = true
}

// Traffic returns the latest measurement of each participant whose media is connected to this process.
func (l *Local) Traffic() map[ParticipantID]Traffic {
	all := map[ParticipantID]Traffic{}
	for _, s := range l.SessionsWithHidden() {
		s.state.mu.Lock()
		id, t := s.state.call.next.Participant, s.state.call.latest
		s.state.mu.Unlock()
		if t.Path.Connected() {
			t.Add(all[id])
			all[id] = t
		}
	}
	return all
}

// startCall starts a call in the room that the session has entered. A hidden participant is measured only from its first
// peer on. Only the session's goroutine calls it.
func (st *sessionState) startCall() {
	st.mu.Lock()
	defer st.mu.Unlock()
	self, req := &st.route.self, &st.route.req
	st.call.player = self.isPlayer()
	st.call.next = CallReport{From: time.Now(), Call: Call{
		ID: NewUUID(), Room: st.room, Participant: cmp.Or(self.ListedAs, st.self), User: self.User, Kind: st.kind, Name: self.Name,
		Dialect: st.dialect, Client: st.call.next.Client, Device: hashKey("call\x00"+st.room, req.Key),
		HasClient: st.call.next.HasClient, Address: req.Remote,
	}}
	st.call.arrived = st.call.arrived || req.continuesSession()
	if len(st.peers) > 0 || !st.kind.Hidden() && st.local.cfg.ReportCall != nil {
		st.startMeasuring()
	}
	if st.call.player && st.local.reportsCalls(st.room) {
		st.local.playerCalls.addPlayer(st.call.next.Call, st.self)
	}
}

// continuesSession reports whether the join is a reconnect, a move to a breakout group, or a second connection for a screen.
func (req *JoinRequest) continuesSession() bool {
	isScreen := req.Kind != Phone && req.Person != "" && req.Person != req.Name
	return req.Again || !req.Reconnects.IsZero() || req.Group != GroupID{} || isScreen
}

func (l *Local) reportsCalls(room RoomID) bool { return l.cfg.ReportCall != nil && !room.Internal() }

// startMeasuring starts the timer unless it runs. The caller holds the mutex.
func (st *sessionState) startMeasuring() {
	if st.call.timer == nil && !st.call.next.Ended {
		st.call.next.From = time.Now()
		st.call.timer = time.AfterFunc(MeasureInterval, func() { st.measureCall(false, 0) })
	}
}

// endCall sends the call's last report. The first reason counts.
func (st *sessionState) endCall(why Reason) { st.measureCall(true, why) }

// endCallBy is endCall for an event that ends the membership.
func (st *sessionState) endCallBy(e Event) {
	why := ByMove
	switch e := e.(type) {
	case Ended:
		why = e.Reason
	case Kicked:
		if why = ByModerator; st.waiting {
			why = Refused
		}
	}
	st.endCall(why)
}

// measureCall completes the current period and reports it. If the connection quality or the audio faults have changed, it
// wakes the session's goroutine, which notifies the room or the client.
func (st *sessionState) measureCall(last bool, why Reason) {
	st.call.reporting.Lock()
	defer st.call.reporting.Unlock()
	r, peers, ok := st.takeReport(last)
	if !ok {
		return
	}
	for _, pc := range peers {
		r.Add(pc.Measure())
	}
	if st.isCompanion() {
		st.queueTraffic(r.Traffic)
		return
	}
	st.mu.Lock()
	if r.Reason = why; why == ByLoss && st.call.hungUp {
		r.Reason = ByWish
	}
	st.call.latest = r.Traffic
	player := st.call.player
	changed := !last && !player && !st.kind.Hidden() && st.quality.update(r.Traffic, st.audio.faults)
	changed = changed || st.audio.isPending()
	st.mu.Unlock()
	if changed {
		st.wake()
	}
	switch l := st.local; {
	case !l.reportsCalls(r.Room):
	case player:
		l.playerCalls.forwardReport(r, l.cfg.ReportCall)
	default:
		l.cfg.ReportCall(r)
	}
}

// takeReport starts the next period, unless this one is the last. It returns false if the session is not being measured.
func (st *sessionState) takeReport(last bool) (r CallReport, peers []*peerConn, ok bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	m := &st.call
	if m.next.Ended = m.next.Ended || last; m.timer == nil {
		return r, nil, false
	}
	st.updateAudioFaults(0)
	r = m.next
	r.To = time.Now()
	r.Arrived = st.takeArrival()
	m.next = CallReport{Call: r.Call, From: r.To, Ended: last}
	if last {
		m.timer.Stop()
		m.timer = nil
	} else {
		m.timer.Reset(MeasureInterval)
	}
	if st.kind == Federated && len(st.peers) == 0 {
		for id := range st.ownPubs {
			r.Imported = append(r.Imported, id)
		}
	}
	return r, slices.Clone(st.peers), true
}

// takeArrival returns CallReport.Arrived. The caller holds the mutex.
func (st *sessionState) takeArrival() bool {
	if st.call.arrived || st.kind.Hidden() || st.call.next.Room.Internal() { // a telephone call starts in an internal room
		return false
	}
	st.call.arrived = true
	return true
}

// TakeArrivals returns a report without measurements for each client whose first report is still due, which then lacks Arrived.
func (l *Local) TakeArrivals() (all []CallReport) {
	for _, s := range l.SessionsWithHidden() {
		st := s.state
		st.mu.Lock()
		if st.call.next.HasClient && !st.call.next.Room.Internal() && !st.call.arrived && !st.isCompanion() {
			all = append(all, CallReport{Call: st.call.next.Call, Arrived: !st.call.player && st.takeArrival()})
		}
		st.mu.Unlock()
	}
	return all
}

// closeMeasured closes the engine's peer, and adds its last traffic to the current period.
func (pc *peerConn) closeMeasured() error {
	t := pc.Measure()
	pc.state.mu.Lock()
	pc.state.call.next.Add(t)
	pc.state.mu.Unlock()
	defer pc.closePicture()
	return pc.Peer.Close()
}
