package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/cmd/doctor"
	"dragoman/cmd/serve"
	"dragoman/config"
)

// planOwnership returns a function that gives the files and directories that a restore creates to the node's user.
func planOwnership(c *cobra.Command, loaded *config.Loaded, user string) (apply func() error, err error) {
	paths := listNewPaths(loaded.Config)
	if len(paths) == 0 || os.Geteuid() != 0 && user == "" {
		return func() error { return nil }, nil
	}
	dir := cmp.Or(loaded.DataDir, filepath.Dir(paths[0]))
	uid, gid, err := doctor.FindNodeUser(user, loaded.Files()[""], dir)
	return func() error {
		if uid == 0 && user == "" {
			c.PrintErrf("if the node does not run as root, run \"chown USER: %s\"\n", strings.Join(paths, " "))
			return nil
		}
		for _, path := range paths {
			if err := os.Lchown(path, uid, gid); err != nil {
				return fmt.Errorf("the data is restored, but the node's user may be unable to read it: %w", err)
			}
		}
		return nil
	}, err
}

// listNewPaths returns the missing files and directories of a store, and an empty data_dir. Parents come last.
func listNewPaths(cfg config.Config) (paths []string) {
	files := []string{serve.SQLiteFile(cfg)}
	if cfg.DataDir != "" && !cfg.Cluster.Enabled() {
		files = append(files, filepath.Join(cfg.DataDir, "identity.key"))
		entries, err := os.ReadDir(cfg.DataDir)
		if err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
			paths = append(paths, filepath.Clean(cfg.DataDir))
		}
	}
	for _, path := range files {
		for ; path != "" && path != filepath.Dir(path); path = filepath.Dir(path) {
			if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
				break
			}
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	slices.Reverse(paths)
	return slices.Compact(paths)
}
