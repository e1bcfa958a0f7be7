package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

func (c Say) apply(r *room, m *member) error {
	if answer := ChatConsent(c.Text); answer != ConsentUnknown && r.recording {
		return SetConsent{answer}.apply(r, m)
	}
	needs := Chatting
	if !c.To.IsZero() {
		needs = ChattingPrivately
	}
	if err := r.mayChat(m, needs); err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return err
	}
	to, err := r.recipient(c.To)
	switch {
	case err != nil:
		return err
	case to != nil && !to.Shows.Has(ShowsPrivateChat):
		return Errorf(NotSupported, "this participant cannot read private messages")
	case c.Group != "" && !m.inGroup(c.Group):
		return Errorf(Forbidden, "you do not belong to this group")
	case m.lastSaid == c.ID || r.alreadySaid(c.ID):
		return nil // duplicate of a message already delivered
	}
	return c.deliver(r, m, to)
}

// deliver sends a valid message to one member or, if to is nil, to its group or the whole room.
func (c Say) deliver(r *room, m, to *member) error {
	said := Said{
		ID: c.ID, From: m.ID, User: m.User, Name: m.Name, To: c.To, Group: c.Group,
		Text: c.Text, Attrs: maps.Clone(c.Attrs), At: time.Now(),
	}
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
		if err := r.chargePaced(m, said.size(), public, receives); err != nil {
			return err
		}
	}
	m.lastSaid = c.ID
	if public {
		r.chatCount++
		said.Number = r.chatCount
	}
	if public && len(c.Except) == 0 {
		r.chatSeq++
		said.Origin, said.Seq = r.origin, r.chatSeq
		r.storeMessage(said)
		most := r.spec.KeepChat
		r.updateHistory(said.size(), func(ctx context.Context, h History) error { return h.Append(ctx, r.chatArchive.name, said, most) })
	}
	r.broadcastIf(said, receives)
	return nil
}

// alreadySaid reports whether a message was delivered by another instance of the room. The sender's node may
// resend it, because the response was lost with the previous owner.
func (r *room) alreadySaid(id MessageID) bool {
	is := func(s Said) bool { return s.ID == id }
	return r.merged && (r.recent.has(id) || slices.ContainsFunc(r.chat, is))
}

func (c Say) check() error {
	switch {
	case c.ID.IsZero():
		return Errorf(BadRequest, "the message has no id")
	case c.Text == "" && len(c.Attrs) == 0:
		return Errorf(BadRequest, "the message is empty")
	case !utf8.ValidString(c.Text):
		return Errorf(BadRequest, "the message is not UTF-8")
	case !c.To.IsZero() && c.Group != "":
		return Errorf(BadRequest, "a message cannot have both a recipient and a group")
	case len(c.Text) > MaxText:
		return Errorf(BadRequest, "the message is longer than %d bytes", MaxText)
	}
	return checkAttrs(c.Attrs, MaxText-len(c.Text))
}

// mayChat returns an error if a member may not chat.
func (r *room) mayChat(m *member, needs Permissions) error {
	if err := m.checkPermission(needs); err != nil {
		return err
	}
	if r.spec.NoChat {
		return Errorf(NotSupported, "chat is switched off")
	}
	return nil
}

// recipient returns the member with the given id, or nil for the zero id, which addresses the whole room.
func (r *room) recipient(id ParticipantID) (*member, error) {
	if id.IsZero() {
		return nil, nil
	}
	m, err := r.findMember(id)
	if err == nil && !m.In.IsZero() {
		return nil, Errorf(NotFound, "the participant is in a breakout room")
	}
	return m, err
}

// storeMessage stores a message for late joiners.
func (r *room) storeMessage(s Said) {
	r.recent.Add(s, r.catchUp)
	if r.spec.KeepChat == 0 {
		return
	}
	r.unsaved = r.unsaved || len(r.chat) == 0 && r.chatArchive.isTemporary() // for Checkpoint.ChatFrom
	r.chat = append(r.chat, s)
	r.chatBytes += s.size()
	r.trimChat()
}

// trimChat evicts the oldest stored messages that exceed the room's limits.
func (r *room) trimChat() {
	for len(r.chat) > r.spec.KeepChat || r.chatBytes > maxChatBytes {
		r.chatBytes -= r.chat[0].size()
		r.chat = slices.Delete(r.chat, 0, 1)
	}
}

// updateHistory queues a change of the persistent history, if the room has one. The command's caller waits for the
// write, unless the database is slow or unavailable.
func (r *room) updateHistory(size int, change func(context.Context, History) error) {
	if r.chatArchive != nil {
		r.followUp = r.chatArchive.enqueue(size, change)
	}
}

// loadChat restores the chat that an earlier process stored for this room.
func (r *room) loadChat(past []Said) {
	slices.SortStableFunc(past, func(a, b Said) int { return cmp.Compare(a.Number, b.Number) })
	for _, s := range past {
		r.storeMessage(s)
		r.chatCount = max(r.chatCount, s.Number)
	}
}

func (c Typing) apply(r *room, m *member) error {
	needs := Chatting
	if !c.To.IsZero() {
		needs = ChattingPrivately
	}
	if err := r.mayChat(m, needs); err != nil {
		return err
	}
	to, err := r.recipient(c.To)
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
		to, err := r.findMember(id)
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
	r.chat, r.chatBytes = nil, 0
	r.recent.Clear()
	r.updateHistory(0, r.chatArchive.clear)
	r.broadcast(ChatCleared{By: m.actorID()})
	return nil
}

func (c Send) apply(r *room, m *member) error {
	if err := m.checkPermission(SendingData); err != nil {
		return err
	}
	switch {
	case c.Topic == "" || len(c.Topic) > maxScope || !utf8.ValidString(c.Topic):
		return Errorf(BadRequest, "the message topic is empty, too long or not UTF-8")
	case len(c.Data) > MaxText:
		return Errorf(BadRequest, "the message is longer than %d bytes", MaxText)
	}
	to, err := r.recipient(c.To)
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
		return o != m && (!own || o.Dialect == m.Dialect || o.Kind.Hidden())
	}
	if c.Paced {
		if err := r.chargePaced(m, len(c.Data), false, receives); err != nil {
			return err
		}
	}
	e := Data{From: m.ID, To: c.To, Topic: c.Topic, Data: slices.Clone(c.Data)}
	if to != nil {
		r.sendTo(to, e)
	} else {
		r.broadcastIf(e, receives)
	}
	return nil
}

func (c PutDoc) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	old, exists := r.docs[c.Key]
	if !m.Can.Has(SendingData) && (!exists || old.Owner != m.ID) {
		return Errorf(Forbidden, "you are not allowed to do that")
	}
	if err := r.checkDoc(c, old); err != nil {
		return err
	}
	n := Doc{Key: c.Key, Value: slices.Clone(c.Value), Version: old.Version + 1, Owner: old.Owner}
	if !exists {
		n.Owner = m.ID
	}
	if err := r.checkMemory(n.size() - old.size()); err != nil {
		return err
	}
	r.docBytes += n.size() - old.size()
	r.docs[c.Key] = n
	if len(n.Value) == 0 {
		r.docBytes -= n.size()
		delete(r.docs, c.Key)
	}
	r.broadcast(DocChanged{Doc: n, By: m.actorID()})
	return nil
}

func (r *room) checkDoc(c PutDoc, old Doc) error {
	switch {
	case c.Key == "" || len(c.Key) > maxScope || !utf8.ValidString(c.Key):
		return Errorf(BadRequest, "the document name is empty, too long or not UTF-8")
	case c.IfVersion == 0 && old.Version != 0:
		return Errorf(Exists, "the document already exists")
	case c.IfVersion != AnyVersion && c.IfVersion != old.Version:
		return Errorf(Exists, "the document was changed by another participant")
	case len(c.Value) == 0 && old.Version == 0:
		return Errorf(NotFound, "there is no such document")
	case old.Version == 0 && len(r.docs) >= maxDocs:
		return Errorf(TooMany, "the room has too many documents")
	case len(c.Value) > 0 && r.docBytes-old.size()+len(c.Key)+len(c.Value) > MaxDocs:
		return Errorf(BadRequest, "the room's documents would exceed %d bytes in total", MaxDocs)
	}
	return nil
}

// size returns the bytes that a document counts towards MaxDocs; 0 for the zero Doc.
func (d Doc) size() int { return len(d.Key) + len(d.Value) }
