package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// maxConference is the maximum number of members in a client's Conference document (PROTOCOL.md 5.14).
const maxConference = 100

// onConference forwards a client's Conference document. It is ignored in rooms of type Conference.
func (s *connHandler) onConference(ctx context.Context, r wire.Request) error {
	if r.Conference == nil || len(r.Conference.Conference) > maxConference {
		return nil
	}
	if s.meeting != nil {
		if s.meeting.key.automatic() {
			return nil
		}
		s.meeting.calls.conference = r.Conference.ID
	}
	for _, id := range r.Conference.Conference {
		to, ok := s.ids.parse(id)
		if !ok || to.virtual || to.id == s.me {
			continue
		}
		if err := s.forward(ctx, to.id, r.Conference); err != nil {
			return err
		}
	}
	return nil
}

// sendConference sends the Conference document of a room of type Conference. The client then calls every member
// whose Id sorts above its own and with whom it has no call (PROTOCOL.md 5.14).
func (k *calls) sendConference(ctx context.Context) error {
	m := k.m
	if !m.key.automatic() || len(m.order) == 0 {
		return k.extendCall(ctx)
	}
	cid := m.key.String()
	err := m.s.write(wire.Envelope{
		Data: wire.Conference{ID: cid, Type: wire.TypeConference, Conference: k.sessionIDs(nil)}, To: cid,
	})
	if err != nil {
		return err
	}
	k.watchIdle()
	return nil
}

// largeRoom is the number of other members from which a Conference document names only the newcomer. Sending every
// client the full list at each join would make traffic grow with the cube of the room's size. The newcomer still
// receives the full list.
const largeRoom = 40

// announceNewcomer sends the Conference document that follows a member's join.
func (k *calls) announceNewcomer(ctx context.Context, x *member) error {
	if !k.m.key.automatic() || len(k.m.order) < largeRoom {
		return k.sendConference(ctx)
	}
	cid := k.m.key.String()
	err := k.m.s.write(wire.Envelope{
		Data: wire.Conference{ID: cid, Type: wire.TypeConference, Conference: []string{k.m.s.id, x.id}}, To: cid,
	})
	if err != nil {
		return err
	}
	k.watchIdle()
	return nil
}

// sessionIDs returns the Ids of the client and of the matching members. A nil match selects all members.
func (k *calls) sessionIDs(match func(*member) bool) []string {
	ids := []string{k.m.s.id}
	for _, x := range k.m.order {
		if match == nil || match(x) {
			ids = append(ids, x.id)
		}
	}
	return ids
}

// watchIdle calls the client if it has not started any call after idleTime. The iOS client ignores Conference
// documents while it is not in a call (PROTOCOL.md 14.14).
func (k *calls) watchIdle() {
	k.idle()
	if k.rung || len(k.conns) > 0 {
		return
	}
	k.idle = k.m.s.after(idleTime, func(ctx context.Context) error {
		i := slices.IndexFunc(k.m.order, (*member).virtual)
		if k.rung || len(k.conns) > 0 || i < 0 {
			return nil
		}
		k.rung = true
		return k.sendOffer(ctx, k.m.order[i], k.m.key.String())
	})
}

// extendCall extends a client's call with one participant to the whole meeting, in rooms with manual calls
// (PROTOCOL.md 14.7). The Conference document is From a member that the client has a call with.
func (k *calls) extendCall(ctx context.Context) error {
	m := k.m
	if m.key.automatic() || k.s().cfg.Peers == peersRelay {
		return nil
	}
	var from *peerConn
	for _, l := range k.order {
		if l.state == stateNegotiated && l.remote.virtual() {
			from = l
			break
		}
	}
	if from == nil {
		return k.callBack(ctx)
	}
	missing := false
	ids := k.sessionIDs(func(x *member) bool {
		in := k.inMeeting(x)
		missing = missing || in && k.conns[x.ID] == nil
		return in
	})
	if !missing {
		return nil
	}
	if k.conference == "" {
		k.conference = m.key.String()
	}
	doc := wire.Conference{ID: k.conference, Type: wire.TypeConference, Conference: ids}
	return m.s.write(wire.Envelope{Data: doc, From: from.remote.id, To: m.s.id, A: m.attestationOf(from.remote)})
}

// callBack calls a client whose calls were all ended by a move, on behalf of a member of another dialect. In a room
// with manual calls the client would otherwise stay without media until its user calls again.
func (k *calls) callBack(ctx context.Context) error {
	i := slices.IndexFunc(k.m.order, (*member).virtual)
	if !k.interrupted || len(k.conns) > 0 || i < 0 {
		return nil
	}
	return k.sendOffer(ctx, k.m.order[i], "")
}

// inMeeting reports whether a member takes part in the meeting. A Spreed session does so only while it sends
// media.
func (k *calls) inMeeting(x *member) bool {
	if x.virtual() {
		return true
	}
	p, ok := k.m.camera(x.ID)
	return ok && (p.Audio != bridge.Absent || p.Video != bridge.Absent)
}

// isRoomConference reports whether conference is the room's own, whose calls need no consent.
func (k *calls) isRoomConference(conference string) bool {
	return conference != "" && conference == k.m.key.String()
}
