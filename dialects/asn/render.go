package asn

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// renderers lists the events that a membership handles. docs/dialects/asn.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On(func(t *membership, _ context.Context, e bridge.RoomChanged) error { t.room = e.Room; return nil }),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onPublished),
	dialects.On((*membership).onPublicationChanged),
	dialects.On((*membership).onUnpublished),
	dialects.On((*membership).onTalking),
	dialects.On((*membership).onData),
	dialects.On((*membership).onCandidate),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerNegotiate),
)

// handleEvent renders a room event for the client.
func (t *membership) handleEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, t, e); err != nil {
		return err
	}
	return t.notices.Observe(ctx, e)
}

// onEnded notifies the party that the conference has ended. On a shutdown or a move it sends nothing; the
// connection closes after its last party, and the client reconnects (PROTOCOL.md 4.1).
func (t *membership) onEnded(_ context.Context, e bridge.Ended) error {
	if e.Reason == bridge.ByShutdown || e.Reason == bridge.ByMove {
		t.s.shuttingDown = true
		return nil
	}
	return t.sendSelfRemoved(rose.ReasonConferenceEnded, bridge.ParticipantID{}, "")
}

func (t *membership) onKicked(_ context.Context, e bridge.Kicked) error {
	return t.sendSelfRemoved(rose.ReasonRemoved, e.By, e.Reason)
}

// onKnocked removes a party that is moved to the waiting room, which this dialect lacks (see joinRoom).
func (t *membership) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != t.id || t.ending {
		return nil
	}
	err := t.sendSelfRemoved(rose.ReasonRemoved, bridge.ParticipantID{}, "")
	_ = t.s.c.Leave(ctx, t.session, bridge.ByWish) // notifies the moderators who could admit the party
	t.end(ctx)
	return err
}

// sendSelfRemoved notifies the party that it is no longer in the room.
func (t *membership) sendSelfRemoved(why rose.PartyRemovedReason, by bridge.ParticipantID, text string) error {
	return t.sendEvent(rose.OpPartyRemoved, t.removedArgument(t.id, why, by, text))
}

func (t *membership) removedArgument(who bridge.ParticipantID, why rose.PartyRemovedReason, by bridge.ParticipantID, text string) *rose.PartyRemovedArgument {
	a := &rose.PartyRemovedArgument{RoomID: string(t.room.ID), PartyID: who.String(), ReasonCode: why}
	if text != "" {
		a.Reason = &text
	}
	if !by.IsZero() {
		a.ByPartyID = new(by.String())
	}
	return a
}

// sendEvent sends an event about the room, after any pending asnPartyChanged.
func (t *membership) sendEvent(op int64, argument rose.Value) error {
	if err := t.flushChanges(); err != nil {
		return err
	}
	return t.s.sendEvent(op, argument)
}

func (t *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() || t.findMember(e.P.ID) != nil {
		return nil
	}
	m := newMember(e.P)
	t.members[e.P.ID] = m
	t.order = append(t.order, m)
	m.lastSent = m.view()
	return t.sendEvent(rose.OpPartyAdded, &rose.PartyAddedArgument{RoomID: string(t.room.ID), Party: t.d.cache.wireForm(m)})
}

// removalReasons maps the room model's reasons for leaving to the protocol's (PROTOCOL.md 12).
var removalReasons = map[bridge.Reason]rose.PartyRemovedReason{
	bridge.ByWish: rose.ReasonLeft, bridge.ByMove: rose.ReasonLeft,
	bridge.ByModerator: rose.ReasonRemoved, bridge.Refused: rose.ReasonRemoved,
	bridge.TooSlow: rose.ReasonTimeout,
	bridge.ByLoss:  rose.ReasonConnectionLost, bridge.ByShutdown: rose.ReasonConnectionLost,
	bridge.ByTimeLimit: rose.ReasonConferenceEnded, bridge.ByEnd: rose.ReasonConferenceEnded,
}

func (t *membership) onLeft(_ context.Context, e bridge.Left) error {
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	delete(t.members, e.P.ID)
	delete(t.changedBy, e.P.ID)
	gone := func(o *member) bool { return o == m }
	t.order, t.dirty = slices.DeleteFunc(t.order, gone), slices.DeleteFunc(t.dirty, gone)
	for _, d := range t.downs {
		if d.publisher == e.P.ID {
			d.close()
		}
	}
	if err := t.sendEvent(rose.OpPartyRemoved, t.removedArgument(e.P.ID, removalReasons[e.Reason], e.By, e.Text)); err != nil {
		return err
	}
	return t.talk.end(e.P.ID)
}

// onChanged updates a participant. A change of the party's own permissions also updates its publications.
func (t *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	m := t.findMember(e.P.ID)
	if m == nil {
		return nil
	}
	could, role := m.info().Can, m.info().Role
	m.update(e.P)
	t.markChanged(m, e.By)
	if m == t.me && role != e.P.Role {
		t.restorable &= m.defaultPermissions() // a party demoted to listener cannot restore its permissions
	}
	if m != t.me || could&publishing == e.P.Can&publishing {
		return nil
	}
	t.restorable &^= e.P.Can
	return t.onPermissionsChanged(ctx)
}

func (t *membership) onPublished(ctx context.Context, e bridge.Published) error {
	return t.updatePublication(ctx, e.Pub, bridge.ParticipantID{})
}

func (t *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	return t.updatePublication(ctx, e.Pub, e.By)
}

// updatePublication records a new or changed publication.
func (t *membership) updatePublication(ctx context.Context, p bridge.Publication, by bridge.ParticipantID) error {
	m := t.findMember(p.Owner)
	if m == nil {
		return nil // the owner is hidden
	}
	m.putPublication(p)
	t.markChanged(m, by)
	if t.talk.pendingEnds[p.Owner] != nil && !m.audible() {
		if err := t.talk.end(p.Owner); err != nil {
			return err
		}
	}
	if m == t.me {
		t.up.onPublicationChanged(p)
		return nil
	}
	return t.syncSubscriptions(ctx, m)
}

func (t *membership) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	m := t.findMember(e.Pub.Owner)
	if m == nil {
		return nil
	}
	m.removePublication(e.Pub.ID)
	t.markChanged(m, bridge.ParticipantID{})
	if m == t.me {
		t.up.onUnpublished(e.Pub.ID)
		return nil
	}
	return t.syncSubscriptions(ctx, m)
}

// mergeWindow is the period in which changes of a party are merged into one event, because one operation may need
// several room commands.
const mergeWindow = 10 * time.Millisecond

// markChanged schedules asnPartyChanged for a party. A visible change is attributed to by, or else to the
// moderator who is changing the party (see moderatorChange).
func (t *membership) markChanged(m *member, by bridge.ParticipantID) {
	if by.IsZero() || by == m.info().ID {
		by = t.changedBy[m.info().ID]
	}
	if !by.IsZero() && t.d.cache.changed(m) {
		m.by = by
	}
	if slices.Contains(t.dirty, m) {
		return
	}
	if t.dirty = append(t.dirty, m); len(t.dirty) == 1 && !t.s.disconnected {
		t.after(mergeWindow, func(context.Context) error { return t.flushChanges() })
	}
}

// flushChanges sends asnPartyChanged for each marked party whose wire form has changed.
func (t *membership) flushChanges() error {
	dirty := t.dirty
	t.dirty = nil
	for _, m := range dirty {
		by := m.by
		m.by = bridge.ParticipantID{}
		if !t.d.cache.changed(m) {
			continue
		}
		m.lastSent = m.view()
		a := &rose.PartyChangedArgument{RoomID: string(t.room.ID), Party: t.d.cache.wireForm(m)}
		if !by.IsZero() {
			a.ByPartyID = new(by.String())
		}
		if err := t.s.sendEvent(rose.OpPartyChanged, a); err != nil {
			return err
		}
	}
	return nil
}

// onData handles the moderatorChange messages between asn parties.
func (t *membership) onData(ctx context.Context, e bridge.Data) error {
	if e.Topic != topicSettings {
		return nil
	}
	var n moderatorChange
	from := t.findMember(e.From)
	if json.Unmarshal(e.Data, &n) != nil || from == nil {
		return nil
	}
	switch {
	case n.Done && n.Target == e.From:
		delete(t.changedBy, n.Target)
	case !from.moderates(), n.Details != nil && !from.mayChangeDetails():
	case n.Done && n.Target == t.id:
		// All of the moderator's changes have been applied at this point.
		delete(t.changedBy, t.id)
		return t.session.Do(ctx, bridge.Send{Topic: topicSettings, Data: marshal(n)})
	case !n.Done:
		t.changedBy[n.Target] = e.From
		if n.Target == t.id {
			return t.applyModeratorChange(ctx, n)
		}
	}
	return nil
}

func (t *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if l := t.peerConns[e.Peer]; l != nil {
		return l.onStateChange(ctx, e.State)
	}
	return nil
}

func (t *membership) onPeerNegotiate(ctx context.Context, e bridge.PeerNegotiate) error {
	if l := t.peerConns[e.Peer]; l != nil {
		return l.negotiate(ctx)
	}
	return nil
}
