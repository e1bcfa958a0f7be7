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
	"sync"

	"github.com/spf13/cobra"

	"dragoman/cmd/doctor"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

// prepareOwnership creates the missing directories of the files for the node's user, so that an interrupted restore leaves
// none that the node cannot use. It returns store.RestoreOptions.SetOwner, or else the paths for adviseOwner.
func prepareOwnership(loaded *config.Loaded, files []string, user string) (setOwner func(string) error, unowned []string, _ error) {
	paths := listNewPaths(loaded.Config, files)
	if len(paths) == 0 || os.Geteuid() != 0 && user == "" {
		return nil, nil, nil
	}
	uid, gid, err := doctor.FindNodeUser(user, loaded.Files()[""], cmp.Or(loaded.DataDir, filepath.Dir(paths[0])))
	if err != nil {
		return nil, nil, err
	}
	if uid == 0 && user == "" {
		return nil, paths, nil
	}
	setOwner = func(path string) error { return os.Lchown(path, uid, gid) }
	for _, dir := range slices.Backward(paths) {
		if slices.Contains(files, dir) {
			continue
		}
		if err := errors.Join(os.MkdirAll(dir, 0o700), setOwner(dir)); err != nil {
			return nil, nil, fmt.Errorf("cannot create a directory for the node's user: %w", err)
		}
	}
	return setOwner, nil, nil
}

// adviseOwner names the paths that root has created without knowing the node's user.
func adviseOwner(c *cobra.Command, paths []string) {
	if paths = slices.DeleteFunc(paths, func(path string) bool { return !pathExists(path) }); len(paths) > 0 {
		c.PrintErrf("if the node does not run as root, run \"chown USER: %s\"\n", strings.Join(paths, " "))
	}
}

// createForNode gives the files that create adds to the node's user, also if it fails. A create that takes long
// calls setOwners as soon as the files exist, because it may be killed.
func createForNode(c *cobra.Command, loaded *config.Loaded, files []string, create func(setOwners func() error) error) error {
	missing := slices.DeleteFunc(slices.Clone(files), pathExists)
	setOwner, unowned, err := prepareOwnership(loaded, files, "")
	if err != nil {
		return err
	}
	if setOwner == nil {
		defer adviseOwner(c, unowned)
		return create(func() error { return nil })
	}
	setOwners := sync.OnceValue(func() error {
		for _, file := range missing {
			for _, suffix := range []string{"", "-wal", "-shm"} { // an interruption leaves SQLite's log
				if err := setOwner(file + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return fmt.Errorf("cannot give the store to the node's user: %w", err)
				}
			}
		}
		return nil
	})
	err = create(setOwners)
	return cmp.Or(setOwners(), err)
}

// withOwnedStore is like serve.WithStore, but gives a store that it creates to the node's user.
func withOwnedStore(c *cobra.Command, loaded *config.Loaded, dryRun bool, use func(dialects.Env) error) error {
	if dryRun {
		return serve.WithStore(c.Context(), loaded.Config, true, use)
	}
	return createForNode(c, loaded, listStoreFiles(loaded.Config), func(setOwners func() error) error {
		return serve.WithStore(c.Context(), loaded.Config, false, func(env dialects.Env) error {
			if err := setOwners(); err != nil {
				return err
			}
			return use(env)
		})
	})
}

// listStoreFiles returns the files that a restore or a first import writes.
func listStoreFiles(cfg config.Config) (files []string) {
	if file := serve.SQLiteFile(cfg); file != "" {
		files = append(files, file)
	}
	return append(files, listKeyFiles(cfg)...)
}

// listKeyFiles returns the file of the identity key, if the node has one.
func listKeyFiles(cfg config.Config) []string {
	if cfg.DataDir == "" || cfg.Cluster.Enabled() {
		return nil
	}
	return []string{filepath.Join(cfg.DataDir, "identity.key")}
}

// listNewPaths returns the missing files and directories of a store, and an empty data_dir. Parents come last.
func listNewPaths(cfg config.Config, files []string) (paths []string) {
	if cfg.DataDir != "" && !cfg.Cluster.Enabled() {
		entries, err := os.ReadDir(cfg.DataDir)
		if err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
			paths = append(paths, filepath.Clean(cfg.DataDir))
		}
	}
	for _, path := range files {
		for ; path != filepath.Dir(path) && !pathExists(path); path = filepath.Dir(path) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	slices.Reverse(paths)
	return slices.Compact(paths)
}

// pathExists reports false only for a path that is known to be missing.
func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
