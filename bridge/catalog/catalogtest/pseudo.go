// Package catalogtest provides a pseudo-language, with which a test can distinguish translated texts from English ones.
package catalogtest

import (
	"encoding/json"
	"regexp"
	"strings"
	"unicode"

	"dragoman/bridge/catalog"
)

// Pseudo is the code of the pseudo-language. ISO 639 reserves it for local use.
const Pseudo = "qaa"

var (
	// token matches a placeholder or a chat command, which a translation keeps, or else one vowel.
	token   = regexp.MustCompile(`\{\{\.\w+\}\}|/[a-z]+(?: (?:yes|no|on|off|stop)\b)?|[aeiouAEIOU]`)
	accents = strings.NewReplacer("a", "á", "e", "é", "i", "í", "o", "ó", "u", "ú", "A", "Á", "E", "É", "I", "Í", "O", "Ó", "U", "Ú")
)

// New returns a catalogue that also has the pseudo-language, and enables the given languages.
func New(codes ...string) *catalog.Catalog {
	messages := catalog.English().Messages("")
	for key, english := range messages {
		messages[key] = catalog.Message{}
		for form, text := range english {
			messages[key][form] = Translate(text)
		}
	}
	pseudo := must(catalog.Parse(Pseudo, must(json.Marshal(messages))))
	return must(catalog.New(codes, pseudo))
}

// Translate returns an English text in the pseudo-language: "Send /consent no" becomes "⟦Sénd /consent no⟧".
func Translate(english string) string {
	if !strings.ContainsFunc(english, unicode.IsLetter) {
		return english
	}
	return "⟦" + token.ReplaceAllStringFunc(english, func(match string) string {
		if len(match) > 1 {
			return match
		}
		return accents.Replace(match)
	}) + "⟧"
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err) //nolint:forbidigo // the test has named a language that does not exist
	}
	return value
}
