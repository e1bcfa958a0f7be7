package record

import (
	"encoding/base64"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/dialects/transcript"
)

const (
	maxOdd       = 256 // maximum number of secrets with non-ID characters that are searched for inside strings
	minSecretLen = 4   // minimum length of a secret that is searched for inside a string
	minIDLen     = 8   // minimum length of such an ID
)

// declareSecret creates a variable for a secret and returns its placeholder.
func (d *generalizer) declareSecret(path []string, s string) string {
	if text := d.loginPlaceholder(path, s); text != "" {
		return text
	}
	key := last(path)
	name := d.newVarName(key)
	word := !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) }) || len(s) < minSecretLen
	d.known.put(transcript.KeyOf(s), variable{name: name, secret: true, plain: word})
	if !word && strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII || !inID(byte(r)) }) {
		d.odd = append(d.odd, namedSecret{s, name})
		if len(d.odd) > maxOdd {
			d.odd = d.odd[1:]
		}
		var pairs []string
		for _, o := range d.odd {
			pairs = append(pairs, o.text, "${"+o.name+"}")
		}
		d.escape = strings.NewReplacer(append(pairs, "${", "$${")...)
	}
	d.before = append(d.before, transcript.Step{Do: "secret", As: name})
	if d.reveal != nil {
		d.reveal(name, s)
	}
	return "${" + name + "}"
}

// loginPlaceholder returns the placeholder for "user:password" in base64, which may be encoded twice. It returns
// "" for any other string.
func (d *generalizer) loginPlaceholder(path []string, s string) string {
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
		return "${" + how + d.loginPartVar(below(path, "user"), user, password != "") + ":" + d.loginPartVar(below(path, "password"), password, true) + "}"
	}
	return ""
}

// loginPartVar returns the variable name for the user or the password of a login.
func (d *generalizer) loginPartVar(path []string, s string, secret bool) string {
	if s == "" {
		return ""
	}
	k, ok := d.known.get(transcript.KeyOf(s))
	switch {
	case ok:
		return k.name
	case secret:
		d.declareSecret(path, s)
	default:
		d.declareFresh(path, s)
	}
	k, _ = d.known.get(transcript.KeyOf(s))
	return k.name
}

// tokens returns the positions of the substrings that may be IDs.
func tokens[T string | []byte](s T) (all [][2]int) {
	from := -1
	for i := 0; i <= len(s); i++ {
		if i < len(s) && inID(s[i]) {
			if from < 0 {
				from = i
			}
			continue
		}
		if from >= 0 && i-from >= minSecretLen {
			all = append(all, [2]int{from, i})
		}
		from = -1
	}
	return all
}

func inID(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("_~=.+-", c) >= 0
}

// insertPlaceholders replaces the known IDs and secrets inside a string.
func (d *generalizer) insertPlaceholders(s string) string {
	s = d.escape.Replace(s)
	for _, h := range d.hosts {
		s = strings.ReplaceAll(s, h, "${server}")
	}
	var b strings.Builder
	from := 0
	for _, at := range tokens(s) {
		if t := s[at[0]:at[1]]; d.replaceInToken(t) != t {
			b.WriteString(s[from:at[0]] + d.replaceInToken(t))
			from = at[1]
		}
	}
	if from == 0 {
		return s
	}
	return b.String() + s[from:]
}

// replaceInToken replaces a known ID that is the whole token or a part of it between separators.
func (d *generalizer) replaceInToken(t string) string {
	if k, ok := d.known.get(transcript.KeyOf(t)); ok && !k.plain {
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
	if len(t) <= minIDLen || len(ends) == 1 || len(ends) > most {
		return t
	}
	for _, from := range begins {
		for i := len(ends) - 1; i >= 0 && ends[i]-from >= minIDLen; i-- {
			if k, ok := d.known.get(transcript.KeyOf(t[from:ends[i]])); ok && !k.plain {
				return t[:from] + "${" + k.name + "}" + d.replaceInToken(t[ends[i]:])
			}
		}
	}
	return t
}

// secretIn matches secrets in text that is not JSON, such as forms, XML and settings.
var secretIn = regexp.MustCompile(`(?i)([0-9a-z_.-]*(?:pass|pwd|\bpin\b|nonce|invite_code|secret|token|credential|auth|session|ticket|cookie|jwt|apikey|api-key|api_key)[0-9a-z_.-]*)(["']?\s*[:=>]\s*["']?)([^"'<>&;\s]+)`)

// text converts text that is not JSON into a template to send or a pattern to compare.
func (d *generalizer) text(s string, server bool) any {
	if m, err := transcript.Meaning(s); err == nil {
		if server {
			return d.sdpPattern(m)
		}
		return d.sdpWish(s, m)
	}
	if server {
		return d.unlessEmbedded(s, d.plainTextPattern(s))
	}
	s = secretIn.ReplaceAllStringFunc(s, func(found string) string {
		p := secretIn.FindStringSubmatch(found)
		if k, ok := d.known.get(transcript.KeyOf(p[3])); ok {
			return p[1] + p[2] + "${" + k.name + "}"
		}
		return p[1] + p[2] + d.declareSecret([]string{p[1]}, p[3])
	})
	d.said.put(transcript.KeyOf(s), struct{}{})
	return d.replaceEmbedded(s, d.insertAroundPlaceholders)
}

// insertAroundPlaceholders is insertPlaceholders for a string that already contains placeholders.
func (d *generalizer) insertAroundPlaceholders(s string) string {
	var b strings.Builder
	for {
		at := strings.Index(s, "${")
		end := strings.IndexByte(s[max(at, 0):], '}')
		if at < 0 || end < 0 {
			b.WriteString(d.insertPlaceholders(s))
			return b.String()
		}
		b.WriteString(d.insertPlaceholders(s[:at]))
		b.WriteString(s[at : at+end+1])
		s = s[at+end+1:]
	}
}

// plainTextPattern converts a server's non-JSON text into a pattern that captures the new secrets in it.
func (d *generalizer) plainTextPattern(s string) any {
	found := secretIn.FindAllStringSubmatchIndex(s, -1)
	var b strings.Builder
	from, fresh := 0, false
	for _, m := range found {
		value := s[m[6]:m[7]]
		if _, ok := d.known.get(transcript.KeyOf(value)); ok || len(value) < minSecretLen {
			continue
		}
		name := d.newVarName(s[m[2]:m[3]])
		b.WriteString(regexp.QuoteMeta(s[from:m[6]]) + "(?P<" + name + `>[^"'<>&;\s]+)`)
		d.known.put(transcript.KeyOf(value), variable{name: name, secret: true, plain: !transcript.LooksRandom(value)})
		from, fresh = m[7], true
	}
	if !fresh {
		return d.insertPlaceholders(s)
	}
	b.WriteString(regexp.QuoteMeta(s[from:]))
	return transcript.MatcherOf("$re", d.insertPlaceholders(b.String()))
}
