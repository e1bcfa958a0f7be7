package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// route is the recipient of a document between peers.
type route struct {
	to address
	x  *member // nil: it is in another room, or in none
}

// route finds whom a client means. False: nobody, the document is dropped
// (PROTOCOL.md 3.3).
func (s *speaker) route(id string) (r route, ok bool) {
	if r.to, ok = s.ids.parse(id); !ok {
		return r, false
	}
	if s.at != nil {
		if x := s.at.members[r.to.id]; x != nil && x.virtual() == r.to.virtual {
			r.x = x
		}
	}
	return r, r.x != nil || !r.to.virtual // other dialects are reached in their room only
}

// peerToPeer reports whether call documents go directly from client to client: without a common
// room, or with peers: relay. A participant who may not publish always goes through the bridge,
// which enforces that.
func (s *speaker) peerToPeer(r route) bool {
	return r.x == nil || !r.to.virtual && s.cfg.Peers == peersRelay && mayTalk(s.at.self.Can) && mayTalk(r.x.Can)
}

// betweenClients reports whether a document belongs to a token connection between two Spreed clients of the
// room.
func betweenClients(r route, token string) bool { return token != "" && r.x != nil && !r.to.virtual }

// barred reports whether a description for another client of the room must be dropped. An
// unreadable one counts as a screen.
func (s *speaker) barred(r route, d wire.Description, err error) bool {
	switch {
	case r.x == nil || r.to.virtual:
		return false
	case err != nil:
		return !s.at.self.Can.Has(bridge.PublishScreen)
	}
	return d.Token != "" && !s.at.permits.description(s.at.self.Can, r.x.Can, d)
}

// onOffer handles Offer (PROTOCOL.md 5.11).
func (s *speaker) onOffer(ctx context.Context, r wire.Request) error {
	if r.Offer == nil || len(r.Offer.Offer) == 0 {
		return nil
	}
	to, ok := s.route(r.Offer.To)
	var d wire.Description
	if !ok {
		return nil
	}
	err := json.Unmarshal(r.Offer.Offer, &d)
	switch {
	case s.barred(to, d, err):
		return nil
	case s.peerToPeer(to), betweenClients(to, d.Token):
		return s.pass(ctx, to.to.id, r.Offer)
	case err != nil || d.SDP == "":
		return nil
	case d.Token != "":
		return s.at.screens.offered(ctx, to.x, d)
	}
	return s.at.calls.offered(ctx, to.x, d)
}

// onAnswer handles Answer.
func (s *speaker) onAnswer(ctx context.Context, r wire.Request) error {
	if r.Answer == nil || len(r.Answer.Answer) == 0 {
		return nil
	}
	to, ok := s.route(r.Answer.To)
	var d wire.Description
	if !ok {
		return nil
	}
	err := json.Unmarshal(r.Answer.Answer, &d)
	switch {
	case s.barred(to, d, err):
		return nil
	case s.peerToPeer(to), betweenClients(to, d.Token):
		return s.pass(ctx, to.to.id, r.Answer)
	case err != nil:
		return nil
	case d.Token != "":
		return s.at.screens.answered(ctx, to.x, d)
	}
	if l := s.at.calls.legs[to.to.id]; l != nil || to.to.virtual {
		return s.at.calls.answered(ctx, l, d)
	}
	return s.pass(ctx, to.to.id, r.Answer)
}

// onCandidate handles Candidate.
func (s *speaker) onCandidate(ctx context.Context, r wire.Request) error {
	if r.Candidate == nil || len(r.Candidate.Candidate) == 0 || string(r.Candidate.Candidate) == "null" {
		return nil
	}
	to, ok := s.route(r.Candidate.To)
	if !ok {
		return nil
	}
	var c wire.ICE
	err := json.Unmarshal(r.Candidate.Candidate, &c)
	switch {
	case betweenClients(to, c.Token) && !s.at.permits.candidate(s.at.self.Can, to.x.Can, c):
		return nil
	case s.peerToPeer(to), betweenClients(to, c.Token):
		return s.pass(ctx, to.to.id, r.Candidate)
	case err != nil:
		return nil
	case c.Token != "":
		s.at.screens.candidate(ctx, to.x, c)
		return nil
	}
	if l := s.at.calls.legs[to.to.id]; l != nil {
		s.at.calls.candidate(ctx, l, candidateOf(c))
		return nil
	}
	if to.to.virtual {
		return nil
	}
	return s.pass(ctx, to.to.id, r.Candidate)
}

// candidateOf strips what clients put around a candidate (PROTOCOL.md 5.11).
func candidateOf(c wire.ICE) bridge.Candidate {
	b := bridge.Candidate{Text: strings.TrimPrefix(strings.TrimSpace(c.Candidate), "a="), Mid: c.SDPMid, Index: -1}
	if c.SDPMLineIndex != nil {
		b.Index = *c.SDPMLineIndex
	}
	return b
}

// onBye handles Bye (PROTOCOL.md 5.12).
func (s *speaker) onBye(ctx context.Context, r wire.Request) error {
	if r.Bye == nil {
		return nil
	}
	to, ok := s.route(r.Bye.To)
	if !ok {
		return nil // an iOS client says so when its user leaves the screen of the room
	}
	if s.peerToPeer(to) {
		return s.pass(ctx, to.to.id, r.Bye)
	}
	k := &s.at.calls
	switch l := k.legs[to.to.id]; {
	case k.broken(r.Bye.Bye):
		return k.lost(ctx, to.x, l)
	case l != nil:
		k.remove(ctx, l)
		return k.report(ctx, to.x, r.Bye.Bye)
	case to.to.virtual:
		return nil
	}
	return s.pass(ctx, to.to.id, r.Bye)
}

// offered handles the client's call to a member. It is answered at once for another dialect and in
// the room's own conference. Otherwise the other client is rung first (PROTOCOL.md 14.7, 14.8).
func (k *calls) offered(ctx context.Context, x *member, d wire.Description) error {
	if !k.m.key.automatic() && d.Conference != "" {
		k.conference = d.Conference
	}
	if l := k.legs[x.ID]; l != nil && l.state == legUp && l.origin != "" && l.origin == origin(d.SDP) {
		l.offer = d.SDP // the same connection, negotiated anew
		return k.answer(ctx, l)
	}
	k.idle()
	l := k.add(ctx, x, legAsking, d.Conference)
	if cause := k.checkPending(len(d.SDP)); cause != nil {
		if err := k.s().reportFailure(cause); err != nil {
			return err
		}
		return k.hangUp(ctx, x, "error")
	}
	l.offer = d.SDP
	if x.virtual() {
		return k.answer(ctx, l)
	}
	if err := k.ask(ctx, x, d.Conference); err != nil {
		return err
	}
	if k.common(d.Conference) {
		return k.answer(ctx, l)
	}
	l.stop = k.s().after(consentTime, func(ctx context.Context) error {
		if k.legs[x.ID] != l {
			return nil
		}
		return k.hangUp(ctx, x, "pickuptimeout")
	})
	return nil
}

// callNote says that the sender's client calls.
type callNote struct{ Conference string }

// ask makes the member's speaker call its client.
func (k *calls) ask(ctx context.Context, x *member, conference string) error {
	data, err := json.Marshal(callNote{Conference: conference})
	if err != nil {
		return err
	}
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicCall, Data: data}))
}

// called calls the client, because a member's client called it.
func (k *calls) called(ctx context.Context, x *member, n callNote) error {
	switch l := k.legs[x.ID]; {
	case l == nil:
		return k.offer(ctx, x, n.Conference)
	case l.state == legAsking: // both have called each other
		if err := k.accept(ctx, x); err != nil {
			return err
		}
		return k.answer(ctx, l)
	case l.state == legUp:
		return k.accept(ctx, x)
	}
	return nil
}

func (k *calls) accept(ctx context.Context, x *member) error {
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicAccept}))
}

// accepted answers the client's call once the other client has taken it.
func (k *calls) accepted(ctx context.Context, x *member) error {
	l := k.legs[x.ID]
	if l == nil || l.state != legAsking {
		return nil
	}
	l.stop()
	return k.answer(ctx, l)
}

// answered takes the client's answer to a call of ours.
func (k *calls) answered(ctx context.Context, l *leg, d wire.Description) error {
	if l == nil || l.state != legOffered {
		return nil
	}
	l.stop()
	short, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := l.peer.Accept(short, bridge.SDP(d.SDP)); err != nil {
		_ = k.s().ignoreRefusal(err)
		return k.failed(ctx, l, "error")
	}
	l.state, l.origin = legUp, origin(d.SDP)
	k.up.chooseLeg(ctx)
	if !l.who.virtual() {
		return k.accept(ctx, l.who)
	}
	if k.m.key.automatic() {
		return k.announce(ctx) // the client may have been idle: now it calls the others
	}
	return k.gather(ctx)
}

// broken reports whether a Bye in a room of type Conference means a failure, and not a wish to
// hang up (PROTOCOL.md 14.6).
func (k *calls) broken(why wire.Object) bool {
	var r wire.Reason
	_ = json.Unmarshal(why, &r) // whatever else is in there
	return k.m.key.automatic() && slices.Contains([]string{"failed", "error", "busy", "unsupported"}, r.Reason)
}

// lost redials a call that has failed on the client. l may be nil: a client that reconnects too
// late still reports on its old calls.
func (k *calls) lost(ctx context.Context, x *member, l *leg) error {
	ours := !x.virtual() && x.id < k.s().id // the lower Id makes the call
	if l != nil {
		ours = l.ours && l.conference != ""
		k.remove(ctx, l)
	}
	return k.redial(x, ours)
}

// report tells the other client that this one hung up.
func (k *calls) report(ctx context.Context, x *member, why wire.Object) error {
	if x.virtual() {
		return nil
	}
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicBye, Data: why}))
}

// byeFrom ends the call with a member whose client has hung up.
func (k *calls) byeFrom(ctx context.Context, x *member, why []byte) error {
	l := k.legs[x.ID]
	if l == nil {
		return nil
	}
	k.remove(ctx, l)
	return k.m.unicast(x, wire.Bye{To: k.s().id, Type: wire.TypeBye, Bye: why})
}

// object encodes what a document carries.
func object(v any) wire.Object {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // structs of texts always encode
	}
	return data
}
