package record

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
)

// exampleAddress replaces the address of a client (RFC 5737).
const exampleAddress = "192.0.2.1"

// embedded matches credentials and addresses by their form, for text in which no key names
// them: invalid SDP, error messages, URLs, binary data. Separators may be percent-escaped.
// Exactly one group matches; those from firstAddressGroup on are addresses.
var embedded = func() *regexp.Regexp {
	const space, colon, address = `(?: |%20)`, `(?::|%3[Aa])`, `((?:[\w.:-]|%3[Aa])+)`
	return regexp.MustCompile(strings.Join([]string{
		`(eyJ[\w-]{5,}\.[\w-]+\.[\w-]*)`,   // a JWT
		`(?:#|%23)key(?:=|%3[Dd])([\w-]+)`, // of a link to a room or a recording
		`invite(?:[/=]|%2[Ff]|%3[Dd])([[:xdigit:]]{8}-[[:xdigit:]-]{27})`,
		`ice-pwd` + colon + `((?:[\w+/=-]|%2[BFbf])+)`,
		`candidate` + colon + `(?:[\w+/]+` + space + `){4}` + address,
		`raddr` + space + address,
		`IN` + space + `IP[46]` + space + address,
	}, "|"))
}()

const firstAddressGroup = 5

// span is the position of an embedded credential or address.
type span struct {
	from, to int
	address  bool
}

func findEmbedded(s string) (spans []span) {
	for _, m := range embedded.FindAllStringSubmatchIndex(s, -1) {
		for group := 1; 2*group < len(m); group++ {
			if m[2*group] >= 0 {
				spans = append(spans, span{m[2*group], m[2*group+1], group >= firstAddressGroup})
			}
		}
	}
	return spans
}

// replaceEmbedded replaces the credentials and addresses in a client's text, and applies rest
// to the text between them.
func (g *generalizer) replaceEmbedded(s string, rest func(string) string) string {
	var b strings.Builder
	from := 0
	for _, at := range findEmbedded(s) {
		b.WriteString(rest(s[from:at.from]))
		if at.address {
			b.WriteString(exampleAddress)
		} else {
			b.WriteString(g.secret([]string{"secret"}, s[at.from:at.to]))
		}
		from = at.to
	}
	return b.String() + rest(s[from:])
}

// unlessEmbedded returns the pattern for a server's text, or one that matches anything if the
// text has a credential without a placeholder, or an address.
func (g *generalizer) unlessEmbedded(s string, pattern any) any {
	if embedded.MatchString(s) && embedded.MatchString(g.insertPlaceholders(s)) {
		return transcript.MatcherOf("$any", true)
	}
	return pattern
}

// maskEmbedded overwrites credentials and addresses in binary data, keeping its length.
func maskEmbedded(data []byte) {
	for _, at := range findEmbedded(string(data)) {
		copy(data[at.from:at.to], strings.Repeat("*", at.to-at.from))
	}
}

// exampleFor returns the replacement for a text that is an IP address with or without a port,
// or "" for any other text. Loopback and the server's own address identify no client.
func (g *generalizer) exampleFor(s string) string {
	addr, err := netip.ParseAddr(s)
	example := exampleAddress
	if withPort, portErr := netip.ParseAddrPort(s); portErr == nil {
		addr, err = withPort.Addr(), nil
		example += s[strings.LastIndexByte(s, ':'):]
	}
	if err != nil || addr.IsLoopback() || addr.IsUnspecified() || slices.Contains(g.hosts, s) {
		return ""
	}
	return example
}

// isNumericSecret reports whether a number under a key is a PIN or a password.
func isNumericSecret(key string) bool {
	key = strings.ToLower(key)
	return key == "pin" || key == "pass" || strings.HasSuffix(key, "password")
}
