package spreed

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// maxConference is how many members a client may name (PROTOCOL.md 5.14).
const maxConference = 100

// onConference forwards a client's Conference document. It is ignored in rooms of type Conference.
func (s *speaker) onConference(ctx context.Context, r wire.Request) error {
	if r.Conference == nil || len(r.Conference.Conference) > maxConference {
		return nil
	}
	if s.at != nil {
		if s.at.key.automatic() {
			return nil
		}
		s.at.calls.conference = r.Conference.ID
	}
	for _, id := range r.Conference.Conference {
		to, ok := s.ids.parse(id)
		if !ok || to.virtual || to.id == s.me {
			continue
		}
		if err := s.pass(ctx, to.id, r.Conference); err != nil {
			return err
		}
	}
	return nil
}

// announce sends the Conference document of a room of type Conference. The client then calls every
// member whose Id sorts above its own and with whom it has no call (PROTOCOL.md 5.14).
func (k *calls) announce(ctx context.Context) error {
	m := k.m
	if !m.key.automatic() || len(m.order) == 0 {
		return k.gather(ctx)
	}
	cid := m.key.String()
	err := m.s.write(wire.Envelope{
		Data: wire.Conference{ID: cid, Type: wire.TypeConference, Conference: k.everybody(nil)}, To: cid,
	})
	if err != nil {
		return err
	}
	k.watchIdle()
	return nil
}

// crowd is the number of other members from which a Conference document names only the newcomer.
// Full lists to everybody at each join would grow with the cube of the room's size. The newcomer
// still gets the full list.
const crowd = 40

// greet sends the Conference document for a newcomer.
func (k *calls) greet(ctx context.Context, x *member) error {
	if !k.m.key.automatic() || len(k.m.order) < crowd {
		return k.announce(ctx)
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

// everybody lists the client and the members that match; nil: all.
func (k *calls) everybody(match func(*member) bool) []string {
	ids := []string{k.m.s.id}
	for _, x := range k.m.order {
		if match == nil || match(x) {
			ids = append(ids, x.id)
		}
	}
	return ids
}

// watchIdle rings a client that ignores conferences while it is in no call, as the
// iOS client does (PROTOCOL.md 14.14).
func (k *calls) watchIdle() {
	k.idle()
	if k.rung || len(k.legs) > 0 {
		return
	}
	k.idle = k.m.s.after(idleTime, func(ctx context.Context) error {
		i := slices.IndexFunc(k.m.order, (*member).virtual)
		if k.rung || len(k.legs) > 0 || i < 0 {
			return nil
		}
		k.rung = true
		return k.offer(ctx, k.m.order[i], k.m.key.String())
	})
}

// gather extends a client's call with one participant to the whole meeting, in rooms where people
// call by hand (PROTOCOL.md 14.7). The Conference document is From a member that the client has a
// call with.
func (k *calls) gather(ctx context.Context) error {
	m := k.m
	if m.key.automatic() || k.s().cfg.Peers == peersRelay {
		return nil
	}
	var from *leg
	for _, l := range k.order {
		if l.state == legUp && l.who.virtual() {
			from = l
			break
		}
	}
	if from == nil {
		return nil
	}
	missing := false
	ids := k.everybody(func(x *member) bool {
		in := k.meets(x)
		missing = missing || in && k.legs[x.ID] == nil
		return in
	})
	if !missing {
		return nil
	}
	if k.conference == "" {
		k.conference = m.key.String()
	}
	doc := wire.Conference{ID: k.conference, Type: wire.TypeConference, Conference: ids}
	return m.s.write(wire.Envelope{Data: doc, From: from.who.id, To: m.s.id, A: m.proof(from.who)})
}

// meets reports whether a member takes part in the meeting. A Spreed session does so only while it
// sends media.
func (k *calls) meets(x *member) bool {
	if x.virtual() {
		return true
	}
	p, ok := k.m.camera(x.ID)
	return ok && (p.Audio != bridge.Absent || p.Video != bridge.Absent)
}

// common reports whether a conference is the room's own, whose calls need no consent.
func (k *calls) common(conference string) bool {
	return conference != "" && conference == k.m.key.String()
}
