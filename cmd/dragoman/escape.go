package main

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// escapingWriter escapes terminal control characters. Names and messages come from clients, and could otherwise
// clear the screen or retitle the window.
type escapingWriter struct{ to io.Writer }

// Write implements io.Writer.
func (w escapingWriter) Write(data []byte) (int, error) {
	if _, err := io.WriteString(w.to, escapeControl(string(data), "\n\t")); err != nil {
		return 0, err
	}
	return len(data), nil
}

// escapeControl escapes control characters, bidirectional controls and line separators, except the characters in
// keep. Valid JSON stays valid and keeps its value: its strings have no raw character below U+0020, and the others get
// the escape that JSON has too.
func escapeControl(text, keep string) string {
	var b strings.Builder
	for i, r := range text {
		_, size := utf8.DecodeRuneInString(text[i:])
		control := unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
		switch {
		case !control || strings.ContainsRune(keep, r):
			b.WriteString(text[i : i+size])
		case r < 0x20:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}
