package bridge

import (
	"cmp"
	"net/netip"
	"sync"
	"time"
)

const (
	// returnTime is how long a place outlasts its session.
	returnTime = 30 * time.Second
	// newcomerTime is how long a join may take to connect to a whole meeting.
	newcomerTime = 30 * time.Second
	// maxEndedPlaces bounds the number of such places. The oldest ones are evicted.
	maxEndedPlaces = 1 << 14
)

// A place is a participant's share of this node's capacity. The mutex of the placeTable guards its fields.
type place struct {
	room  RoomID
	named RoomID    // the room that the client has joined, and may request again after a move
	ended time.Time // zero while the session exists
	begun time.Time // zero after a return or a move

	compared, returned bool // see IsNewcomer

	connected bool
	claimed   bool   // by a join that has not returned
	passedOn  bool   // another session has the place, so only a proven return counts
	partner   *place // the predecessor or successor, while both are connected
}

func (p *place) isFree() bool { return !p.claimed && !p.passedOn && p.partner == nil }

// disconnect leaves a shared place to the session that is still connected.
func (p *place) disconnect() {
	p.connected = false
	if p.partner != nil {
		p.passedOn = true
		p.partner.partner = nil
		p.partner = nil
	}
}

// placeTable holds the places of a node's visible participants. The zero value is empty.
type placeTable struct {
	mu     sync.Mutex
	byRoom map[RoomID]map[*place]*Attendance // under place.room and place.named, with the evidence for that room
	ended  []*place                          // oldest first
}

// evidence returns the part of an attendance that compare uses.
func (req JoinRequest) evidence(p Participant) *Attendance {
	a := &Attendance{Visitor: visitorOf(p), Name: p.Name, Key: cmp.Or(req.Member().Key, p.Device), TemporaryKey: req.TemporaryKey}
	a.Visitor.Name = SingleLine(cmp.Or(req.Person, req.Name))
	a.setGrant(p.Kind, p.User, req.Grant)
	return a
}

// enter gives a place to a session that has joined a meeting. It takes over the place that the search has claimed.
func (t *placeTable) enter(st *sessionState, search placeSearch) {
	if st.kind.Hidden() || st.room.Internal() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.evictEnded()
	p := &place{room: st.room, named: st.room, connected: true}
	if !search.returns {
		p.begun = time.Now()
	}
	st.place = p
	t.list(st, p.room)
	if alias := st.route.alias; alias != nil {
		p.named = alias.ID
		t.list(st, p.named)
	}
	switch predecessor := search.claimed; {
	case predecessor == nil:
	case predecessor.connected:
		p.partner, predecessor.partner = predecessor, p
	default:
		predecessor.passedOn = true
	}
}

func (t *placeTable) list(st *sessionState, room RoomID) {
	if t.byRoom == nil {
		t.byRoom = map[RoomID]map[*place]*Attendance{}
	}
	if t.byRoom[room] == nil {
		t.byRoom[room] = map[*place]*Attendance{}
	}
	req := st.route.req
	req.Room = room // the hash of a key depends on the room
	t.byRoom[room][st.place] = req.evidence(st.route.self)
}

func (t *placeTable) unlist(p *place, room RoomID) {
	delete(t.byRoom[room], p)
	if len(t.byRoom[room]) == 0 {
		delete(t.byRoom, room)
	}
}

// update changes a session's place, if it has one.
func (t *placeTable) update(st *sessionState, change func(*place)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if st.place != nil {
		change(st.place)
	}
}

func (t *placeTable) followMove(st *sessionState) {
	t.update(st, func(p *place) {
		if p.room != p.named {
			t.unlist(p, p.room)
		}
		p.room, p.begun = st.room, time.Time{}
		t.list(st, p.room)
	})
}

// IsNewcomer reports whether the session has just joined, and has neither returned to this node nor moved since.
// A join with spare capacity was not compared with the room's places, so the first call does that.
func (s *Session) IsNewcomer() (is bool) {
	t := &s.state.local.places
	t.update(s.state, func(p *place) {
		isRecent := time.Since(p.begun) < newcomerTime
		if isRecent && !p.compared {
			p.compared, p.returned = true, t.hasOtherPlace(p)
		}
		is = isRecent && !p.returned
	})
	return is
}

// hasOtherPlace reports whether the participant of a place has another one in its meeting.
func (t *placeTable) hasOtherPlace(own *place) bool {
	who := *t.byRoom[own.named][own]
	who.Visitor.From = netip.Prefix{}
	for p, was := range t.byRoom[own.named] {
		if p != own && was.compare(&who, false) >= likelyPerson {
			return true
		}
	}
	return false
}

func (t *placeTable) rename(st *sessionState, name string) {
	t.update(st, func(p *place) {
		t.byRoom[p.room][p].Name = name
		t.byRoom[p.named][p].Name = name
	})
}

func (t *placeTable) detach(st *sessionState) { t.update(st, (*place).disconnect) }

func (t *placeTable) resume(st *sessionState) {
	t.update(st, func(p *place) { p.connected, p.passedOn = true, false })
}

func (t *placeTable) leave(st *sessionState) {
	t.update(st, func(p *place) {
		st.place = nil
		p.disconnect()
		p.ended = time.Now()
		t.ended = append(t.ended, p)
		t.evictEnded()
	})
}

func (t *placeTable) evictEnded() {
	for len(t.ended) > maxEndedPlaces || len(t.ended) > 0 && time.Since(t.ended[0].ended) > returnTime {
		p := t.ended[0]
		t.unlist(p, p.room)
		t.unlist(p, p.named)
		t.ended = t.ended[1:]
	}
}

// placeSearch finds the standing of one arrival.
type placeSearch struct {
	table   *placeTable
	req     *JoinRequest
	claimed *place // that the client takes over if its join succeeds; may be nil
	returns bool   // false unless findStanding was called
}

// findStanding is a StandingFunc. It asks no other node, and so reports most meetings elsewhere as NewMeeting.
func (s *placeSearch) findStanding(replacesConnected bool) Standing {
	t, req := s.table, s.req
	who := req.evidence(Participant{ID: req.ID, User: req.User, AsGuest: req.AsGuest, Kind: req.Kind, Dialect: req.Dialect, Remote: req.Remote})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.evictEnded()
	if req.awaitsPIN() {
		return t.findBestStanding(who)
	}
	p, returns := t.findPlace(req.Room, who, replacesConnected)
	if p != nil && req.Probe == nil && !req.Kind.Hidden() {
		p.claimed = true
		s.claimed = p
	}
	if s.returns = returns; returns {
		return Returning
	}
	for p := range t.byRoom[req.Room] {
		if p.room == req.Room {
			return MeetingHere
		}
	}
	if req.IsViewer() { // its parent is in the meeting
		return MeetingElsewhere
	}
	return NewMeeting
}

// release ends the claim. After a failed join, the place is free for the next attempt.
func (s *placeSearch) release() {
	if s.claimed == nil {
		return
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.claimed.claimed = false
}

// findBestStanding returns the standing that a caller could have in any meeting. Its address is derived from its number.
func (t *placeTable) findBestStanding(caller *Attendance) Standing {
	best := NewMeeting
	for _, places := range t.byRoom {
		best = MeetingHere
		for _, was := range places {
			if was.isCaller() && was.Visitor.sharesAddress(caller.Visitor) {
				return Returning
			}
		}
	}
	return best
}

// findPlace reports whether a client returns to a room, and which place it takes over. A proven return needs none.
func (t *placeTable) findPlace(room RoomID, who *Attendance, replacesConnected bool) (_ *place, returns bool) {
	withoutAddress := *who
	withoutAddress.Visitor.From = netip.Prefix{}
	var own, similar *place
	for p, was := range t.byRoom[room] {
		isAvailable := !p.connected || replacesConnected && was.yieldsWhileConnected(who)
		switch {
		case was.compare(&withoutAddress, false) >= likelyPerson:
			returns = true
			own = choosePlace(own, p)
		case isAvailable && was.mayBeSucceededBy(who):
			similar = choosePlace(similar, p)
		}
	}
	if returns {
		return own, true
	}
	return similar, similar != nil
}

// choosePlace returns the better place to take over: a free one, and if possible a disconnected one. best may be nil.
func choosePlace(best, p *place) *place {
	if p.isFree() && (best == nil || best.connected) {
		return p
	}
	return best
}

// mayBeSucceededBy reports whether the room could take b for the person of a, at the latest when b has sent its name.
func (a *Attendance) mayBeSucceededBy(b *Attendance) bool {
	return a.compare(b, true) != otherPerson || b.identity().isAnonymous() && a.Visitor.mayReturnAs(b.Visitor)
}

// yieldsWhileConnected reports whether b may be a reload of a, although it has no proof. That is not so if the client of a
// would have one.
func (a *Attendance) yieldsWhileConnected(b *Attendance) bool {
	if a.Shared {
		return a.Visitor.From == b.Visitor.From
	}
	return a.identity().account == "" && (a.Key == "" || a.TemporaryKey)
}
