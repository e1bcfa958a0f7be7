package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

func (c Say) apply(r *room, m *member) error {
	switch {
	case c.Attrs[attrPollSite] != "":
		return r.forwardVote(m, c)
	case c.Attrs[attrForwardedAnswer] != "":
		return r.forwardAnswer(m, c)
	case r.interceptVote(m, c.Text):
		return nil
	case r.isRemoteVote(m, c.Text):
		return r.forwardVote(m, r.chat.remotePolls.wrapVote(c.Text))
	}
	return c.post(r, m)
}

// post checks and delivers an ordinary message.
func (c Say) post(r *room, m *member) error {
	to, err := c.resolveRecipient(r, m)
	if to != nil {
		c.To = to.ID
	}
	if err := cmp.Or(r.mayChat(m, c.To), c.check()); err != nil {
		return err
	}
	switch {
	case err != nil:
		return err
	case to != nil && !to.Shows.Has(ShowsPrivateChat):
		return Errorf(NotSupported, "this participant cannot read private messages").WithReason("refusal.noPrivateChat")
	case c.Group != "" && !m.inGroup(c.Group):
		return Errorf(Forbidden, "you do not belong to this group").WithReason("refusal.notInGroup")
	case m.lastSaid == c.ID || r.chat.alreadySaid(c.ID):
		return nil // duplicate of a message already delivered
	}
	return c.deliver(r, m, to)
}

// deliver sends a valid message to one member or, if to is nil, to its group or the whole room.
func (c Say) deliver(r *room, m, to *member) error {
	said := Said{
		ID: c.ID, From: m.ID, User: m.User, Name: m.Name, To: c.To, Group: c.Group,
		Text: c.Text, Attrs: maps.Clone(c.Attrs), At: r.nextMessageTime(),
	}
	c.addPersons(&said, m, to)
	public := to == nil && c.Group == ""
	receives := func(o *member) bool {
		if to != nil {
			return o == to || o == m
		}
		return public && !slices.Contains(c.Except, o.ID) || o.inGroup(c.Group)
	}
	if public {
		if err := r.checkMemory(said.size()); err != nil {
			return err
		}
	}
	if c.Paced {
		if err := r.members.chargePaced(m, said.size(), public, receives); err != nil {
			return err
		}
	}
	m.lastSaid = c.ID
	if public {
		r.chat.count++
		said.Number = r.chat.count
	}
	if public && len(c.Except) == 0 {
		r.chat.seq++
		said.Origin, said.Seq = r.chat.origin, r.chat.seq
		most := r.spec.KeepChat
		r.changes.unsaved = r.changes.unsaved || len(r.chat.stored) == 0 && r.chat.archive.isTemporary() // for Checkpoint.ChatFrom
		r.chat.store(said, most)
		r.updateHistory(said.size(), r.chat.archive.appending(said, most))
	} else {
		r.holdUntilConfirmed(&said, receives)
	}
	r.broadcastIf(said, receives)
	r.trackPrivate(m, to)
	return nil
}

func (c Say) check() error {
	switch {
	case c.ID.IsZero():
		return Errorf(BadRequest, "the message has no id")
	case c.Text == "" && len(c.Attrs) == 0:
		return Errorf(BadRequest, "the message is empty").WithReason("refusal.messageEmpty")
	case !utf8.ValidString(c.Text):
		return Errorf(BadRequest, "the message is not UTF-8")
	case !c.To.IsZero() && c.Group != "":
		return Errorf(BadRequest, "a message cannot have both a recipient and a group")
	case len(c.Text) > MaxText:
		return Errorf(BadRequest, "the message is longer than %d bytes", MaxText).WithReason("refusal.messageTooLong")
	}
	return checkAttrs(c.Attrs, MaxText-len(c.Text))
}

// updateHistory queues a change of the persistent history, if the room has one. The command's caller waits for the
// write, unless the database is slow or unavailable.
func (r *room) updateHistory(size int, change func(context.Context, History) error) {
	if r.chat.archive != nil {
		r.followUp = r.chat.archive.enqueue(size, change)
	}
}

func (c Typing) apply(r *room, m *member) error {
	if err := r.mayChat(m, c.To); err != nil {
		return err
	}
	to, err := r.members.findRecipient(c.To)
	if err != nil {
		return err
	}
	e := TypingNow{From: m.ID, To: c.To, On: c.On}
	switch {
	case m.Kind.Hidden():
	case to != nil:
		r.sendTo(to, e)
	default:
		r.broadcastExcept(m, e)
	}
	return nil
}

func (c Seen) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if len(c.Scope) > maxScope {
		return Errorf(BadRequest, "the scope of the read receipt is longer than %d bytes", maxScope)
	}
	var id ParticipantID
	e := SeenBy{By: m.ID, Scope: c.Scope, At: c.At}
	switch {
	case m.Kind.Hidden():
	case c.Scope == "":
		r.broadcastExcept(m, e)
	case m.inGroup(c.Scope):
		r.broadcastIf(e, func(o *member) bool { return o != m && o.inGroup(c.Scope) })
	case id.UnmarshalText([]byte(c.Scope)) == nil:
		to, err := r.members.find(id)
		if err != nil {
			return err
		}
		r.sendTo(to, e)
	default:
		return Errorf(NotFound, "there is no such group or participant")
	}
	return nil
}

func (c ClearChat) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	r.clearChat(m.actorID())
	return nil
}

func (r *room) clearChat(by ParticipantID) {
	r.decided.Cleared.advance(r.chat.drawBoundary())
	r.changes.mark()
	r.chat.stored, r.chat.bytes = nil, 0
	r.chat.recent.Clear()
	r.unconfirmed.deleteIf(func(s Said) bool { return s.Number != 0 })
	r.updateHistory(0, r.chat.archive.clearing())
	r.broadcast(ChatCleared{By: by})
	r.announceActivities() // deletes the polls' results
}

func (c Send) apply(r *room, m *member) error {
	if err := m.checkPermission(SendingData); err != nil {
		return err
	}
	switch {
	case c.Topic == "" || len(c.Topic) > maxScope || !utf8.ValidString(c.Topic):
		return Errorf(BadRequest, "the message topic is empty, too long or not UTF-8")
	case max(len(c.Data), c.Notice.size()) > MaxText:
		return Errorf(BadRequest, "the message is longer than %d bytes", MaxText).WithReason("refusal.messageTooLong")
	}
	to, err := r.members.findRecipient(c.To)
	if err != nil {
		return err
	}
	return c.deliver(r, m, to)
}

// deliver sends a valid message to one member or, if to is nil, to all other members.
func (c Send) deliver(r *room, m, to *member) error {
	of, _, _ := strings.Cut(c.Topic, "/")
	own := of == m.Dialect // only the sender's dialect understands the topic
	receives := func(o *member) bool {
		if to != nil {
			return o == to
		}
		understands := !own || o.Dialect == m.Dialect || o.Kind.Hidden()
		return o != m && understands
	}
	if c.Paced {
		if err := r.members.chargePaced(m, len(c.Data), false, receives); err != nil {
			return err
		}
	}
	if c.Topic == topicRemotePoll {
		r.chat.remotePolls = r.chat.remotePolls.update(c.Data)
	}
	e := Data{From: m.ID, To: c.To, Topic: c.Topic, Data: slices.Clone(c.Data), Notice: c.Notice}
	if to != nil {
		r.sendTo(to, e)
	} else {
		r.broadcastIf(e, receives)
	}
	return nil
}
