//go:build long && !race

package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	testnode "dragoman/e2e/node"
)

var (
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) +[A-Z][a-z]`)
	helpFlag    = regexp.MustCompile(`(?m)^  (?:(-\w,)|   ) (--[\w-]+)(?: (\w+))?  `)
	documentKey = regexp.MustCompile("(?m)^- `([\\w.\\[\\]]+)` \\(.* `(DRAGOMAN_[\\w<>]+)` `(--[\\w<>-]+)`$")
	metricLine  = regexp.MustCompile(`(?m)^# TYPE dragoman_.*|^dragoman_\w+\{(dialect="\w+"|\w+=)`)
)

// recordPreviousInterface writes the files of previousInterface from the release's binary.
func recordPreviousInterface(t *testing.T) {
	n := &installation{T: t, binary: previousRelease}
	shown := n.do("dragoman config show -o json -c " + previousInterface + "every-key.json").text
	metrics := metricLine.FindAllString(scrape(t, startWithAllMetrics(t, func(t *testing.T, flags ...string) *testnode.Process {
		return testnode.Serve(t, exec.Command(previousRelease, append([]string{"serve"}, flags...)...))
	}).Admin), -1)
	for name, lines := range map[string][]string{
		"commands.tsv": n.listCommands(""),
		"options.tsv":  n.listOptions(),
		"shown.json":   {strings.Split(shown, ",\n  \"development\"")[0] + "\n}"}, // without the origins
		"sample.yaml":  {n.do("dragoman config init").text},
		"metrics.txt":  slices.Compact(metrics),
	} {
		n.check(os.WriteFile(previousInterface+name, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
	}
}

// listCommands returns the rows of commands.tsv for a command and those below it.
func (n *installation) listCommands(command string) (rows []string) {
	help := n.do("dragoman " + command + " --help").text
	_, help, _ = strings.Cut(help, "Usage:\n")
	var flags []string
	for _, f := range helpFlag.FindAllStringSubmatch(help, -1) {
		switch f[2] {
		case "--help":
		case "--help-config":
			flags = append(flags, "KEYS")
		default:
			flags = append(flags, f[1]+f[2]+"="+flagType(f[3]))
		}
	}
	if command != "" {
		rows = append(rows, command+"\t"+strings.Join(flags, " "))
	}
	below, _, _ := strings.Cut(help, "Flags:\n")
	for _, c := range helpCommand.FindAllStringSubmatch(below, -1) {
		if c[1] != "help" {
			rows = append(rows, n.listCommands(strings.TrimSpace(command+" "+c[1]))...)
		}
	}
	return rows
}

// flagType returns the type of a flag from the word that the help prints for its value.
func flagType(word string) string {
	if slices.Contains([]string{"duration", "int", "int64", "stringArray"}, word) {
		return word
	}
	return cmp.Or(map[string]string{"": "bool", "strings": "stringSlice", "float": "float64"}[word], "string")
}

// listOptions returns the rows of options.tsv. It fails if every-key.json lacks a key.
func (n *installation) listOptions() (rows []string) {
	file := parseJSON[map[string]any](n.T, read(n.T, previousInterface, "every-key.json"))
	dialects := map[string]any{}
	for _, d := range file["dialects"].([]any) {
		dialects[d.(map[string]any)["name"].(string)] = d
	}
	file["dialects"] = dialects
	for _, k := range documentKey.FindAllStringSubmatch(n.do("dragoman config docs").text, -1) {
		row := strings.NewReplacer("[]", ".ahoy", "<NAME>", "AHOY", "<name>", "ahoy").Replace(strings.Join(k[1:], "\t"))
		key, _, _ := strings.Cut(row, "\t")
		var value any = file
		for name := range strings.SplitSeq(key, ".") {
			section, _ := value.(map[string]any)
			value = section[name]
		}
		if value == nil {
			n.Fatalf("every-key.json lacks %s", key)
		}
		rows = append(rows, row+"\t"+formatOption(value))
	}
	return rows
}

// formatOption returns a JSON value as a flag's value.
func formatOption(value any) string {
	switch value := value.(type) {
	case []any:
		items := make([]string, len(value))
		for i, item := range value {
			items[i] = formatOption(item)
		}
		return strings.Join(items, ",")
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}
