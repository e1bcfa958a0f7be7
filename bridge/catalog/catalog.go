// Package catalog holds the texts that users read, and formats a bridge.Notice in a user's language.
//
// A language is one file in the folder languages, in the JSON format of go-i18n v2. The pages read the same texts, so the
// only template action is the placeholder {{.name}}. A text that a language lacks is English.
package catalog

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/language"
)

//go:embed languages/*.json
var files embed.FS

const (
	englishCode       = "en"
	maxAcceptLanguage = 256 // bytes of the header that are read
)

// builtIn parses the embedded files at their first use.
var builtIn = sync.OnceValue(func() *Catalog {
	c := &Catalog{}
	entries, _ := files.ReadDir("languages") // embedded files are always readable
	for _, e := range entries {
		data, _ := files.ReadFile("languages/" + e.Name())
		l, err := Parse(strings.TrimSuffix(e.Name(), ".json"), data)
		if err != nil {
			panic(err) //nolint:forbidigo // the files are part of the program, and every test reads them
		}
		c.all = append(c.all, l)
	}
	c.enabled = []*Language{findLanguage(c.all, englishCode)}
	return c
})

// A Catalog holds the program's languages, and the operator's choice among them. It is immutable. A nil Catalog has the
// built-in languages, and enables only English.
type Catalog struct {
	all, enabled []*Language
}

// New returns a catalogue that enables the languages with the given codes, or English if there are none. extra adds to
// the built-in languages.
func New(codes []string, extra ...*Language) (*Catalog, error) {
	c := &Catalog{all: slices.Concat(builtIn().all, extra)}
	for _, code := range codes {
		l := c.Find(code)
		if l == nil {
			return nil, fmt.Errorf("unknown language %q; choose from %s", code, strings.Join(c.listCodes(), ", "))
		}
		c.enabled = append(c.enabled, l)
	}
	if len(c.enabled) == 0 {
		c.enabled = builtIn().enabled
	}
	return c, nil
}

// English returns the language that has every text.
func English() *Language { return builtIn().enabled[0] }

func (c *Catalog) orBuiltIn() *Catalog {
	if c == nil {
		return builtIn()
	}
	return c
}

func (c *Catalog) listCodes() (codes []string) {
	for _, l := range c.all {
		codes = append(codes, l.code)
	}
	return codes
}

// All returns the program's languages, including those that are not enabled.
func (c *Catalog) All() []*Language { return slices.Clone(c.orBuiltIn().all) }

// Default returns the first enabled language.
func (c *Catalog) Default() *Language { return c.orBuiltIn().enabled[0] }

// Find returns the language of a BCP 47 tag even if it is not enabled, or nil.
func (c *Catalog) Find(tag string) *Language { return findLanguage(c.orBuiltIn().all, tag) }

// Negotiate returns the enabled language that an Accept-Language header prefers (RFC 9110, 12.5.4), or else Default.
func (c *Catalog) Negotiate(acceptLanguage string) *Language {
	best, bestWeight := c.Default(), float32(0)
	header := acceptLanguage[:min(len(acceptLanguage), maxAcceptLanguage)]
	for item := range strings.SplitSeq(header, ",") { // one by one, so that an invalid item does not void the others
		tags, weights, _ := language.ParseAcceptLanguage(item)
		if len(tags) == 0 || weights[0] <= bestWeight {
			continue
		}
		if l := findLanguage(c.orBuiltIn().enabled, tags[0].String()); l != nil {
			best, bestWeight = l, weights[0]
		}
	}
	return best
}

func findLanguage(languages []*Language, tag string) *Language {
	code, _, _ := strings.Cut(tag, "-")
	for _, l := range languages {
		if strings.EqualFold(l.code, code) {
			return l
		}
	}
	return nil
}
