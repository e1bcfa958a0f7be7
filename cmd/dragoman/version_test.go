package main

import (
	"os"
	"strings"
	"testing"
)

func TestVersionNamesARelease(t *testing.T) {
	for _, c := range [][3]string{
		{"", "(devel)", nextRelease + "-dev"},
		{"unknown", "", nextRelease + "-dev"},
		{"13e1ae8a-dirty", "(devel)", nextRelease + "-dev+13e1ae8a.dirty"},
		{"13e1ae8a", "v0.0.0-20260102030405-13e1ae8a0000+dirty", nextRelease + "-dev.20260102030405+13e1ae8a0000.dirty"},
		{"v1.2.3", "(devel)", "v1.2.3"},
		{"", "v1.2.3", "v1.2.3"},
	} {
		if got := releaseName(c[0], c[1]); got != c[2] {
			t.Errorf("releaseName(%q, %q) = %q, want %q", c[0], c[1], got, c[2])
		}
	}
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if text := string(changelog); err != nil || strings.Contains(text, "\n## Unreleased") && strings.Contains(text, "\n## "+nextRelease) {
		t.Errorf("%s is released: raise nextRelease (%v)", nextRelease, err)
	}
}
