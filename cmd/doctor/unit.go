package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dragoman/cmd/serve"
	"dragoman/config/textfile"
)

// unit holds the settings of a systemd unit: the words of all assignments to each key, in order.
type unit map[string][]string

// loadUnit reads dragoman.service and its drop-ins under root.
func loadUnit(root string) unit {
	files := map[string]string{} // by base name; a later directory overrides an earlier one
	var service string
	u := unit{}
	for _, dir := range []string{"lib", "usr/lib", "usr/local/lib", "run", "etc"} {
		name := filepath.Join(root, dir, "systemd/system/dragoman.service")
		if _, err := os.Stat(name); err == nil {
			service = name
		}
		if _, err := os.ReadDir(name + ".d"); errors.Is(err, fs.ErrPermission) {
			u[unreadableFiles] = append(u[unreadableFiles], name+".d")
		}
		dropIns, _ := filepath.Glob(name + ".d/*.conf") // fails only for an invalid pattern
		for _, d := range dropIns {
			files[filepath.Base(d)] = d
		}
	}
	u.read(service)
	for _, base := range slices.Sorted(maps.Keys(files)) {
		u.read(files[base])
	}
	return u
}

// readUnit is loadUnit, but returns nil unless the unit's command line or Environment= names the configuration file.
func readUnit(root, configFile string) unit {
	u := loadUnit(root)
	wanted, err := os.Stat(configFile)
	for _, word := range slices.Concat(u["ExecStart"], u["Environment"]) {
		name := strings.TrimPrefix(strings.TrimPrefix(word, "--config="), "DRAGOMAN_CONFIG=")
		if !filepath.IsAbs(name) {
			name = filepath.Join(u.workingDir(), name)
		}
		if named, failed := os.Stat(name); err == nil && failed == nil && os.SameFile(wanted, named) {
			return u
		}
	}
	return nil
}

// read adds the assignments of a file, if it is readable. An empty assignment resets its key.
func (u unit) read(name string) {
	data, err := textfile.ReadBytes(name, textfile.MaxSize)
	if errors.Is(err, fs.ErrPermission) {
		u[unreadableFiles] = append(u[unreadableFiles], name)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(data), "\\\n", " ")) {
		key, value, _ := strings.Cut(line, "=")
		key = strings.TrimSpace(key)
		words := splitWords(unitSpecifier.ReplaceAllStringFunc(value, expandSpecifier))
		if len(words) == 0 {
			delete(u, key)
			continue
		}
		u[key] = append(u[key], words...)
	}
}

// unreadableFiles is the key under which a unit lists its own files that this user cannot read.
const unreadableFiles = "unreadable files"

// Unknown replaces the part of a value that only systemd can determine.
const Unknown = "\x00"

// IsUnknown reports whether only systemd or the running service can determine a value of the unit.
func IsUnknown(value string) bool {
	if i := strings.Index(value, credentialsDir); i >= 0 {
		_, err := os.Stat(value[i:])
		return err != nil
	}
	return strings.Contains(value, Unknown)
}

// expandSpecifier returns the value of a specifier such as %S; see systemd.unit(5).
func expandSpecifier(specifier string) string {
	host, _ := os.Hostname() // empty after an error
	short, _, _ := strings.Cut(host, ".")
	return cmp.Or(map[string]string{
		"%%": "%", "%E": "/etc", "%S": "/var/lib", "%L": "/var/log", "%t": "/run", "%N": "dragoman", "%p": "dragoman", "%d": credentialsDir,
		"%H": host, "%l": short,
	}[specifier], Unknown)
}

// credentialsDir holds the files of LoadCredential= while the service runs.
const credentialsDir = "/run/credentials/dragoman.service"

var (
	unitSpecifier = regexp.MustCompile(`%[%a-zA-Z]`)
	unitWord      = regexp.MustCompile(`(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|\S)+`)
	unitQuoted    = regexp.MustCompile(`\\.|"(?:\\.|[^"\\])*"|'[^']*'`)
	unitEscape    = regexp.MustCompile(`\\(.)`)
)

// splitWords splits a value at the white space outside quotes, and removes the quotes and backslashes.
func splitWords(value string) []string {
	words := unitWord.FindAllString(value, -1)
	for i, w := range words {
		words[i] = unitQuoted.ReplaceAllStringFunc(w, func(part string) string {
			switch part[0] {
			case '\'':
				return part[1 : len(part)-1]
			case '"':
				part = part[1 : len(part)-1]
			}
			return unitEscape.ReplaceAllString(part, "$1")
		})
	}
	return words
}

func (u unit) workingDir() string {
	return cmp.Or(strings.TrimPrefix(u.last("WorkingDirectory"), "-"), "/")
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
func checkSandbox(_ context.Context, c *checkup) (found []Finding) {
	const what = "systemd unit"
	dirs := []string{c.cfg.DataDir, c.cfg.Transcripts.Dir, c.cfg.Recorder.Dir}
	if file := serve.SQLiteFile(c.cfg); file != "" {
		dirs = append(dirs, filepath.Dir(file))
	}
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
	for i, dir := range dirs {
		dirs[i] = absolute(dir)
	}
	dirs = slices.Compact(slices.Sorted(slices.Values(dirs)))
	writable := slices.Concat(c.unit.stateDirs(), c.unit["ReadWritePaths"], c.unit["BindPaths"])
	for _, name := range c.unit["LogsDirectory"] {
		writable = append(writable, filepath.Join("/var/log", name))
	}
	for _, dir := range dirs {
		if c.unit.last("ProtectSystem") == "strict" && !isBelow(dir, writable...) {
			found = append(found, Finding{
				what, "fail", "ProtectSystem=strict makes " + dir + " read-only for the node",
				"add ReadWritePaths=" + dir + " with \"systemctl edit dragoman\", or use a directory below /var/lib/dragoman; then restart the node",
			})
		}
	}
	if !slices.Contains([]string{"yes", "true", "on", "1"}, c.unit.last("ProtectHome")) {
		return found
	}
	for _, name := range append(slices.Sorted(maps.Values(c.files)), dirs...) {
		if isBelow(name, "/home", "/root", "/run/user") {
			found = append(found, Finding{what, "fail", "ProtectHome= hides " + name + " from the node", "move it out of the home directory"})
		}
	}
	return found
}
