package bridge

import (
	"cmp"
	"slices"
	"time"
)

// This file has the session's side of companions. The dialect of a companion sees the room as the parent does, reduced
// to participants and streams. Snapshot.Self is the parent.

// A CompanionTicket admits a second connection that carries a participant's media. The room trusts it, so it must reach
// the client only inside a signed token. It is valid while the participant stays in its room or breakout group. The
// companion's last event is Kicked after a kick, a revocation or a move to the waiting room, and Ended with ByMove if it
// needs a new ticket. After Relocated or ByShutdown, the ticket may still be valid.
type CompanionTicket struct {
	Room   RoomID        `json:"room"`
	ID     ParticipantID `json:"id"` // of the companion; a join replaces the one with this id
	Of     ParticipantID `json:"of"`
	Joined time.Time     `json:"joined"` // Participant.Joined of the parent, in Room

	Version uint64 `json:"version"` // of the parent's latest snapshot; see member.minTicket
}

// CompanionTicket returns the ticket for the one companion that publishes for the session's participant.
func (s *Session) CompanionTicket() CompanionTicket {
	st := s.state
	t := CompanionTicket{Room: st.room, ID: st.self.companionID(), Of: st.self, Joined: st.route.self.Joined, Version: st.route.version}
	if st.group != nil {
		t.Room, t.Joined, t.Version = st.group.Room, st.group.joined, st.group.version
	}
	return t
}

// ViewerTicket returns the ticket for an additional companion, which only receives the streams of other participants.
func (s *Session) ViewerTicket() CompanionTicket {
	t := s.CompanionTicket()
	t.ID = NewParticipantID()
	return t
}

// Request returns the request with which the companion joins.
func (t CompanionTicket) Request(dialect string) JoinRequest {
	return JoinRequest{
		Room: t.Room, ID: t.ID, Of: t.Of, OfJoined: t.Joined, OfVersion: t.Version, Kind: Service, Dialect: dialect,
		Grant: Grant{Kind: GrantServer, Role: Listener},
	}
}

// IsCompanion reports whether the request is from a CompanionTicket.
func (req JoinRequest) IsCompanion() bool { return !req.Of.IsZero() }

// IsViewer reports whether the request is from Session.ViewerTicket.
func (req JoinRequest) IsViewer() bool {
	return req.IsCompanion() && req.unwrapProbe().ID != req.Of.companionID()
}

// IsCompanion reports whether the session has joined with a CompanionTicket.
func (s *Session) IsCompanion() bool { return s.state.isCompanion() }

func (st *sessionState) isCompanion() bool { return !st.companion.IsZero() }

// memberID returns the id under which the room knows the session.
func (st *sessionState) memberID() ParticipantID { return cmp.Or(st.companion, st.self) }

func (st *sessionState) publishesForParent() bool { return st.companion == st.self.companionID() }

// becomeCompanion makes a new session act as its parent, and returns the room as the dialect sees it.
func (st *sessionState) becomeCompanion(parent ParticipantID, at Snapshot) Snapshot {
	st.companion, st.self, st.mediaOwner = at.Self.ID, parent, parent
	at = st.companionView(at)
	st.can, st.mediaKind = at.Self.Can, at.Self.Kind
	return at
}

func (st *sessionState) companionView(at Snapshot) Snapshot {
	view := Snapshot{Version: at.Version, Room: at.Room, Gone: at.Gone, Elsewhere: at.Elsewhere}
	if st.publishesForParent() {
		view.TurnedOff = at.TurnedOff
	}
	for _, p := range at.Participants {
		if p.ID == st.self {
			view.Self = st.limitToMedia(p)
		} else {
			view.Participants = append(view.Participants, p)
		}
	}
	view.Publications = slices.DeleteFunc(slices.Clone(at.Publications), func(p Publication) bool { return p.Owner == st.self })
	return view
}

// limitToMedia returns the parent with the permissions that this companion can use.
func (st *sessionState) limitToMedia(parent Participant) Participant {
	usable := Subscribing
	if st.publishesForParent() {
		usable |= PublishAudio | PublishVideo | PublishScreen
	}
	parent.Can &= usable
	return parent
}

// forCompanion is fromHome for a companion.
func (st *sessionState) forCompanion(e Event) Event {
	isShown := func(p Publication) bool { return p.Owner != st.self || p.SentBy() == st.companion }
	shown := isPeerEvent(e)
	switch is := e.(type) {
	case Changed:
		return st.changeForCompanion(is)
	case Published:
		shown = isShown(is.Pub)
	case PublicationChanged:
		shown = isShown(is.Pub)
	case Unpublished:
		shown = isShown(is.Pub)
	case Data:
		shown = is.To == st.companion
	case RoomChanged, Recording, Joined, Left, Talking, Quality, Wanted, Kicked, Ended, Relocated:
		shown = true
	}
	if !shown {
		return nil
	}
	return e
}

func (st *sessionState) changeForCompanion(e Changed) Event {
	switch e.P.ID {
	case st.self:
		e.P = st.limitToMedia(e.P)
	case st.companion:
		return nil
	}
	return e
}

// queueTraffic makes the session's goroutine send a measurement to the parent. Viewers do not count for the call.
func (st *sessionState) queueTraffic(t Traffic) {
	if !st.publishesForParent() {
		return
	}
	st.mu.Lock()
	st.call.unsent = []Command{ReportTraffic{Traffic: t, Faults: st.audio.faults}}
	st.mu.Unlock()
	st.wake()
}

// addCompanionTraffic completes a period of the parent's call. The parent's own timer then waits for the next report, because
// two independent timers would yield periods with two reports and with none.
func (st *sessionState) addCompanionTraffic(r ReportTraffic) {
	st.mu.Lock()
	st.startMeasuring()
	if from := time.Now().Add(-MeasureInterval); from.Before(st.call.next.From) {
		st.call.next.From = from
	}
	st.call.next.Add(r.Traffic)
	st.audio.companion = r.Faults
	if r.Traffic.Path.Connected() {
		st.audio.faults &^= NotConnected
	}
	st.mu.Unlock()
	st.measureCall(false, 0)
	st.mu.Lock()
	defer st.mu.Unlock()
	st.audio.companion = 0 // the companion may end without another report
	if st.call.timer != nil {
		st.call.timer.Reset(2 * MeasureInterval)
	}
}

// withCompanions returns sessions together with their companions in this process.
func withCompanions(sessions []LocalSession) []LocalSession {
	parents, locals := map[ParticipantID]bool{}, map[*Local]bool{}
	for _, s := range sessions {
		parents[s.Self], locals[s.state.local] = true, true
	}
	isOther := func(s LocalSession) bool { return !s.Companion || !parents[s.Self] }
	for l := range locals {
		sessions = slices.Concat(sessions, slices.DeleteFunc(l.SessionsWithHidden(), isOther))
	}
	return sessions
}
