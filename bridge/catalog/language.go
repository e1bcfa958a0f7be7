package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"

	"dragoman/bridge"
)

// A Message is a text by CLDR plural category. A text without a number has only the category "other".
type Message map[string]string

const otherForm = "other"

var formNames = [...]string{
	plural.Other: otherForm, plural.Zero: "zero", plural.One: "one", plural.Two: "two", plural.Few: "few", plural.Many: "many",
}

// UnmarshalJSON accepts a string, or an object with plural forms.
func (m *Message) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) == nil {
		*m = Message{otherForm: text}
		return nil
	}
	err := json.Unmarshal(data, (*map[string]string)(m))
	maps.DeleteFunc(*m, func(form, _ string) bool { return !slices.Contains(formNames[:], form) }) // tools add "hash"
	return err
}

// MarshalJSON returns a string if the message has no plural forms.
func (m Message) MarshalJSON() ([]byte, error) {
	if len(m) == 1 {
		return json.Marshal(m[otherForm])
	}
	return json.Marshal(map[string]string(m))
}

// A Language holds the texts of one language. It is immutable. A nil Language is English.
type Language struct {
	code     string
	tag      language.Tag
	messages map[string]Message
}

// Parse reads the file of a language. code is its ISO 639 code. An empty text counts as missing.
func Parse(code string, data []byte) (*Language, error) {
	if _, err := language.ParseBase(code); err != nil {
		return nil, fmt.Errorf("language code %q: %w", code, err)
	}
	l := &Language{code: code, tag: language.Make(code)}
	if err := json.Unmarshal(data, &l.messages); err != nil {
		return nil, fmt.Errorf("texts of the language %s: %w", code, err)
	}
	maps.DeleteFunc(l.messages, func(_ string, m Message) bool { return m[otherForm] == "" })
	return l, nil
}

// Code returns the language's ISO 639 code, such as "de".
func (l *Language) Code() string { return cmp.Or(l, English()).code }

// Messages returns the language's own texts whose keys have a prefix. The caller must not modify a Message.
func (l *Language) Messages(prefix string) map[string]Message {
	selected := maps.Clone(cmp.Or(l, English()).messages)
	maps.DeleteFunc(selected, func(key string, _ Message) bool { return !strings.HasPrefix(key, prefix) })
	return selected
}

// Text returns the text of a key. args are those of bridge.NewNotice.
func (l *Language) Text(key bridge.NoticeKind, args ...any) string {
	return l.Format(bridge.NewNotice(key, args...))
}

// Format returns the text of a notice. If this release lacks one of its kinds, or needs another argument, the result is
// the sender's English text, or else the kind.
func (l *Language) Format(n bridge.Notice) string {
	if text, ok := cmp.Or(l, English()).format(n); ok {
		return text
	}
	return string(n.Kind)
}

// format also fails for a text that is too long, because the notice may come from a federated site.
func (l *Language) format(n bridge.Notice) (text string, ok bool) {
	hasWording := n.Text != ""
	if n.Kind == "" || hasWording && l.code == englishCode {
		return n.Text, true
	}
	switch template := cmp.Or(l.findTemplate(n), English().findTemplate(n)); {
	case template == "":
	case len(n.Items) > 0:
		text, ok = l.joinItems(n.Items, template)
	default:
		text, ok = l.fillTemplate(template, n.Args)
	}
	if !ok {
		return n.Text, hasWording
	}
	return text, true
}

// findTemplate returns "" if the language lacks the notice's kind.
func (l *Language) findTemplate(n bridge.Notice) string {
	m := l.messages[string(n.Kind)]
	count, err := strconv.ParseUint(n.Args["count"].Text, 10, 31)
	if err != nil {
		return m[otherForm]
	}
	form := plural.Cardinal.MatchPlural(l.tag, int(count), 0, 0, 0, 0)
	return cmp.Or(m[formNames[form]], m[otherForm])
}

func (l *Language) joinItems(items []bridge.Notice, separator string) (string, bool) {
	var out strings.Builder
	for i, item := range items {
		text, ok := l.format(item)
		if !ok || out.Len()+len(text) > bridge.MaxText {
			return "", false
		}
		if i > 0 {
			out.WriteString(separator)
		}
		out.WriteString(text)
	}
	return out.String(), true
}

func (l *Language) fillTemplate(template string, args map[string]bridge.Notice) (string, bool) {
	var out strings.Builder
	for {
		literal, rest, found := strings.Cut(template, "{{.")
		out.WriteString(literal)
		if !found {
			return out.String(), true
		}
		var name string
		name, template, _ = strings.Cut(rest, "}}")
		arg, given := args[name]
		text, ok := l.format(arg)
		if !given || !ok || out.Len()+len(text) > bridge.MaxText {
			return "", false
		}
		out.WriteString(text)
	}
}
