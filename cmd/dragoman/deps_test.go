package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestBinaryHasNoTestCode covers the project's packages and everything that they import directly.
func TestBinaryHasNoTestCode(t *testing.T) {
	forbidImports(t, "dragoman/cmd/dragoman", `^testing(/|$)|(test|testkit)(/|$)`)
}

// TestServerIsIndependentOfE2E prevents a cycle between the folders: e2e starts nodes with cmd/serve.
func TestServerIsIndependentOfE2E(t *testing.T) {
	forbidImports(t, "dragoman/cmd/serve", `^dragoman/e2e(/|$)`)
}

// forbidImports follows the imports of root through the project's packages, and reports the shortest chain to each
// import path that matches pattern.
func forbidImports(t *testing.T, root, pattern string) {
	t.Helper()
	packages, forbidden := testkit.Imports(t, "."), regexp.MustCompile(pattern)
	chains := map[string][]string{root: {root}}
	for queue := []string{root}; len(queue) > 0; queue = queue[1:] {
		imports, found := packages[queue[0]]
		if !found && strings.HasPrefix(queue[0], "dragoman/") {
			t.Errorf("cannot read the imports of %s", queue[0])
		}
		for _, path := range imports {
			if chains[path] != nil {
				continue
			}
			chains[path] = append(slices.Clone(chains[queue[0]]), path)
			if forbidden.MatchString(path) {
				t.Errorf("forbidden import: %s", strings.Join(chains[path], " → "))
			} else {
				queue = append(queue, path)
			}
		}
	}
}
