// Package percent implements JavaScript's escape and unescape functions (ECMA-262, annex B.2.1), which old Ahoy
// clients apply to SDP. It differs from URL and form encoding: a plus sign is not a space, and invalid escapes are
// left unchanged.
package percent

import (
	"strconv"
	"strings"
	"unicode/utf16"
)

// unreserved lists the characters that Escape does not encode.
const unreserved = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789@*_+-./"

// Escape writes %XX for a code point below 256 that is not unreserved, and %uXXXX for each UTF-16 unit of a higher
// code point.
func Escape(s string) string {
	var b strings.Builder
	for _, u := range utf16.Encode([]rune(s)) {
		switch {
		case u < 128 && strings.IndexByte(unreserved, byte(u)) >= 0:
			b.WriteByte(byte(u))
		case u < 256:
			b.WriteByte('%')
			writeHex(&b, u, 2)
		default:
			b.WriteString("%u")
			writeHex(&b, u, 4)
		}
	}
	return b.String()
}

func writeHex(b *strings.Builder, u uint16, digits int) {
	for shift := 4 * (digits - 1); shift >= 0; shift -= 4 {
		b.WriteByte("0123456789ABCDEF"[u>>shift&0xf])
	}
}

// Unescape is the inverse of Escape. Text other than %XX and %uXXXX is copied unchanged. An unpaired surrogate
// becomes U+FFFD.
func Unescape(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	units := make([]uint16, 0, len(s))
	for rest := s; rest != ""; {
		if u, n := parseEscape(rest); n > 0 {
			units, rest = append(units, u), rest[n:]
			continue
		}
		next := strings.IndexByte(rest[1:], '%') + 1
		if next == 0 {
			next = len(rest)
		}
		units, rest = append(units, utf16.Encode([]rune(rest[:next]))...), rest[next:]
	}
	return string(utf16.Decode(units))
}

// parseEscape decodes the escape at the start of s. n is 0 if there is none.
func parseEscape(s string) (unit uint16, n int) {
	switch {
	case len(s) >= 6 && s[0] == '%' && s[1] == 'u':
		if u, ok := parseHex(s[2:6]); ok {
			return u, 6
		}
	case len(s) >= 3 && s[0] == '%':
		if u, ok := parseHex(s[1:3]); ok {
			return u, 3
		}
	}
	return 0, 0
}

func parseHex(s string) (u uint16, ok bool) {
	n, err := strconv.ParseUint(s, 16, 16)
	return uint16(n), err == nil && !strings.ContainsAny(s, "_+")
}
