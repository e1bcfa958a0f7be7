package main

import (
	"runtime/debug"

	"github.com/spf13/cobra"
)

// version may be set by the linker; otherwise the build information is used.
var version string

// unknownVersion is reported for a build without version information.
const unknownVersion = "unknown"

// buildVersion returns the version set by the linker or, failing that, the one that Go recorded from the
// repository or module.
func buildVersion() string {
	if version != "" && version != unknownVersion {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return unknownVersion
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
