package config

import (
	"os"
	"reflect"
	"strings"

	"github.com/spf13/pflag"
	yaml "go.yaml.in/yaml/v3"
)

// The section transcripts has a second released name.
const aliasedSection, sectionAlias = "transcripts", "recording"

// aliasOf returns the second name of a key, or the key itself if it has none.
func aliasOf(path string) string {
	if key, ok := strings.CutPrefix(path, aliasedSection+"."); ok {
		return join(sectionAlias, key)
	}
	return path
}

// variableOf returns the variable that sets a key: its own or, if only that is set, its alias's.
func variableOf(path string) string {
	if alias := EnvName(aliasOf(path)); os.Getenv(EnvName(path)) == "" && os.Getenv(alias) != "" {
		return alias
	}
	return EnvName(path)
}

// givenFlag returns the flag that sets a key or its alias, or nil.
func (in *layers) givenFlag(path string) *pflag.Flag {
	for _, name := range []string{FlagName(path), FlagName(aliasOf(path))} {
		if in.flags != nil && in.flags.Changed(name) {
			return in.flags.Lookup(name)
		}
	}
	return nil
}

// repeatsAliasedSection reports whether a file has the same section under both names, as WriteJSON prints it.
func repeatsAliasedSection(file, alias *yaml.Node) bool {
	for i := 0; i+1 < len(file.Content); i += 2 {
		if file.Content[i].Value == aliasedSection {
			var first, second any
			return file.Content[i+1].Decode(&first) == nil && alias.Decode(&second) == nil && reflect.DeepEqual(first, second)
		}
	}
	return false
}
