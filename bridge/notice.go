package bridge

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// TopicNotice is the topic of a Send or a Data that dialects show as a notice from the server.
const TopicNotice = "notice/text"

// A Notice is a message from the server to a user, or a part of one. It has no language: the user's connection formats
// it with package catalog. A Notice is immutable.
type Notice struct {
	Kind  NoticeKind        `json:"kind,omitempty"`
	Args  map[string]Notice `json:"args,omitempty"`  // by placeholder; "count" also selects the plural form
	Items []Notice          `json:"items,omitempty"` // of a list, whose Kind names the separator
	// Text is the whole content of a notice without a Kind. With a Kind it is optional, and holds the sender's English
	// wording, which also serves a receiver that does not know the kind.
	Text string `json:"text,omitempty"`
}

// NoticeKind is the key of a text in the catalogue. Kinds and their arguments reach other releases, so a changed meaning
// needs a new kind.
type NoticeKind string

// The kinds of lists; see JoinNotices.
const (
	CommaList NoticeKind = "notice.list.comma"
	AndList   NoticeKind = "notice.list.and"
	Sentences NoticeKind = "notice.list.sentences"
)

// NoticePublicVote is part of a poll's notice for a participant of a federated server; see PublicVote.
const NoticePublicVote NoticeKind = "notice.poll.public"

// NewNotice returns a notice. args alternates names and values. A value is a Notice, an error (see ReasonOf), or a
// string or number, which is put on one line.
func NewNotice(kind NoticeKind, args ...any) Notice {
	n := Notice{Kind: kind}
	if len(args) > 0 {
		n.Args = make(map[string]Notice, len(args)/2)
	}
	for ; len(args) >= 2; args = args[2:] {
		n.Args[fmt.Sprint(args[0])] = toNotice(args[1])
	}
	return n
}

func toNotice(value any) Notice {
	switch v := value.(type) {
	case Notice:
		return v
	case error:
		return ReasonOf(v)
	}
	return Verbatim(SingleLine(fmt.Sprint(value)))
}

// Verbatim returns a notice that is the same text in every language.
func Verbatim(text string) Notice { return Notice{Text: text} }

// Quote returns a user's text as it was typed, on one line, in the quotation marks of the reader's language.
func Quote(text string) Notice { return NewNotice("notice.quoted", "text", text) }

// JoinNotices returns a list of the items that are not zero.
func JoinNotices(list NoticeKind, items ...Notice) Notice {
	switch items = slices.DeleteFunc(slices.Clone(items), Notice.IsZero); len(items) {
	case 0:
		return Notice{}
	case 1:
		return items[0]
	}
	return Notice{Kind: list, Items: items}
}

// IsZero reports whether the notice is empty.
func (n Notice) IsZero() bool { return n.Kind == "" && n.Text == "" }

// Equal reports whether two notices have the same content.
func (n Notice) Equal(other Notice) bool {
	return n.Kind == other.Kind && n.Text == other.Text &&
		maps.EqualFunc(n.Args, other.Args, Notice.Equal) && slices.EqualFunc(n.Items, other.Items, Notice.Equal)
}

// AsRemote returns the notice for a participant of a federated server.
func (n Notice) AsRemote() Notice { return NewNotice("notice.remote", "notice", n) }

// Contains reports whether the notice or one of its parts has a kind.
func (n Notice) Contains(kind NoticeKind) bool {
	return n.Kind == kind || slices.ContainsFunc(n.listParts(), func(part Notice) bool { return part.Contains(kind) })
}

// Encode returns the notice as JSON, which is its form for other nodes, federated sites and pages. Equal notices have
// equal encodings.
func (n Notice) Encode() string {
	data, _ := json.Marshal(n) // strings, maps and slices always have an encoding
	return string(data)
}

// Limits of a notice between federated sites. Beyond them, only its English text arrives.
const (
	maxFederatedNotice = 15_000 // bytes of JSON, which fit into one data packet
	maxNoticeDepth     = 12
)

// EncodeForSite returns the value that accompanies the notice's English text to a federated site. It may be empty.
func (n Notice) EncodeForSite() string {
	n.Text = ""
	if value := n.Encode(); n.Kind != "" && len(value) <= maxFederatedNotice {
		return value
	}
	return ""
}

// DecodeSiteNotice returns the notice of a federated site. It ignores an invalid value.
func DecodeSiteNotice(text, value string) (n Notice) {
	if len(value) > maxFederatedNotice || json.Unmarshal([]byte(value), &n) != nil || n.depth() > maxNoticeDepth {
		return Verbatim(text)
	}
	n.Text = text
	return n
}

func (n Notice) depth() (deepest int) {
	for _, part := range n.listParts() {
		deepest = max(deepest, part.depth())
	}
	return deepest + 1
}

func (n Notice) listParts() []Notice {
	return slices.AppendSeq(slices.Clip(n.Items), maps.Values(n.Args))
}

// MarshalBinary implements encoding.BinaryMarshaler.
func (n Notice) MarshalBinary() ([]byte, error) { return json.Marshal(n) }

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (n *Notice) UnmarshalBinary(data []byte) error { return json.Unmarshal(data, n) }

// size returns the approximate length of the notice's encoding. It accepts nil.
func (n *Notice) size() int {
	if n == nil {
		return 0
	}
	size := len(`{"kind":""}`) + len(n.Kind) + len(n.Text)
	for name, arg := range n.Args {
		size += len(name) + arg.size()
	}
	for i := range n.Items {
		size += n.Items[i].size()
	}
	return size
}

// Command returns the command that sends the notice to a participant or, if to is zero, to all others.
func (n Notice) Command(to ParticipantID) Send {
	text := []byte(n.Text)
	if n.Text = ""; n.Kind == "" {
		return Send{To: to, Topic: TopicNotice, Data: text}
	}
	return Send{To: to, Topic: TopicNotice, Data: text, Notice: &n}
}

// Event returns the event that delivers the notice.
func (n Notice) Event(to ParticipantID) Data {
	c := n.Command(to)
	return Data{To: to, Topic: TopicNotice, Data: c.Data, Notice: c.Notice}
}

// AsNotice returns the notice of an event with TopicNotice. It may have only a text.
func (e Data) AsNotice() (n Notice) {
	if e.Notice != nil {
		n = *e.Notice
	}
	n.Text = string(e.Data)
	return n
}
