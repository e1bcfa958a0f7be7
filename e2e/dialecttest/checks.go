package dialecttest

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
)

// frameCheck is a dialects.Tap that checks every frame to a client, except with -short.
type frameCheck struct {
	t     testing.TB
	check func([]byte) error
}

// Frame implements dialects.Tap.
func (f frameCheck) Frame(_ dialects.ConnID, dir dialects.Direction, data []byte) {
	if dir != dialects.Out || testing.Short() {
		return
	}
	if err := f.check(data); err != nil {
		f.t.Errorf("the dialect sent a malformed frame: %v\n%.2000q", err, data)
	}
}

// Schema returns an Options.Check for the JSON schema (draft 2020-12) in a file, which it reads once. An unknown
// keyword or a reference to another document is an error.
func Schema(file string) func(frame []byte) error {
	load := sync.OnceValues(func() (*jsonschema.Schema, error) { return compileSchema(file) })
	return func(frame []byte) error {
		schema, err := load()
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		v, err := jsonschema.UnmarshalJSON(bytes.NewReader(frame))
		if err != nil {
			return err
		}
		return schema.Validate(v)
	}
}

func compileSchema(file string) (*jsonschema.Schema, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	// JSON Schema ignores a misspelled keyword. This metaschema refuses it, at any depth.
	strict := map[string]any{"$dynamicAnchor": "meta", "$ref": jsonschema.Draft2020.String(), "unevaluatedProperties": false}
	c := jsonschema.NewCompiler()
	c.UseLoader(jsonschema.SchemeURLLoader{}) // loads nothing; the standard metaschemas are embedded
	if err := errors.Join(c.AddResource("urn:dragoman:strict", strict), c.AddResource(file, doc)); err != nil {
		return nil, err
	}
	meta, err := c.Compile("urn:dragoman:strict")
	if err != nil {
		return nil, err
	}
	if err := meta.Validate(doc); err != nil {
		return nil, err
	}
	return c.Compile(file)
}

// Spoken is transcript.Types, summed over several folders.
func Spoken(t testing.TB, key func(transcript.Spoken) string, dirs ...string) (sent, heard map[string]int) {
	t.Helper()
	sent, heard = map[string]int{}, map[string]int{}
	for _, dir := range dirs {
		s, h, err := transcript.Types(dir, key)
		if err != nil {
			t.Fatal(err)
		}
		for k, n := range s {
			sent[k] += n
		}
		for k, n := range h {
			heard[k] += n
		}
	}
	return sent, heard
}

// Rendered returns the names of the event types that have a row in a table, sorted.
func Rendered[S any](table dialects.Renderers[S]) (names []string) {
	for event := range table {
		names = append(names, event.Name())
	}
	slices.Sort(names)
	return names
}

// EveryEvent fails unless each event of the room model is rendered, has a notice, or is in ignored
// with a reason. Notices count only if the package in the working directory uses a notice.Feed.
func EveryEvent(t testing.TB, rendered []string, ignored map[string]string) {
	t.Helper()
	var noticed []string
	if usesFeed(t) {
		// A dialect may still list an event as ignored when it gets a notice.
		noticed = slices.DeleteFunc(noticedEvents(t), func(name string) bool { return ignored[name] != "" })
	}
	for _, gap := range eventGaps(eventNames(t), slices.Concat(rendered, noticed), ignored) {
		t.Error(gap)
	}
}

// usesFeed reports whether the package in the working directory has a notice.Feed, and calls its Attach and Observe.
func usesFeed(t testing.TB) bool {
	t.Helper()
	var feeds []*ast.Ident
	called := map[string]bool{} // by field and method
	for _, file := range parsePackage(t, ".") {
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.Field:
				if strings.TrimPrefix(types.ExprString(n.Type), "*") == "notice.Feed" {
					feeds = append(feeds, n.Names...)
				}
			case *ast.SelectorExpr:
				if field, ok := n.X.(*ast.SelectorExpr); ok {
					called[field.Sel.Name+"."+n.Sel.Name] = true
				}
			}
		}
	}
	return slices.ContainsFunc(feeds, func(f *ast.Ident) bool { return called[f.Name+".Attach"] && called[f.Name+".Observe"] })
}

// noticedEvents returns the events that package notice handles for all dialects: those that a Feed or the session tracks, and the
// cases of ForEvent.
func noticedEvents(t testing.TB) []string {
	t.Helper()
	source, err := os.ReadFile(findInModule(t, "dialects/notice/texts.go"))
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"Recording", "Caption", "MuteAsked", "PollChanged", "PollStatus", "TimerChanged"}
	for _, match := range regexp.MustCompile(`case bridge\.(\w+):`).FindAllSubmatch(source, -1) {
		names = append(names, string(match[1]))
	}
	return names
}

func eventGaps(all, rendered []string, ignored map[string]string) (gaps []string) {
	for _, name := range all {
		switch has, why := slices.Contains(rendered, name), ignored[name]; {
		case has && why != "":
			gaps = append(gaps, name+" is both rendered and listed as ignored")
		case !has && why == "":
			gaps = append(gaps, name+" is not rendered: add a renderer or a notice.Feed, or list it as ignored with the reason")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ignored)) { // the compiler checks the rendered ones
		if !slices.Contains(all, name) {
			gaps = append(gaps, name+" is not an event of the room model")
		}
	}
	return gaps
}

// eventNames returns the types that implement bridge.Event, except those that never reach a dialect.
func eventNames(t testing.TB) (names []string) {
	t.Helper()
	internal := []string{"Ballot", "ChatConfirmed", "ChatRevealed", "CompanionTraffic", "DevicesChanged", "MoveOrdered", "PeerCodec", "PeerUndecodable", "ReplicatedSettings"}
	internal = append(internal, "PeerDTMF", "PeerHold", "PeerPlayed", "PeerRefused") // only telephone calls have them
	for _, file := range parsePackage(t, findInModule(t, "bridge")) {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "key" {
				if id, ok := f.Recv.List[0].Type.(*ast.Ident); ok && !slices.Contains(internal, id.Name) {
					names = append(names, id.Name)
				}
			}
		}
	}
	return names
}

// parsePackage parses the Go files of a folder, without its tests.
func parsePackage(t testing.TB, dir string) (files []*ast.File) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("cannot find Go files in %s: %v", dir, err)
	}
	for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// findInModule resolves a path that is relative to the module's root.
func findInModule(t testing.TB, path string) string {
	t.Helper()
	const maxDepth = 8
	for depth := range maxDepth {
		root := strings.Repeat("../", depth)
		if _, err := os.Stat(root + "go.mod"); err == nil {
			return root + path
		}
	}
	t.Fatal("cannot find go.mod above the working directory")
	return ""
}
