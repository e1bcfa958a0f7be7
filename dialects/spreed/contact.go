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
func (s *connHandler) sendContact(ctx context.Context, to bridge.ParticipantID, c wire.Chat) error {
	r := c.Chat.Status.ContactRequest
	if s.user == "" || !s.cfg.hasModule(moduleContacts) {
		return nil
	}
	if r.Success {
		p, ok := s.tokens.openPair(r.Token)
		if !ok || p.Asked != s.user {
			return nil // only the addressee of a request can accept it
		}
	}
	data, err := json.Marshal(contactNote{Chat: c, User: s.user})
	if err != nil {
		return err
	}
	return s.mailbox.Do(ctx, bridge.Send{To: to, Topic: topicContact, Data: data})
}

// onContactRequest does the receiver's part of a contact request: it adds the token to a request, checks that an
// acceptance answers this user's request, and removes the token from a refusal.
func (s *connHandler) onContactRequest(ctx context.Context, d bridge.Data) error {
	n := decodePayload[contactNote](d)
	r := n.request()
	switch {
	case r == nil:
		return nil
	case s.user == "" || s.user == n.User:
		return nil
	case s.meeting.blocks(d.From, s.ids.digests(bridge.Participant{User: bridge.UserID(userPrefix + n.User)})...):
		return nil
	case r.Success:
		if p, ok := s.tokens.openPair(r.Token); !ok || p.Asker != s.user || p.Asked != n.User {
			return nil
		}
	case r.Token != "":
		r.Token = ""
	default:
		r.Token = s.tokens.sealPair(contactPair{Asker: n.User, Asked: s.user})
	}
	r.Userid = n.User
	if mid := n.Chat.Chat.Mid; mid != "" {
		data, err := json.Marshal(sentNote{To: s.id, Mid: mid})
		if err != nil {
			return err
		}
		if err := s.ignoreRefusal(s.mailbox.Do(ctx, bridge.Send{To: d.From, Topic: topicSent, Data: data})); err != nil {
			return err
		}
	}
	return s.unicast(address{id: d.From}, s.ids.session(d.From), n.Chat)
}

func (s *connHandler) onContactSent(_ context.Context, d bridge.Data) error {
	n := decodePayload[sentNote](d)
	return s.confirmSent(n.To, n.Mid)
}

// findContact looks up the sessions of a contact and subscribes to their end (PROTOCOL.md 5.6, 5.10).
func (s *connHandler) findContact(ctx context.Context, iid string, q wire.Lookup) error {
	if !s.cfg.hasModule(moduleContacts) || !s.cfg.Users.Enabled {
		return s.reply(iid, newError(codeNoContacts, "contacts are disabled"))
	}
	p, ok := s.tokens.openPair(q.Token)
	if !ok {
		return s.reply(iid, newError(codeBadRequest, "the contact token is invalid"))
	}
	user, ok := p.other(s.user)
	if !ok {
		return s.reply(iid, newError(codeBadRequest, "the contact token belongs to another user"))
	}
	g := &contactLookup{s: s, iid: iid, q: q, user: user}
	for n := range maxIndexed {
		err := s.sendRequest(ctx, s.ids.indexID(user, n), topicLookup, busRequest{User: user, Subscribe: true}, g.onResponse, g.onTimeout)
		switch {
		case err == nil:
			g.waits++
		case g.waits == 0 && dialects.IsServerFailure(err):
			return s.sendError(iid, err) // the contact would appear to be offline
		}
	}
	return g.replyIfComplete()
}

// contactLookup collects the responses of a user's sessions.
type contactLookup struct {
	s     *connHandler
	iid   string
	q     wire.Lookup
	user  string
	waits int
	users []wire.User
}

func (g *contactLookup) onResponse(_ context.Context, a busResponse) error {
	var u wire.User
	if json.Unmarshal(a.User, &u) == nil {
		g.users = append(g.users, u)
	}
	g.waits--
	return g.replyIfComplete()
}

func (g *contactLookup) onTimeout(context.Context) error {
	g.waits--
	return g.replyIfComplete()
}

// replyIfComplete replies once all responses have arrived. For an offline user it returns a placeholder session.
func (g *contactLookup) replyIfComplete() error {
	if g.waits > 0 {
		return nil
	}
	if len(g.users) == 0 {
		id := g.s.ids.session(bridge.NewParticipantID())
		g.users = []wire.User{{ID: id, Userid: g.user, Prio: wire.Prio}}
	}
	return g.s.replySessions(g.iid, g.q, g.users...)
}
