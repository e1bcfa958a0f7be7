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
	"syscall"

	"github.com/spf13/pflag"

	"dragoman/cmd/doctor"
	"dragoman/config"
)

const (
	installedConfig = "/etc/dragoman/dragoman.yaml" // of the package and the chart
	imageConfig     = "/etc/dragoman.yaml"
	imageDataDir    = "/data"
)

// installedSite is the node that systemd or a container runs on this host.
type installedSite struct {
	doctor.Launch
	file       string // the configuration; empty if there is no such node
	unreadable error  // the reason why file cannot be opened
	isStarted  bool   // Launch names file
}

// findSite looks for the installed node below root, which is "/" outside tests.
func findSite(root string) installedSite {
	site := installedSite{Launch: findLaunch(root)}
	named := site.Variables["DRAGOMAN_CONFIG"]
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVarP(&named, "config", "c", named, "")
	_ = flags.Parse(site.Args) // a node with an invalid command line has the default file
	for _, name := range []string{named, installedConfig, imageConfig} {
		file := filepath.Join(root, site.resolve(name))
		if _, err := os.Lstat(file); name == "" || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		site.file, site.isStarted = file, name == named
		_, site.unreadable = os.ReadFile(file)
		break
	}
	return site
}

// findLaunch returns how the container's main process was started if that is a node, and otherwise how systemd starts one.
func findLaunch(root string) doctor.Launch {
	readList := func(name string) []string {
		data, _ := os.ReadFile(filepath.Join(root, "proc/1", name)) // another user's process may be hidden
		return strings.FieldsFunc(string(data), func(r rune) bool { return r == 0 })
	}
	l, variables := doctor.Launch{Args: readList("cmdline"), Variables: map[string]string{}}, readList("environ")
	if i := slices.Index(l.Args, "serve"); i < 1 || filepath.Base(l.Args[i-1]) != "dragoman" {
		l, variables = doctor.ReadService(root), nil
	} else {
		l.Dir, _ = os.Readlink(filepath.Join(root, "proc/1/cwd"))
	}
	isImage := fileExists(filepath.Join(root, "dragoman")) && os.Getenv("DRAGOMAN_DATA_DIR") == imageDataDir
	if isImage && len(variables) == 0 {
		variables = os.Environ() // a container for one command has the node's variables
	}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		l.Variables[name] = value
	}
	return l
}

// resolve returns a path as the node sees it.
func (site installedSite) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(cmp.Or(site.Dir, "/"), path)
}

// explainUnreadable returns the error of a command that needs the site's configuration and cannot read it.
func (site installedSite) explainUnreadable() error {
	advice := "repair the file, or name another with --config"
	if errors.Is(site.unreadable, fs.ErrPermission) {
		advice = "run the command as root, or name another file with --config"
	}
	return fmt.Errorf("cannot read the configuration of the installed node: %w\n%s", site.unreadable, advice)
}

// namesConfig reports whether a command names a configuration file. An empty --config or DRAGOMAN_CONFIG names none,
// and also keeps the command from using the installed one.
func namesConfig(flags *pflag.FlagSet) bool {
	_, isSet := os.LookupEnv("DRAGOMAN_CONFIG")
	return isSet || flags.Changed("config")
}

// An override is a flag or a variable with its value.
type override struct{ name, value string }

// settingKey returns the same text for the flag, the variable and the file forms of one configuration key.
func settingKey(name string) string {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "--"), "DRAGOMAN_")
	return strings.TrimSuffix(strings.ToLower(strings.ReplaceAll(name, "-", "_")), "_file")
}

// listSettings returns the node's variables and flags that set configuration keys, by settingKey. flags has their definitions.
func (site installedSite) listSettings(flags *pflag.FlagSet) map[string]override {
	all := map[string]override{}
	for name, value := range site.Variables {
		short, isOurs := strings.CutPrefix(name, "DRAGOMAN_")
		if isOurs && value != "" && !slices.Contains(config.OtherVariables(), short) {
			all[settingKey(name)] = override{name, value}
		}
	}
	keys := pflag.NewFlagSet("", pflag.ContinueOnError)
	keys.ParseErrorsAllowlist.UnknownFlags = true
	flags.VisitAll(func(f *pflag.Flag) {
		if _, isKey := f.Annotations[ofKey]; isKey {
			keys.AddFlag(f)
		}
	})
	_ = keys.ParseAll(site.Args, func(f *pflag.Flag, value string) error { // the node reports an invalid command line
		all[settingKey(f.Name)] = override{"--" + f.Name, value}
		return nil
	})
	return all
}

// adoptSettings gives this process the node's variables and flags, for the keys that the command does not set itself.
func (site installedSite) adoptSettings(flags *pflag.FlagSet) error {
	settings := site.listSettings(flags)
	flags.Visit(func(f *pflag.Flag) { delete(settings, settingKey(f.Name)) })
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "DRAGOMAN_") && value != "" && site.Variables[name] != value {
			delete(settings, settingKey(name))
		}
	}
	var errs []error
	for key, s := range settings {
		namesFile := strings.HasSuffix(strings.ToLower(s.name), "file")
		if namesFile || key == "data_dir" {
			s.value = site.resolve(s.value)
		}
		// The files of LoadCredential= exist only while the service runs. Only the store's keys are worth a refusal.
		if namesFile && !strings.HasPrefix(key, "store_") && !isReadable(s.value) {
			continue
		}
		if flag, isFlag := strings.CutPrefix(s.name, "--"); isFlag {
			errs = append(errs, flags.Set(flag, s.value))
		} else {
			errs = append(errs, os.Setenv(s.name, s.value))
		}
	}
	return errors.Join(errs...)
}

func isReadable(name string) bool {
	f, err := os.Open(name)
	return err == nil && f.Close() == nil
}

// findOtherStore returns the flag or variable by which a command names another store than the site's, or "".
func (site installedSite) findOtherStore(flags *pflag.FlagSet) string {
	for _, name := range []string{"--store-url-file", "DRAGOMAN_STORE_URL", "DRAGOMAN_STORE_URL_FILE", "--data-dir", "DRAGOMAN_DATA_DIR"} {
		value := os.Getenv(name)
		if flag, isFlag := strings.CutPrefix(name, "--"); isFlag {
			value = flags.Lookup(flag).Value.String()
		}
		if value == "" || value == site.Variables[name] {
			continue
		}
		if settingKey(name) == "data_dir" && site.hasStoreIn(value, flags) {
			return ""
		}
		return name
	}
	return ""
}

// hasStoreIn reports whether the site's store is the SQLite file in a directory.
func (site installedSite) hasStoreIn(dir string, flags *pflag.FlagSet) bool {
	loaded, _ := config.Load(config.Options{File: site.file, Sections: sections()}) // an error in another key is reported later
	settings := site.listSettings(flags)
	if _, hasURL := settings["store_url"]; hasURL || loaded.Origins["store.url"] != "" {
		return false
	}
	own := cmp.Or(settings["data_dir"].value, loaded.DataDirInFile())
	return own != "" && isSameFile(site.resolve(own), dir)
}

// isSameFile reports whether two paths are equal, or lead to the same file.
func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	second, failed := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || err == nil && failed == nil && os.SameFile(first, second)
}
