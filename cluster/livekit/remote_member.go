package livekit

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

// Timeouts of remote members.
const (
	keepTime  = 15 * time.Second // members stay this long after the connection to LiveKit is lost
	retryTime = 10 * time.Second // before a refused join is retried
	seatTime  = 5 * time.Second  // for a command
	lowerTime = 5 * time.Second  // for LiveKit to confirm a lowered hand; it sends updates every 3 s
	backTime  = time.Second      // an unpublished track is kept this long, because it returns after a full reconnect
)

// remoteMember is a LiveKit participant's membership in the local room. The roster's goroutine owns it.
type seat struct {
	person  person
	id      bridge.ParticipantID
	session *bridge.Session // nil while not joined
	can     bridge.Permissions
	waiting bool // in the waiting room
	away    bool
	talking bool
	// The state last sent to the local room.
	name  string
	attrs map[string]string
	hand  bool
	sent  map[bridge.PublicationID]bridge.Publication
	gone  map[bridge.PublicationID]time.Time // when each sent publication disappeared from LiveKit
	// Publications that a local moderator has ended. They are not republished until they have ended in LiveKit.
	cut     map[bridge.PublicationID]bool
	lowered time.Time // until this time, ignore a raised hand that a moderator has lowered
	removed string    // SID of the session that was kicked locally; it is not added again
	retry   time.Time // earliest time of the next join attempt
}

func (r *roster) newSeat(p person) *seat {
	return &seat{
		person: p, id: participantID(r.server.Name, p.identity),
		sent: map[bridge.PublicationID]bridge.Publication{}, gone: map[bridge.PublicationID]time.Time{}, cut: map[bridge.PublicationID]bool{},
	}
}

// audible reports whether the local room knows of an unmuted microphone. Until then the room drops talking
// reports, and LiveKit may report a speaker before the unmute.
func (s *seat) audible() bool {
	for _, p := range s.sent {
		if p.Source == bridge.Camera && p.Audio == bridge.Live {
			return true
		}
	}
	return false
}

// join adds a LiveKit participant to the local room.
func (r *roster) join(s *seat, now time.Time) {
	if s.removed == s.person.sid || now.Before(s.retry) {
		return
	}
	shows := bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking
	if r.server.Export == exportAll {
		shows |= bridge.ShowsPrivateChat // every sender has a puppet that can forward the message
	}
	name, attrs := s.person.named(), s.person.seatAttrs(r.server.Name)
	ctx, cancel := context.WithTimeout(r.ctx, seatTime)
	defer cancel()
	session, err := r.host.Join(ctx, bridge.JoinRequest{
		Room: r.room, ID: s.id, User: userID(r.server.Name, s.person.identity), Name: name, Kind: bridge.Federated,
		Dialect: dialect, Shows: shows, Attrs: attrs, AtMost: bridge.Speaker, Wake: r.wake,
	})
	if err != nil {
		s.retry = now.Add(retryTime)
		r.count.unseated.Add(1)
		r.log.Info("could not add a LiveKit participant to the local room", "participant", s.id.String(), "err", err)
		return
	}
	self := session.At.Self
	s.session, s.can, s.waiting = session, self.Can, session.At.Waiting
	s.name, s.attrs, s.hand, s.away, s.talking, s.removed = name, attrs, false, false, false, ""
	clear(s.sent)
	r.seated.Add(1)
	nudge(r.wake) // read the events that arrived during the join
}

// do sends a member's command. It reports false if the command should be retried.
func (r *roster) do(s *seat, c bridge.Command) bool {
	ctx, cancel := context.WithTimeout(r.ctx, seatTime)
	defer cancel()
	err := s.session.Do(ctx, c)
	if err != nil {
		r.log.Debug("a command for a LiveKit participant failed", "participant", s.id.String(), "err", err)
	}
	switch bridge.CodeOf(err) {
	case bridge.Unavailable, bridge.Closed, bridge.Internal, bridge.Moved:
		return false
	}
	return true
}

// leave removes a member from the local room.
func (r *roster) leave(s *seat, why bridge.Reason) {
	if s.session == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), seatTime)
	defer cancel()
	if err := s.session.Leave(ctx, why); err != nil {
		r.log.Debug("could not remove a LiveKit participant from the local room", "participant", s.id.String(), "err", err)
	}
	r.unseat(s)
}

// clearSession clears a session that has ended.
func (r *roster) unseat(s *seat) {
	if s.session != nil {
		s.session, s.waiting, s.away = nil, false, false
		r.seated.Add(-1)
	}
}

// syncMember joins a member if necessary and sends its changes to the local room.
func (r *roster) show(s *seat, now time.Time) {
	if s.session == nil {
		r.join(s, now)
	}
	if s.session == nil || s.waiting {
		return
	}
	if s.away {
		ctx, cancel := context.WithTimeout(r.ctx, seatTime)
		s.away = s.session.Away(ctx, false, 0) != nil
		cancel()
	}
	if name := s.person.named(); name != s.name && r.do(s, bridge.Rename{Name: name}) {
		s.name = name
	}
	if attrs := s.person.seatAttrs(r.server.Name); !maps.Equal(attrs, s.attrs) && r.do(s, bridge.SetAttrs{Attrs: changes(s.attrs, attrs)}) {
		s.attrs = attrs
	}
	up := len(hand(s.person.attrs)) > 0
	if !up {
		s.lowered = time.Time{}
	}
	if up = up && now.After(s.lowered); up != s.hand && r.do(s, bridge.RaiseHand{Up: up}) {
		s.hand = up
	}
	r.publish(s, now)
}

// attrChanges returns the SetAttrs argument that turns was into is.
func changes(was, is map[string]string) map[string]string {
	set := maps.Clone(is)
	for k := range was {
		if _, there := is[k]; !there {
			set[k] = ""
		}
	}
	return set
}

// syncPublications sends a member's publication changes to the local room.
func (r *roster) publish(s *seat, at time.Time) {
	var now []bridge.PublicationID
	for _, p := range s.person.publications(r.server.Name, r.room) {
		now = append(now, p.ID)
		delete(s.gone, p.ID)
		p, ok := permitted(p, s.can)
		if was, told := s.sent[p.ID]; !ok || s.cut[p.ID] || told && same(was, p) {
			continue
		}
		if r.do(s, bridge.Publish{Publication: p}) {
			s.sent[p.ID] = p
		}
	}
	for id, p := range s.sent {
		since, is := s.gone[id]
		switch {
		case slices.Contains(now, id):
		case !is:
			s.gone[id] = at
		case at.Sub(since) >= backTime && r.do(s, bridge.Unpublish{ID: p.ID}):
			delete(s.sent, id)
			delete(s.gone, id)
		}
	}
	maps.DeleteFunc(s.cut, func(id bridge.PublicationID, _ bool) bool { return !slices.Contains(now, id) })
}

func same(a, b bridge.Publication) bool {
	return a.ID == b.ID && a.Audio == b.Audio && a.Video == b.Video && slices.Equal(a.Layers, b.Layers)
}

// permitted strips the tracks that the permissions forbid. It reports false if none remain.
func permitted(p bridge.Publication, can bridge.Permissions) (bridge.Publication, bool) {
	if p.Source == bridge.Screen {
		return p, can.Has(bridge.PublishScreen)
	}
	if !can.Has(bridge.PublishAudio) {
		p.Audio = bridge.Absent
	}
	if !can.Has(bridge.PublishVideo) {
		p.Video, p.Layers = bridge.Absent, nil
	}
	return p, p.Audio != bridge.Absent || p.Video != bridge.Absent
}

// readEvents handles the pending events of all members.
func (r *roster) drain() {
	for _, s := range r.seats {
		if s.session == nil {
			continue
		}
		events, err := s.session.Drain(r.ctx)
		for _, e := range events {
			r.told(s, e)
		}
		if err != nil {
			r.unseat(s)
			s.retry = time.Now().Add(lookTime)
		}
	}
}

// handleEvent handles a local room event for a member.
func (r *roster) told(s *seat, e bridge.Event) {
	switch e := e.(type) {
	case bridge.Said:
		if e.To == s.id && e.From != s.id {
			r.private(note{Server: r.server.Name, From: e.From, Identity: s.person.identity, Key: e.ID.String(), Text: e.Text})
		}
	case bridge.Changed:
		if e.P.ID == s.id {
			r.changed(s, e)
		}
	case bridge.PublicationChanged:
		if e.Pub.Owner == s.id && e.By != s.id {
			delete(s.sent, e.Pub.ID) // so that the next sync sends the current state
			r.obey(s, e.Pub)
		}
	case bridge.Unpublished:
		if _, was := s.sent[e.Pub.ID]; e.Pub.Owner == s.id && was {
			delete(s.sent, e.Pub.ID)
			s.cut[e.Pub.ID] = true
			r.hush(s, e.Pub.ID, bridge.Audio, bridge.Video)
		}
	default:
		r.ordered(s, e)
	}
}

// handleModeration applies a local moderator's action to a member.
func (r *roster) ordered(s *seat, e bridge.Event) {
	switch e := e.(type) {
	case bridge.MuteAsked:
		r.hush(s, publicationID(r.server.Name, r.room, s.person.identity, bridge.Camera), e.Track)
	case bridge.Kicked:
		s.removed = s.person.sid
		r.expel(s)
	case bridge.Admitted:
		r.do(s, bridge.Enter{})
	case bridge.Entered:
		s.waiting, s.can = false, e.At.Self.Can
		clear(s.cut)
		nudge(r.feed.changed)
	case bridge.Knocked:
		if e.P.ID == s.id && !e.Gone {
			s.waiting = true
			clear(s.sent)
		}
	}
}

// handleChanged handles a change to a member's role or hand in the local room.
func (r *roster) changed(s *seat, e bridge.Changed) {
	if e.Changes&bridge.RoleChanged != 0 {
		s.can = e.P.Can
		clear(s.cut) // a restored permission allows the ended publications again
		nudge(r.feed.changed)
	}
	if e.Changes&bridge.HandChanged != 0 && e.By != s.id && e.P.Hand.IsZero() {
		s.hand, s.lowered = false, time.Now().Add(lowerTime)
		r.lower(s)
	}
}
