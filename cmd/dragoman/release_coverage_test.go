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

// checkCoverage checks that the steps include each route of the release, and each of its commands with JSON output.
func checkCoverage(t *testing.T, all answers) {
	openAPI, err := exec.Command("git", "show", path.Base(previousData)+":docs/reference/openapi.yaml").Output()
	if err != nil {
		t.Fatal(err)
	}
	steps := slices.Collect(maps.Keys(all))
	require := func(pattern string) {
		if !slices.ContainsFunc(steps, regexp.MustCompile("^"+pattern).MatchString) {
			t.Errorf("no step matches %s", pattern)
		}
	}
	doc, err := openapi3.NewLoader().LoadFromData(openAPI)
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
	for line := range strings.Lines(read(t, previousInterface, "commands.tsv")) {
		if command, flags, _ := strings.Cut(line, "\t"); strings.Contains(flags, "-o,--output") && command != "bench" {
			require("dragoman " + command + " .*-o json")
		}
	}
}
