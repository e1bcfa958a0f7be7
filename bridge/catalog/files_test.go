package catalog_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nicksnyder/go-i18n/v2/i18n"
	"golang.org/x/text/language"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

var (
	placeholder = regexp.MustCompile(`\{\{\.(\w+)\}\}`)
	chatCommand = regexp.MustCompile(`/(consent|camera|captions|vote|broadcast)\b`)
	keyLine     = regexp.MustCompile(`(?m)^  "([^"]+)":`)
)

func findDistinct(pattern *regexp.Regexp, text string) (all []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestGermanIsComplete(t *testing.T) {
	german := mustNew(t, "de").Default().Messages("")
	for key := range catalog.English().Messages("") {
		if german[key] == nil {
			t.Errorf("de.json lacks %s", key)
		}
	}
}

// A translation has the placeholders and the chat commands of the English text. It may spell out the count.
func TestTranslationsMatchEnglish(t *testing.T) {
	listFixed := func(text string) []string {
		return append(findDistinct(placeholder, strings.ReplaceAll(text, "{{.count}}", "")), findDistinct(chatCommand, text)...)
	}
	english := catalog.English().Messages("")
	for _, l := range mustNew(t).All() {
		for key, m := range l.Messages("") {
			for _, text := range m {
				if source := english[key]["other"]; source == "" || !slices.Equal(listFixed(text), listFixed(source)) {
					t.Errorf("%s.json, %s: %q does not match %q", l.Code(), key, text, source)
				}
			}
		}
	}
}

func TestKeysAreSortedAndUnique(t *testing.T) {
	for _, l := range mustNew(t).All() {
		data, err := os.ReadFile("languages/" + l.Code() + ".json")
		if err != nil {
			t.Fatal(err)
		}
		last := ""
		for _, match := range keyLine.FindAllStringSubmatch(string(data), -1) {
			if match[1] <= last {
				t.Errorf("%s.json has %s after %s", l.Code(), match[1], last)
			}
			last = match[1]
		}
	}
}

// Translation tools must understand the files as this package does.
func TestGoI18nAgrees(t *testing.T) {
	for _, l := range mustNew(t).All() {
		bundle := i18n.NewBundle(language.Make(l.Code()))
		if _, err := bundle.LoadMessageFile("languages/" + l.Code() + ".json"); err != nil {
			t.Fatal(err)
		}
		localizer := i18n.NewLocalizer(bundle, l.Code())
		for key, m := range l.Messages("") {
			for count := range 3 {
				data, args := map[string]any{}, []any{}
				for _, name := range append(findDistinct(placeholder, m["other"]), "count") {
					data[name], args = count, append(args, name, count)
				}
				// Localize also returns an error if it has fallen back to the form "other".
				want, err := localizer.Localize(&i18n.LocalizeConfig{MessageID: key, TemplateData: data, PluralCount: count})
				if got := l.Text(bridge.NoticeKind(key), args...); got != want {
					t.Errorf("%s.json, %s: got %q, but go-i18n has %q (%v)", l.Code(), key, got, want, err)
				}
			}
		}
	}
}
