package notify

import (
	"net/mail"
	"strings"
	"unicode"

	gomail "github.com/wneessen/go-mail"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// envelope reads the address of a receiver. BadRequest: it is none.
func envelope(address string) (*mail.Address, error) {
	a, err := mail.ParseAddress("<" + address + ">")
	if err != nil || a.Address != address || a.Name != "" || strings.ContainsFunc(address, unicode.IsControl) {
		return nil, &bridge.Error{Code: bridge.BadRequest, Msg: "the mail address cannot be used", Err: err}
	}
	return a, nil
}

// message makes a mail: a text and, where there is one, a calendar object, of which
// the reader's program shows what it can (RFC 6047). All tries of a letter make the
// same Message-ID. wide says that addresses may have other than ASCII.
func (m *Mailer) message(l persist.QueuedMail, to *mail.Address, wide bool) *gomail.Msg {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	msg.FromMailAddress(m.from)
	msg.ToMailAddress(&mail.Address{Name: oneLine(l.To.Name), Address: to.Address})
	if reply, err := envelope(l.ReplyTo.Mail); err == nil && (wide || isASCII(reply.Address)) {
		msg.ReplyToMailAddress(&mail.Address{Name: oneLine(l.ReplyTo.Name), Address: reply.Address})
	}
	msg.Subject(oneLine(l.Subject))
	msg.SetDateWithValue(l.Written)
	_, domain, _ := strings.Cut(m.from.Address, "@")
	msg.SetMessageIDWithValue(strings.ToLower(l.ID) + "@" + domain)
	msg.SetBodyString(gomail.TypeTextPlain, l.Text)
	if l.Calendar != "" {
		msg.AddAlternativeString(gomail.ContentType("text/calendar; method="+l.Method), l.Calendar)
	}
	return msg
}

// oneLine makes a text that cannot become a header of its own.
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
