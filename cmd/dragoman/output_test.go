package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/cmd/bench"
	"dragoman/dialects/admin"
	testnode "dragoman/e2e/node"
)

// isUnsafe reports whether a character can control a terminal, or reorder its text.
func isUnsafe(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// hostileText returns all unsafe characters but NUL, which no argument can hold, mixed with JSON's own syntax.
func hostileText(seed uint64) string {
	parts := []string{`\`, `\\`, `"`, `\x92`, `\u00`, "\x1b[2J", "\u009b31m", "Zoë", "👩‍🚀", "\ufffd"}
	for r := rune(1); r <= 0xffff; r++ {
		if isUnsafe(r) {
			parts = append(parts, string(r))
		}
	}
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return "a" + strings.Join(parts, "") + "z"
}

// fillStrings sets each string in a value to a text, and gives each list one item.
func fillStrings(v reflect.Value, text string, depth int) {
	if !v.CanSet() && v.Kind() != reflect.Struct || depth == 0 {
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillStrings(v.Elem(), text, depth-1)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillStrings(v.Index(0), text, depth-1)
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillStrings(field, text, depth-1)
		}
	default:
	}
}

// holdsText reports whether a string in a decoded JSON value contains a text.
func holdsText(value any, text string) bool {
	switch v := value.(type) {
	case string:
		return strings.Contains(v, text)
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return holdsText(item, text) })
	case map[string]any:
		for _, item := range v {
			if holdsText(item, text) {
				return true
			}
		}
	}
	return false
}

// jsonCase is one call of a command with -o json.
type jsonCase struct {
	command  string
	args     []string
	response any  // the type that the node sends, or nil for a command without a node
	noText   bool // the output has only numbers, tokens and fixed words
}

func listJSONCases(t *testing.T, text string) []jsonCase {
	room := []string{"demo"}
	store := []string{"-c", write(t, "store.yaml", fmt.Sprintf("data_dir: %s\nstore: {key: %s}\n", t.TempDir(), strings.Repeat("k", 32)))}
	script := write(t, text+".jsonl", `{"transcript":1,"dialect":"ahoy","title":"t","needs":[]}`)
	return []jsonCase{
		{command: "breakout list", args: room, response: admin.Breakouts{}},
		{command: "breakout open", args: []string{"demo", "--count=2"}, response: admin.Breakouts{}},
		{command: "clients", response: admin.ClientReport{}},
		{command: "history", response: admin.HistoryPage{}},
		{command: "history", args: room, response: history.Meeting{}},
		{command: "live add", args: []string{"demo", "--watch"}, response: admin.LiveStream{}},
		{command: "live list", response: admin.LiveStreams{}},
		{command: "live show", args: room, response: admin.LiveStream{}},
		{command: "live start", args: []string{"demo", "--watch"}, response: admin.LiveStream{}},
		{command: "node failures", response: struct{ Failures []admin.FailedConnection }{}},
		{command: "node list", response: struct{ Nodes []admin.Node }{}},
		{command: "node reload", response: admin.Reloaded{}},
		{command: "recorder list", response: admin.MediaRecordings{Enabled: true}},
		{command: "recorder show", args: room, response: admin.MediaRecording{}},
		{command: "room access", args: room, response: admin.Grants{}},
		{command: "room bans", args: room, response: admin.Bans{}},
		{command: "room card", args: room, response: admin.Card{}},
		{command: "room create", args: room, response: admin.Room{}},
		{command: "room set", args: []string{"demo", "--title=Board"}, response: admin.Room{}},
		{command: "room dial-in", args: room, response: admin.DialIn{}},
		{command: "room list", response: struct{ Rooms []admin.Room }{}},
		{command: "room peerings", response: struct{ Peerings []admin.Peering }{}},
		{command: "room removed", response: struct{ Rooms []persist.RoomData }{}},
		{command: "room show", args: room, response: admin.Room{}},
		{command: "stream-key create", args: room, response: admin.StreamKey{}},
		{command: "stream-key list", response: admin.StreamKeys{}},
		{command: "unsupported", response: admin.UnsupportedReport{}},
		{command: "user list", response: admin.Users{}},
		{command: "user restore", args: room, response: admin.Restored{}},
		{command: "user revoke", args: room, response: admin.Revoked{}},
		{command: "user show", args: room, response: admin.UserDetails{}},
		{command: "user transfer", args: []string{"a", "b"}, response: admin.UserTransferred{}},

		{command: "config show", args: []string{"--data-dir", text}},
		{command: "doctor", args: append([]string{"--data-dir", filepath.Join(os.DevNull, text)}, testnode.FreePortFlags()...)},
		{command: "replay", args: []string{script, "--target=ws://" + startNode(t).Dialects["ahoy"]}},
		{command: "token admin", args: []string{"--name", text}},
		{command: "token asn", args: append([]string{"--user", text}, store...), noText: true},
		{command: "token livekit", args: []string{"--room=demo", "--identity=ann", "--display-name", text}, noText: true},
		{command: "store check", args: store, noText: true},
		{command: "store queue show", args: store, noText: true},
		{command: "store queue hold", args: store, noText: true},
		{command: "store queue release", args: store, noText: true},
		{command: "store queue discard", args: store, noText: true},
		{command: "version", noText: true},
	}
}

func mustMarshal(t *testing.T, value any) []byte {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func fillCopy(value any, text string) any {
	filled := reflect.New(reflect.TypeOf(value)).Elem()
	filled.Set(reflect.ValueOf(value))
	fillStrings(filled, text, 8)
	return filled.Interface()
}

func (c jsonCase) run(t *testing.T, text string) (stdout, stderr string) {
	args := slices.Concat(strings.Fields(c.command), c.args, []string{"-o", "json"})
	if c.response != nil {
		body := mustMarshal(t, fillCopy(c.response, text))
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(body) }))
		defer node.Close()
		args = append(args, "--url="+node.URL)
	}
	_, stdout, stderr = dragoman(args...)
	return stdout, stderr
}

func (c jsonCase) check(t *testing.T, text, stdout, stderr string) {
	t.Helper()
	var value any
	if err := json.Unmarshal([]byte(stdout), &value); err != nil || !utf8.ValidString(stdout) {
		t.Errorf("%s: invalid JSON: %v\n%.300q\n%.300q", c.command, err, stdout, stderr)
	} else if !c.noText && !holdsText(value, text) {
		t.Errorf("%s: the text is missing or changed: %.600q", c.command, stdout)
	}
	if strings.ContainsFunc(stdout+stderr, func(r rune) bool { return isUnsafe(r) && r != '\n' && r != '\t' }) {
		t.Errorf("%s: the output can control a terminal: %.300q\n%.300q", c.command, stdout, stderr)
	}
}

func TestJSONOutputOfEveryCommand(t *testing.T) {
	const seed = 1
	text, covered := hostileText(seed), map[string]bool{}
	for _, c := range listJSONCases(t, text) {
		stdout, stderr := c.run(t, text)
		c.check(t, text, stdout, stderr)
		covered["dragoman "+c.command] = true
	}

	var report strings.Builder // bench needs real time and media, so only its report is written
	root := newRoot()
	root.SetOut(escapingWriter{&report})
	if err := writeOutput(root, "json", fillCopy(bench.Report{}, text), nil); err != nil {
		t.Fatal(err)
	}
	jsonCase{command: "bench"}.check(t, text, report.String(), "")
	covered["dragoman bench"] = true

	walk(root, func(c *cobra.Command) {
		if c.Flag("output") != nil && !covered[c.CommandPath()] {
			t.Errorf("%q has the flag -o: add it to listJSONCases", c.CommandPath())
		}
	})
}
