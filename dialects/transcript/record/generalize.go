package record

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// generalizer converts recorded messages into steps that can be replayed. Server-assigned IDs are captured and
// compared, client-chosen names and IDs are regenerated, secrets become placeholders, and times, addresses and SDP
// become matchers. It works in one pass and knows only earlier messages.
type generalizer struct {
	quirks  *quirks.Dialect
	hosts   []string                 // host names of the server
	known   *cache[variable]         // values that a variable replaces
	said    *cache[struct{}]         // values that a client sent before the server did
	odd     []namedSecret            // secrets with characters that do not occur in IDs
	escape  *strings.Replacer        // replaces odd and "${" in one pass: a secret may look like a placeholder
	counts  map[string]int           // number of variables created so far, by name prefix
	clients map[string]*clientState  // by client name in the script
	before  []transcript.Step        // declarations to write before the current step
	reveal  func(name, value string) // receives each secret; may be nil
	at      time.Time                // time of the current message
	who     string                   // client of the current message
	roster  roster
	leaving *cache[struct{}] // sids of the LiveKit participants that are leaving

	accounts    *cache[struct{}] // names under which clients have logged in
	credentials []string         // the latest secrets that a participant's name might contain

	chat    *chatTexts // nil if chat is stored verbatim
	meeting *Meeting   // nil unless the transcript is that of a meeting
}

// variable describes the variable that replaces a value.
type variable struct {
	name     string
	secret   bool
	plain    bool // looks like an ordinary word, so it may mean something else in other fields
	optional bool // only optional fields have had the value
}

// namedSecret is a secret and the name of its variable.
type namedSecret struct{ text, name string }

func newGeneralizer(dialect string) *generalizer {
	return &generalizer{
		quirks: quirks.Of(dialect), known: newCache[variable](), said: newCache[struct{}](), counts: map[string]int{}, clients: map[string]*clientState{},
		escape: strings.NewReplacer("${", "$${"), accounts: newCache[struct{}](),
		roster: roster{own: newCache[struct{}](), outsiders: map[string]time.Time{}}, leaving: newCache[struct{}](),
		chat: &chatTexts{sent: newCache[string](), pollWords: newCache[struct{}]()},
	}
}

// newVarName returns an unused variable name derived from a JSON key.
func (g *generalizer) newVarName(key string) string {
	stem := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' {
			return r
		}
		return -1
	}, strings.ToLower(strings.TrimPrefix(key, "u8s")))
	if stem == "" {
		stem = "id"
	}
	g.counts[stem]++
	return fmt.Sprint(stem, g.counts[stem])
}

func last(path []string) string {
	if len(path) == 0 {
		return ""
	}
	return path[len(path)-1]
}

func below(path []string, key string) []string { return append(path[:len(path):len(path)], key) }

// serverPattern converts a value that the server sent into a pattern.
func (g *generalizer) serverPattern(path []string, v any) any {
	if g.quirks.Member(path...) == quirks.Passing && v != nil {
		return g.passingPattern(path, v)
	}
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = g.serverPattern(path, x)
		}
		if len(out) > 1 && g.quirks.Heap(last(path)) {
			return transcript.MatcherOf("$unordered", out)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, k := range slices.Sorted(maps.Keys(v)) { // the order of matching, so $cap precedes $ref
			name := g.insertPlaceholders(k)
			if name == k && isRandomKey(k) {
				return transcript.MatcherOf("$any", true) // the key is an ID that occurs nowhere else
			}
			out[name] = g.serverPattern(below(path, k), v[k])
		}
		return out
	case hiddenText:
		return v.pattern
	case string:
		return g.serverStringPattern(path, v)
	case json.Number:
		return g.serverNumberPattern(path, v)
	}
	return v
}

// serverStringPattern is serverTextPattern without embedded credentials.
func (g *generalizer) serverStringPattern(path []string, s string) any {
	if g.meeting != nil && slices.Equal(path, []string{"chat", "text"}) {
		return g.clientText(path, s) // as its sender's step has it
	}
	if pattern := g.optionalIDPattern(path, s); pattern != nil {
		return pattern
	}
	pattern := g.serverTextPattern(path, s)
	if _, literal := pattern.(string); literal {
		return g.unlessEmbedded(s, pattern)
	}
	return pattern
}

// optionalIDPattern returns the pattern for an ID that may stem from before the recording, and nil for other strings.
// A replay may lack the optional fields that have such an ID.
func (g *generalizer) optionalIDPattern(path []string, id string) any {
	inOptionalField := g.quirks.IsOptional(last(path))
	k, ok := g.known.get(transcript.KeyOf(id))
	if !ok && inOptionalField && id != "" {
		k = variable{name: g.newVarName(last(path)), optional: true}
	}
	if !k.optional {
		return nil
	}
	k.optional = inOptionalField
	g.known.put(transcript.KeyOf(id), k)
	if !inOptionalField {
		return transcript.MatcherOf("$cap", k.name)
	}
	return transcript.MatcherOf("$maybe", transcript.MatcherOf("$cap", k.name))
}

// passingPattern returns a pattern that matches any value. It captures a value that a client may send back.
func (g *generalizer) passingPattern(path []string, v any) any {
	if g.quirks.IsOptional(last(path)) {
		return transcript.MatcherOf("$maybe", transcript.MatcherOf("$any", true))
	}
	if text, _ := v.(string); len(text) < minIDLen || !g.quirks.IsHandle(last(path)) {
		return transcript.MatcherOf("$any", true)
	}
	if k, ok := g.known.get(transcript.KeyOf(v)); ok {
		return transcript.MatcherOf("$cap", k.name) // no $ref: a server may renew the value at any time
	}
	return g.capture(path, v)
}

// isRandomKey reports whether an object key is a generated ID. Keys named by humans have few digits.
func isRandomKey(k string) bool {
	digits := 0
	for _, c := range k {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	return transcript.LooksRandom(k) && digits*5 >= len(k)
}

func (g *generalizer) serverNumberPattern(path []string, n json.Number) any {
	key := transcript.KeyOf(n)
	if k, ok := g.known.get(key); ok && g.quirks.Member(path...) == quirks.Given {
		return transcript.MatcherOf("$ref", k.name)
	}
	if isNumericSecret(last(path)) {
		return transcript.MatcherOf("$any", true)
	}
	if _, ok := g.said.get(key); ok {
		return n
	}
	if g.quirks.Member(path...) == quirks.Given {
		return g.capture(path, n)
	}
	if p := transcript.TimePattern(n, g.at); p != nil {
		return p
	}
	return n
}

// serverTextPattern converts a string that the server sent into a pattern.
func (g *generalizer) serverTextPattern(path []string, s string) any {
	if s == "" {
		return s
	}
	sort := g.quirks.Member(path...)
	if k, ok := g.known.get(transcript.KeyOf(s)); ok {
		switch {
		case !k.plain || sort != quirks.Plain:
			return transcript.MatcherOf("$ref", k.name)
		case k.secret:
			return transcript.MatcherOf("$any", true) // an ordinary word that is also a password
		}
	}
	if _, ok := g.said.get(transcript.KeyOf(s)); ok && sort != quirks.Secret {
		return g.insertPlaceholders(s)
	}
	switch sort {
	case quirks.Secret, quirks.Given:
		return g.capture(path, s)
	case quirks.Chosen:
		if text := g.replaceKnownName(s); text != s {
			return text
		}
	}
	if p := g.patternByFormat(s); p != nil {
		return p
	}
	if inside := g.nestedJSON(path, s, g.serverPattern); inside != nil {
		return inside
	}
	if text := g.insertPlaceholders(s); text != s {
		return text
	}
	if transcript.LooksRandom(s) {
		return g.capture(path, s)
	}
	return s
}

// patternByFormat returns a pattern for SDP, a timestamp, an address or an ICE candidate, and nil for other
// strings.
func (g *generalizer) patternByFormat(s string) any {
	if m, err := transcript.Meaning(s); err == nil {
		return g.sdpPattern(m)
	}
	if p := transcript.TimePattern(s, g.at); p != nil {
		return p
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return transcript.MatcherOf("$re", "[0-9a-fA-F.:]+")
	}
	if g.exampleFor(s) != "" {
		return transcript.MatcherOf("$re", `[0-9a-fA-F.:\[\]]+`)
	}
	if isCandidate(s) {
		return transcript.MatcherOf("$re", `(?s)(a=)?candidate:.*`)
	}
	return nil
}

func isCandidate(s string) bool { return strings.HasPrefix(strings.TrimPrefix(s, "a="), "candidate:") }

// nestedJSON converts a string that contains JSON. It returns nil if the string is not JSON or needs no change.
func (g *generalizer) nestedJSON(path []string, s string, make func([]string, any) any) any {
	if !strings.HasPrefix(s, "{") && !strings.HasPrefix(s, "[") {
		return nil
	}
	v, err := transcript.DecodeJSON([]byte(s))
	if err != nil {
		return nil
	}
	if made := make(path, v); !transcript.Equal(made, v) {
		return transcript.MatcherOf("$json", made)
	}
	return nil
}

// capture returns a $cap matcher for a value that the server generated.
func (g *generalizer) capture(path []string, v any) any {
	name := g.newVarName(last(path))
	g.known.put(transcript.KeyOf(v), variable{name: name, plain: !transcript.LooksRandom(transcript.Stringify(v))})
	made := transcript.MatcherOf("$cap", name)
	if own := g.client(g.who).members; g.quirks.Ranks() && len(own) > 0 && own[0] == transcript.Stringify(v) {
		g.addSortOrder(made, own[0])
	}
	return made
}

// addSortOrder requires a client's ID to sort relative to the other clients' IDs as it did in the transcript.
func (g *generalizer) addSortOrder(made map[string]any, own string) {
	for _, who := range slices.Sorted(maps.Keys(g.clients)) {
		others := g.clients[who].members
		if who == g.who || len(others) == 0 {
			continue
		}
		k, ok := g.known.get(transcript.KeyOf(others[0]))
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

// clientTemplate converts a value that a client sent into the template to send during replay.
func (g *generalizer) clientTemplate(path []string, v any) any {
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = g.clientTemplate(path, x)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, k := range slices.Sorted(maps.Keys(v)) {
			out[g.insertPlaceholders(k)] = g.clientTemplate(below(path, k), v[k])
		}
		return out
	case string:
		return g.clientValue(path, v)
	case json.Number:
		if k, ok := g.known.get(transcript.KeyOf(v)); ok && g.quirks.Member(path...) == quirks.Given {
			return transcript.MatcherOf("$ref", k.name)
		}
		if isNumericSecret(last(path)) {
			return g.secret(path, v.String()) // replayed as a string, which is better than a leak
		}
		g.said.put(transcript.KeyOf(v), struct{}{})
	}
	return v
}

func (g *generalizer) clientValue(path []string, s string) any {
	g.meeting.noteSecret(last(path), s) // its first occurrence may have been in the chat
	if m, err := transcript.Meaning(s); err == nil {
		if g.quirks.IsLog(path) {
			return "(SDP)"
		}
		return g.sdpWish(s, m)
	}
	if k, ok := g.known.get(transcript.KeyOf(s)); ok && (!k.plain || g.quirks.Member(path...) != quirks.Plain) {
		return transcript.MatcherOf("$ref", k.name)
	}
	if inside := g.nestedJSON(path, s, g.clientTemplate); inside != nil {
		return inside
	}
	return g.clientText(path, s)
}

// clientText is clientValue for positions that only allow a string.
func (g *generalizer) clientText(path []string, s string) string {
	sort := g.quirks.Member(path...)
	k, ok := g.known.get(transcript.KeyOf(s))
	isVariable := ok && (!k.plain || k.secret || sort != quirks.Plain)
	if isVariable {
		return "${" + k.name + "}"
	}
	switch {
	case s == "":
		return s
	case isCandidate(s): // do not record the client's addresses
		return transcript.DummyCandidate
	case sort == quirks.Secret:
		return g.declareSecret(path, s)
	case sort == quirks.Chosen && !g.isAccount(path, s):
		if text := g.replaceKnownName(s); text != s {
			return text
		}
		if text := g.insertPlaceholders(s); text != s && g.replaceInToken(s) != s { // derived from a known ID, as in "session-${camera}"
			return text
		}
		return g.declareFresh(path, s)
	case g.exampleFor(s) != "" && !strings.Contains(strings.ToLower(last(path)), "version"):
		return g.exampleFor(s)
	}
	g.said.put(transcript.KeyOf(s), struct{}{})
	return g.replaceEmbedded(s, g.insertPlaceholders)
}

// isAccount reports whether a client logs in, or has logged in, under a name. A server would refuse a generated one.
func (g *generalizer) isAccount(path []string, name string) bool {
	if g.quirks.IsAccount(last(path)) {
		g.accounts.put(transcript.KeyOf(name), struct{}{})
	}
	_, ok := g.accounts.get(transcript.KeyOf(name))
	return ok
}

// declareFresh declares a variable for a client-chosen value, which is regenerated in each run.
func (g *generalizer) declareFresh(path []string, s string) string {
	if g.meeting != nil && !transcript.LooksRandom(s) { // names need not be unique in a new room
		return g.declare("let", g.newVarName(last(path)), s)
	}
	return g.declare("fresh", g.newVarName(last(path)), s)
}

// declare adds a step that declares a variable for a value, and returns its placeholder.
func (g *generalizer) declare(do, name, s string) string {
	g.known.put(transcript.KeyOf(s), variable{name: name, plain: !transcript.LooksRandom(s)})
	g.before = append(g.before, transcript.Step{Do: do, As: name, Like: s})
	return "${" + name + "}"
}

// replaceKnownName replaces a known name that has a prefix or suffix, as in "Conference:team" or "Ann (screen)".
func (g *generalizer) replaceKnownName(s string) string {
	for i, c := range s {
		if c == ':' {
			if k, ok := g.known.get(transcript.KeyOf(s[i+1:])); ok {
				return s[:i+1] + "${" + k.name + "}"
			}
		}
		if c == ' ' {
			if k, ok := g.known.get(transcript.KeyOf(s[:i])); ok {
				return "${" + k.name + "}" + s[i:]
			}
		}
	}
	return s
}
