package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// maxConference is the maximum number of members in a client's Conference document (PROTOCOL.md 5.14).
const maxConference = 100

// onConference forwards a client's Conference document. It is ignored in rooms of type Conference.
func (h *connHandler) onConference(ctx context.Context, r wire.Request) error {
	if r.Conference == nil || len(r.Conference.Conference) > maxConference {
		return nil
	}
	if h.meeting != nil && h.meeting.key.automatic() {
		return nil
	}
	// A client calls the higher Ids, which respond with busy unless they already have the document.
	for _, id := range slices.Backward(slices.Sorted(slices.Values(r.Conference.Conference))) {
		to, ok := h.ids.parse(id)
		if !ok || to.virtual || to.id == h.me {
			continue
		}
		if err := h.forward(ctx, to.id, r.Conference); err != nil {
			return err
		}
	}
	if h.meeting == nil {
		return nil
	}
	return h.meeting.calls.setConferenceID(ctx, r.Conference.ID)
}

// sendConference sends the Conference document of a room of type Conference. The client then calls every member
// whose Id sorts above its own and with whom it has no call (PROTOCOL.md 5.14).
func (cs *calls) sendConference(ctx context.Context) error {
	m := cs.meeting
	if !m.key.automatic() || m.countVisible() == 0 {
		return cs.extendCall(ctx)
	}
	cid := m.key.String()
	err := m.handler.write(wire.Envelope{
		Data: wire.Conference{ID: cid, Type: wire.TypeConference, Conference: cs.sessionIDs(nil)}, To: cid,
	})
	if err != nil {
		return err
	}
	cs.watchIdle()
	return nil
}

// largeRoom is the number of other members from which a Conference document names only the newcomer. Sending every
// client the full list at each join would make traffic grow with the cube of the room's size. The newcomer still
// receives the full list.
const largeRoom = 40

// announceNewcomer sends the Conference document that follows a member's join.
func (cs *calls) announceNewcomer(ctx context.Context, m *member) error {
	if !cs.meeting.key.automatic() || cs.meeting.countVisible() < largeRoom {
		return cs.sendConference(ctx)
	}
	cid := cs.meeting.key.String()
	err := cs.meeting.handler.write(wire.Envelope{
		Data: wire.Conference{ID: cid, Type: wire.TypeConference, Conference: []string{cs.meeting.handler.id, m.id}}, To: cid,
	})
	if err != nil {
		return err
	}
	cs.watchIdle()
	return nil
}

// sessionIDs returns the Ids of the client and of the matching members. A nil match selects all members.
func (cs *calls) sessionIDs(match func(*member) bool) []string {
	ids := []string{cs.meeting.handler.id}
	for _, m := range dialects.PutTalkersFirst(cs.meeting.listVisible(), func(m *member) bool { return m.Talking }) {
		if match == nil || match(m) {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// watchIdle calls the client if it has not started any call after idleTime. The iOS client ignores Conference
// documents while it is not in a call (PROTOCOL.md 14.14). A page is only slow, or waits for its user to allow the camera.
func (cs *calls) watchIdle() {
	cs.idle()
	if cs.rung || len(cs.conns) > 0 || cs.handler().isPage() {
		return
	}
	cs.idle = cs.meeting.handler.after(idleTime, func(ctx context.Context) error {
		caller := cs.meeting.firstVirtual()
		hasCall := cs.rung || len(cs.conns) > 0
		if hasCall || caller == nil || cs.meeting.hasDirectCall() {
			return nil
		}
		cs.rung = true
		return cs.sendOffer(ctx, caller, cs.meeting.key.String())
	})
}

// extendCall extends a client's call with one participant to the whole meeting, in rooms with manual calls
// (PROTOCOL.md 14.7). The Conference document is From a member that the client has a call with.
func (cs *calls) extendCall(ctx context.Context) error {
	m := cs.meeting
	if !cs.extendsCalls() {
		return nil
	}
	from := cs.firstVirtualCall()
	if from == nil {
		return cs.callBack(ctx)
	}
	missing := false
	ids := cs.sessionIDs(func(x *member) bool {
		in := cs.inMeeting(x)
		missing = missing || in && cs.conns[x.ID] == nil
		return in
	})
	if !missing || cs.awaitsConferenceID() {
		return nil
	}
	if cs.conference == "" {
		cs.conference = m.key.String()
	}
	doc := wire.Conference{ID: cs.conference, Type: wire.TypeConference, Conference: ids}
	return m.handler.write(wire.Envelope{Data: doc, From: from.remote.id, To: m.handler.id, A: m.attestationOf(from.remote)})
}

// extendsCalls reports whether extendCall applies. With peers: relay, the server does not know all calls of a client.
func (cs *calls) extendsCalls() bool {
	return !cs.meeting.key.automatic() && cs.handler().cfg.Peers != peersRelay
}

// callBack calls a client whose calls were all ended by a move, on behalf of a member of another dialect. In a room
// with manual calls the client would otherwise stay without media until its user calls again.
func (cs *calls) callBack(ctx context.Context) error {
	if !cs.interrupted || len(cs.conns) > 0 {
		return nil
	}
	if x := cs.meeting.firstVirtual(); x != nil {
		return cs.sendOffer(ctx, x, "")
	}
	return nil
}

// inMeeting reports whether a member takes part in the meeting. A Spreed session does so only while it sends
// media to the whole room.
func (cs *calls) inMeeting(m *member) bool {
	if m.virtual() {
		return true
	}
	p, ok := cs.meeting.camera(m.ID)
	return ok && !m.isApart() && (p.Audio != bridge.Absent || p.Video != bridge.Absent)
}

// isRoomConference reports whether conference is the room's own, whose calls need no consent.
func (cs *calls) isRoomConference(conference string) bool {
	return conference != "" && conference == cs.meeting.key.String()
}
