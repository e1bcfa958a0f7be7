package asn

import (
	"strings"
	"unicode"

	"dragoman/dialects/asn/rose"
)

// Users' text ends up on screens, in mails and in terminals, so control characters are replaced by
// spaces.

// oneLine is for names and subjects.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, s)
}

// manyLines keeps line breaks and tabs.
func manyLines(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' {
			return ' '
		}
		return r
	}, s)
}

// tidy is oneLine for all that a contact says.
func tidy(c rose.ConferenceContact) rose.ConferenceContact {
	c.DisplayName = oneLine(c.DisplayName)
	for _, text := range []**string{
		&c.FirstName, &c.LastName, &c.Company, &c.Department, &c.Mail, &c.SIPAddress, &c.PhoneBusiness, &c.PhoneMobile,
	} {
		if *text != nil {
			*text = new(oneLine(**text))
		}
	}
	return c
}
