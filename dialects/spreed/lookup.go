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
type busHandler func(h *connHandler, ctx context.Context, d bridge.Data) error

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
func (h *connHandler) onBusMessage(ctx context.Context, d bridge.Data) error {
	if handle := h.busHandlers[d.Topic]; handle != nil && !h.leaving {
		return handle(h, ctx, d)
	}
	return nil
}

// onDocument forwards a document from another session to this client (PROTOCOL.md 3.2).
func (h *connHandler) onDocument(_ context.Context, d bridge.Data) error {
	by, doc := cutSenderDigest(d.Data)
	if h.meeting.blocks(d.From, by) || h.meeting.spoofsConference(d.From, doc) {
		return nil
	}
	return h.unicast(address{id: d.From}, h.ids.session(d.From), json.RawMessage(doc))
}

// unicast sends the client a document From another session.
func (h *connHandler) unicast(from address, id string, doc any) error {
	return h.write(wire.Envelope{Data: doc, From: id, To: h.id, A: h.attestationFor(from)})
}

// attestationFor returns a session's attestation. The value is constant within each attestRotate period, so it
// needs no cache.
func (h *connHandler) attestationFor(a address) string {
	return h.tokens.attestation(a, time.Now().Truncate(attestRotate))
}

// forward is like deliver, for documents without a confirmation. A document for a session that does not exist is
// dropped (PROTOCOL.md 3.3); other failures are reported to the client.
func (h *connHandler) forward(ctx context.Context, to bridge.ParticipantID, doc any) error {
	err := h.deliver(ctx, to, doc)
	if errors.Is(err, dialects.ErrGone) {
		return err
	}
	return h.reportFailure(err)
}

// deliver sends a document to the client of a session, in any room and on any node.
func (h *connHandler) deliver(ctx context.Context, to bridge.ParticipantID, doc any) error {
	data, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	if to == h.me {
		return h.unicast(address{id: h.me}, h.id, json.RawMessage(data))
	}
	if at := h.meeting; at != nil && at.members.Get(to) != nil && !at.members.Get(to).Away {
		// Send through the common room, so that the document stays in order with the room's events.
		return at.session.Do(ctx, bridge.Send{To: to, Topic: topicDocument, Data: data})
	}
	return h.mailbox.Do(ctx, bridge.Send{To: to, Topic: topicDocument, Data: h.addSenderDigest(data)})
}

// respond answers a busRequest from another connHandler or from an HTTP handler.
func (h *connHandler) respond(ctx context.Context, d bridge.Data, a busResponse) error {
	data, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return h.ignoreRefusal(h.mailbox.Do(ctx, bridge.Send{To: d.From, Topic: topicAnswer, Data: data}))
}

func decodePayload[T any](d bridge.Data) (v T) {
	_ = json.Unmarshal(d.Data, &v) // only this package writes these messages
	return v
}

// sendRequest sends a busRequest without waiting. It later calls took with the response, or late after busTimeout.
// It returns NotFound if the session does not exist.
func (h *connHandler) sendRequest(ctx context.Context, to bridge.ParticipantID, topic string, q busRequest, took func(context.Context, busResponse) error, late func(context.Context) error) error {
	h.lastN++
	n := h.lastN
	q.N = n
	data, err := json.Marshal(q)
	if err != nil {
		return err
	}
	if err := h.mailbox.Do(ctx, bridge.Send{To: to, Topic: topic, Data: data}); err != nil {
		return err
	}
	h.pending[n] = &pendingRequest{onResponse: took, expire: h.after(busTimeout, func(ctx context.Context) error {
		delete(h.pending, n)
		return late(ctx)
	})}
	return nil
}

func (h *connHandler) onResponse(ctx context.Context, d bridge.Data) error {
	a := decodePayload[busResponse](d)
	x := h.pending[a.N]
	if x == nil {
		return nil
	}
	x.expire()
	delete(h.pending, a.N)
	return x.onResponse(ctx, a)
}

// onLookup responds with this session's user list entry.
func (h *connHandler) onLookup(ctx context.Context, d bridge.Data) error {
	q := decodePayload[busRequest](d)
	if q.User != "" && q.User != h.user {
		return nil
	}
	if q.Subscribe {
		h.addWatcher(d.From)
	}
	user, err := json.Marshal(h.userEntry())
	if err != nil {
		return err
	}
	return h.respond(ctx, d, busResponse{N: q.N, OK: true, User: user, Lingers: h.closed})
}

// userEntry returns this session as an entry of a user list.
func (h *connHandler) userEntry() wire.User {
	return wire.User{ID: h.id, Userid: h.user, Ua: h.ua, Rev: h.rev, Prio: wire.Prio, Status: h.status}
}

// onNonceRequest issues an authentication nonce if the request has the session's Sid.
func (h *connHandler) onNonceRequest(ctx context.Context, d bridge.Data) error {
	q := decodePayload[busRequest](d)
	sid := h.ids.secret(h.me)
	if subtle.ConstantTimeCompare([]byte(q.Sid), []byte(sid)) != 1 || h.user != "" {
		return h.respond(ctx, d, busResponse{N: q.N})
	}
	h.nonce = newNonce(q.User, time.Now())
	return h.respond(ctx, d, busResponse{N: q.N, OK: true, Nonce: h.nonce.value})
}

// onTakeover hands the session state over to the client's new connection, and closes this one (PROTOCOL.md 4.1).
func (h *connHandler) onTakeover(ctx context.Context, d bridge.Data) error {
	a := busResponse{OK: true, Rev: h.rev, Fans: h.watchers}
	switch {
	case h.meeting != nil:
		at := h.meeting
		h.meeting = nil
		a.Room, a.Token = at.key, at.detach(ctx)
	case h.resumable != nil:
		a.Room, a.Token = h.resumable.key, h.resumable.token
		h.resumable.expire()
		h.resumable = nil
	}
	h.leaving = true
	if err := h.respond(ctx, d, a); err != nil {
		return err
	}
	return &dialects.Hangup{}
}

// maxIndexed is the maximum number of sessions per user that a lookup finds.
const maxIndexed = 8

// joinUserIndex joins the bus under the user's first free index id, so that contact lookups find this session.
func (h *connHandler) joinUserIndex(ctx context.Context) {
	if h.user == "" || h.index != nil || h.closed {
		return
	}
	for n := range maxIndexed {
		id := h.ids.indexID(h.user, n)
		probe := bridge.Send{To: id, Topic: topicLookup + "?"}
		if bridge.CodeOf(h.mailbox.Do(ctx, probe)) != bridge.NotFound {
			continue // another session has this id
		}
		x, err := h.conn.Join(ctx, h.bus.JoinRequest(id))
		if err == nil {
			h.index = x
		}
		return
	}
}

// onSessions handles Sessions (PROTOCOL.md 5.10).
func (h *connHandler) onSessions(ctx context.Context, r wire.Request) error {
	if r.Sessions == nil || r.Sessions.Sessions == nil {
		return h.reply(r.Iid, newError(codeBadRequest, "the request has no token"))
	}
	q := *r.Sessions.Sessions
	switch q.Type {
	case wire.LookupSession:
		return h.findSession(ctx, r.Iid, q)
	case wire.LookupContact:
		return h.findContact(ctx, r.Iid, q)
	}
	return h.reply(r.Iid, newError(codeBadRequest, "unknown token type"))
}

func (h *connHandler) replySessions(iid string, q wire.Lookup, users ...wire.User) error {
	return h.reply(iid, wire.Sessions{Type: wire.TypeSessions, Sessions: q, Users: users})
}

func (h *connHandler) findSession(ctx context.Context, iid string, q wire.Lookup) error {
	who, ok := h.tokens.openAttestation(q.Token, time.Now())
	if !ok {
		return h.reply(iid, newError(codeBadAttestation, "the attestation is invalid or has expired"))
	}
	none := func(context.Context) error {
		return h.reply(iid, newError(codeNoSession, "the session does not exist"))
	}
	if h.meeting != nil {
		if m := h.meeting.members.Get(who.id); m != nil && m.virtual() == who.virtual {
			u := h.meeting.user(m)
			u.Type = ""
			return h.replySessions(iid, q, u)
		}
	}
	switch {
	case who.virtual:
		return none(ctx) // participants of other dialects are visible only in their own room
	case who.id == h.me:
		return h.replySessions(iid, q, h.userEntry())
	}
	took := func(_ context.Context, a busResponse) error {
		var u wire.User
		if err := json.Unmarshal(a.User, &u); err != nil {
			return err
		}
		return h.replySessions(iid, q, u)
	}
	if err := h.sendRequest(ctx, who.id, topicLookup, busRequest{}, took, none); dialects.IsServerFailure(err) {
		return h.sendError(iid, err)
	} else if err != nil {
		return none(ctx)
	}
	return nil
}
