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
	muteTime       = time.Second      // for LiveKit to confirm a mute; an immediate unmute may hide that
	backTime       = time.Second      // an unpublished track is kept this long, because it returns after a full reconnect
)

// remoteMember is a LiveKit participant's membership in the local room. The roster's goroutine owns it.
type remoteMember struct {
	info     participantInfo
	id       bridge.ParticipantID
	session  *bridge.Session // nil while not joined
	can      bridge.Permissions
	waiting  bool // in the waiting room
	refused  bool // the local room has refused or removed it
	consent  bridge.Consent
	standing bridge.StreamStanding
	noticed  noticeState
	away     bool
	talking  bool

	microphones    *bridge.MicrophoneRule // of the local room
	screensLimited bool                   // likewise
	screenWithheld bool                   // see bridge.Participant

	activities, noticedActivities bridge.Activities

	// The state last sent to the local room.
	name  string
	attrs map[string]string
	hand  bool
	sent  map[bridge.PublicationID]bridge.Publication
	gone  map[bridge.PublicationID]time.Time // when each sent publication disappeared from LiveKit
	// Publications that a local moderator has ended. They are not republished until they have ended in LiveKit.
	cut     map[bridge.PublicationID]bool
	muting  map[string]*pendingMute // by SID
	lowered time.Time               // until this time, ignore a raised hand that a moderator has lowered
	removed string                  // SID of the session that was kicked locally; it is not added again
	retry   time.Time               // earliest time of the next join attempt
}

func (r *roster) newMember(p participantInfo) *remoteMember {
	return &remoteMember{
		info: p, id: participantID(r.server.Name, p.identity), muting: map[string]*pendingMute{},
		sent: map[bridge.PublicationID]bridge.Publication{}, gone: map[bridge.PublicationID]time.Time{}, cut: map[bridge.PublicationID]bool{},
	}
}

func (m *remoteMember) isInside() bool { return m.session != nil && !m.waiting }

func (m *remoteMember) isRefused() bool { return m.refused || m.waiting }

func (m *remoteMember) mayReceive() bool { return m.isInside() && m.can.Has(bridge.Subscribing) }

// isScreenLimited reports whether the notice about limited screens applies. It ends only when the member may share.
func (m *remoteMember) isScreenLimited() bool {
	return m.screenWithheld || !m.noticed[aboutScreens].IsZero() && !m.can.Has(bridge.PublishScreen)
}

// audible reports whether the local room knows of an unmuted microphone. Until then the room drops talking
// reports, and LiveKit may report a speaker before the unmute.
func (m *remoteMember) audible() bool {
	for _, p := range m.sent {
		if p.Source == bridge.Camera && p.Audio == bridge.Live {
			return true
		}
	}
	return false
}

// join adds a LiveKit participant to the local room.
func (r *roster) join(m *remoteMember, now time.Time) {
	mayTry := m.removed != m.info.sid && !now.Before(m.retry)
	if !mayTry || r.isOutside() || r.hasReverseRoute() {
		return
	}
	shows := bridge.ShowsMute | bridge.ShowsHands | bridge.ShowsTalking | bridge.ShowsPolls | bridge.ShowsWaitingNotices
	if r.server.Export == exportAll {
		shows |= bridge.ShowsPrivateChat // every sender has a puppet that can forward the message
	}
	name, attrs := m.info.displayName(), r.memberAttrs(m)
	ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
	defer cancel()
	user, grant := m.info.identify(r.server.Name, isDragoman(r.conn))
	session, err := r.host.Join(ctx, bridge.JoinRequest{
		Room: r.room, ID: m.id, User: user, Name: name, Kind: bridge.Federated,
		Dialect: dialect, Shows: shows, Attrs: attrs, Wake: r.wake, Grant: grant,
	})
	if bridge.CodeOf(err) == bridge.Exists { // its puppet has joined since the last view
		return
	}
	if err != nil {
		m.retry, m.refused = now.Add(retryTime), true
		r.count.unseated.Add(1)
		r.log.Info("could not add a LiveKit participant to the local room", "participant", m.id.String(), "err", err)
		return
	}
	session.SetClient("federated server " + r.server.Name)
	self := session.At.Self
	m.session, m.can, m.waiting = session, self.Can, session.At.Waiting
	m.name, m.attrs, m.hand, m.away, m.talking, m.removed = name, attrs, false, false, false, ""
	m.refused, m.consent, m.microphones = false, self.Consent, session.At.Room.Microphones
	m.activities, m.standing = session.At.Activities, self.Stream
	m.screensLimited, m.screenWithheld = session.At.Room.ScreensLimited, self.ScreenWithheld
	clear(m.sent)
	r.seated.Add(1)
	signal(r.wake) // read the events that arrived during the join
}

// do sends a member's command. It reports false if the command should be retried.
func (r *roster) do(m *remoteMember, c bridge.Command) bool {
	ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
	defer cancel()
	err := m.session.Do(ctx, c)
	if err != nil {
		r.log.Debug("a command for a LiveKit participant failed", "participant", m.id.String(), "err", err)
	}
	return !isRetryable(err)
}

// isRetryable reports whether a command failed for a reason other than the room's rules.
func isRetryable(err error) bool {
	switch bridge.CodeOf(err) {
	case bridge.Unavailable, bridge.Closed, bridge.Internal, bridge.Moved:
		return true
	}
	return false
}

// leave removes a member from the local room.
func (r *roster) leave(m *remoteMember, why bridge.Reason) {
	if m.session == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), commandTimeout)
	defer cancel()
	if why == bridge.ByWish { // the server reports a reload in the same way
		m.session.EndAdmission(ctx, bridge.EndAdmission{MayReload: true})
	}
	if err := m.session.Leave(ctx, why); err != nil {
		r.log.Debug("could not remove a LiveKit participant from the local room", "participant", m.id.String(), "err", err)
	}
	r.clearSession(m)
}

// clearSession clears a session that has ended.
func (r *roster) clearSession(m *remoteMember) {
	if m.session != nil {
		m.session, m.waiting, m.away = nil, false, false
		r.seated.Add(-1)
	}
}

// syncMember joins a member if necessary and sends its changes to the local room.
func (r *roster) syncMember(m *remoteMember, now time.Time) {
	if m.session == nil {
		r.join(m, now)
	}
	if m.session == nil || m.waiting {
		return
	}
	if m.away {
		ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
		m.away = m.session.Away(ctx, false, 0) != nil
		cancel()
	}
	if name := m.info.displayName(); name != m.name && r.do(m, bridge.Rename{Name: name}) {
		m.name = name
	}
	if attrs := r.memberAttrs(m); !maps.Equal(attrs, m.attrs) && r.do(m, bridge.SetAttrs{Attrs: attrChanges(m.attrs, attrs)}) {
		m.attrs = attrs
	}
	up := m.info.raisesHand()
	if !up {
		m.lowered = time.Time{}
	}
	if up = up && now.After(m.lowered); up != m.hand && r.do(m, bridge.RaiseHand{Up: up}) {
		m.hand = up
	}
	r.syncPublications(m, now)
	r.repeatForcedMutes(m)
}

// attrChanges returns the SetAttrs argument that turns was into is.
func attrChanges(was, is map[string]string) map[string]string {
	set := maps.Clone(is)
	maps.DeleteFunc(set, func(key, value string) bool { return was[key] == value })
	for k := range was {
		if _, there := is[k]; !there {
			set[k] = ""
		}
	}
	return set
}

// syncPublications sends a member's publication changes to the local room.
func (r *roster) syncPublications(m *remoteMember, at time.Time) {
	var now []bridge.PublicationID
	for _, p := range m.info.publications() {
		now = append(now, p.ID)
		delete(m.gone, p.ID)
		p.Except = r.except
		p, ok := permitted(p, m.can)
		was, told := m.sent[p.ID]
		unchanged := told && bridge.SamePublication(was, p)
		if !ok || m.cut[p.ID] || unchanged {
			continue
		}
		if r.do(m, bridge.Publish{Publication: p}) && r.reportCodecs(m, p) {
			m.sent[p.ID] = p
		}
	}
	for id, p := range m.sent {
		since, is := m.gone[id]
		switch {
		case slices.Contains(now, id):
		case !is:
			m.gone[id] = at
		case at.Sub(since) >= backTime && r.do(m, bridge.Unpublish{ID: p.ID}):
			delete(m.sent, id)
			delete(m.gone, id)
		}
	}
	maps.DeleteFunc(m.cut, func(id bridge.PublicationID, _ bool) bool { return !slices.Contains(now, id) })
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
	for _, m := range r.members {
		if m.session == nil {
			continue
		}
		events, err := m.session.Drain(r.ctx)
		for _, e := range events {
			r.handleEvent(m, e)
		}
		if err != nil {
			r.clearSession(m)
			m.retry = time.Now().Add(lookTime)
		}
	}
}

// handleEvent handles a local room event for a member.
func (r *roster) handleEvent(m *remoteMember, e bridge.Event) {
	switch e := e.(type) {
	case bridge.Said, bridge.Data:
		r.forwardAddressed(m, e)
	case bridge.Changed:
		if e.P.ID == m.id {
			r.handleChanged(m, e)
		}
	case bridge.PublicationChanged:
		if e.Pub.Owner == m.id && e.By != m.id {
			delete(m.sent, e.Pub.ID) // so that the next sync sends the current state
		}
	case bridge.Unpublished:
		if _, was := m.sent[e.Pub.ID]; e.Pub.Owner == m.id && was {
			delete(m.sent, e.Pub.ID)
			m.cut[e.Pub.ID] = true
			// Another Dragoman would force-mute the screen beyond the end of the limit.
			isLimited := e.Pub.Source == bridge.Screen && m.screensLimited
			if !isLimited && r.view.proven[bridge.ParticipantID{}] { // the event names no actor
				r.muteRemote(m, e.Pub.ID, bridge.Audio, bridge.Video)
			}
		}
	default:
		r.handleModeration(m, e)
	}
}

// forwardAddressed passes a message for a member to its sender's puppet.
func (r *roster) forwardAddressed(m *remoteMember, e bridge.Event) {
	n := nodeMessage{Server: r.server.Name, Identity: m.info.identity}
	switch e := e.(type) {
	case bridge.Said:
		if n.From, n.Key, n.Text = e.From, e.ID.String(), e.Text; e.To == m.id && e.From != m.id {
			n.Transcription = e.Attrs[bridge.AttrTranscription] != ""
			r.toActor(topicPrivate, n)
		}
	case bridge.Data:
		if n.From, n.Packet, n.Lossy = e.From, e.Data, e.Topic == topicLossy; e.To == m.id && (n.Lossy || e.Topic == topicPacket) {
			r.toActor(topicAddressed, n)
		} else if e.Topic == bridge.TopicNotice { // the reply to a chat command, or about another peering with transit
			r.notifyRemote(e.AsNotice(), m)
		}
	}
}

// handleModeration applies a local moderator's action to a member.
func (r *roster) handleModeration(m *remoteMember, e bridge.Event) {
	switch e := e.(type) {
	case bridge.MuteAsked:
		r.muteSource(m, e)
	case bridge.Kicked:
		m.removed, m.refused = m.info.sid, e.Local
		if !e.Local {
			r.kickRemote(m)
		}
	case bridge.Admitted:
		r.do(m, bridge.Enter{})
	case bridge.RoomChanged:
		m.microphones, m.screensLimited = e.Room.Microphones, e.Room.ScreensLimited
	case bridge.PollChanged, bridge.TimerChanged:
		m.activities.Apply(e)
		signal(r.feed.changed)
	case bridge.Entered:
		m.activities, m.screensLimited, m.screenWithheld = e.At.Activities, e.At.Room.ScreensLimited, e.At.Self.ScreenWithheld
		m.waiting, m.can, m.microphones, m.standing = false, e.At.Self.Can, e.At.Room.Microphones, e.At.Self.Stream
		clear(m.cut)
		signal(r.feed.changed)
	case bridge.Knocked:
		if e.P.ID == m.id && !e.Gone {
			m.waiting = true
			clear(m.sent)
		}
	}
}

// handleChanged handles a change to a member's role or hand in the local room.
func (r *roster) handleChanged(m *remoteMember, e bridge.Changed) {
	if m.consent != e.P.Consent || m.standing != e.P.Stream {
		signal(r.feed.changed)
	}
	m.consent, m.standing = e.P.Consent, e.P.Stream
	if e.Changes&bridge.NameChanged != 0 && e.By != m.id {
		r.notifyRemote(bridge.NewNotice("notice.renamed.byModerator", "name", bridge.Quote(e.P.Name)).AsRemote(), m)
	}
	if e.Changes&bridge.RoleChanged != 0 {
		m.can, m.screenWithheld = e.P.Can, e.P.ScreenWithheld
		clear(m.cut) // a restored permission allows the ended publications again
		signal(r.feed.changed)
	}
	if e.Changes&bridge.HandChanged != 0 && e.By != m.id && e.P.Hand.IsZero() {
		m.hand, m.lowered = false, time.Now().Add(lowerTime)
		if r.view.proven[e.By] {
			r.lowerRemoteHand(m)
		}
	}
}
