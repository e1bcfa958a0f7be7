package main

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// plain is output for terminals. Names and messages come from people who may have put
// in them what clears a screen or renames a window: that is written as it is spelt.
type plain struct{ to io.Writer }

// Write implements io.Writer.
func (p plain) Write(data []byte) (int, error) {
	if _, err := io.WriteString(p.to, visible(string(data), "\n\t")); err != nil {
		return 0, err
	}
	return len(data), nil
}

// visible spells out the characters of a text that a terminal would obey, or that turn
// it round, but for some.
func visible(text, but string) string {
	var b strings.Builder
	for i, r := range text {
		_, size := utf8.DecodeRuneInString(text[i:])
		obeyed := unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
		switch {
		case !obeyed || strings.ContainsRune(but, r):
			b.WriteString(text[i : i+size])
		case r < 0x100:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}
