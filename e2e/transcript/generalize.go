package transcript

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dragoman/e2e/transcript/habits"
)

const (
	nearNow = time.Hour // what a server calls a time is near the clock
	about   = "1m"      // how near to the clock it has to be when it is played
)

// distiller makes of what was said what can be said again: ids of the server's are
// remembered and compared, names and ids that a client makes up are made anew, secrets
// have names, and times, addresses and session descriptions are kept by meaning. It knows
// what was said before, and nothing of what comes.
type distiller struct {
	habits *habits.Dialect
	hosts  []string                 // under which the server is known
	known  *memory[known]           // values that stand for something
	said   *memory[struct{}]        // values that clients have said before any server
	odd    []hidden                 // secrets with characters that no id has
	escape *strings.Replacer        // of odd and "${", in one pass: a secret may look like a placeholder
	counts map[string]int           // names given so far, by their beginning
	people map[string]*person       // by their name in the script
	before []Step                   // what the step in the making needs to be declared
	reveal func(name, value string) // takes the secrets; may be nil
	at     time.Time                // when it was said
	who    string                   // on whose connection
}

// known is what a value stands for.
type known struct {
	name   string
	secret bool
	plain  bool // it looks like a word: elsewhere it means something else
}

// hidden is a secret.
type hidden struct{ text, name string }

func newDistiller(dialect string) *distiller {
	return &distiller{
		habits: habits.Of(dialect), known: newMemory[known](), said: newMemory[struct{}](), counts: map[string]int{}, people: map[string]*person{},
		escape: strings.NewReplacer("${", "$${"),
	}
}

// name returns a new name that begins like what it is for.
func (d *distiller) name(key string) string {
	stem := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' {
			return r
		}
		return -1
	}, strings.ToLower(strings.TrimPrefix(key, "u8s")))
	if stem == "" {
		stem = "id"
	}
	d.counts[stem]++
	return fmt.Sprint(stem, d.counts[stem])
}

func matcherOf(name string, arg any) map[string]any { return map[string]any{name: arg} }

func last(path []string) string {
	if len(path) == 0 {
		return ""
	}
	return path[len(path)-1]
}

func below(path []string, key string) []string { return append(path[:len(path):len(path)], key) }

// heard makes a pattern of what a server has said.
func (d *distiller) heard(path []string, v any) any {
	if d.habits.Member(path...) == habits.Passing && v != nil {
		return matcherOf("$any", true)
	}
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = d.heard(path, x)
		}
		if len(out) > 1 && d.habits.Heap(last(path)) {
			return matcherOf("$unordered", out)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, k := range slices.Sorted(maps.Keys(v)) { // as they are matched: $cap before $ref
			name := d.insert(k)
			if name == k && drawnKey(k) {
				return matcherOf("$any", true) // an id that is told nowhere else
			}
			out[name] = d.heard(below(path, k), v[k])
		}
		return out
	case string:
		pattern := d.heardText(path, v)
		if _, literal := pattern.(string); literal {
			return d.unlessEmbedded(v, pattern)
		}
		return pattern
	case json.Number:
		return d.heardNumber(path, v)
	}
	return v
}

// drawnKey reports whether the name of a member is an id. Names that people have given have
// few digits.
func drawnKey(k string) bool {
	digits := 0
	for _, c := range k {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	return random(k) && digits*5 >= len(k)
}

func (d *distiller) heardNumber(path []string, n json.Number) any {
	key := keyOf(n)
	if k, ok := d.known.get(key); ok && d.habits.Member(path...) == habits.Given {
		return matcherOf("$ref", k.name)
	}
	if isNumericSecret(last(path)) {
		return matcherOf("$any", true)
	}
	if _, ok := d.said.get(key); ok {
		return n
	}
	if d.habits.Member(path...) == habits.Given {
		return d.capture(path, n)
	}
	if near, ok := moment(n); ok && near.Sub(d.at).Abs() < nearNow {
		return matcherOf("$time", about)
	}
	return n
}

// heardText makes a pattern of a text of the server's.
func (d *distiller) heardText(path []string, s string) any {
	if s == "" {
		return s
	}
	sort := d.habits.Member(path...)
	if k, ok := d.known.get(keyOf(s)); ok {
		switch {
		case !k.plain || sort != habits.Plain:
			return matcherOf("$ref", k.name)
		case k.secret:
			return matcherOf("$any", true) // a word that is a password, too
		}
	}
	if _, ok := d.said.get(keyOf(s)); ok && sort != habits.Secret {
		return d.insert(s)
	}
	switch sort {
	case habits.Secret, habits.Given:
		return d.capture(path, s)
	case habits.Chosen:
		if text := d.named(s); text != s {
			return text
		}
	}
	if p := d.sense(s); p != nil {
		return p
	}
	if inside := d.inner(path, s, d.heard); inside != nil {
		return inside
	}
	if text := d.insert(s); text != s {
		return text
	}
	if random(s) {
		return d.capture(path, s)
	}
	return s
}

// sense makes a pattern of texts that mean something by themselves, or returns nil.
func (d *distiller) sense(s string) any {
	if m, err := Meaning(s); err == nil {
		return d.described(m)
	}
	if near, err := time.Parse(time.RFC3339, s); err == nil && near.Sub(d.at).Abs() < nearNow {
		return matcherOf("$time", about)
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return matcherOf("$re", "[0-9a-fA-F.:]+")
	}
	if d.exampleFor(s) != "" {
		return matcherOf("$re", `[0-9a-fA-F.:\[\]]+`)
	}
	if isCandidate(s) {
		return matcherOf("$re", `(?s)(a=)?candidate:.*`)
	}
	return nil
}

func isCandidate(s string) bool { return strings.HasPrefix(strings.TrimPrefix(s, "a="), "candidate:") }

// inner looks into a text that is JSON itself. It returns nil where there is nothing that
// has to be put in another way.
func (d *distiller) inner(path []string, s string, make func([]string, any) any) any {
	if !strings.HasPrefix(s, "{") && !strings.HasPrefix(s, "[") {
		return nil
	}
	v, err := decode([]byte(s))
	if err != nil {
		return nil
	}
	if made := make(path, v); !equal(made, v) {
		return matcherOf("$json", made)
	}
	return nil
}

// capture remembers a value that the server has made up.
func (d *distiller) capture(path []string, v any) any {
	name := d.name(last(path))
	d.known.put(keyOf(v), known{name: name, plain: !random(plain(v))})
	made := matcherOf("$cap", name)
	if own := d.person(d.who).members; d.habits.Ranks() && len(own) > 0 && own[0] == plain(v) {
		d.rank(made, own[0])
	}
	return made
}

// rank has the id of a client sort among those of the others as it did when it was recorded.
func (d *distiller) rank(made map[string]any, own string) {
	for _, who := range slices.Sorted(maps.Keys(d.people)) {
		others := d.people[who].members
		if who == d.who || len(others) == 0 {
			continue
		}
		k, ok := d.known.get(keyOf(others[0]))
		if !ok {
			continue
		}
		where := "$above"
		if own < others[0] {
			where = "$below"
		}
		list, _ := made[where].([]any)
		made[where] = append(list, k.name)
	}
}

// sent makes of what a client has said what is sent in its place.
func (d *distiller) sent(path []string, v any) any {
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = d.sent(path, x)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, k := range slices.Sorted(maps.Keys(v)) {
			out[d.insert(k)] = d.sent(below(path, k), v[k])
		}
		return out
	case string:
		return d.sentValue(path, v)
	case json.Number:
		if k, ok := d.known.get(keyOf(v)); ok && d.habits.Member(path...) == habits.Given {
			return matcherOf("$ref", k.name)
		}
		if isNumericSecret(last(path)) {
			return d.secret(path, v.String()) // replayed as a text, which is better than a leak
		}
		d.said.put(keyOf(v), struct{}{})
	}
	return v
}

func (d *distiller) sentValue(path []string, s string) any {
	if m, err := Meaning(s); err == nil {
		return d.wish(s, m)
	}
	if k, ok := d.known.get(keyOf(s)); ok && (!k.plain || d.habits.Member(path...) != habits.Plain) {
		return matcherOf("$ref", k.name)
	}
	if inside := d.inner(path, s, d.sent); inside != nil {
		return inside
	}
	return d.sentText(path, s)
}

// sentText is sentValue where only a text can stand.
func (d *distiller) sentText(path []string, s string) string {
	sort := d.habits.Member(path...)
	if k, ok := d.known.get(keyOf(s)); ok && (!k.plain || k.secret || sort != habits.Plain) {
		return "${" + k.name + "}"
	}
	switch {
	case s == "":
		return s
	case isCandidate(s): // the addresses of a client are its own business
		return strings.TrimSpace(strings.TrimPrefix(nowhere, "a="))
	case sort == habits.Secret:
		return d.hide(path, s)
	case sort == habits.Chosen:
		if text := d.named(s); text != s {
			return text
		}
		return d.fresh(path, s)
	case d.exampleFor(s) != "" && !strings.Contains(strings.ToLower(last(path)), "version"):
		return d.exampleFor(s)
	}
	d.said.put(keyOf(s), struct{}{})
	return d.replaceEmbedded(s, d.insert)
}

// fresh declares what a client makes up: it is something else each time.
func (d *distiller) fresh(path []string, s string) string {
	name := d.name(last(path))
	d.known.put(keyOf(s), known{name: name, plain: !random(s)})
	d.before = append(d.before, Step{Do: "fresh", As: name, Like: s})
	return "${" + name + "}"
}

// named finds a name with something about it: "Ann (screen)", "Conference:team".
func (d *distiller) named(s string) string {
	for i, c := range s {
		if c == ':' {
			if k, ok := d.known.get(keyOf(s[i+1:])); ok {
				return s[:i+1] + "${" + k.name + "}"
			}
		}
		if c == ' ' {
			if k, ok := d.known.get(keyOf(s[:i])); ok {
				return "${" + k.name + "}" + s[i:]
			}
		}
	}
	return s
}
