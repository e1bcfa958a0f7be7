// Package habits says what the protocols are like that are recorded and played
// again: which members of a message are secrets, which are ids, which names a client
// makes up, what differs from one moment to the next, and which frames wait for the
// network instead of for each other. It looks at decoded JSON and knows no server.
package habits

import (
	"encoding/json"
	"slices"
	"strings"
)

// Sort says what a member of a message holds.
type Sort int

// The sorts of members.
const (
	Plain   Sort = iota // what it says is what counts
	Secret              // it is never written down
	Chosen              // a room, a name or an id that a client makes up
	Given               // an id that the server makes up, however short it is
	Passing             // an address, a version, a loudness: it says nothing of the protocol
)

// Dialect is what is known of one protocol. The zero Dialect knows what holds
// for all of them.
type Dialect struct {
	// members are by key, or by the key above and the key: "member.name".
	members map[string]Sort
	frame   func(m map[string]any, f *Frame)
	// quiet tells of a frame that says that somebody has fallen silent, or not any more.
	quiet func(m map[string]any) (id string, silent, ok bool)
	self  func(m map[string]any) string
	noise []any
	once  []any
	heaps []string
	ranks bool // what clients do depends on whose id sorts above whose
	reply *Reply

	omitsBinary bool
}

// Frame is what a message is, apart from what it says.
type Frame struct {
	// Kind is the type of the message. A frame that differs is compared with those
	// of its kind.
	Kind string
	// Name is what people call it.
	Name string
	// Line names what it belongs to. Frames of one line have an order; those of
	// several lines come as they are ready.
	Line string
	// State names of whom it tells all there is to tell: the next such frame makes up for one
	// that did not come. Empty: it is a message, and has to come.
	State string
}

// Reply is what every client answers to what it is asked, without a person who
// wants it.
type Reply struct {
	To  any    // the pattern of what the server asks
	Key string // the member by which question and answer find each other
	Msg any    // what is sent
}

// Of returns the habits of a dialect.
func Of(name string) *Dialect {
	switch name {
	case "ahoy":
		return ahoy()
	case "asn":
		return asn()
	case "k3k":
		return k3k()
	case "livekit":
		return livekit()
	case "nkmedia":
		return nkmedia()
	case "spreed":
		return spreed()
	}
	return &Dialect{}
}

// Names lists the dialects whose secrets are known.
func Names() []string { return []string{"ahoy", "asn", "k3k", "livekit", "nkmedia", "spreed"} }

// OmitsBinary reports whether binary data that cannot be decoded is left out of recordings,
// because it is likely to contain credentials.
func (d *Dialect) OmitsBinary() bool { return d.omitsBinary }

// Member returns the sort of a member. The path is its key and the keys above it, the
// outermost first.
func (d *Dialect) Member(path ...string) Sort {
	if len(path) == 0 {
		return Plain
	}
	key := path[len(path)-1]
	if len(path) > 1 {
		if s, ok := d.members[path[len(path)-2]+"."+key]; ok {
			return s
		}
	}
	if s, ok := d.members[key]; ok {
		return s
	}
	switch {
	case IsSecret(key):
		return Secret
	case slices.Contains([]string{"ip", "version", "useragent"}, strings.ToLower(key)):
		return Passing
	}
	return Plain
}

// IsSecret reports whether what stands under a key, in whatever protocol, is not to be
// written down.
func IsSecret(key string) bool {
	k := letters(key)
	switch k {
	case "pin", "sid", "nonce", "jwt", "ticket", "pass", "passwd", "pwd", "passphrase", "auth", "cookie",
		"resumption", "useridcombo", "otp", "signature", "t":
		return true
	}
	for _, part := range []string{
		"password", "secret", "token", "credential", "authorization", "authdata", "apikey", "accesskey", "privatekey", "sessionid",
	} {
		if strings.Contains(k, part) {
			return true
		}
	}
	return strings.HasSuffix(k, "pass") || strings.HasSuffix(k, "pwd")
}

// letters returns the letters and digits of a key, in lower case.
func letters(key string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || r == '.' || r == ' ' {
			return -1
		}
		return r
	}, strings.ToLower(key))
}

// Frame returns what a message is.
func (d *Dialect) Frame(v any) (f Frame) {
	m, ok := v.(map[string]any)
	if !ok {
		return f
	}
	if d.frame != nil {
		d.frame(m, &f)
		return f
	}
	for _, k := range []string{"type", "Type", "messageType", "method", "event", "action", "cmd", "op", "do"} {
		if s, ok := m[k].(string); ok {
			f.Kind, f.Name = s, s
			return f
		}
	}
	f.Kind = strings.Join(keys(m), " ")
	f.Name = f.Kind
	return f
}

// keys returns the names of the members, in order.
func keys(m map[string]any) []string {
	all := make([]string, 0, len(m))
	for k := range m {
		if !strings.HasPrefix(k, "$") {
			all = append(all, k)
		}
	}
	slices.Sort(all)
	return all
}

// Quiet reports whether a message says that somebody has fallen silent, or makes
// himself heard again: then the client has done so without a word.
func (d *Dialect) Quiet(v any) (id string, silent, ok bool) {
	m, isObject := v.(map[string]any)
	if d.quiet == nil || !isObject {
		return "", false, false
	}
	return d.quiet(m)
}

// Self returns the id that a message tells its reader to have, "" if it tells none.
func (d *Dialect) Self(v any) string {
	m, ok := v.(map[string]any)
	if d.self == nil || !ok {
		return ""
	}
	return d.self(m)
}

// Noise returns patterns of frames that come, or do not, as the network and the
// microphones please.
func (d *Dialect) Noise() []any { return d.noise }

// Once returns patterns of frames that have to come, at some time; how often is up to the
// network.
func (d *Dialect) Once() []any { return d.once }

// Ground returns the patterns of all frames that come by themselves.
func (d *Dialect) Ground() []any { return slices.Concat(d.noise, d.once) }

// Heap reports whether what stands under a key is a list without an order.
func (d *Dialect) Heap(key string) bool { return slices.Contains(d.heaps, key) }

// Ranks reports whether it matters whose id sorts above whose.
func (d *Dialect) Ranks() bool { return d.ranks }

// Reply returns what clients answer by themselves, nil if there is no such thing.
func (d *Dialect) Reply() *Reply { return d.reply }

// Answers reports whether a client says something only because it was asked.
func (d *Dialect) Answers(m map[string]any) bool {
	return d.reply != nil && m["result"] != nil && m["cmd"] == nil
}

// Refuses reports whether a message says that something was not done.
func Refuses(v any) bool {
	m, ok := v.(map[string]any)
	if !ok {
		return false
	}
	for _, k := range []string{"status", "code", "Code", "iErrorDetail"} {
		if n, ok := m[k].(json.Number); ok {
			if i, err := n.Int64(); err == nil && i >= 400 {
				return true
			}
		}
	}
	for _, k := range []string{"error", "Error", "reject"} {
		if m[k] != nil {
			return true
		}
	}
	for _, k := range []string{"payload", "Data", "data"} {
		if Refuses(m[k]) {
			return true
		}
	}
	return m["result"] == "error" || m["message"] == "error" || m["Type"] == "Error"
}

// at returns the text that stands at a place in a message, "" if there is none.
func at(m map[string]any, path ...string) string {
	for i, k := range path {
		switch v := m[k].(type) {
		case map[string]any:
			m = v
		case string:
			if i == len(path)-1 {
				return v
			}
			return ""
		case json.Number:
			return v.String()
		default:
			return ""
		}
	}
	return ""
}

// sorted makes a table of members.
func sorted(lists map[Sort]string) map[string]Sort {
	all := map[string]Sort{}
	for s, list := range lists {
		for _, k := range strings.Fields(list) {
			all[k] = s
		}
	}
	return all
}

// object is a pattern of which the rest does not matter.
func object(members ...any) map[string]any {
	o := map[string]any{"$rest": true}
	for i := 0; i < len(members); i += 2 {
		o[members[i].(string)] = members[i+1] //nolint:forcetypeassert // they are written here
	}
	return o
}
