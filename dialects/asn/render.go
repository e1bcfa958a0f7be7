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

// renderers has the events that a seat acts on. README.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On(func(t *seat, _ context.Context, e bridge.RoomChanged) error { t.room = e.Room; return nil }),
	dialects.On((*seat).ended),
	dialects.On((*seat).kicked),
	dialects.On((*seat).knocked),
	dialects.On((*seat).joined),
	dialects.On((*seat).left),
	dialects.On((*seat).changed),
	dialects.On((*seat).published),
	dialects.On((*seat).republished),
	dialects.On((*seat).unpublished),
	dialects.On((*seat).talks),
	dialects.On((*seat).data),
	dialects.On((*seat).restarting),
	dialects.On((*seat).candidate),
	dialects.On((*seat).peerChanged),
	dialects.On((*seat).peerNegotiate),
)

// event renders a room event for the client.
func (t *seat) event(ctx context.Context, e bridge.Event) error { return renderers.Render(ctx, t, e) }

// ended tells the party that the conference is over. On a shutdown it only closes the connection
// after the last party, and clients reconnect (PROTOCOL.md 4.1).
func (t *seat) ended(_ context.Context, e bridge.Ended) error {
	if e.Reason == bridge.ByShutdown || e.Reason == bridge.ByMove {
		t.s.away = true
		return nil
	}
	return t.tellSelf(rose.ReasonConferenceEnded, bridge.ParticipantID{}, "")
}

func (t *seat) kicked(_ context.Context, e bridge.Kicked) error {
	return t.tellSelf(rose.ReasonRemoved, e.By, e.Reason)
}

// knocked removes a party that is sent to the waiting room, which this dialect lacks (see enter).
func (t *seat) knocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != t.id || t.ending {
		return nil
	}
	err := t.tellSelf(rose.ReasonRemoved, bridge.ParticipantID{}, "")
	_ = t.s.c.Leave(ctx, t.session, bridge.ByWish) // whoever might admit is told
	t.end(ctx)
	return err
}

// tellSelf tells the party that it is out.
func (t *seat) tellSelf(why rose.PartyRemovedReason, by bridge.ParticipantID, text string) error {
	return t.tell(rose.OpPartyRemoved, t.removed(t.id, why, by, text))
}

func (t *seat) removed(who bridge.ParticipantID, why rose.PartyRemovedReason, by bridge.ParticipantID, text string) *rose.PartyRemovedArgument {
	a := &rose.PartyRemovedArgument{RoomID: string(t.room.ID), PartyID: who.String(), ReasonCode: why}
	if text != "" {
		a.Reason = &text
	}
	if !by.IsZero() {
		a.ByPartyID = new(by.String())
	}
	return a
}

// tell sends an event about the room, after any pending asnPartyChanged.
func (t *seat) tell(op int64, argument rose.Value) error {
	if err := t.tellChanges(); err != nil {
		return err
	}
	return t.s.tell(op, argument)
}

func (t *seat) joined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() || t.find(e.P.ID) != nil {
		return nil
	}
	m := newMember(e.P)
	t.members[e.P.ID] = m
	t.order = append(t.order, m)
	m.told = m.view()
	return t.tell(rose.OpPartyAdded, &rose.PartyAddedArgument{RoomID: string(t.room.ID), Party: t.d.cache.describe(m)})
}

// restarting announces a restart. The protocol has no chat, so a party joins whose name is the
// notice.
func (t *seat) restarting(ctx context.Context, e bridge.Restarting) error {
	switch {
	case e.At.IsZero() && t.server != nil:
		gone := t.server.ID
		t.server = nil
		return t.left(ctx, bridge.Left{P: bridge.Participant{ID: gone}})
	case !e.At.IsZero() && t.server == nil:
		t.server = new(dialects.RestartAnnouncer(dialects.RestartSoon))
		return t.joined(ctx, bridge.Joined{P: *t.server})
	}
	return nil
}

// reasons maps the room model's reasons for leaving to the protocol's (PROTOCOL.md 12).
var reasons = map[bridge.Reason]rose.PartyRemovedReason{
	bridge.ByWish: rose.ReasonLeft, bridge.ByMove: rose.ReasonLeft,
	bridge.ByModerator: rose.ReasonRemoved, bridge.Refused: rose.ReasonRemoved,
	bridge.TooSlow: rose.ReasonTimeout,
	bridge.ByLoss:  rose.ReasonConnectionLost, bridge.ByShutdown: rose.ReasonConnectionLost,
	bridge.ByTimeLimit: rose.ReasonConferenceEnded, bridge.ByEnd: rose.ReasonConferenceEnded,
}

func (t *seat) left(_ context.Context, e bridge.Left) error {
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	delete(t.members, e.P.ID)
	delete(t.changedBy, e.P.ID)
	gone := func(o *member) bool { return o == m }
	t.order, t.dirty = slices.DeleteFunc(t.order, gone), slices.DeleteFunc(t.dirty, gone)
	for _, d := range t.downs {
		if d.of == e.P.ID {
			d.close()
		}
	}
	if err := t.tell(rose.OpPartyRemoved, t.removed(e.P.ID, reasons[e.Reason], e.By, e.Text)); err != nil {
		return err
	}
	return t.talk.end(e.P.ID)
}

// changed updates a participant. A change of the party's own permissions also changes what it
// publishes.
func (t *seat) changed(ctx context.Context, e bridge.Changed) error {
	m := t.find(e.P.ID)
	if m == nil {
		return nil
	}
	could, role := m.who().Can, m.who().Role
	m.take(e.P)
	t.mark(m, e.By)
	if m == t.me && role != e.P.Role {
		t.restorable &= m.usual() // who was made a listener takes nothing back
	}
	if m != t.me || could&publishing == e.P.Can&publishing {
		return nil
	}
	t.restorable &^= e.P.Can
	return t.permitted(ctx)
}

func (t *seat) published(ctx context.Context, e bridge.Published) error {
	return t.streamed(ctx, e.Pub, bridge.ParticipantID{})
}

func (t *seat) republished(ctx context.Context, e bridge.PublicationChanged) error {
	return t.streamed(ctx, e.Pub, e.By)
}

// streamed records a new or changed stream.
func (t *seat) streamed(ctx context.Context, p bridge.Publication, by bridge.ParticipantID) error {
	m := t.find(p.Owner)
	if m == nil {
		return nil // of somebody whom nobody sees
	}
	m.put(p)
	t.mark(m, by)
	if t.talk.hush[p.Owner] != nil && !m.audible() {
		if err := t.talk.end(p.Owner); err != nil {
			return err
		}
	}
	if m == t.me {
		t.up.told(p)
		return nil
	}
	return t.review(ctx, m)
}

func (t *seat) unpublished(ctx context.Context, e bridge.Unpublished) error {
	m := t.find(e.Pub.Owner)
	if m == nil {
		return nil
	}
	m.drop(e.Pub.ID)
	t.mark(m, bridge.ParticipantID{})
	if m == t.me {
		t.up.revoked(e.Pub.ID)
		return nil
	}
	return t.review(ctx, m)
}

// Several changes of a party within mergeTime are told as one: one operation may be
// several commands of the room.
const mergeTime = 10 * time.Millisecond

// mark schedules asnPartyChanged for a party. A visible change is attributed to by, or else to the
// moderator who is changing the party (see moderatorNote).
func (t *seat) mark(m *member, by bridge.ParticipantID) {
	if by.IsZero() || by == m.who().ID {
		by = t.changedBy[m.who().ID]
	}
	if !by.IsZero() && t.d.cache.changed(m) {
		m.by = by
	}
	if slices.Contains(t.dirty, m) {
		return
	}
	if t.dirty = append(t.dirty, m); len(t.dirty) == 1 && !t.s.gone {
		t.after(mergeTime, func(context.Context) error { return t.tellChanges() })
	}
}

// tellChanges tells the parties in whom something visible has changed.
func (t *seat) tellChanges() error {
	dirty := t.dirty
	t.dirty = nil
	for _, m := range dirty {
		by := m.by
		m.by = bridge.ParticipantID{}
		if !t.d.cache.changed(m) {
			continue
		}
		m.told = m.view()
		a := &rose.PartyChangedArgument{RoomID: string(t.room.ID), Party: t.d.cache.describe(m)}
		if !by.IsZero() {
			a.ByPartyID = new(by.String())
		}
		if err := t.s.tell(rose.OpPartyChanged, a); err != nil {
			return err
		}
	}
	return nil
}

// data takes what parties of this dialect say to each other.
func (t *seat) data(ctx context.Context, e bridge.Data) error {
	if e.Topic != topicSettings {
		return nil
	}
	var n moderatorNote
	from := t.find(e.From)
	if json.Unmarshal(e.Data, &n) != nil || from == nil {
		return nil
	}
	switch {
	case n.Done && n.Target == e.From:
		delete(t.changedBy, n.Target)
	case !from.moderates():
	case n.Done && n.Target == t.id:
		// All that the moderator asked for has been applied by now.
		delete(t.changedBy, t.id)
		return t.session.Do(ctx, bridge.Send{Topic: topicSettings, Data: marshal(n)})
	case !n.Done:
		t.changedBy[n.Target] = e.From
		if n.Target == t.id {
			return t.obey(ctx, n)
		}
	}
	return nil
}

func (t *seat) peerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if l := t.legs[e.Peer]; l != nil {
		return l.changed(ctx, e.State)
	}
	return nil
}

func (t *seat) peerNegotiate(ctx context.Context, e bridge.PeerNegotiate) error {
	if l := t.legs[e.Peer]; l != nil {
		return l.negotiate(ctx)
	}
	return nil
}
