package record

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// noteSecret lists a secret among the needs, if this use shows that the server must know it. m may be nil.
func (m *Meeting) noteSecret(key, value string) {
	if m == nil {
		return
	}
	name := m.secrets[value]
	if name == "" || slices.ContainsFunc(m.needed, func(c transcript.Credential) bool { return c.Variable == name }) {
		return
	}
	credential, ok := m.Credentials[value]
	switch c := m.current; {
	case ok:
	case quirks.IsInvitation(key) && m.Existed != nil:
		credential.Kind = transcript.InvitationCredential
	case m.r.d.quirks.IsLogin(key) && c.HasAccount && !m.AnyLogin:
		credential.Kind = transcript.LoginCredential
		if strings.HasPrefix(key, "pass") {
			credential.Account = c.Account
		}
	default:
		return
	}
	if credential.Kind == transcript.InvitationCredential && addressCode.MatchString(value) {
		credential.Kind = transcript.AddressCredential
	}
	credential.Variable = name
	credential.UsedBy = cmp.Or(credential.UsedBy, DescribeClient(transcript.ParticipantOf(m.current.Who), m.current.Dialect))
	m.needed = append(m.needed, credential)
}

// addressCode matches a UUID of version 8; see persist.InviteCode.IsAddress.
var addressCode = regexp.MustCompile(`^\w{8}-\w{4}-8`)

// userText matches the keys of the texts that users type.
var userText = regexp.MustCompile(`^(text|textMessage|content|Message|chat|topic|choices)$|` + roomText.String())

var roomText = regexp.MustCompile(`(?i:title|about|description|subject|conferenceName)$`)

// A secretHider replaces the secrets of a finished transcript, including their occurrences before the first use.
type secretHider struct {
	names   map[string]string // of the variables, by value
	pattern *regexp.Regexp    // matches a placeholder or a secret
	masked  map[string]string // for texts that cannot have variables, by their form with placeholders
}

// hideSecrets applies a secretHider, and moves the declarations of the secrets to the start.
func (m *Meeting) hideSecrets(s *transcript.Script) {
	alternatives := []string{`\$\{[^}]*\}`, `^/(vote|consent|broadcast|captions)\b`} // these stay
	for _, value := range slices.SortedFunc(maps.Keys(m.secrets), func(a, b string) int { return len(b) - len(a) }) {
		if transcript.IsCredential(m.secrets[value], value) && len(value) >= minSecretLen && utf8.ValidString(value) {
			alternatives = append(alternatives, wholeWord(value))
		}
	}
	h := secretHider{m.secrets, regexp.MustCompile(strings.Join(alternatives, "|")), map[string]string{}}
	if s.Room != nil {
		h.maskSettings(s.Room)
	}
	var declarations, others []transcript.Step
	for _, step := range s.Steps {
		if step.Do == "secret" {
			step.T = s.Steps[0].T
			declarations = append(declarations, step)
			continue
		}
		step.Msg.V, step.Body.V = mapStrings("", step.Msg.V, h.replace), mapStrings("", step.Body.V, h.replace)
		step.Like = h.mask("", step.Like)
		others = append(others, step)
	}
	s.Steps = append(declarations, others...)
	h.maskClients(s)
}

// maskClients masks the secrets in the names of clients, as in the variables that hold their participants' names.
func (h secretHider) maskClients(s *transcript.Script) {
	renamed, count := map[string]string{}, map[string]int{}
	for i := range s.Steps {
		if step := &s.Steps[i]; step.Do == "dial" {
			name := h.mask("", transcript.ParticipantOf(step.Who))
			count[name]++
			if name != transcript.ParticipantOf(step.Who) {
				renamed[step.Who] = strings.TrimSuffix(fmt.Sprintf("%s#%d", name, count[name]), "#1")
			}
		}
	}
	rename := func(who string) string {
		client := strings.TrimSuffix(who, transcript.ScreenSuffix)
		return cmp.Or(renamed[client], client) + who[len(client):]
	}
	for i := range s.Steps {
		step := &s.Steps[i]
		step.Who, step.Resumes = rename(step.Who), rename(step.Resumes)
		for _, names := range [][]string{step.Hears, step.Sees, step.Silent} {
			for j := range names {
				names[j] = rename(names[j])
			}
		}
	}
	for i := range s.Credentials {
		s.Credentials[i].UsedBy = h.mask("", s.Credentials[i].UsedBy)
	}
}

var wordEdge = regexp.MustCompile(`^\b|\b$`)

// wholeWord returns the expression for a text that is not part of a longer word.
func wholeWord(text string) string {
	return wordEdge.ReplaceAllLiteralString(regexp.QuoteMeta(text), `\b`)
}

// replace inserts placeholders. A password may be a word of the protocol, so other texts than a user's lose only random secrets.
func (h secretHider) replace(key, text string) string {
	if strings.HasPrefix(text, `{"chat"`) { // Ahoy's web client wraps the text
		if wrapped, err := transcript.DecodeJSON([]byte(text)); err == nil {
			return transcript.Stringify(mapStrings(key, wrapped, h.replace))
		}
	}
	text = h.pattern.ReplaceAllStringFunc(text, func(found string) string {
		if name := h.names[found]; name != "" && (userText.MatchString(key) || transcript.LooksRandom(found)) {
			return "${" + name + "}"
		}
		return found
	})
	if !roomText.MatchString(key) {
		return text
	}
	return cmp.Or(h.masked[text], text)
}

// mask overwrites the secrets in a text that cannot have variables.
func (h secretHider) mask(key, text string) string {
	data := []byte(text)
	maskEmbedded(data)
	return h.pattern.ReplaceAllStringFunc(string(data), func(found string) string {
		if h.replace(key, found) != found {
			return "****"
		}
		return found
	})
}

// maskSettings masks a room's title and description. The steps then expect the masked texts.
func (h secretHider) maskSettings(room *transcript.Room) {
	settings, _ := transcript.DecodeJSON(room.Settings) // the tap has encoded them
	room.Settings, _ = transcript.EncodeJSON(mapStrings("", settings, func(key, text string) string {
		masked := h.mask(key, text)
		if masked != text {
			h.masked[h.replace(key, text)] = masked
		}
		return masked
	}))
}

// mapStrings replaces the strings of a value in place. change gets each with the key of the innermost object.
func mapStrings(key string, v any, change func(key, text string) string) any {
	switch v := v.(type) {
	case string:
		return change(key, v)
	case []any:
		for i, item := range v {
			v[i] = mapStrings(key, item, change)
		}
	case map[string]any:
		for k, item := range v {
			v[k] = mapStrings(k, item, change)
		}
	}
	return v
}
