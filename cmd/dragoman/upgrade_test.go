package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each of these folders has a README.
const (
	released          = "testdata/released/" // the data and responses of the first release
	previousInterface = "testdata/previous/" // the commands, keys and metrics of the previous release
)

func read(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func releasedRows(t *testing.T, name string) (rows [][]string) {
	t.Helper()
	for line := range strings.Lines(read(t, previousInterface, name)) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows
}

func parseJSON[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return v
}

// checkSuperset checks that a JSON value still contains everything that it used to. Objects and lists may have
// grown.
func checkSuperset(t *testing.T, path string, was, is any) {
	t.Helper()
	switch was := was.(type) {
	case map[string]any:
		object, _ := is.(map[string]any)
		for key, value := range was {
			if now, ok := object[key]; ok {
				checkSuperset(t, path+"."+key, value, now)
			} else {
				t.Errorf("%s.%s was removed", path, key)
			}
		}
	case []any:
		list, ok := is.([]any)
		if !ok || len(list) < len(was) {
			t.Errorf("%s was %v, is %v", path, was, is)
			return
		}
		for i := range was {
			checkSuperset(t, fmt.Sprintf("%s[%d]", path, i), was[i], list[i])
		}
	default:
		if was != "*" && was != is {
			t.Errorf("%s was %v, is %v", path, was, is)
		}
	}
}

func TestUpgradeKeepsCommands(t *testing.T) {
	root := newRoot()
	root.InitDefaultCompletionCmd()
	for _, row := range releasedRows(t, "commands.tsv") {
		c, rest, err := root.Find(strings.Fields(row[0]))
		if err != nil || len(rest) > 0 {
			t.Errorf("the command %s was removed", row[0])
			continue
		}
		for flag := range strings.FieldsSeq(strings.Replace(row[1], "KEYS", "--http-listen=string", 1)) {
			short, long, _ := strings.Cut(flag, "--")
			name, kind, _ := strings.Cut(long, "=")
			f := c.Flag(name)
			if f == nil || !slices.Contains([]string{kind, kind + "Array"}, f.Value.Type()) || short != "" && short != "-"+f.Shorthand+"," {
				t.Errorf("%s %s is %+v", row[0], flag, f)
			}
		}
	}
}

// TestUpgradeKeepsKeys checks that every released key keeps its meaning, as a file key, a flag and a variable.
func TestUpgradeKeepsKeys(t *testing.T) {
	want(t, exitOK, "config", "check", previousInterface+"sample.yaml", "--data-dir", t.TempDir()) // the changelog announces that a store is required
	was := parseJSON[map[string]any](t, read(t, previousInterface, "shown.json"))
	delete(was["config"].(map[string]any), "recording") // a copy of transcripts; the changelog announces its removal
	t.Setenv("DRAGOMAN_CONFIG", previousInterface+"every-key.json")
	origins := func(layer string, flags ...string) map[string]string {
		text := want(t, exitOK, append([]string{"config", "show", "-o", "json"}, flags...)...)
		checkSuperset(t, layer, was, parseJSON[any](t, text))
		return parseJSON[struct{ Origins map[string]string }](t, text).Origins
	}
	origins("file")
	options := releasedRows(t, "options.tsv")
	var flags []string
	for _, row := range options {
		key, variable, flag, value := row[0], row[1], row[2], row[3]
		t.Setenv(variable, value)
		if strings.HasSuffix(flag, "-file") && !strings.HasSuffix(key, "_file") {
			value = write(t, "secret", value)
		}
		flags = append(flags, flag+"="+value)
	}
	byVariable, byFlag := origins("variables"), origins("flags", flags...)
	for _, row := range options {
		if key := row[0]; byVariable[key] != row[1] || byFlag[key] != row[2] {
			t.Errorf("%s comes from %q and %q, not from %s and %s", key, byVariable[key], byFlag[key], row[1], row[2])
		}
	}
}
