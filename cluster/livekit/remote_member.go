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
	keepTime       = 15 * time.Second // members stay this long after the connection to LiveKit is lost
	retryTime      = 10 * time.Second // before a refused join is retried
	commandTimeout = 5 * time.Second  // for a command
	lowerTime      = 5 * time.Second  // for LiveKit to confirm a lowered hand; it sends updates every 3 s
	backTime       = time.Second      // an unpublished track is kept this long, because it returns after a full reconnect
)

// remoteMember is a LiveKit participant's membership in the local room. The roster's goroutine owns it.
type remoteMember struct {
	info    participantInfo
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

func (r *roster) newMember(p participantInfo) *remoteMember {
	return &remoteMember{
		info: p, id: participantID(r.server.Name, p.identity),
		sent: map[bridge.PublicationID]bridge.Publication{}, gone: map[bridge.PublicationID]time.Time{}, cut: map[bridge.PublicationID]bool{},
	}
}

// audible reports whether the local room knows of an unmuted microphone. Until then the room drops talking
// reports, and LiveKit may report a speaker before the unmute.
func (s *remoteMember) audible() bool {
	for _, p := range s.sent {
		if p.Source == bridge.Camera && p.Audio == bridge.Live {
			return true
		}
	}
	return false
}

// join adds a LiveKit participant to the local room.
func (r *roster) join(s *remoteMember, now time.Time) {
	if s.removed == s.info.sid || now.Before(s.retry) {
		return
	}
	shows := bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking
	if r.server.Export == exportAll {
		shows |= bridge.ShowsPrivateChat // every sender has a puppet that can forward the message
	}
	name, attrs := s.info.displayName(), s.info.localAttrs(r.server.Name)
	ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
	defer cancel()
	session, err := r.host.Join(ctx, bridge.JoinRequest{
		Room: r.room, ID: s.id, User: userID(r.server.Name, s.info.identity), Name: name, Kind: bridge.Federated,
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
	signal(r.wake) // read the events that arrived during the join
}

// do sends a member's command. It reports false if the command should be retried.
func (r *roster) do(s *remoteMember, c bridge.Command) bool {
	ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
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
func (r *roster) leave(s *remoteMember, why bridge.Reason) {
	if s.session == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), commandTimeout)
	defer cancel()
	if err := s.session.Leave(ctx, why); err != nil {
		r.log.Debug("could not remove a LiveKit participant from the local room", "participant", s.id.String(), "err", err)
	}
	r.clearSession(s)
}

// clearSession clears a session that has ended.
func (r *roster) clearSession(s *remoteMember) {
	if s.session != nil {
		s.session, s.waiting, s.away = nil, false, false
		r.seated.Add(-1)
	}
}

// syncMember joins a member if necessary and sends its changes to the local room.
func (r *roster) syncMember(s *remoteMember, now time.Time) {
	if s.session == nil {
		r.join(s, now)
	}
	if s.session == nil || s.waiting {
		return
	}
	if s.away {
		ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
		s.away = s.session.Away(ctx, false, 0) != nil
		cancel()
	}
	if name := s.info.displayName(); name != s.name && r.do(s, bridge.Rename{Name: name}) {
		s.name = name
	}
	if attrs := s.info.localAttrs(r.server.Name); !maps.Equal(attrs, s.attrs) && r.do(s, bridge.SetAttrs{Attrs: attrChanges(s.attrs, attrs)}) {
		s.attrs = attrs
	}
	up := len(raisedHandKeys(s.info.attrs)) > 0
	if !up {
		s.lowered = time.Time{}
	}
	if up = up && now.After(s.lowered); up != s.hand && r.do(s, bridge.RaiseHand{Up: up}) {
		s.hand = up
	}
	r.syncPublications(s, now)
}

// attrChanges returns the SetAttrs argument that turns was into is.
func attrChanges(was, is map[string]string) map[string]string {
	set := maps.Clone(is)
	for k := range was {
		if _, there := is[k]; !there {
			set[k] = ""
		}
	}
	return set
}

// syncPublications sends a member's publication changes to the local room.
func (r *roster) syncPublications(s *remoteMember, at time.Time) {
	var now []bridge.PublicationID
	for _, p := range s.info.publications(r.server.Name, r.room) {
		now = append(now, p.ID)
		delete(s.gone, p.ID)
		p, ok := permitted(p, s.can)
		if was, told := s.sent[p.ID]; !ok || s.cut[p.ID] || told && samePublication(was, p) {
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

func samePublication(a, b bridge.Publication) bool {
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
func (r *roster) readEvents() {
	for _, s := range r.members {
		if s.session == nil {
			continue
		}
		events, err := s.session.Drain(r.ctx)
		for _, e := range events {
			r.handleEvent(s, e)
		}
		if err != nil {
			r.clearSession(s)
			s.retry = time.Now().Add(lookTime)
		}
	}
}

// handleEvent handles a local room event for a member.
func (r *roster) handleEvent(s *remoteMember, e bridge.Event) {
	switch e := e.(type) {
	case bridge.Said:
		if e.To == s.id && e.From != s.id {
			r.private(nodeMessage{Server: r.server.Name, From: e.From, Identity: s.info.identity, Key: e.ID.String(), Text: e.Text})
		}
	case bridge.Changed:
		if e.P.ID == s.id {
			r.handleChanged(s, e)
		}
	case bridge.PublicationChanged:
		if e.Pub.Owner == s.id && e.By != s.id {
			delete(s.sent, e.Pub.ID) // so that the next sync sends the current state
			r.applyForceMute(s, e.Pub)
		}
	case bridge.Unpublished:
		if _, was := s.sent[e.Pub.ID]; e.Pub.Owner == s.id && was {
			delete(s.sent, e.Pub.ID)
			s.cut[e.Pub.ID] = true
			r.muteRemote(s, e.Pub.ID, bridge.Audio, bridge.Video)
		}
	default:
		r.handleModeration(s, e)
	}
}

// handleModeration applies a local moderator's action to a member.
func (r *roster) handleModeration(s *remoteMember, e bridge.Event) {
	switch e := e.(type) {
	case bridge.MuteAsked:
		r.muteRemote(s, publicationID(r.server.Name, r.room, s.info.identity, bridge.Camera), e.Track)
	case bridge.Kicked:
		s.removed = s.info.sid
		r.kickRemote(s)
	case bridge.Admitted:
		r.do(s, bridge.Enter{})
	case bridge.Entered:
		s.waiting, s.can = false, e.At.Self.Can
		clear(s.cut)
		signal(r.feed.changed)
	case bridge.Knocked:
		if e.P.ID == s.id && !e.Gone {
			s.waiting = true
			clear(s.sent)
		}
	}
}

// handleChanged handles a change to a member's role or hand in the local room.
func (r *roster) handleChanged(s *remoteMember, e bridge.Changed) {
	if e.Changes&bridge.RoleChanged != 0 {
		s.can = e.P.Can
		clear(s.cut) // a restored permission allows the ended publications again
		signal(r.feed.changed)
	}
	if e.Changes&bridge.HandChanged != 0 && e.By != s.id && e.P.Hand.IsZero() {
		s.hand, s.lowered = false, time.Now().Add(lowerTime)
		r.lowerRemoteHand(s)
	}
}
