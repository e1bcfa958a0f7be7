package doctor

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// unit holds the settings of a systemd unit: the words of all assignments to each key, in order.
type unit map[string][]string

// readUnit reads dragoman.service and its drop-ins under root. It returns nil unless the unit's command line names
// the configuration file.
func readUnit(root, configFile string) unit {
	files := map[string]string{} // by base name; a later directory overrides an earlier one
	var service string
	for _, dir := range []string{"lib", "usr/lib", "usr/local/lib", "run", "etc"} {
		name := filepath.Join(root, dir, "systemd/system/dragoman.service")
		if _, err := os.Stat(name); err == nil {
			service = name
		}
		dropIns, _ := filepath.Glob(name + ".d/*.conf") // fails only for an invalid pattern
		for _, d := range dropIns {
			files[filepath.Base(d)] = d
		}
	}
	u := unit{}
	u.read(service)
	for _, base := range slices.Sorted(maps.Keys(files)) {
		u.read(files[base])
	}
	wanted, err := os.Stat(configFile)
	for _, word := range u["ExecStart"] {
		if named, failed := os.Stat(strings.TrimPrefix(word, "--config=")); err == nil && failed == nil && os.SameFile(wanted, named) {
			return u
		}
	}
	return nil
}

// read adds the assignments of a file, if it is readable. An empty assignment resets its key.
func (u unit) read(name string) {
	data, err := os.ReadFile(name)
	if err != nil {
		return
	}
	for line := range strings.Lines(strings.ReplaceAll(string(data), "\\\n", " ")) {
		key, value, _ := strings.Cut(line, "=")
		key = strings.TrimSpace(key)
		words := strings.Fields(strings.ReplaceAll(value, `"`, ""))
		if len(words) == 0 {
			delete(u, key)
			continue
		}
		u[key] = append(u[key], words...)
	}
}

// last returns the value of a key that has a single value.
func (u unit) last(key string) string {
	if words := u[key]; len(words) > 0 {
		return words[len(words)-1]
	}
	return ""
}

// stateDirs returns the directories that systemd creates for the service.
func (u unit) stateDirs() (dirs []string) {
	for _, name := range u["StateDirectory"] {
		dirs = append(dirs, filepath.Join("/var/lib", name))
	}
	return dirs
}

// isBelow reports whether a path is one of the directories, or inside one.
func isBelow(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		rel, err := filepath.Rel(strings.TrimLeft(dir, "-+"), path) // systemd allows these prefixes
		return err == nil && filepath.IsLocal(rel)
	})
}

// checkSandbox checks that the unit's sandbox, which does not apply to the doctor, allows the configured paths.
func checkSandbox(_ context.Context, p *checkup) (found []Finding) {
	const what = "systemd unit"
	dir, writable := p.cfg.DataDir, slices.Concat(p.unit.stateDirs(), p.unit["ReadWritePaths"], p.unit["BindPaths"])
	if p.unit.last("ProtectSystem") == "strict" && filepath.IsAbs(dir) && !isBelow(dir, writable...) {
		found = append(found, Finding{
			what, "fail", "ProtectSystem=strict makes " + dir + " read-only for the node",
			"add ReadWritePaths=" + dir + " with \"systemctl edit dragoman\", or change data_dir",
		})
	}
	if !slices.Contains([]string{"yes", "true", "on", "1"}, p.unit.last("ProtectHome")) {
		return found
	}
	for _, name := range append(slices.Sorted(maps.Values(p.files)), dir) {
		if isBelow(name, "/home", "/root", "/run/user") {
			found = append(found, Finding{what, "fail", "ProtectHome= hides " + name + " from the node", "move it out of the home directory"})
		}
	}
	return found
}
