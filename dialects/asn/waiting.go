package asn

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/notice"
)

// The protocol has no waiting room. A waiting party sees a conference with only itself and a marker (DECISIONS.md 9).

// loadWaiting applies the state of a snapshot.
func (ms *membership) loadWaiting(waiting bool) {
	if ms.waiting = waiting; !waiting {
		delete(ms.markers, notice.Waiting)
		return
	}
	ms.markers.Replace(ms.handler.conn, notice.Notice{Topic: notice.Waiting, Label: bridge.NewNotice("notice.waiting.label")})
	ms.after(0, func(ctx context.Context) error { return ms.onAdmitted(ctx, bridge.Admitted{}) }) // a takeover can lose the event
}

// onAdmitted enters the room. The party keeps waiting while the room is full or unreachable.
func (ms *membership) onAdmitted(ctx context.Context, e bridge.Admitted) error {
	if ms.handler.disconnected {
		return nil // loadWaiting tries again when the client returns
	}
	if ms.session.Enter(ctx) != nil {
		ms.after(callTimeout, func(ctx context.Context) error { return ms.onAdmitted(ctx, e) })
	}
	return nil
}

// onEntered replaces the marker with the room's parties, and publishes the media that the uplink has negotiated.
func (ms *membership) onEntered(ctx context.Context, e bridge.Entered) error {
	if err := ms.showNotice(ctx, notice.Notice{Topic: notice.Waiting, Lasting: true}); err != nil {
		return err
	}
	known, self := ms.members, ms.me.lastSent
	ms.loadSnapshot(e.At)
	for _, m := range ms.listMembers() {
		if m == ms.me || known.Get(m.info().ID) != nil {
			continue
		}
		if err := ms.sendPartyAdded(m); err != nil {
			return err
		}
	}
	for id, m := range known.All() {
		if ms.members.Get(id) == nil { // a notice that is removed later
			ms.members.Put(id, *m)
		}
	}
	ms.me.lastSent = self
	ms.markChanged(ms.me, bridge.ParticipantID{})
	if err := ms.up.publish(ctx); err != nil {
		ms.log().Info("could not publish after the admission", "err", err)
	}
	return ms.talk.sendIfChanged()
}

// onKnocked removes a party that is moved to the waiting room, because the server cannot ask a client for a new uplink.
// The client waits when it joins again.
func (ms *membership) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != ms.id || ms.ending || ms.waiting {
		return nil
	}
	err := ms.sendSelfRemoved(rose.ReasonRemoved, bridge.ParticipantID{}, "")
	_ = ms.handler.conn.Leave(ctx, ms.session, bridge.ByWish) // notifies the moderators who could admit the party
	ms.end(ctx)
	return err
}
