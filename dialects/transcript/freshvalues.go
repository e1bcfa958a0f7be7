package transcript

import (
	"crypto/rand"
	"net/netip"
	"regexp"
	"strings"
	"time"
)

// alphanumericRun matches the parts of a string that may have been generated randomly.
var alphanumericRun = regexp.MustCompile(`[0-9A-Za-z]+`)

// UniqueLike returns a unique string modelled on like. If like is a random ID, its letters and digits are
// replaced; otherwise a random suffix is added.
func UniqueLike(like string) string {
	if LooksRandom(like) {
		return alphanumericRun.ReplaceAllStringFunc(like, func(part string) string {
			if !strings.ContainsAny(part, "0123456789") && !hexadecimal(part) {
				return part // a word
			}
			return randomizeChars(part)
		})
	}
	name, rest, mail := strings.Cut(like, "@")
	tag := "-" + strings.ToLower(rand.Text()[:7])
	if mail {
		return name + tag + "@" + rest
	}
	return like + tag
}

func hexadecimal(part string) bool {
	return len(part) >= 4 && strings.Trim(strings.ToLower(part), "0123456789abcdef") == ""
}

// randomizeChars replaces each character with a random one of the same class.
func randomizeChars(part string) string {
	lower, upper := "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	if hexadecimal(part) {
		lower, upper = "abcdef", "ABCDEF"
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r >= '0' && r <= '9':
			return randomChar("0123456789")
		case r >= 'a' && r <= 'z':
			return randomChar(lower)
		}
		return randomChar(upper)
	}, part)
}

func randomChar(of string) rune {
	var b [2]byte
	rand.Read(b[:])
	return rune(of[(int(b[0])<<8+int(b[1]))%len(of)])
}

// LooksRandom reports whether a string looks randomly generated.
func LooksRandom(s string) bool {
	if len(s) < 10 || strings.ContainsAny(s, " \t\r\n/?{}<>\"") {
		return false
	}
	if _, err := time.Parse(time.RFC3339, s); err == nil {
		return false
	}
	if _, err := netip.ParseAddrPort(s); err == nil {
		return false
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return false
	}
	digits := 0
	for _, c := range s {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	return digits*12 >= len(s) || digits > 0 && len(s) >= 16
}
