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
	to     address
	member *member // nil if the recipient is not in the client's room
}

// route resolves the To of a document. If it returns false, there is no such recipient and the document is dropped
// (PROTOCOL.md 3.3).
func (h *connHandler) route(id string) (r route, ok bool) {
	if r.to, ok = h.ids.parse(id); !ok {
		return r, false
	}
	if h.meeting != nil {
		if m := h.meeting.members.Get(r.to.id); m != nil && m.virtual() == r.to.virtual {
			r.member = m
		}
	}
	return r, r.member != nil || !r.to.virtual // participants of other dialects are reachable only in their own room
}

// peerToPeer reports whether call documents go directly from client to client: without a common
// room, or with peers: relay.
func (h *connHandler) peerToPeer(r route) bool {
	return r.member == nil || h.meeting.callsDirectly(r.member)
}

// betweenClients reports whether a document belongs to a token connection between two Spreed clients of the
// room.
func betweenClients(r route, token string) bool {
	return token != "" && r.member != nil && !r.to.virtual
}

// mustDropSDP reports whether an offer or answer for another client in the room must be dropped. An invalid one is
// treated as a screen share.
func (h *connHandler) mustDropSDP(r route, d wire.Description, err error) bool {
	maySendAudio := func() bool { return err != nil || d.Token != "" && sendsAudio(d.SDP) }
	switch {
	case r.member == nil || r.to.virtual:
		return false
	case h.meeting.notices.IsMicrophoneDisabled() && maySendAudio():
		return true
	case err != nil:
		return !h.meeting.directPermissions(h.meeting.self.ID, h.meeting.self.Can).Has(bridge.PublishScreen)
	}
	m := h.meeting
	return d.Token != "" && !m.permits.allowSDP(m.directPermissions(m.self.ID, m.self.Can), m.directPermissions(r.member.ID, r.member.Can), d)
}

// onOffer handles Offer (PROTOCOL.md 5.11).
func (h *connHandler) onOffer(ctx context.Context, r wire.Request) error {
	if r.Offer == nil || len(r.Offer.Offer) == 0 {
		return nil
	}
	if m := h.meeting; m != nil && m.held.isPlaceholder(r.Offer.To) {
		return m.held.onDialled(ctx)
	}
	to, ok := h.route(r.Offer.To)
	var d wire.Description
	err := json.Unmarshal(r.Offer.Offer, &d)
	switch {
	case !ok:
		return h.endCallToAbsent(r.Offer.To, to, d)
	case h.mustDropSDP(to, d, err):
		return nil
	case h.peerToPeer(to), betweenClients(to, d.Token):
		h.meeting.noteDirectCall(ctx, to, d)
		return h.forward(ctx, to.to.id, r.Offer)
	case err != nil || d.SDP == "":
		return nil
	case d.Token != "":
		return h.meeting.screens.handleOffer(ctx, to.member, d)
	}
	return h.meeting.calls.handleOffer(ctx, to.member, d)
}

// endCallToAbsent responds to an Offer that has crossed the Left of a virtual member. The page would keep the unanswered
// call, and would not call the member again if it returns with the same Id.
func (h *connHandler) endCallToAbsent(id string, r route, d wire.Description) error {
	isAutomatic := h.meeting != nil && h.meeting.key.automatic()
	if !isAutomatic || !r.to.virtual || d.Token != "" || !h.meeting.calls.isRoomConference(d.Conference) {
		return nil
	}
	return h.sendFrom(id, wire.Bye{To: h.id, Type: wire.TypeBye, Bye: toObject(wire.Reason{})})
}

// onAnswer handles Answer.
func (h *connHandler) onAnswer(ctx context.Context, r wire.Request) error {
	if r.Answer == nil || len(r.Answer.Answer) == 0 {
		return nil
	}
	to, ok := h.route(r.Answer.To)
	var d wire.Description
	if !ok {
		return nil
	}
	err := json.Unmarshal(r.Answer.Answer, &d)
	switch {
	case h.mustDropSDP(to, d, err):
		return nil
	case h.peerToPeer(to), betweenClients(to, d.Token):
		h.meeting.noteDirectCall(ctx, to, d)
		return h.forward(ctx, to.to.id, r.Answer)
	case err != nil:
		return nil
	case d.Token != "":
		return h.meeting.screens.handleAnswer(ctx, to.member, d)
	}
	if l := h.meeting.calls.conns[to.to.id]; l != nil || to.to.virtual || h.meeting.carriesAllCalls() || h.meeting.isMutedCall(to.member) {
		return h.meeting.calls.handleAnswer(ctx, l, d)
	}
	return h.forward(ctx, to.to.id, r.Answer)
}

// onCandidate handles Candidate.
func (h *connHandler) onCandidate(ctx context.Context, r wire.Request) error {
	if r.Candidate == nil || len(r.Candidate.Candidate) == 0 || string(r.Candidate.Candidate) == "null" {
		return nil
	}
	to, ok := h.route(r.Candidate.To)
	if !ok {
		return nil
	}
	var c wire.ICE
	err := json.Unmarshal(r.Candidate.Candidate, &c)
	switch {
	case betweenClients(to, c.Token) && !h.meeting.permits.allowCandidate(h.meeting.self.Can, to.member.Can, c):
		return nil
	case h.peerToPeer(to), betweenClients(to, c.Token):
		return h.forward(ctx, to.to.id, r.Candidate)
	case err != nil:
		return nil
	case c.Token != "":
		h.meeting.screens.addCandidate(ctx, to.member, c)
		return nil
	}
	if l := h.meeting.calls.conns[to.to.id]; l != nil {
		h.meeting.calls.addCandidate(ctx, l, candidateOf(c))
		return nil
	}
	if to.to.virtual || h.meeting.carriesAllCalls() {
		return nil
	}
	return h.forward(ctx, to.to.id, r.Candidate)
}

// carriesAllCalls reports whether the members have no direct calls. An answer or a candidate without a peer connection
// then belongs to a call that has ended, and would reveal the client's addresses to the other member.
func (m *meeting) carriesAllCalls() bool {
	return m.key.automatic() && m.handler.cfg.Peers != peersRelay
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
func (h *connHandler) onBye(ctx context.Context, r wire.Request) error {
	if r.Bye == nil {
		return nil
	}
	if m := h.meeting; m != nil && m.held.isPlaceholder(r.Bye.To) {
		return m.held.release()
	}
	to, ok := h.route(r.Bye.To)
	if !ok {
		return nil // the iOS client sends such a Bye when its user leaves the room's view
	}
	if h.peerToPeer(to) {
		h.meeting.endDirectCall(to.member)
		return h.forward(ctx, to.to.id, r.Bye)
	}
	cs := &h.meeting.calls
	switch l := cs.conns[to.to.id]; {
	case cs.isFailureBye(r.Bye.Bye):
		return cs.onClientFailure(ctx, to.member, l)
	case l != nil:
		cs.remove(ctx, l)
		return cs.forwardBye(ctx, to.member, r.Bye.Bye)
	case to.to.virtual:
		return nil
	}
	return h.forward(ctx, to.to.id, r.Bye)
}

// handleOffer handles the client's call to a member. The call is answered immediately if the member uses another
// dialect or the call belongs to the room's own conference. Otherwise the other client must accept first
// (PROTOCOL.md 14.7, 14.8).
func (cs *calls) handleOffer(ctx context.Context, m *member, d wire.Description) error {
	if !cs.meeting.key.automatic() && d.Conference != "" {
		cs.conference = d.Conference
	}
	switch l := cs.conns[m.ID]; {
	case cs.meeting.held.isEcho(m, d):
		return nil
	case l == nil:
	case l.state == stateOffered && cs.meeting.key.automatic() && cs.handler().isPage():
		// Glare. The page applies the server's offer to its own peer connection, so neither offer can succeed.
		return cs.handleFailure(ctx, l, "failed")
	case l.state == stateNegotiated && l.origin != "" && l.origin == origin(d.SDP):
		l.offer = d.SDP // renegotiation of the same connection
		return cs.sendAnswer(ctx, l)
	}
	return cs.startCall(ctx, m, d)
}

// startCall handles an offer for a new peer connection.
func (cs *calls) startCall(ctx context.Context, m *member, d wire.Description) error {
	cs.idle()
	l := cs.add(ctx, m, stateRinging, d.Conference)
	if cause := cs.checkPending(len(d.SDP)); cause != nil {
		if err := cs.handler().reportFailure(cause); err != nil {
			return err
		}
		return cs.hangUp(ctx, m, "error")
	}
	l.offer = d.SDP
	if m.virtual() {
		return cs.sendAnswer(ctx, l)
	}
	cs.meeting.syncAudience(ctx) // the callee's page shows no video that starts late
	if err := cs.ringMember(ctx, m, d.Conference); err != nil {
		return err
	}
	if cs.isRoomConference(d.Conference) {
		return cs.sendAnswer(ctx, l)
	}
	l.stop = cs.handler().after(consentTime, func(ctx context.Context) error {
		if cs.conns[m.ID] != l {
			return nil
		}
		return cs.hangUp(ctx, m, "pickuptimeout")
	})
	return nil
}

// callNote is the payload of topicCall.
type callNote struct{ Conference string }

// ringMember asks the member's handler to call its client.
func (cs *calls) ringMember(ctx context.Context, m *member, conference string) error {
	data, err := json.Marshal(callNote{Conference: conference})
	if err != nil {
		return err
	}
	return cs.handler().reportFailure(cs.meeting.session.Do(ctx, bridge.Send{To: m.ID, Topic: topicCall, Data: data}))
}

// onIncomingCall calls the client on behalf of a member whose client has called it.
func (cs *calls) onIncomingCall(ctx context.Context, m *member, n callNote) error {
	switch l := cs.conns[m.ID]; {
	case l == nil:
		return cs.offerCall(ctx, m, n.Conference)
	case l.state == stateRinging: // glare: both clients have called each other
		if err := cs.sendAccept(ctx, m); err != nil {
			return err
		}
		return cs.sendAnswer(ctx, l)
	case l.state == stateNegotiated:
		return cs.sendAccept(ctx, m)
	}
	return nil
}

func (cs *calls) sendAccept(ctx context.Context, m *member) error {
	return cs.handler().reportFailure(cs.meeting.session.Do(ctx, bridge.Send{To: m.ID, Topic: topicAccept}))
}

// onAccepted answers the client's call once the other client has accepted it.
func (cs *calls) onAccepted(ctx context.Context, m *member) error {
	l := cs.conns[m.ID]
	if l == nil || l.state != stateRinging {
		return nil
	}
	l.stop()
	return cs.sendAnswer(ctx, l)
}

// handleAnswer applies the client's answer to the server's offer.
func (cs *calls) handleAnswer(ctx context.Context, l *peerConn, d wire.Description) error {
	if l == nil || l.state != stateOffered {
		return nil
	}
	l.stop()
	short, cancel := context.WithTimeout(ctx, negotiationTime)
	defer cancel()
	if err := l.peer.Accept(short, bridge.SDP(d.SDP)); err != nil {
		_ = cs.handler().ignoreRefusal(err)
		return cs.handleFailure(ctx, l, "error")
	}
	l.state, l.origin = stateNegotiated, origin(d.SDP)
	if cs.noteAnswer(l, d.SDP) && cs.meeting.key.automatic() {
		return cs.replaceCall(ctx, l)
	}
	cs.up.chooseSource(ctx)
	cs.meeting.syncAudience(ctx)
	if err := cs.meeting.held.endPlaceholder(); err != nil {
		return err
	}
	if !l.remote.virtual() {
		return cs.sendAccept(ctx, l.remote)
	}
	if cs.meeting.key.automatic() {
		return cs.sendConference(ctx) // a client that was idle now calls the other members
	}
	return cs.extendCall(ctx)
}

// isFailureBye reports whether a Bye in a room of type Conference reports a failure, as opposed to a deliberate
// hang-up (PROTOCOL.md 14.6).
func (cs *calls) isFailureBye(why wire.Object) bool {
	var r wire.Reason
	_ = json.Unmarshal(why, &r) // an invalid payload counts as no reason
	return cs.meeting.key.automatic() && slices.Contains([]string{"failed", "error", "busy", "unsupported"}, r.Reason)
}

// onClientFailure redials a call that has failed on the client. l may be nil: a client that reconnects too late
// still reports on its old calls.
func (cs *calls) onClientFailure(ctx context.Context, m *member, l *peerConn) error {
	ours := !m.virtual() && m.id < cs.handler().id // the lower Id makes the call
	if l != nil {
		ours = l.serverOffered && l.conference != ""
		cs.remove(ctx, l)
	}
	return cs.redial(m, ours)
}

// forwardBye notifies the member's client that this client has hung up.
func (cs *calls) forwardBye(ctx context.Context, m *member, why wire.Object) error {
	if m.virtual() {
		return nil
	}
	return cs.handler().reportFailure(cs.meeting.session.Do(ctx, bridge.Send{To: m.ID, Topic: topicBye, Data: why}))
}

// byeFrom ends the call with a member whose client has hung up.
func (cs *calls) byeFrom(ctx context.Context, m *member, why []byte) error {
	cs.waitingCallers = slices.DeleteFunc(cs.waitingCallers, func(id bridge.ParticipantID) bool { return id == m.ID })
	l := cs.conns[m.ID]
	if l == nil {
		return nil
	}
	cs.remove(ctx, l)
	return cs.meeting.unicast(m, wire.Bye{To: cs.handler().id, Type: wire.TypeBye, Bye: why})
}

// toObject encodes the payload of a document.
func toObject(v any) wire.Object {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // encoding structs of strings cannot fail
	}
	return data
}
