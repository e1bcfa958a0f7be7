package config

import (
	"os"
	"path/filepath"
	"strings"
)

// resolvePaths replaces the relative paths in a section or list of the file, whose directory is dir.
func resolvePaths(value any, path, dir string) any {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			v[key] = resolvePaths(inner, join(path, key), dir)
		}
	case []any:
		for i, inner := range v {
			v[i] = resolvePaths(inner, path, dir)
		}
	case string:
		if isPathKey(path) {
			return resolvePath(v, dir)
		}
		if name, ok := strings.CutPrefix(v, "sqlite:"); ok && path == "store.url" {
			return "sqlite:" + resolvePath(name, dir)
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

// resolvePath returns the path below dir if name exists there but not in the working directory, and otherwise name.
func resolvePath(name, dir string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	if _, err := os.Stat(name); err == nil {
		return name
	}
	beside := filepath.Join(dir, name)
	if _, err := os.Stat(beside); err != nil {
		return name
	}
	return beside
}
