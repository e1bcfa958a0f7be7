// Package quirks describes the protocols that are recorded and replayed: which fields are secrets, server-assigned
// IDs or client-chosen names, which values vary between runs, and which frames have no fixed order. It works on
// decoded JSON and does not depend on any server.
package quirks

import (
	"encoding/json"
	"slices"
	"strings"
)

// Sort classifies a field of a message.
type Sort int

// The classes of fields.
const (
	Plain   Sort = iota // compared literally
	Secret              // never written to a transcript
	Chosen              // a room, name or ID that the client chooses
	Given               // an ID that the server assigns, however short
	Passing             // a value that is irrelevant to the protocol, such as an address, version or audio level
)

// Dialect describes one protocol. The zero Dialect applies only the rules common to all protocols.
type Dialect struct {
	// members is indexed by key, or by parent key and key, as in "member.name".
	members map[string]Sort
	frame   func(m map[string]any, f *Frame)
	// quiet implements Quiet; may be nil.
	quiet func(m map[string]any) (id string, silent, ok bool)
	self  func(m map[string]any) string
	noise []any
	once  []any
	heaps []string
	ranks bool // client behaviour depends on the sort order of IDs
	reply *Reply

	roster      func(m map[string]any) (own, announced []string)
	logPrefix   string // see IsLog
	omitsBinary bool
	pageHasHost bool

	optional string // see IsOptional

	meeting   meetingRules
	inMeeting bool // see ForMeeting

	hasChat   func(path []string, parent map[string]any) bool // implements HasChat; may be nil
	wrapsChat bool
	payload   string // the key for IsPayload

	effects
	account, handle string // the keys for IsAccount and IsHandle
}

// Frame classifies a message independently of its content.
type Frame struct {
	// Kind is the message type. A frame that does not match exactly is compared with steps of the same kind.
	Kind string
	// Name is the name used in reports.
	Name string
	// Line identifies the sequence that the frame belongs to. Frames of one line are ordered; frames of different
	// lines may interleave.
	Line string
	// State names the entity whose complete state the frame carries, so the next such frame supersedes a missing
	// one. If State is empty, the frame is required.
	State string
}

// Reply is a response that every client sends automatically.
type Reply struct {
	To  any    // pattern of the server's request
	Key string // field that correlates request and response
	Msg any    // the response to send
}

// Of returns the description of the named dialect.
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
	case Lobby:
		return lobby()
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

// PageHasHost reports whether the server writes its own address into its web page, where clients read it.
func (d *Dialect) PageHasHost() bool { return d.pageHasHost }

// IsLog reports whether a field is part of a client's log entry. An SDP in it is a quotation, and negotiates nothing.
func (d *Dialect) IsLog(path []string) bool {
	return d.logPrefix != "" && slices.ContainsFunc(path, func(key string) bool { return strings.HasPrefix(key, d.logPrefix) })
}

// Member returns the class of a field. The path lists the keys that lead to the field, outermost first.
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

// IsOptional reports whether a field may be absent in a replay: one of class Passing because of timing, and one of class
// Given because it refers to the time before the recording.
func (d *Dialect) IsOptional(key string) bool { return listed(d.optional, key) }

// IsSecret reports whether the value of a key is a secret in any protocol.
func IsSecret(key string) bool {
	k := normalizeKey(key)
	switch k {
	case "pin", "sid", "nonce", "jwt", "ticket", "pass", "passwd", "pwd", "passphrase", "auth", "cookie",
		"resumption", "attendancekey", "useridcombo", "otp", "signature", "t":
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

// normalizeKey returns a key in lower case and without separators.
func normalizeKey(key string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("-_. ", r) {
			return -1
		}
		return r
	}, strings.ToLower(key))
}

// Frame classifies a message.
func (d *Dialect) Frame(v any) (f Frame) {
	m, ok := v.(map[string]any)
	if !ok {
		return f
	}
	if common, ok := d.viewFrame(m); ok {
		return common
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

// keys returns the sorted keys of an object, without matcher keys.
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

// Quiet reports whether a message announces that a participant's audio went silent or resumed. This means that the
// client muted or unmuted without signalling it.
func (d *Dialect) Quiet(v any) (id string, silent, ok bool) {
	m, isObject := v.(map[string]any)
	if d.quiet == nil || !isObject {
		return "", false, false
	}
	return d.quiet(m)
}

// Self returns the ID that a message assigns to its recipient, or "".
func (d *Dialect) Self(v any) string {
	m, ok := v.(map[string]any)
	if d.self == nil || !ok {
		return ""
	}
	return d.self(m)
}

// Noise returns patterns of frames that may or may not arrive, depending on the network and on audio activity.
func (d *Dialect) Noise() []any { return d.noise }

// Once returns patterns of frames that must arrive at least once, at any time.
func (d *Dialect) Once() []any { return d.once }

// Ground returns the patterns of Noise and Once together.
func (d *Dialect) Ground() []any { return slices.Concat(d.noise, d.once) }

// Heap reports whether the value of a key is an unordered list.
func (d *Dialect) Heap(key string) bool { return slices.Contains(d.heaps, key) }

// Ranks reports whether client behaviour depends on the sort order of IDs.
func (d *Dialect) Ranks() bool { return d.ranks }

// Reply returns the dialect's automatic client response, or nil if it has none.
func (d *Dialect) Reply() *Reply { return d.reply }

// Answers reports whether a client's message is an automatic response.
func (d *Dialect) Answers(m map[string]any) bool {
	return d.reply != nil && m["result"] != nil && m["cmd"] == nil
}

// Refuses reports whether a message is an error response.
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
		if !slices.Contains([]any{nil, false, ""}, m[k]) {
			return true
		}
	}
	for _, k := range []string{"payload", "Data", "data"} {
		if Refuses(m[k]) {
			return true
		}
	}
	return m["result"] == "error" || listed("error join_blocked", at(m, "message")) || m["Type"] == "Error" || livekitRefuses(m)
}

// at returns the string or number at a path in a message, or "".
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

// indexByKey builds Dialect.members from space-separated lists of keys.
func indexByKey(lists map[Sort]string) map[string]Sort {
	all := map[string]Sort{}
	for s, list := range lists {
		for k := range strings.FieldsSeq(list) {
			all[k] = s
		}
	}
	return all
}

// object builds a pattern from key-value pairs. It allows additional fields.
func object(members ...any) map[string]any {
	o := map[string]any{"$rest": true}
	for i := 0; i < len(members); i += 2 {
		o[members[i].(string)] = members[i+1]
	}
	return o
}
