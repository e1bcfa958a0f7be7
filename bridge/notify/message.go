package notify

import (
	"cmp"
	"net/mail"
	"strings"
	"unicode"

	gomail "github.com/wneessen/go-mail"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// parseRecipient parses a recipient's address. It returns BadRequest if it is invalid.
func parseRecipient(address string) (*mail.Address, error) {
	a, err := mail.ParseAddress("<" + address + ">")
	if err != nil || a.Address != address || a.Name != "" || strings.ContainsFunc(address, unicode.IsControl) {
		return nil, &bridge.Error{Code: bridge.BadRequest, Msg: "the email address is invalid", Err: err}
	}
	return a, nil
}

// buildMessage builds a mail with a text part and an optional calendar part, of which the mail client shows the
// one it supports (RFC 6047). All attempts for a mail use the same Message-ID. If wide is set, addresses may
// contain non-ASCII characters.
func (m *Mailer) buildMessage(l persist.QueuedMail, to *mail.Address, wide bool) *gomail.Msg {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	msg.FromMailAddress(m.authorOf(l.Mail))
	msg.ToMailAddress(&mail.Address{Name: oneLine(l.To.Name), Address: to.Address})
	if reply, err := parseRecipient(l.ReplyTo.Mail); err == nil && (wide || isASCII(reply.Address)) {
		msg.ReplyToMailAddress(&mail.Address{Name: oneLine(l.ReplyTo.Name), Address: reply.Address})
	}
	msg.Subject(oneLine(l.Subject))
	msg.SetDateWithValue(l.Written.UTC()) // as after a retry, which reads it from the store
	_, domain, _ := strings.Cut(m.from.Address, "@")
	msg.SetMessageIDWithValue(strings.ToLower(l.ID) + "@" + domain)
	msg.SetBodyString(gomail.TypeTextPlain, l.Text)
	if l.Calendar != "" {
		msg.AddAlternativeString(gomail.ContentType("text/calendar; method="+l.Method), l.Calendar)
	}
	return msg
}

// authorOf returns the From header. The address stays the server's, which SPF and DKIM authorize. The name includes the
// server's, because users choose their own.
func (m *Mailer) authorOf(l persist.Mail) *mail.Address {
	name := oneLine(l.ReplyTo.Name)
	if name == "" {
		return m.from
	}
	_, domain, _ := strings.Cut(m.from.Address, "@")
	return &mail.Address{Name: name + " via " + cmp.Or(m.from.Name, domain), Address: m.from.Address}
}

// oneLine replaces line breaks and control characters, which prevents header injection.
func oneLine(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, ""))
	return strings.TrimSpace(s)
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}
