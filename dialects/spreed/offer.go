package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// route is the recipient of a client-to-client document.
type route struct {
	to address
	x  *member // nil if the recipient is not in the client's room
}

// route resolves the To of a document. If it returns false, there is no such recipient and the document is dropped
// (PROTOCOL.md 3.3).
func (s *connHandler) route(id string) (r route, ok bool) {
	if r.to, ok = s.ids.parse(id); !ok {
		return r, false
	}
	if s.meeting != nil {
		if x := s.meeting.members[r.to.id]; x != nil && x.virtual() == r.to.virtual {
			r.x = x
		}
	}
	return r, r.x != nil || !r.to.virtual // participants of other dialects are reachable only in their own room
}

// peerToPeer reports whether call documents go directly from client to client: without a common
// room, or with peers: relay. A participant who may not publish always goes through the bridge,
// which enforces that.
func (s *connHandler) peerToPeer(r route) bool {
	return r.x == nil || !r.to.virtual && s.cfg.Peers == peersRelay && mayTalk(s.meeting.self.Can) && mayTalk(r.x.Can)
}

// betweenClients reports whether a document belongs to a token connection between two Spreed clients of the
// room.
func betweenClients(r route, token string) bool { return token != "" && r.x != nil && !r.to.virtual }

// mustDropSDP reports whether an offer or answer for another client in the room must be dropped. An invalid one is
// treated as a screen share.
func (s *connHandler) mustDropSDP(r route, d wire.Description, err error) bool {
	switch {
	case r.x == nil || r.to.virtual:
		return false
	case err != nil:
		return !s.meeting.self.Can.Has(bridge.PublishScreen)
	}
	return d.Token != "" && !s.meeting.permits.allowSDP(s.meeting.self.Can, r.x.Can, d)
}

// onOffer handles Offer (PROTOCOL.md 5.11).
func (s *connHandler) onOffer(ctx context.Context, r wire.Request) error {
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
	case s.mustDropSDP(to, d, err):
		return nil
	case s.peerToPeer(to), betweenClients(to, d.Token):
		return s.forward(ctx, to.to.id, r.Offer)
	case err != nil || d.SDP == "":
		return nil
	case d.Token != "":
		return s.meeting.screens.handleOffer(ctx, to.x, d)
	}
	return s.meeting.calls.handleOffer(ctx, to.x, d)
}

// onAnswer handles Answer.
func (s *connHandler) onAnswer(ctx context.Context, r wire.Request) error {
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
	case s.mustDropSDP(to, d, err):
		return nil
	case s.peerToPeer(to), betweenClients(to, d.Token):
		return s.forward(ctx, to.to.id, r.Answer)
	case err != nil:
		return nil
	case d.Token != "":
		return s.meeting.screens.handleAnswer(ctx, to.x, d)
	}
	if l := s.meeting.calls.conns[to.to.id]; l != nil || to.to.virtual {
		return s.meeting.calls.handleAnswer(ctx, l, d)
	}
	return s.forward(ctx, to.to.id, r.Answer)
}

// onCandidate handles Candidate.
func (s *connHandler) onCandidate(ctx context.Context, r wire.Request) error {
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
	case betweenClients(to, c.Token) && !s.meeting.permits.allowCandidate(s.meeting.self.Can, to.x.Can, c):
		return nil
	case s.peerToPeer(to), betweenClients(to, c.Token):
		return s.forward(ctx, to.to.id, r.Candidate)
	case err != nil:
		return nil
	case c.Token != "":
		s.meeting.screens.addCandidate(ctx, to.x, c)
		return nil
	}
	if l := s.meeting.calls.conns[to.to.id]; l != nil {
		s.meeting.calls.addCandidate(ctx, l, candidateOf(c))
		return nil
	}
	if to.to.virtual {
		return nil
	}
	return s.forward(ctx, to.to.id, r.Candidate)
}

// candidateOf removes the "a=" prefix and white space that clients add to a candidate (PROTOCOL.md 5.11).
func candidateOf(c wire.ICE) bridge.Candidate {
	b := bridge.Candidate{Text: strings.TrimPrefix(strings.TrimSpace(c.Candidate), "a="), Mid: c.SDPMid, Index: -1}
	if c.SDPMLineIndex != nil {
		b.Index = *c.SDPMLineIndex
	}
	return b
}

// onBye handles Bye (PROTOCOL.md 5.12).
func (s *connHandler) onBye(ctx context.Context, r wire.Request) error {
	if r.Bye == nil {
		return nil
	}
	to, ok := s.route(r.Bye.To)
	if !ok {
		return nil // the iOS client sends such a Bye when its user leaves the room's view
	}
	if s.peerToPeer(to) {
		return s.forward(ctx, to.to.id, r.Bye)
	}
	k := &s.meeting.calls
	switch l := k.conns[to.to.id]; {
	case k.isFailureBye(r.Bye.Bye):
		return k.onClientFailure(ctx, to.x, l)
	case l != nil:
		k.remove(ctx, l)
		return k.forwardBye(ctx, to.x, r.Bye.Bye)
	case to.to.virtual:
		return nil
	}
	return s.forward(ctx, to.to.id, r.Bye)
}

// handleOffer handles the client's call to a member. The call is answered immediately if the member uses another
// dialect or the call belongs to the room's own conference. Otherwise the other client must accept first
// (PROTOCOL.md 14.7, 14.8).
func (k *calls) handleOffer(ctx context.Context, x *member, d wire.Description) error {
	if !k.m.key.automatic() && d.Conference != "" {
		k.conference = d.Conference
	}
	if l := k.conns[x.ID]; l != nil && l.state == stateNegotiated && l.origin != "" && l.origin == origin(d.SDP) {
		l.offer = d.SDP // renegotiation of the same connection
		return k.sendAnswer(ctx, l)
	}
	k.idle()
	l := k.add(ctx, x, stateRinging, d.Conference)
	if cause := k.checkPending(len(d.SDP)); cause != nil {
		if err := k.s().reportFailure(cause); err != nil {
			return err
		}
		return k.hangUp(ctx, x, "error")
	}
	l.offer = d.SDP
	if x.virtual() {
		return k.sendAnswer(ctx, l)
	}
	if err := k.ringMember(ctx, x, d.Conference); err != nil {
		return err
	}
	if k.isRoomConference(d.Conference) {
		return k.sendAnswer(ctx, l)
	}
	l.stop = k.s().after(consentTime, func(ctx context.Context) error {
		if k.conns[x.ID] != l {
			return nil
		}
		return k.hangUp(ctx, x, "pickuptimeout")
	})
	return nil
}

// callNote is the payload of topicCall.
type callNote struct{ Conference string }

// ringMember asks the member's handler to call its client.
func (k *calls) ringMember(ctx context.Context, x *member, conference string) error {
	data, err := json.Marshal(callNote{Conference: conference})
	if err != nil {
		return err
	}
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicCall, Data: data}))
}

// onIncomingCall calls the client on behalf of a member whose client has called it.
func (k *calls) onIncomingCall(ctx context.Context, x *member, n callNote) error {
	switch l := k.conns[x.ID]; {
	case l == nil:
		return k.sendOffer(ctx, x, n.Conference)
	case l.state == stateRinging: // glare: both clients have called each other
		if err := k.sendAccept(ctx, x); err != nil {
			return err
		}
		return k.sendAnswer(ctx, l)
	case l.state == stateNegotiated:
		return k.sendAccept(ctx, x)
	}
	return nil
}

func (k *calls) sendAccept(ctx context.Context, x *member) error {
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicAccept}))
}

// onAccepted answers the client's call once the other client has accepted it.
func (k *calls) onAccepted(ctx context.Context, x *member) error {
	l := k.conns[x.ID]
	if l == nil || l.state != stateRinging {
		return nil
	}
	l.stop()
	return k.sendAnswer(ctx, l)
}

// handleAnswer applies the client's answer to the server's offer.
func (k *calls) handleAnswer(ctx context.Context, l *peerConn, d wire.Description) error {
	if l == nil || l.state != stateOffered {
		return nil
	}
	l.stop()
	short, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := l.peer.Accept(short, bridge.SDP(d.SDP)); err != nil {
		_ = k.s().ignoreRefusal(err)
		return k.handleFailure(ctx, l, "error")
	}
	l.state, l.origin = stateNegotiated, origin(d.SDP)
	if k.noteAnswer(l, d.SDP) && k.m.key.automatic() {
		return k.replaceCall(ctx, l)
	}
	k.up.chooseSource(ctx)
	if !l.remote.virtual() {
		return k.sendAccept(ctx, l.remote)
	}
	if k.m.key.automatic() {
		return k.sendConference(ctx) // a client that was idle now calls the other members
	}
	return k.extendCall(ctx)
}

// isFailureBye reports whether a Bye in a room of type Conference reports a failure, as opposed to a deliberate
// hang-up (PROTOCOL.md 14.6).
func (k *calls) isFailureBye(why wire.Object) bool {
	var r wire.Reason
	_ = json.Unmarshal(why, &r) // an invalid payload counts as no reason
	return k.m.key.automatic() && slices.Contains([]string{"failed", "error", "busy", "unsupported"}, r.Reason)
}

// onClientFailure redials a call that has failed on the client. l may be nil: a client that reconnects too late
// still reports on its old calls.
func (k *calls) onClientFailure(ctx context.Context, x *member, l *peerConn) error {
	ours := !x.virtual() && x.id < k.s().id // the lower Id makes the call
	if l != nil {
		ours = l.serverOffered && l.conference != ""
		k.remove(ctx, l)
	}
	return k.redial(x, ours)
}

// forwardBye notifies the member's client that this client has hung up.
func (k *calls) forwardBye(ctx context.Context, x *member, why wire.Object) error {
	if x.virtual() {
		return nil
	}
	return k.s().reportFailure(k.m.session.Do(ctx, bridge.Send{To: x.ID, Topic: topicBye, Data: why}))
}

// byeFrom ends the call with a member whose client has hung up.
func (k *calls) byeFrom(ctx context.Context, x *member, why []byte) error {
	l := k.conns[x.ID]
	if l == nil {
		return nil
	}
	k.remove(ctx, l)
	return k.m.unicast(x, wire.Bye{To: k.s().id, Type: wire.TypeBye, Bye: why})
}

// toObject encodes the payload of a document.
func toObject(v any) wire.Object {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // encoding structs of strings cannot fail
	}
	return data
}
