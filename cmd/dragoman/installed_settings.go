package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"dragoman/cmd/doctor"
	"dragoman/config"
)

// An override is a flag or a variable with its value.
type override struct{ name, value string }

// settingKey returns the same text for the flag, the variable and the file forms of one configuration key.
func settingKey(name string) string {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "--"), "DRAGOMAN_")
	return strings.TrimSuffix(strings.ToLower(strings.ReplaceAll(name, "-", "_")), "_file")
}

// listVariables returns the node's variables that set its mode or configuration keys, by settingKey.
func (site *installedSite) listVariables() map[string]override {
	all := map[string]override{}
	for name, value := range site.Variables {
		short, isOurs := strings.CutPrefix(name, "DRAGOMAN_")
		if isOurs && value != "" && (concernsMode(name) || !slices.Contains(config.OtherVariables(), short)) {
			all[settingKey(name)] = override{name, value}
		}
	}
	return all
}

// listSettings is listVariables with the node's flags. flags has their definitions.
func (site *installedSite) listSettings(flags *pflag.FlagSet) map[string]override {
	all := site.listVariables()
	keys := pflag.NewFlagSet("", pflag.ContinueOnError)
	keys.ParseErrorsAllowlist.UnknownFlags = true
	flags.VisitAll(func(f *pflag.Flag) {
		if _, isKey := f.Annotations[ofKey]; isKey || concernsMode(f.Name) {
			keys.AddFlag(f)
		}
	})
	_ = keys.ParseAll(site.listNodeArgs(), func(f *pflag.Flag, value string) error { // the node reports an invalid command line
		all[settingKey(f.Name)] = override{"--" + f.Name, value}
		return nil
	})
	return all
}

// selectSettings returns the node's variables and flags for the keys that the command does not set itself. It returns the
// names of those apart whose values only the running service has. With reportsMissing, a missing file is usable, so that it
// makes the configuration invalid.
func (site *installedSite) selectSettings(flags *pflag.FlagSet, reportsMissing bool) (usable []override, unknown []string) {
	settings := site.listSettings(flags)
	flags.Visit(func(f *pflag.Flag) { delete(settings, settingKey(f.Name)) })
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "DRAGOMAN_") && value != "" && site.Variables[name] != value {
			delete(settings, settingKey(name))
		}
	}
	for key, s := range settings {
		namesFile := strings.HasSuffix(strings.ToLower(s.name), "file")
		if s.value != "" && (namesFile || key == "data_dir") {
			s.value = site.resolve(s.value)
		}
		_, err := os.Stat(s.value)
		isReported := reportsMissing && errors.Is(err, fs.ErrNotExist)
		if doctor.IsUnknown(s.value) || namesFile && s.value != "" && !isReadable(s.value) && !isReported {
			unknown = append(unknown, s.name)
		} else {
			usable = append(usable, s)
		}
	}
	slices.Sort(unknown)
	return usable, unknown
}

// adoptSettings gives this process the node's variables and flags, and returns the names of the unknown ones. The others
// may be invalid without those. The command then takes only the settings that it needs, and refuses if one of them is unknown.
func (s *configSource) adoptSettings(site *installedSite) (unknown []string, err error) {
	needs := func(name string) bool {
		return concernsMode(name) || !s.opensNoStore && concernsStore(name) || s.needs != nil && s.needs(name)
	}
	settings, unknown := site.selectSettings(s.flags, s.opensNoStore)
	if i := slices.IndexFunc(unknown, needs); i >= 0 {
		return nil, fmt.Errorf("cannot determine %s, which the installed node is started with: set that key for this command or, if only root can read its file, run it as root", unknown[i])
	}
	if len(unknown) > 0 {
		settings = slices.DeleteFunc(settings, func(o override) bool { return !needs(o.name) })
	}
	var errs []error
	for _, o := range settings {
		if flag, isFlag := strings.CutPrefix(o.name, "--"); isFlag {
			errs = append(errs, s.flags.Set(flag, o.value))
		} else {
			errs = append(errs, os.Setenv(o.name, o.value))
		}
	}
	return unknown, errors.Join(errs...)
}

// concernsMode reports whether a flag or a variable selects or widens development mode.
func concernsMode(name string) bool {
	key := settingKey(name)
	return key == "dev" || key == "insecure"
}

// concernsAdminListener reports whether a flag or a variable sets admin.listen.
func concernsAdminListener(name string) bool { return settingKey(name) == "admin_listen" }

// concernsUserFiles reports whether a flag or a variable names a user file, or enables its reader.
func concernsUserFiles(name string) bool { return userFileSetting.MatchString(settingKey(name)) }

var userFileSetting = regexp.MustCompile(`^(lobby|dialects_\w+)_(user|enabled|sign_in)$`)

// concernsStore reports whether a flag or a variable selects or decrypts the store.
func concernsStore(name string) bool {
	key := settingKey(name)
	return key == "data_dir" || strings.HasPrefix(key, "store_")
}

func isReadable(name string) bool {
	f, err := os.Open(name)
	return err == nil && f.Close() == nil
}

// findOtherStore returns the flag or variable by which a command names another store than the site's, or "".
func (site *installedSite) findOtherStore(flags *pflag.FlagSet) string {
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
func (site *installedSite) hasStoreIn(dir string, flags *pflag.FlagSet) bool {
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
