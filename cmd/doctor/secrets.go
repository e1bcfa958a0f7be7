package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// checkSecrets checks the permissions of the configuration file and of the files that it refers to.
func checkSecrets(_ context.Context, c *checkup) (found []Finding) {
	for _, key := range slices.Sorted(maps.Keys(c.files)) {
		name := c.files[key]
		info, err := os.Stat(name)
		if err != nil || key == "cluster.key_file" { // other checks cover these
			continue
		}
		what, mode := cmp.Or(key, "configuration"), info.Mode().Perm()
		lower := strings.ToLower(strings.ReplaceAll(key, "-", "_"))
		open := key == "" && !c.inlineSecret || strings.HasSuffix(lower, "cert_file") || strings.HasSuffix(lower, "ca_file")
		switch {
		case mode&0o002 != 0:
			found = append(found, Finding{what, "fail", "every user of this host can modify " + name, restrictAdvice(name, info, "chmod o-rwx ")})
		case isReplaceable(name):
			found = append(found, Finding{what, "fail", "every user of this host can replace " + name, "chmod o-w " + quote(filepath.Dir(name))})
		case mode&0o004 != 0 && !open:
			found = append(found, Finding{what, "fail", "every user of this host can read " + name + ", which holds a secret", restrictAdvice(name, info, "chmod o-rwx ")})
		}
	}
	return found
}

// isReplaceable reports whether a file's directory is world-writable without the sticky bit. A read-only
// mount is not, whatever its mode: Kubernetes gives the directory of a ConfigMap the mode 0777.
func isReplaceable(name string) bool {
	dir, err := os.Stat(filepath.Dir(name))
	return err == nil && dir.Mode().Perm()&0o002 != 0 && dir.Mode()&fs.ModeSticky == 0 && !errors.Is(access(filepath.Dir(name), mayWrite), syscall.EROFS)
}
