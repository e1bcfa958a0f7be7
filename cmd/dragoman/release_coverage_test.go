//go:build long && !race

package main

import (
	"maps"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// checkCoverage checks that the steps include each route and each command with JSON output in the release's manual.
func checkCoverage(t *testing.T, all answers) {
	readReleased := func(file string) []byte {
		data, err := exec.Command("git", "show", path.Base(previousData)+":docs/reference/"+file).Output()
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	steps := slices.Collect(maps.Keys(all))
	require := func(pattern string) {
		if !slices.ContainsFunc(steps, regexp.MustCompile("^"+pattern).MatchString) {
			t.Errorf("no step matches %s", pattern)
		}
	}
	doc, err := openapi3.NewLoader().LoadFromData(readReleased("openapi.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for route, item := range doc.Paths.Map() {
		if route == "/api/v1/recorder/{id}/move" { // needs two nodes; e2e/cluster moves recordings
			continue
		}
		for method := range item.Operations() {
			require(method + " " + regexp.MustCompile(`\{\w+\}`).ReplaceAllString(route, `[^/ ]+`) + `($|[ ?])`)
		}
	}
	for section := range strings.SplitSeq(string(readReleased("cli.md")), "\n## ") {
		if command, _, _ := strings.Cut(section, "\n"); strings.Contains(section, "-o, --output") && command != "dragoman bench" {
			require(command + " .*-o json")
		}
	}
}
