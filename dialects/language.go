package dialects

import (
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// Language returns the language in which the client's user gets notices.
func (c *Conn) Language() *catalog.Language {
	if c.Request == nil {
		return c.Env.Catalog.Default()
	}
	return c.Env.Catalog.Negotiate(strings.Join(c.Request.Header.Values("Accept-Language"), ","))
}

// FormatNotice returns the text of a notice for the client. Dialects format all notices with it.
func (c *Conn) FormatNotice(n bridge.Notice) string { return c.Language().Format(n) }

// AttrTextKind marks a chat message that the server has written in a participant's name. Its value is the kind of the text,
// which has no arguments. Each present reader gets a translation; the history has the original.
const AttrTextKind = "notice/kind"

// translateChat translates a message with AttrTextKind, and returns any other event unchanged.
func (c *Conn) translateChat(e bridge.Event) bridge.Event {
	said, ok := e.(bridge.Said)
	if !ok || said.Attrs[AttrTextKind] == "" {
		return e
	}
	kind := bridge.NoticeKind(said.Attrs[AttrTextKind])
	if text := c.FormatNotice(bridge.NewNotice(kind)); text != string(kind) { // this release knows the kind
		said.Text = text
	}
	return said
}
