package sip

import (
	"crypto/rand"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// identity describes a caller.
type identity struct {
	number string // empty if it is withheld; other participants and the log see only its end
	line   string // like person, but equal for all calls with one number in From
	person string // equal for the calls of one person; it may contain a withheld number, so only its HMAC is shown
	own    string // the numbers in person; empty if the call has no personal number
}

// identifyCaller tells callers apart by From and by the identity that the trunk asserts (RFC 3325). Either may be a
// switchboard's number while the other is the extension's. A call without a personal number is a person of its own.
func identifyCaller(invite *sip.Request, shared []string) (id identity) {
	from := callingNumber(invite.From().Address)
	if !requestsPrivacy(invite) {
		id.number = from
	}
	numbers := []string{parseAssertedNumber(headerValue(invite, "P-Asserted-Identity", "Remote-Party-ID")), from}
	numbers = slices.DeleteFunc(slices.CompactFunc(numbers, isSameNumber), func(n string) bool {
		return n == "" || slices.ContainsFunc(shared, func(s string) bool { return isSameNumber(s, n) })
	})
	id.own = strings.Join(numbers, "\n")
	if id.person = "caller " + id.own; len(numbers) == 0 {
		id.person = "call " + rand.Text()
	}
	if id.line = "caller " + from; from == "" {
		id.line = id.person
	}
	return id
}

// isSameNumber reports whether two numbers differ at most in their national or international prefix.
func isSameNumber(a, b string) bool {
	const minNational, maxCountryCode = 7, 3 // digits
	long, short := strings.TrimLeft(a, "+0"), strings.TrimLeft(b, "+0")
	if len(long) < len(short) {
		long, short = short, long
	}
	return long == short || len(short) >= minNational && len(long)-len(short) <= maxCountryCode && strings.HasSuffix(long, short)
}

// placeholders replace a withheld number. The digits spell "anonymous" on a keypad.
var placeholders = []string{"", "anonymous", "blocked", "private", "restricted", "unavailable", "unknown", "withheld", "266696687"}

// callingNumber returns the number of a URI, or "" for a placeholder (RFC 3323, 4.1.1.3).
func callingNumber(u sip.Uri) string {
	number := numberOf(u)
	if strings.EqualFold(u.Host, "anonymous.invalid") || slices.Contains(placeholders, strings.ToLower(strings.TrimLeft(number, "+0"))) {
		return ""
	}
	return number
}

// parseAssertedNumber returns the number of the first address in a header, or "".
func parseAssertedNumber(value string) string {
	if strings.HasPrefix(value, `"`) { // a display name, which may contain any character
		_, value, _ = strings.Cut(strings.NewReplacer(`\\`, "", `\"`, "").Replace(value[1:]), `"`)
	}
	value, _, _ = strings.Cut(value, ",")
	value, _, _ = strings.Cut(value[strings.Index(value, "<")+1:], ">")
	var u sip.Uri
	if sip.ParseUri(strings.TrimSpace(value), &u) != nil {
		return ""
	}
	return callingNumber(u)
}

// requestsPrivacy reports whether the caller withholds a number that the trunk has left in the From header.
func requestsPrivacy(invite *sip.Request) bool {
	values := strings.Split(strings.Join(headerTokens(invite, "Privacy"), ";"), ";")
	party := strings.ToLower(headerValue(invite, "Remote-Party-ID"))
	return slices.ContainsFunc(values, func(v string) bool { return v == "id" || v == "user" || v == "header" }) ||
		strings.Contains(party, "privacy=full") || strings.Contains(party, "privacy=uri")
}
