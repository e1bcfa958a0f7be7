package spreed

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// contactNote is the bus message that carries a chat document with a contact request.
type contactNote struct {
	Chat wire.Chat
	User string // the sender's user id
}

// request returns the contact request in the note, or nil.
func (n contactNote) request() *wire.ContactRequest {
	if n.Chat.Chat == nil || n.Chat.Chat.Status == nil {
		return nil
	}
	return n.Chat.Chat.Status.ContactRequest
}

// sentNote confirms that a contact request was delivered.
type sentNote struct{ To, Mid string }

// sendContact does the sender's part of a contact request (PROTOCOL.md 5.13). Only the receiver's handler knows
// the receiver's user id, so onContactRequest does the rest.
func (h *connHandler) sendContact(ctx context.Context, to bridge.ParticipantID, c wire.Chat) error {
	r := c.Chat.Status.ContactRequest
	if h.user == "" || !h.cfg.hasModule(moduleContacts) {
		return nil
	}
	if r.Success {
		p, ok := h.openContact(r.Token)
		if !ok || p.Asked != h.user {
			return nil // only the addressee of a request can accept it
		}
	}
	data, err := json.Marshal(contactNote{Chat: c, User: h.user})
	if err != nil {
		return err
	}
	return h.mailbox.Do(ctx, bridge.Send{To: to, Topic: topicContact, Data: data})
}

// onContactRequest does the receiver's part of a contact request: it adds the token to a request, checks that an
// acceptance answers this user's request, and removes the token from a refusal.
func (h *connHandler) onContactRequest(ctx context.Context, d bridge.Data) error {
	n := decodePayload[contactNote](d)
	r := n.request()
	switch {
	case r == nil:
		return nil
	case h.user == "" || h.user == n.User:
		return nil
	case h.meeting.blocks(d.From, h.ids.digests(bridge.Participant{User: bridge.UserID(userPrefix + n.User)})...):
		return nil
	case r.Success:
		if p, ok := h.openContact(r.Token); !ok || p.Asker != h.user || p.Asked != n.User {
			return nil
		}
	case r.Token != "":
		r.Token = ""
	default:
		r.Token = h.sealContact(contactPair{Asker: n.User, Asked: h.user})
	}
	r.Userid = n.User
	if mid := n.Chat.Chat.Mid; mid != "" {
		data, err := json.Marshal(sentNote{To: h.id, Mid: mid})
		if err != nil {
			return err
		}
		if err := h.ignoreRefusal(h.mailbox.Do(ctx, bridge.Send{To: d.From, Topic: topicSent, Data: data})); err != nil {
			return err
		}
	}
	return h.unicast(address{id: d.From}, h.ids.session(d.From), n.Chat)
}

func (h *connHandler) onContactSent(_ context.Context, d bridge.Data) error {
	n := decodePayload[sentNote](d)
	return h.confirmSent(n.To, n.Mid)
}

// findContact looks up the sessions of a contact and subscribes to their end (PROTOCOL.md 5.6, 5.10).
func (h *connHandler) findContact(ctx context.Context, iid string, q wire.Lookup) error {
	if !h.cfg.hasModule(moduleContacts) || !h.cfg.Users.Enabled {
		return h.reply(iid, newError(codeNoContacts, "contacts are disabled"))
	}
	p, ok := h.openContact(q.Token)
	if !ok {
		return h.reply(iid, newError(codeBadRequest, "the contact token is invalid"))
	}
	user, ok := p.other(h.user)
	if !ok {
		return h.reply(iid, newError(codeBadRequest, "the contact token belongs to another user"))
	}
	l := &contactLookup{handler: h, iid: iid, query: q, user: user}
	for n := range maxIndexed {
		err := h.sendRequest(ctx, h.ids.indexID(user, n), topicLookup, busRequest{User: user, Subscribe: true}, l.onResponse, l.onTimeout)
		switch {
		case err == nil:
			l.waits++
		case l.waits == 0 && dialects.IsServerFailure(err):
			return h.sendError(iid, err) // the contact would appear to be offline
		}
	}
	return l.replyIfComplete()
}

// contactLookup collects the responses of a user's sessions.
type contactLookup struct {
	handler *connHandler
	iid     string
	query   wire.Lookup
	user    string
	waits   int
	users   []wire.User
}

func (l *contactLookup) onResponse(_ context.Context, a busResponse) error {
	var u wire.User
	if json.Unmarshal(a.User, &u) == nil {
		l.users = append(l.users, u)
	}
	l.waits--
	return l.replyIfComplete()
}

func (l *contactLookup) onTimeout(context.Context) error {
	l.waits--
	return l.replyIfComplete()
}

// replyIfComplete replies once all responses have arrived. For an offline user it returns a placeholder session.
func (l *contactLookup) replyIfComplete() error {
	if l.waits > 0 {
		return nil
	}
	if len(l.users) == 0 {
		id := l.handler.ids.session(bridge.NewParticipantID())
		l.users = []wire.User{{ID: id, Userid: l.user, Prio: wire.Prio}}
	}
	return l.handler.replySessions(l.iid, l.query, l.users...)
}
