package transcript

import (
	"encoding/base64"
	"net/netip"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	maxOdd   = 256 // secrets that are looked for inside texts
	shortest = 4   // characters of a secret that is looked for inside a text
	shortID  = 8   // and of an id
)

// random reports whether a text looks like one that a machine has drawn.
func random(s string) bool {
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

// hide gives a secret a name, which stands in its place.
func (d *distiller) hide(path []string, s string) string {
	if text := d.login(path, s); text != "" {
		return text
	}
	key := last(path)
	name := d.name(key)
	word := !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) }) || len(s) < shortest
	d.known.put(keyOf(s), known{name: name, secret: true, plain: word})
	if !word && strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII || !inID(byte(r)) }) {
		d.odd = append(d.odd, hidden{s, name})
		if len(d.odd) > maxOdd {
			d.odd = d.odd[1:]
		}
		var pairs []string
		for _, o := range d.odd {
			pairs = append(pairs, o.text, "${"+o.name+"}")
		}
		d.escape = strings.NewReplacer(append(pairs, "${", "$${")...)
	}
	d.before = append(d.before, Step{Do: "secret", As: name})
	if d.reveal != nil {
		d.reveal(name, s)
	}
	return "${" + name + "}"
}

// login takes the base64 of a user and a password apart, which may be encoded twice. It
// returns "" for everything else.
func (d *distiller) login(path []string, s string) string {
	how, text := "", s
	for range 2 {
		b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		if err != nil || !utf8.Valid(b) || strings.ContainsFunc(string(b), unicode.IsControl) {
			return ""
		}
		how, text = how+"base64:", string(b)
		user, password, ok := strings.Cut(text, ":")
		if !ok {
			continue
		}
		return "${" + how + d.part(below(path, "user"), user, password != "") + ":" + d.part(below(path, "password"), password, true) + "}"
	}
	return ""
}

// part returns the name of a user or a password in a login.
func (d *distiller) part(path []string, s string, secret bool) string {
	if s == "" {
		return ""
	}
	k, ok := d.known.get(keyOf(s))
	switch {
	case ok:
		return k.name
	case secret:
		d.hide(path, s)
	default:
		d.fresh(path, s)
	}
	k, _ = d.known.get(keyOf(s))
	return k.name
}

// tokens returns where what may be an id stands inside a text.
func tokens[T string | []byte](s T) (all [][2]int) {
	from := -1
	for i := 0; i <= len(s); i++ {
		if i < len(s) && inID(s[i]) {
			if from < 0 {
				from = i
			}
			continue
		}
		if from >= 0 && i-from >= shortest {
			all = append(all, [2]int{from, i})
		}
		from = -1
	}
	return all
}

func inID(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("_~=.+-", c) >= 0
}

// insert replaces ids, and what is secret, inside a text.
func (d *distiller) insert(s string) string {
	s = d.escape.Replace(s)
	for _, h := range d.hosts {
		s = strings.ReplaceAll(s, h, "${server}")
	}
	var b strings.Builder
	from := 0
	for _, at := range tokens(s) {
		if t := s[at[0]:at[1]]; d.inToken(t) != t {
			b.WriteString(s[from:at[0]] + d.inToken(t))
			from = at[1]
		}
	}
	if from == 0 {
		return s
	}
	return b.String() + s[from:]
}

// inToken looks for an id in a text without blanks: all of it, or between its dashes.
func (d *distiller) inToken(t string) string {
	if k, ok := d.known.get(keyOf(t)); ok && !k.plain {
		return "${" + k.name + "}"
	}
	const joints, most = "-_.=~+", 12
	begins := []int{0}
	ends := []int{}
	for i := range len(t) {
		if strings.IndexByte(joints, t[i]) >= 0 {
			begins, ends = append(begins, i+1), append(ends, i)
		}
	}
	ends = append(ends, len(t))
	if len(t) <= shortID || len(ends) == 1 || len(ends) > most {
		return t
	}
	for _, from := range begins {
		for i := len(ends) - 1; i >= 0 && ends[i]-from >= shortID; i-- {
			if k, ok := d.known.get(keyOf(t[from:ends[i]])); ok && !k.plain {
				return t[:from] + "${" + k.name + "}" + d.inToken(t[ends[i]:])
			}
		}
	}
	return t
}

// secretIn finds what is secret in a text that is no JSON: a form, XML, or settings.
var secretIn = regexp.MustCompile(`(?i)([0-9a-z_.-]*(?:pass|pwd|\bpin\b|nonce|invite_code|secret|token|credential|auth|session|ticket|cookie|jwt|apikey|api-key|api_key)[0-9a-z_.-]*)(["']?\s*[:=>]\s*["']?)([^"'<>&;\s]+)`)

// text makes of a text that is no JSON what can be sent or compared.
func (d *distiller) text(s string, server bool) any {
	if m, err := Meaning(s); err == nil {
		if server {
			return d.described(m)
		}
		return d.wish(s, m)
	}
	if server {
		return d.unlessEmbedded(s, d.heardWords(s))
	}
	s = secretIn.ReplaceAllStringFunc(s, func(found string) string {
		p := secretIn.FindStringSubmatch(found)
		if k, ok := d.known.get(keyOf(p[3])); ok {
			return p[1] + p[2] + "${" + k.name + "}"
		}
		return p[1] + p[2] + d.hide([]string{p[1]}, p[3])
	})
	d.said.put(keyOf(s), struct{}{})
	return d.replaceEmbedded(s, d.insertAgain)
}

// insertAgain is insert for a text in which some names stand already.
func (d *distiller) insertAgain(s string) string {
	var b strings.Builder
	for {
		at := strings.Index(s, "${")
		end := strings.IndexByte(s[max(at, 0):], '}')
		if at < 0 || end < 0 {
			b.WriteString(d.insert(s))
			return b.String()
		}
		b.WriteString(d.insert(s[:at]))
		b.WriteString(s[at : at+end+1])
		s = s[at+end+1:]
	}
}

// heardWords makes a pattern of a text of the server's: what is secret in it, and ids that
// are new, are remembered.
func (d *distiller) heardWords(s string) any {
	found := secretIn.FindAllStringSubmatchIndex(s, -1)
	var b strings.Builder
	from, fresh := 0, false
	for _, m := range found {
		value := s[m[6]:m[7]]
		if _, ok := d.known.get(keyOf(value)); ok || len(value) < shortest {
			continue
		}
		name := d.name(s[m[2]:m[3]])
		b.WriteString(regexp.QuoteMeta(s[from:m[6]]) + "(?P<" + name + `>[^"'<>&;\s]+)`)
		d.known.put(keyOf(value), known{name: name, secret: true, plain: !random(value)})
		from, fresh = m[7], true
	}
	if !fresh {
		return d.insert(s)
	}
	b.WriteString(regexp.QuoteMeta(s[from:]))
	return matcherOf("$re", d.insert(b.String()))
}
