package main

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// checkSecrets looks who on this machine can read or change what the configuration names.
func checkSecrets(_ context.Context, p *checkup) (found []finding) {
	for _, key := range slices.Sorted(maps.Keys(p.files)) {
		name := p.files[key]
		info, err := os.Stat(name)
		if err != nil || key == "cluster.key_file" { // others say what is wrong with these
			continue
		}
		what, mode := cmp.Or(key, "configuration"), info.Mode().Perm()
		lower := strings.ToLower(strings.ReplaceAll(key, "-", "_"))
		open := key == "" && !p.tells || strings.HasSuffix(lower, "cert_file") || strings.HasSuffix(lower, "ca_file")
		switch {
		case mode&0o002 != 0:
			found = append(found, finding{what, "fail", "everybody on this machine can change " + name, "chmod o-rwx " + name})
		case replaceable(name):
			found = append(found, finding{what, "fail", "everybody on this machine can put another file in the place of " + name, "chmod o-w " + filepath.Dir(name)})
		case mode&0o004 != 0 && !open:
			found = append(found, finding{what, "fail", "everybody on this machine can read " + name + ", which holds a secret", "chmod o-rwx " + name})
		}
	}
	return found
}

// replaceable reports whether everybody may rename files of others in a directory.
func replaceable(name string) bool {
	dir, err := os.Stat(filepath.Dir(name))
	return err == nil && dir.Mode().Perm()&0o002 != 0 && dir.Mode()&fs.ModeSticky == 0
}
