package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"dragoman/config"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

const docsDir = "../../docs"

func TestHelpShowsPlainSwitches(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"room", "create", "--help"}, {"help", "room", "create"}} {
		if text := want(t, exitOK, args...); strings.Contains(text, "true|false") {
			t.Errorf("%v:\n%s", args, text)
		}
	}
}

// writtenPages returns the pages that are not generated, by path.
func writtenPages(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for _, glob := range []string{"../../*.md", docsDir + "/*.md", docsDir + "/*/*.md", docsDir + "/*/*/*.md"} {
		paths, err := filepath.Glob(glob)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.HasPrefix(text, []byte("<!-- Generated")) {
				pages[path] = string(text)
			}
		}
	}
	if len(pages) < 20 {
		t.Fatalf("found only %d pages", len(pages))
	}
	return pages
}

func submatches(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// TestDocsYAML runs "config check" on each YAML example, with temporary files in place of its own.
func TestDocsYAML(t *testing.T) {
	dir := t.TempDir()
	spreedClient := fstest.MapFS{"static/app.js": {}, "html/main.html": {Data: []byte(`<%define "mainPage"%>page<%end%>`)}}
	if err := os.CopyFS(dir, spreedClient); err != nil {
		t.Fatal(err)
	}
	cert, key := pair(t)
	files := map[string]string{"cert.pem": cert, "key.pem": key, "dragoman": dir, "recordings": dir, "transcripts": dir, "www": dir}
	content := map[string]string{"users": "", "logo.svg": "<svg/>", "store.url": "postgres://dragoman@db.example.org/dragoman"}
	fileKey := regexp.MustCompile(`(_file|dir|logo|assets): ([\w./-]+)`)
	for path, text := range writtenPages(t) {
		for _, example := range submatches("(?s)```yaml\n(.*?)```", text) {
			example = fileKey.ReplaceAllStringFunc(example, func(s string) string {
				m := fileKey.FindStringSubmatch(s)
				name := filepath.Base(m[2])
				if files[name] == "" {
					data, ok := content[name]
					if !ok {
						data = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=" // valid as any secret or key
					}
					files[name] = filepath.Join(dir, name)
					if err := os.WriteFile(files[name], []byte(data), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				return m[1] + ": " + files[name]
			})
			file := filepath.Join(dir, "example.yaml")
			if err := os.WriteFile(file, []byte(example), 0o600); err != nil {
				t.Fatal(err)
			}
			var out bytes.Buffer
			args := []string{"config", "check", file, "--store-temporary"} // most examples are parts of a file
			if strings.Contains(example, "only in development mode") {
				args = append(args, "--dev")
			}
			if code := run(args, &out, &out); code != exitOK {
				t.Errorf("%s: config check fails:\n%s%s", path, example, &out)
			}
		}
	}
}

// TestDocsCommands checks that the commands and flags in shell examples and code spans exist.
func TestDocsCommands(t *testing.T) {
	root := newRoot()
	for path, text := range writtenPages(t) {
		lines := submatches("`dragoman ([^`]+)`", text)
		for _, script := range submatches("(?s)```(?:sh|console)\n(.*?)```", text) {
			lines = append(lines, submatches(`(?m)(?:^|\s)dragoman ([^/)|>\n][^)|>\n]*)`, strings.ReplaceAll(script, "\\\n", ""))...)
		}
		for _, line := range lines {
			c, args, err := root.Find(strings.Fields(line))
			if err != nil || c.HasSubCommands() && len(args) > 0 {
				t.Errorf("%s: there is no command %q: %v", path, line, err)
				continue
			}
			for _, arg := range args {
				flag, _, _ := strings.Cut(arg, "=")
				if name, isFlag := strings.CutPrefix(flag, "--"); isFlag && c.Flag(name) == nil {
					t.Errorf("%s: %q has no flag %s", path, c.CommandPath(), arg)
				}
			}
		}
	}
}

// TestDocsTranscript replays the example of the transcript format against a node without rooms.
func TestDocsTranscript(t *testing.T) {
	example := submatches("(?s)```json\n(.*?)```", read(t, docsDir, "reference/transcript-format.md"))[0]
	target := testnode.Start(t, testnode.Options{}).URL() + "/ahoy"
	contains(t, want(t, exitOK, "replay", write(t, "join.jsonl", example), "--target", target, "--timeout", testkit.Timeout.String()), "matches")

	page := read(t, docsDir, "reference/transcript-format.md")
	changed := write(t, "changed.jsonl", strings.Replace(example, `"OK"`, `"Joined"`, 1))
	accepted := write(t, "accepted.jsonl", submatches("`(\\{\"frame\".*)`", page)[0])
	contains(t, want(t, exitOK, "replay", changed, "--target", target, "--accept", accepted), "accepted: no client reads it", "$.reason")
}

// TestDocsKeys checks the configuration keys in code spans.
func TestDocsKeys(t *testing.T) {
	var keys []string
	known := map[string]bool{}
	for _, k := range config.Keys(sections()) {
		keys = append(keys, k.Path)
		section, _, _ := strings.Cut(k.Path, ".")
		known[section] = true
	}
	for path, text := range writtenPages(t) {
		for _, name := range submatches("`([a-z]+(?:\\[\\])?(?:\\.[a-z0-9_]+)+)[`:]", text) {
			section, _, _ := strings.Cut(name, ".")
			if known[section] && !slices.ContainsFunc(keys, func(k string) bool { return strings.HasPrefix(k+".", name+".") || k+"_file" == name }) {
				t.Errorf("%s: there is no configuration key %s", path, name)
			}
		}
	}
}
