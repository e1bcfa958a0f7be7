package record

import (
	"encoding/base64"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

const (
	maxOdd       = 256 // maximum number of secrets with non-ID characters that are searched for inside strings
	minSecretLen = 4   // minimum length of a secret that is searched for inside a string
	minIDLen     = 8   // minimum length of such an ID

	maxCredentials = 4096 // maximum number of secrets that are searched for in participants' names
	maxNameLen     = 256  // maximum length of such a secret
)

// declareSecret creates a variable for a secret and returns its placeholder.
func (g *generalizer) declareSecret(path []string, s string) string {
	if text := g.loginPlaceholder(path, s); text != "" {
		return text
	}
	key := last(path)
	name := g.newVarName(key)
	word := !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) }) || len(s) < minSecretLen
	g.known.put(transcript.KeyOf(s), variable{name: name, secret: true, plain: word})
	if !word && strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII || !inID(byte(r)) }) {
		g.odd = append(g.odd, namedSecret{s, name})
		if len(g.odd) > maxOdd {
			g.odd = g.odd[1:]
		}
		var pairs []string
		for _, o := range g.odd {
			pairs = append(pairs, o.text, "${"+o.name+"}")
		}
		g.escape = strings.NewReplacer(append(pairs, "${", "$${")...)
	}
	if transcript.IsCredential(name, s) && len(s) <= maxNameLen {
		g.credentials = append(g.credentials[max(0, len(g.credentials)+1-maxCredentials):], s)
	}
	g.before = append(g.before, g.secretStep(name, key, s))
	if g.reveal != nil {
		g.reveal(name, s)
	}
	return "${" + name + "}"
}

// secretStep returns the step that declares a secret.
func (g *generalizer) secretStep(name, key, value string) transcript.Step {
	const randomLike = "0123456789abcdef0123456789abcdef"
	switch {
	case g.meeting == nil:
	case quirks.IsSelfChosen(key):
		return transcript.Step{Do: "fresh", As: name, Like: randomLike}
	default:
		g.meeting.secrets[value] = name
		g.meeting.noteSecret(key, value)
	}
	return transcript.Step{Do: "secret", As: name}
}

// loginPlaceholder returns the placeholder for "user:password" in base64, which may be encoded twice. It returns
// "" for any other string.
func (g *generalizer) loginPlaceholder(path []string, s string) string {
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
		return "${" + how + g.loginPartVar(below(path, "user"), user, password != "") + ":" + g.loginPartVar(below(path, "password"), password, true) + "}"
	}
	return ""
}

// loginPartVar returns the variable name for the user or the password of a login.
func (g *generalizer) loginPartVar(path []string, s string, secret bool) string {
	if s == "" {
		return ""
	}
	k, ok := g.known.get(transcript.KeyOf(s))
	switch {
	case ok:
		return k.name
	case secret:
		g.declareSecret(path, s)
	default:
		g.declareFresh(path, s)
	}
	k, _ = g.known.get(transcript.KeyOf(s))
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
func (g *generalizer) insertPlaceholders(s string) string {
	s = g.escape.Replace(s)
	for _, h := range g.hosts {
		s = strings.ReplaceAll(s, h, "${server}")
	}
	var b strings.Builder
	from := 0
	for _, at := range tokens(s) {
		if t := s[at[0]:at[1]]; g.replaceInToken(t) != t {
			b.WriteString(s[from:at[0]] + g.replaceInToken(t))
			from = at[1]
		}
	}
	if from == 0 {
		return s
	}
	return b.String() + s[from:]
}

// replaceInToken replaces a known ID that is the whole token or a part of it between separators.
func (g *generalizer) replaceInToken(t string) string {
	if k, ok := g.known.get(transcript.KeyOf(t)); ok && !k.plain {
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
			if k, ok := g.known.get(transcript.KeyOf(t[from:ends[i]])); ok && !k.plain {
				return t[:from] + "${" + k.name + "}" + g.replaceInToken(t[ends[i]:])
			}
		}
	}
	return t
}

// secretIn matches secrets in text that is not JSON, such as forms, XML and settings.
var secretIn = regexp.MustCompile(`(?i)([0-9a-z_.-]*(?:pass|pwd|\bpin\b|nonce|invite_code|attendance_?key|secret|token|credential|auth|session|ticket|cookie|jwt|apikey|api-key|api_key)[0-9a-z_.-]*)(["']?\s*[:=>]\s*["']?)([^"'<>&;\s]+)`)

// text converts text that is not JSON into a template to send or a pattern to compare.
func (g *generalizer) text(s string, server bool) any {
	if m, err := transcript.Meaning(s); err == nil {
		if server {
			return g.sdpPattern(m)
		}
		return g.sdpWish(s, m)
	}
	if server {
		return g.unlessEmbedded(s, g.plainTextPattern(s))
	}
	s = secretIn.ReplaceAllStringFunc(s, func(found string) string {
		p := secretIn.FindStringSubmatch(found)
		if k, ok := g.known.get(transcript.KeyOf(p[3])); ok {
			return p[1] + p[2] + "${" + k.name + "}"
		}
		return p[1] + p[2] + g.declareSecret([]string{p[1]}, p[3])
	})
	g.said.put(transcript.KeyOf(s), struct{}{})
	return g.replaceEmbedded(s, g.insertAroundPlaceholders)
}

// insertAroundPlaceholders is insertPlaceholders for a string that already contains placeholders.
func (g *generalizer) insertAroundPlaceholders(s string) string {
	var b strings.Builder
	for {
		at := strings.Index(s, "${")
		end := strings.IndexByte(s[max(at, 0):], '}')
		if at < 0 || end < 0 {
			b.WriteString(g.insertPlaceholders(s))
			return b.String()
		}
		b.WriteString(g.insertPlaceholders(s[:at]))
		b.WriteString(s[at : at+end+1])
		s = s[at+end+1:]
	}
}

// plainTextPattern converts a server's non-JSON text into a pattern that captures the new secrets in it.
func (g *generalizer) plainTextPattern(s string) any {
	found := secretIn.FindAllStringSubmatchIndex(s, -1)
	var b strings.Builder
	from, fresh := 0, false
	for _, m := range found {
		value := s[m[6]:m[7]]
		if _, ok := g.known.get(transcript.KeyOf(value)); ok || len(value) < minSecretLen {
			continue
		}
		name := g.newVarName(s[m[2]:m[3]])
		b.WriteString(regexp.QuoteMeta(s[from:m[6]]) + "(?P<" + name + `>[^"'<>&;\s]+)`)
		g.known.put(transcript.KeyOf(value), variable{name: name, secret: true, plain: !transcript.LooksRandom(value)})
		from, fresh = m[7], true
	}
	if !fresh {
		return g.insertPlaceholders(s)
	}
	b.WriteString(regexp.QuoteMeta(s[from:]))
	return transcript.MatcherOf("$re", g.insertPlaceholders(b.String()))
}
