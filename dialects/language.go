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
