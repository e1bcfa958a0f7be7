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

// renderers lists the events that a membership handles. PROTOCOL.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On(func(ms *membership, _ context.Context, e bridge.RoomChanged) error { ms.room = e.Room; return nil }),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onAdmitted),
	dialects.On((*membership).onEntered),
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
func (ms *membership) handleEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, ms, e); err != nil {
		return err
	}
	return ms.notices.Observe(ctx, e)
}

// onEnded notifies the party that the conference has ended. On a shutdown or a move it sends nothing; the
// connection closes after its last party, and the client reconnects (PROTOCOL.md 4.1).
func (ms *membership) onEnded(_ context.Context, e bridge.Ended) error {
	if e.Reason == bridge.ByShutdown || e.Reason == bridge.ByMove {
		ms.handler.shuttingDown = true
		return nil
	}
	return ms.sendSelfRemoved(rose.ReasonConferenceEnded, bridge.ParticipantID{}, "")
}

func (ms *membership) onKicked(_ context.Context, e bridge.Kicked) error {
	return ms.sendSelfRemoved(rose.ReasonRemoved, e.By, e.Reason)
}

// sendSelfRemoved notifies the party that it is no longer in the room.
func (ms *membership) sendSelfRemoved(why rose.PartyRemovedReason, by bridge.ParticipantID, text string) error {
	return ms.sendEvent(rose.OpPartyRemoved, ms.removedArgument(ms.id, why, by, text))
}

func (ms *membership) removedArgument(who bridge.ParticipantID, why rose.PartyRemovedReason, by bridge.ParticipantID, text string) *rose.PartyRemovedArgument {
	a := &rose.PartyRemovedArgument{RoomID: string(ms.room.ID), PartyID: who.String(), ReasonCode: why}
	if text != "" {
		a.Reason = &text
	}
	if !by.IsZero() {
		a.ByPartyID = new(by.String())
	}
	return a
}

// sendEvent sends an event about the room, after any pending asnPartyChanged.
func (ms *membership) sendEvent(op int64, argument rose.Value) error {
	if err := ms.flushChanges(); err != nil {
		return err
	}
	return ms.handler.sendEvent(op, argument)
}

func (ms *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() || ms.findMember(e.P.ID) != nil {
		return nil
	}
	return ms.sendPartyAdded(ms.members.Put(e.P.ID, newMember(e.P, nil)))
}

func (ms *membership) sendPartyAdded(m *member) error {
	if err := ms.flushChanges(); err != nil {
		return err
	}
	room, added := string(ms.room.ID), *m // the event may be sent later
	return ms.sendShared(rose.OpPartyAdded, m.lastSent, func() rose.Value {
		return &rose.PartyAddedArgument{RoomID: room, Party: added.wireForm()}
	})
}

// sendShared sends an event that other clients receive too. content is a comparable value that, with the room,
// determines the argument.
func (ms *membership) sendShared(id int64, content any, argument func() rose.Value) error {
	type key struct {
		op      int64
		binary  bool
		room    bridge.RoomID
		content any
	}
	h, session, room := ms.handler, ms.session, ms.room.ID
	return h.afterResponse(func() error {
		data, _ := session.EncodeOnce(key{id, h.encoding == rose.BER, room, content}, func() ([]byte, error) {
			op, _ := rose.Lookup(id, "")
			return h.encoding.Encode(op.Call(rose.EventID, argument())), nil
		})
		return h.writeEncoded(data)
	})
}

// removalReasons maps the room model's reasons for leaving to the protocol's (PROTOCOL.md 12).
var removalReasons = map[bridge.Reason]rose.PartyRemovedReason{
	bridge.ByWish: rose.ReasonLeft, bridge.ByMove: rose.ReasonLeft,
	bridge.ByModerator: rose.ReasonRemoved, bridge.Refused: rose.ReasonRemoved,
	bridge.TooSlow: rose.ReasonTimeout,
	bridge.ByLoss:  rose.ReasonConnectionLost, bridge.ByShutdown: rose.ReasonConnectionLost,
	bridge.ByTimeLimit: rose.ReasonConferenceEnded, bridge.ByEnd: rose.ReasonConferenceEnded,
}

func (ms *membership) onLeft(_ context.Context, e bridge.Left) error {
	m := ms.members.Get(e.P.ID)
	if m == nil {
		return nil
	}
	ms.members.Delete(e.P.ID)
	delete(ms.changedBy, e.P.ID)
	ms.dirty = slices.DeleteFunc(ms.dirty, func(o *member) bool { return o == m })
	for _, d := range ms.downs {
		if d.publisher == e.P.ID {
			d.close()
		}
	}
	if err := ms.flushChanges(); err != nil {
		return err
	}
	removed := ms.removedArgument(e.P.ID, removalReasons[e.Reason], e.By, e.Text)
	if err := ms.sendShared(rose.OpPartyRemoved, [4]any{e.P.ID, e.Reason, e.By, e.Text}, func() rose.Value { return removed }); err != nil {
		return err
	}
	return ms.talk.end(e.P.ID)
}

// onChanged updates a participant. A change of the party's own permissions also updates its publications.
func (ms *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	m := ms.editMember(e.P.ID)
	if m == nil {
		return nil
	}
	could, role := m.info().Can, m.info().Role
	m.update(e.P)
	ms.markChanged(m, e.By)
	if m == ms.me && role != e.P.Role {
		ms.restorable &= m.defaultPermissions() // a party demoted to listener cannot restore its permissions
	}
	if m != ms.me || could&publishing == e.P.Can&publishing {
		return nil
	}
	ms.restorable &^= e.P.Can
	return ms.onPermissionsChanged(ctx)
}

func (ms *membership) onPublished(ctx context.Context, e bridge.Published) error {
	return ms.updatePublication(ctx, e.Pub, bridge.ParticipantID{})
}

func (ms *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	return ms.updatePublication(ctx, e.Pub, e.By)
}

// updatePublication records a new or changed publication.
func (ms *membership) updatePublication(ctx context.Context, p bridge.Publication, by bridge.ParticipantID) error {
	m := ms.editMember(p.Owner)
	if m == nil {
		return nil // the owner is hidden
	}
	m.pubs = bridge.WithPublication(m.pubs, p)
	ms.markChanged(m, by)
	if ms.talk.pendingEnds[p.Owner] != nil && !m.audible() {
		if err := ms.talk.end(p.Owner); err != nil {
			return err
		}
	}
	if m == ms.me {
		ms.up.onPublicationChanged(p)
		return nil
	}
	return ms.syncSubscriptions(ctx, m)
}

func (ms *membership) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	m := ms.editMember(e.Pub.Owner)
	if m == nil {
		return nil
	}
	m.pubs = bridge.WithoutPublication(m.pubs, e.Pub.ID)
	ms.markChanged(m, bridge.ParticipantID{})
	if m == ms.me {
		ms.up.onUnpublished(e.Pub.ID)
		return nil
	}
	return ms.syncSubscriptions(ctx, m)
}

// mergeWindow is the period in which changes of a party are merged into one event, because one operation may need
// several room commands.
const mergeWindow = 10 * time.Millisecond

// markChanged schedules asnPartyChanged for a party. A visible change is attributed to by, or else to the
// moderator who is changing the party (see moderatorChange).
func (ms *membership) markChanged(m *member, by bridge.ParticipantID) {
	if by.IsZero() || by == m.info().ID {
		by = ms.changedBy[m.info().ID]
	}
	if !by.IsZero() && m.changed() {
		m.by = by
	}
	if slices.Contains(ms.dirty, m) {
		return
	}
	if ms.dirty = append(ms.dirty, m); len(ms.dirty) == 1 && !ms.handler.disconnected {
		ms.after(mergeWindow, func(context.Context) error { return ms.flushChanges() })
	}
}

// flushChanges sends asnPartyChanged for each marked party whose wire form has changed.
func (ms *membership) flushChanges() error {
	dirty := ms.dirty
	ms.dirty = nil
	for _, m := range dirty {
		by := m.by
		m.by = bridge.ParticipantID{}
		if !m.changed() {
			ms.shareMember(m)
			continue
		}
		m.lastSent = m.view()
		ms.shareMember(m)
		a := &rose.PartyChangedArgument{RoomID: string(ms.room.ID), Party: m.wireForm()}
		if !by.IsZero() {
			a.ByPartyID = new(by.String())
		}
		if err := ms.sendShared(rose.OpPartyChanged, [2]any{m.lastSent, by}, func() rose.Value { return a }); err != nil {
			return err
		}
	}
	return nil
}

// onData handles the moderatorChange messages between asn parties.
func (ms *membership) onData(ctx context.Context, e bridge.Data) error {
	if e.Topic != topicSettings {
		return nil
	}
	var n moderatorChange
	from := ms.findMember(e.From)
	if json.Unmarshal(e.Data, &n) != nil || from == nil {
		return nil
	}
	switch {
	case n.Done && n.Target == e.From:
		delete(ms.changedBy, n.Target)
	case !from.moderates(), n.Details != nil && !from.mayChangeDetails():
	case n.Done && n.Target == ms.id:
		// All of the moderator's changes have been applied at this point.
		delete(ms.changedBy, ms.id)
		return ms.session.Do(ctx, bridge.Send{Topic: topicSettings, Data: marshal(n)})
	case !n.Done:
		ms.changedBy[n.Target] = e.From
		if n.Target == ms.id {
			return ms.applyModeratorChange(ctx, n)
		}
	}
	return nil
}

func (ms *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if l := ms.peerConns[e.Peer]; l != nil {
		return l.onStateChange(ctx, e.State)
	}
	return nil
}

func (ms *membership) onPeerNegotiate(ctx context.Context, e bridge.PeerNegotiate) error {
	if l := ms.peerConns[e.Peer]; l != nil {
		return l.negotiate(ctx)
	}
	return nil
}
