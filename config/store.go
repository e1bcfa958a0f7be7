package config

import "strings"

// HasPersistentStore reports whether the node's data survives a restart.
func (c *Config) HasPersistentStore() bool { return c.DataDir != "" || c.Store.URL != "" }

// RequireStore returns Problems if a node would lose its data on exit, and store.temporary is not set. It is not part of
// Validate, because most commands need no store.
func (c *Config) RequireStore() error {
	if c.HasPersistentStore() || c.Dev || c.Store.Temporary {
		return nil
	}
	return Problems{{
		Path: "data_dir",
		Text: "is missing, so rooms, passwords and links would be lost on exit: set data_dir or store.url; for a throwaway node, set store.temporary to true",
	}}
}

// lacksSQLiteFile reports whether a URL selects SQLite without a file. A relative path may have been resolved already.
func lacksSQLiteFile(url string) bool {
	path, isSQLite := strings.CutPrefix(url, "sqlite:")
	return isSQLite && (path == "" || strings.HasPrefix(path, "//") || strings.Contains(path, ":memory:"))
}

func (l *Loaded) warnOfIgnoredTemporary() {
	if l.Store.Temporary && l.HasPersistentStore() {
		l.Warn("store.temporary", "has no effect, because data_dir or store.url is set: the data is stored there")
	}
}
