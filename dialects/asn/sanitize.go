package asn

import (
	"strings"
	"unicode"

	"dragoman/dialects/asn/rose"
)

// Text from users is displayed on screens, in mails and in terminals, so control characters are replaced by
// spaces.

// sanitizeLine replaces control characters and line separators in a name or a subject.
func sanitizeLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, s)
}

// sanitizeText replaces control characters other than line breaks and tabs.
func sanitizeText(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' {
			return ' '
		}
		return r
	}, s)
}

// sanitizeContact applies sanitizeLine to the text fields of a contact.
func sanitizeContact(c rose.ConferenceContact) rose.ConferenceContact {
	c.DisplayName = sanitizeLine(c.DisplayName)
	for _, text := range []**string{
		&c.FirstName, &c.LastName, &c.Company, &c.Department, &c.Mail, &c.SIPAddress, &c.PhoneBusiness, &c.PhoneMobile,
	} {
		if *text != nil {
			*text = new(sanitizeLine(**text))
		}
	}
	return c
}
