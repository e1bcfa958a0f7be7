package spreed

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// busHandler handles a message from another connHandler.
type busHandler func(s *connHandler, ctx context.Context, d bridge.Data) error

// busHandlers returns the handler of each topic of the bus.
func busHandlers() map[string]busHandler {
	return map[string]busHandler{
		topicDocument: (*connHandler).onDocument,
		topicTakeover: (*connHandler).onTakeover,
		topicNonce:    (*connHandler).onNonceRequest,
		topicLookup:   (*connHandler).onLookup,
		topicContact:  (*connHandler).onContactRequest,
		topicSent:     (*connHandler).onContactSent,
		topicPicture:  (*connHandler).onPictureRequest,
		topicAnswer:   (*connHandler).onResponse,
	}
}

// onBusMessage dispatches a message from the bus.
func (s *connHandler) onBusMessage(ctx context.Context, d bridge.Data) error {
	if h := s.busHandlers[d.Topic]; h != nil && !s.leaving {
		return h(s, ctx, d)
	}
	return nil
}

// onDocument forwards a document from another session to this client (PROTOCOL.md 3.2).
func (s *connHandler) onDocument(_ context.Context, d bridge.Data) error {
	by, doc := cutSenderDigest(d.Data)
	if s.meeting.blocks(d.From, by) || s.meeting.spoofsConference(d.From, doc) {
		return nil
	}
	return s.unicast(address{id: d.From}, s.ids.session(d.From), json.RawMessage(doc))
}

// unicast sends the client a document From another session.
func (s *connHandler) unicast(from address, id string, doc any) error {
	return s.write(wire.Envelope{Data: doc, From: id, To: s.id, A: s.attestationFor(from)})
}

// attestationFor returns a session's attestation. The value is constant within each attestRotate period, so it
// needs no cache.
func (s *connHandler) attestationFor(a address) string {
	return s.tokens.attestation(a, time.Now().Truncate(attestRotate))
}

// forward is like deliver, for documents without a confirmation. A document for a session that does not exist is
// dropped (PROTOCOL.md 3.3); other failures are reported to the client.
func (s *connHandler) forward(ctx context.Context, to bridge.ParticipantID, doc any) error {
	err := s.deliver(ctx, to, doc)
	if errors.Is(err, dialects.ErrGone) {
		return err
	}
	return s.reportFailure(err)
}

// deliver sends a document to the client of a session, in any room and on any node.
func (s *connHandler) deliver(ctx context.Context, to bridge.ParticipantID, doc any) error {
	data, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	if to == s.me {
		return s.unicast(address{id: s.me}, s.id, json.RawMessage(data))
	}
	if at := s.meeting; at != nil && at.members[to] != nil && !at.members[to].Away {
		// Send through the common room, so that the document stays in order with the room's events.
		return at.session.Do(ctx, bridge.Send{To: to, Topic: topicDocument, Data: data})
	}
	return s.mailbox.Do(ctx, bridge.Send{To: to, Topic: topicDocument, Data: s.addSenderDigest(data)})
}

// respond answers a busRequest from another connHandler or from an HTTP handler.
func (s *connHandler) respond(ctx context.Context, d bridge.Data, a busResponse) error {
	data, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return s.ignoreRefusal(s.mailbox.Do(ctx, bridge.Send{To: d.From, Topic: topicAnswer, Data: data}))
}

func decodePayload[T any](d bridge.Data) (v T) {
	_ = json.Unmarshal(d.Data, &v) // only this package writes these messages
	return v
}

// sendRequest sends a busRequest without waiting. It later calls took with the response, or late after busTimeout.
// It returns NotFound if the session does not exist.
func (s *connHandler) sendRequest(ctx context.Context, to bridge.ParticipantID, topic string, q busRequest, took func(context.Context, busResponse) error, late func(context.Context) error) error {
	s.lastN++
	n := s.lastN
	q.N = n
	data, err := json.Marshal(q)
	if err != nil {
		return err
	}
	if err := s.mailbox.Do(ctx, bridge.Send{To: to, Topic: topic, Data: data}); err != nil {
		return err
	}
	s.pending[n] = &pendingRequest{onResponse: took, expire: s.after(busTimeout, func(ctx context.Context) error {
		delete(s.pending, n)
		return late(ctx)
	})}
	return nil
}

func (s *connHandler) onResponse(ctx context.Context, d bridge.Data) error {
	a := decodePayload[busResponse](d)
	x := s.pending[a.N]
	if x == nil {
		return nil
	}
	x.expire()
	delete(s.pending, a.N)
	return x.onResponse(ctx, a)
}

// onLookup responds with this session's user list entry.
func (s *connHandler) onLookup(ctx context.Context, d bridge.Data) error {
	q := decodePayload[busRequest](d)
	if q.User != "" && q.User != s.user {
		return nil
	}
	if q.Subscribe {
		s.addWatcher(d.From)
	}
	user, err := json.Marshal(s.userEntry())
	if err != nil {
		return err
	}
	return s.respond(ctx, d, busResponse{N: q.N, OK: true, User: user})
}

// userEntry returns this session as an entry of a user list.
func (s *connHandler) userEntry() wire.User {
	return wire.User{ID: s.id, Userid: s.user, Ua: s.ua, Rev: s.rev, Prio: wire.Prio, Status: s.status}
}

// onNonceRequest issues an authentication nonce if the request has the session's Sid.
func (s *connHandler) onNonceRequest(ctx context.Context, d bridge.Data) error {
	q := decodePayload[busRequest](d)
	sid := s.ids.secret(s.me)
	if subtle.ConstantTimeCompare([]byte(q.Sid), []byte(sid)) != 1 || s.user != "" {
		return s.respond(ctx, d, busResponse{N: q.N})
	}
	s.nonce = newNonce(q.User, time.Now())
	return s.respond(ctx, d, busResponse{N: q.N, OK: true, Nonce: s.nonce.value})
}

// onTakeover hands the session state over to the client's new connection, and closes this one (PROTOCOL.md 4.1).
func (s *connHandler) onTakeover(ctx context.Context, d bridge.Data) error {
	a := busResponse{OK: true, Rev: s.rev, Fans: s.watchers}
	switch {
	case s.meeting != nil:
		at := s.meeting
		s.meeting = nil
		a.Room, a.Token = at.key, at.detach(ctx)
	case s.resumable != nil:
		a.Room, a.Token = s.resumable.key, s.resumable.token
		s.resumable.expire()
		s.resumable = nil
	}
	s.leaving = true
	if err := s.respond(ctx, d, a); err != nil {
		return err
	}
	return &dialects.Hangup{}
}

// maxIndexed is the maximum number of sessions per user that a lookup finds.
const maxIndexed = 8

// joinUserIndex joins the bus under the user's first free index id, so that contact lookups find this session.
func (s *connHandler) joinUserIndex(ctx context.Context) {
	if s.user == "" || s.index != nil || s.closed {
		return
	}
	for n := range maxIndexed {
		id := s.ids.indexID(s.user, n)
		probe := bridge.Send{To: id, Topic: topicLookup + "?"}
		if bridge.CodeOf(s.mailbox.Do(ctx, probe)) != bridge.NotFound {
			continue // another session has this id
		}
		x, err := s.c.Join(ctx, s.bus.JoinRequest(id))
		if err == nil {
			s.index = x
		}
		return
	}
}

// onSessions handles Sessions (PROTOCOL.md 5.10).
func (s *connHandler) onSessions(ctx context.Context, r wire.Request) error {
	if r.Sessions == nil || r.Sessions.Sessions == nil {
		return s.reply(r.Iid, newError(codeBadRequest, "the request has no token"))
	}
	q := *r.Sessions.Sessions
	switch q.Type {
	case wire.LookupSession:
		return s.findSession(ctx, r.Iid, q)
	case wire.LookupContact:
		return s.findContact(ctx, r.Iid, q)
	}
	return s.reply(r.Iid, newError(codeBadRequest, "unknown token type"))
}

func (s *connHandler) replySessions(iid string, q wire.Lookup, users ...wire.User) error {
	return s.reply(iid, wire.Sessions{Type: wire.TypeSessions, Sessions: q, Users: users})
}

func (s *connHandler) findSession(ctx context.Context, iid string, q wire.Lookup) error {
	who, ok := s.tokens.openAttestation(q.Token, time.Now())
	if !ok {
		return s.reply(iid, newError(codeBadAttestation, "the attestation is invalid or has expired"))
	}
	none := func(context.Context) error {
		return s.reply(iid, newError(codeNoSession, "the session does not exist"))
	}
	if s.meeting != nil {
		if x := s.meeting.members[who.id]; x != nil && x.virtual() == who.virtual {
			u := s.meeting.user(x)
			u.Type = ""
			return s.replySessions(iid, q, u)
		}
	}
	switch {
	case who.virtual:
		return none(ctx) // participants of other dialects are visible only in their own room
	case who.id == s.me:
		return s.replySessions(iid, q, s.userEntry())
	}
	took := func(_ context.Context, a busResponse) error {
		var u wire.User
		if err := json.Unmarshal(a.User, &u); err != nil {
			return err
		}
		return s.replySessions(iid, q, u)
	}
	if err := s.sendRequest(ctx, who.id, topicLookup, busRequest{}, took, none); dialects.IsServerFailure(err) {
		return s.sendError(iid, err)
	} else if err != nil {
		return none(ctx)
	}
	return nil
}
