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
	"dragoman/config/textfile"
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
	launch, isContainer := findLaunch(root)
	site := installedSite{Launch: launch}
	named := site.Variables["DRAGOMAN_CONFIG"]
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVarP(&named, "config", "c", named, "")
	_ = flags.Parse(site.Args) // a node with an invalid command line has the default file
	if named != "" && strings.Contains(site.resolve(named), doctor.Unknown) {
		site.Unreadable, named = cmp.Or(site.Unreadable, named), ""
	}
	names := []string{named, installedConfig, imageConfig}
	if isContainer {
		names = names[:1] // its node runs, so it uses no other file
	}
	for _, name := range names {
		file := filepath.Join(root, site.resolve(name))
		if _, err := os.Lstat(file); name == "" || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		site.file, site.isStarted = file, name == named
		_, site.unreadable = textfile.ReadBytes(file, config.MaxFile)
		if _, tooLarge := errors.AsType[*textfile.TooLargeError](site.unreadable); tooLarge {
			site.unreadable = nil // config.Load reports it
		}
		break
	}
	return site
}

// findLaunch returns how the container's main process was started if that is a node, and otherwise how systemd starts one.
func findLaunch(root string) (_ doctor.Launch, isContainer bool) {
	readList := func(name string) []string {
		data, _ := os.ReadFile(filepath.Join(root, "proc/1", name)) // another user's process may be hidden
		return strings.FieldsFunc(string(data), func(r rune) bool { return r == 0 })
	}
	l, variables := doctor.Launch{Args: readList("cmdline"), Variables: map[string]string{}}, readList("environ")
	i := slices.Index(l.Args, "serve")
	isContainer = i > 0 && filepath.Base(l.Args[i-1]) == "dragoman"
	if isContainer {
		l.Dir, _ = os.Readlink(filepath.Join(root, "proc/1/cwd"))
	} else {
		l, variables = doctor.ReadService(root), nil
	}
	isImage := fileExists(filepath.Join(root, "dragoman")) && os.Getenv("DRAGOMAN_DATA_DIR") == imageDataDir
	if isImage && len(variables) == 0 {
		variables = os.Environ() // a container for one command has the node's variables
	}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		l.Variables[name] = value
	}
	return l, isContainer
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
