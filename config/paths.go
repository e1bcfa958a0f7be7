package config

import (
	"os"
	"path/filepath"
	"strings"
)

// resolvePaths replaces the relative paths in a section or list of the file, whose directory is dir. For work,
// see Options.Dir.
func resolvePaths(value any, path, dir, work string) any {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			v[key] = resolvePaths(inner, join(path, key), dir, work)
		}
	case []any:
		for i, inner := range v {
			v[i] = resolvePaths(inner, path, dir, work)
		}
	case string:
		if isPathKey(path) {
			return resolvePath(v, dir, work)
		}
		if name, ok := strings.CutPrefix(v, "sqlite:"); ok && path == "store.url" {
			return "sqlite:" + resolvePath(name, dir, work)
		}
	}
	return value
}

// isPathKey reports whether the value of a key names a file or a directory.
func isPathKey(path string) bool {
	for _, suffix := range []string{"_file", "_dir", ".dir", ".assets", ".extra", ".extra_d"} {
		if strings.HasSuffix(path, suffix) {
			return true
		}
	}
	return false
}

// resolvePath returns the path below dir if name exists there but not in work, and otherwise the path below work.
func resolvePath(name, dir, work string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	beside := filepath.Join(dir, name)
	if work != "" {
		name = filepath.Join(work, name)
	}
	if _, err := os.Stat(name); err == nil {
		return name
	}
	if _, err := os.Stat(beside); err != nil {
		return name
	}
	return beside
}
