//go:build long && !race

package main

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestDialectWithVendorModule compiles the dialect with the types of another module, and runs those of its tests
// that do not spell out member names.
func TestDialectWithVendorModule(t *testing.T) {
	source, err := generate("../../schema", vendorModule(t, vendorNames), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	original, err := filepath.Abs("../types.go")
	if err != nil {
		t.Fatal(err)
	}
	types, overlay := filepath.Join(t.TempDir(), "types.go"), filepath.Join(t.TempDir(), "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{original: types}})
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{types: source, overlay: replace} {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const tests = "TestModeratorChangesDetails|TestCapabilitiesOfOtherDialects|TestImageReachesOtherDialects|TestIDTokenInJoin"
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-run", tests, "dragoman/dialects/asn").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
