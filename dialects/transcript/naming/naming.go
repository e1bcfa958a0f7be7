// Package naming names the variables of a finished transcript after its participants, so that a reader recognizes a
// participant in all dialects. It changes only names, so a script replays as before.
package naming

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"dragoman/dialects/transcript"
)

const (
	maxPrefixLen  = 24      // characters of a participant's name in a variable's name
	neutralPrefix = "guest" // for a name that has no letters or digits, or contains a secret
	minSecretLen  = 4       // a shorter secret counts only as a whole word of a name
)

// Captures renames the numbered variables that a script captures: id3 becomes ann_ahoy_id. The variables that a user can
// set keep their names. secrets are the values that must not become part of a name.
func Captures(s *transcript.Script, secrets []string) { newNamer(s, secrets, false).apply() }

// Variables is Captures for a new script. It also renames the variables that hold the participants' names.
func Variables(s *transcript.Script, secrets []string) { newNamer(s, secrets, true).apply() }

// A namer chooses the new names of a script's variables.
type namer struct {
	*owners
	secrets      []string          // as results of joinWords
	renamesNames bool              // also the variables that hold a participant's name
	prefixes     map[person]string // of each participant's variables
	taken        map[string]int    // the last suffix that was tried for each name in use
	renamed      map[string]string
}

func newNamer(s *transcript.Script, secrets []string, renamesNames bool) *namer {
	n := &namer{
		owners: findOwners(s), renamesNames: renamesNames, prefixes: map[person]string{},
		taken: map[string]int{transcript.RoomVariable: 1}, renamed: map[string]string{},
	}
	for _, secret := range secrets {
		n.secrets = append(n.secrets, joinWords(secret))
	}
	for name := range n.variables {
		n.taken[name] = 1
	}
	return n
}

func (n *namer) apply() {
	for _, name := range n.order { // first the participants, so that no ID takes their names
		if p := (person{variable: name}); n.byName[p] == p {
			n.prefixOf(p)
		}
	}
	for _, name := range n.order {
		v := n.variables[name]
		if of, label := n.describe(name); of != (person{}) && v.isCaptured && !v.isFixed && transcript.IsNumbered(name) {
			n.renamed[name] = n.reserve(n.prefixOf(of) + "_" + label)
		}
	}
	steps := make([]transcript.Step, len(n.script.Steps))
	for i := range steps {
		steps[i] = n.script.Steps[i].WithVariables(func(name string, _ transcript.Role) string { return cmp.Or(n.renamed[name], name) })
	}
	n.script.Steps = steps
}

// prefixOf returns the start of the names of a participant's variables.
func (n *namer) prefixOf(p person) string {
	switch {
	case n.prefixes[p] != "":
	case p.variable == "":
		n.prefixes[p] = n.reserve(n.shorten(p.text))
	case !transcript.IsNumbered(p.variable) && p.variable != transcript.RoomVariable:
		n.prefixes[p] = p.variable
	default:
		n.prefixes[p] = n.reserve(n.shorten(n.variables[p.variable].like))
		if n.renamesNames && p.variable != transcript.RoomVariable {
			n.renamed[p.variable] = n.prefixes[p]
		}
	}
	return n.prefixes[p]
}

// reserve returns an unused name: the given one, or that with a number.
func (n *namer) reserve(base string) string {
	name := base
	for n.taken[name] > 0 || transcript.IsPredefined(name) {
		n.taken[base] = max(n.taken[base], 1) + 1
		name = fmt.Sprint(base, "_", n.taken[base])
	}
	n.taken[name] = 1
	return name
}

// shorten turns a participant's name into that of a variable. The result is never numbered, so it cannot be taken for
// a variable that users set in other files, such as password1.
func (n *namer) shorten(name string) string {
	words := joinWords(name)
	if words == "" || slices.ContainsFunc(n.secrets, func(secret string) bool {
		return len(secret) >= minSecretLen && strings.Contains(words, secret) || strings.Contains("_"+words+"_", "_"+secret+"_")
	}) {
		return neutralPrefix
	}
	words = strings.TrimSuffix(fmt.Sprintf("%.*s", maxPrefixLen, words), "_")
	if transcript.IsNumbered(words) {
		stem := transcript.StemOf(words)
		return stem + "_" + words[len(stem):]
	}
	return words
}

// joinWords returns the letters and digits of a text in lower case, with an underscore for each run of other characters.
func joinWords(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.Nd, unicode.M) || unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
	})
	return strings.Join(words, "_")
}
