package main

import (
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// version may be set by the linker; otherwise the build information is used.
var version string

// unknownVersion stands for missing version information.
const unknownVersion = "unknown"

// nextRelease is the release that untagged builds lead to.
const nextRelease = "0.12.0"

// commitName matches the output of "git describe --always" in a repository without tags.
var commitName = regexp.MustCompile(`^[0-9a-f]{7,40}(-dirty)?$`)

// buildVersion returns the version of this program.
func buildVersion() string {
	var recorded string
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return releaseName(version, recorded)
}

// releaseName returns the version set by the linker or, failing that, the one that Go recorded. A build without a
// tag is a pre-release of nextRelease. The commit time makes package managers sort such builds.
func releaseName(linked, recorded string) string {
	const dev = nextRelease + "-dev"
	commit, untagged := strings.CutPrefix(recorded, "v0.0.0-")
	switch {
	case linked != "" && linked != unknownVersion && !commitName.MatchString(linked):
		return linked
	case untagged:
		return dev + "." + strings.Replace(strings.Replace(commit, "+", ".", 1), "-", "+", 1)
	case recorded != "" && recorded != "(devel)":
		return recorded
	case commitName.MatchString(linked):
		return dev + "+" + strings.Replace(linked, "-", ".", 1)
	}
	return dev
}

func versionCommand() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			v := versions{Version: buildVersion(), Go: unknownVersion}
			if info, ok := debug.ReadBuildInfo(); ok {
				v.Go = info.GoVersion
				for _, s := range info.Settings {
					if s.Key == "vcs.revision" {
						v.Revision = s.Value
					}
				}
			}
			return writeOutput(c, output, v, func(t *table) {
				t.row("dragoman", v.Version)
				t.row("go", v.Go)
				if v.Revision != "" {
					t.row("revision", v.Revision)
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

type versions struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Revision string `json:"revision,omitempty"`
}
