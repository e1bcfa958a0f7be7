package sip

import (
	"testing"
	"unicode/utf8"
)

func FuzzBody(f *testing.F) {
	f.Add("multipart/mixed;boundary=b", "", []byte("--b\r\nContent-Type: application/sdp\r\n\r\nv=0\r\n--b--"))
	f.Add("multipart/mixed;boundary=b", "signal;handling=optional", []byte("--b\r\nContent-Type: multipart/related;boundary=c\r\n\r\n--c\r\n\r\n--c--\r\n--b--"))
	f.Fuzz(func(t *testing.T, mediaType, disposition string, body []byte) {
		if sdp, err := parsePart(mediaType, disposition, body, 0); len(sdp) > len(body) || err != nil && sdp != "" {
			t.Errorf("got %q, %v", sdp, err)
		}
	})
}

func FuzzAssertedNumber(f *testing.F) {
	f.Add(`"Doe, \"J\" <1>" <sip:%2B4930@a.test;user=phone>, <tel:+4930>`)
	f.Add("tel:+4930;ext=1")
	f.Fuzz(func(t *testing.T, value string) {
		if n := parseAssertedNumber(value); len(n) > maxNumber || !utf8.ValidString(n) {
			t.Errorf("got %q", n)
		}
	})
}
