package transcript

import (
	"crypto/rand"
	"regexp"
	"strings"
)

// drawn are the parts of a text that a machine has drawn.
var drawn = regexp.MustCompile(`[0-9A-Za-z]+`)

// vary returns a text that nobody else has, made like another one: with letters and digits
// of the same sorts if that is an id, and else with something behind it.
func vary(like string) string {
	if random(like) {
		return drawn.ReplaceAllStringFunc(like, func(part string) string {
			if !strings.ContainsAny(part, "0123456789") && !hexadecimal(part) {
				return part // a word
			}
			return redraw(part)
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

// redraw replaces each character by one of its sort.
func redraw(part string) string {
	lower, upper := "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	if hexadecimal(part) {
		lower, upper = "abcdef", "ABCDEF"
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r >= '0' && r <= '9':
			return one("0123456789")
		case r >= 'a' && r <= 'z':
			return one(lower)
		}
		return one(upper)
	}, part)
}

func one(of string) rune {
	var b [2]byte
	rand.Read(b[:])
	return rune(of[(int(b[0])<<8+int(b[1]))%len(of)])
}
