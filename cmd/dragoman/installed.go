package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/cmd/doctor"
	"dragoman/config"
	"dragoman/config/textfile"
)

const (
	installedConfig = "/etc/dragoman/dragoman.yaml" // of the package and the chart
	imageConfig     = "/etc/dragoman.yaml"
	imageDataDir    = "/data"
	runtimeDir      = "/run/dragoman" // exists while the packaged unit runs
)

// A host is the file system and the network in which commands look for a site. Tests put another into the command's context.
type host struct {
	root string
	http *http.Client // for the admin API; nil selects the default of package ctl
}

type hostKey struct{}

func hostOf(c *cobra.Command) host {
	if h, isSet := cmp.Or(c.Root().Context(), context.Background()).Value(hostKey{}).(host); isSet {
		return h
	}
	return host{root: "/"}
}

// installedSite is the node that systemd or a container runs on this host.
type installedSite struct {
	doctor.Launch
	exists      bool
	file        string // the configuration; empty if the node has only variables and flags
	unreadable  error  // the reason why file cannot be opened
	isContainer bool   // Launch is the container's main process
	isStarted   bool   // Launch runs a node with file
}

// readInstalledSite returns the installed node below root. Only findSite decides whether a command uses it.
func readInstalledSite(root string) installedSite {
	var site installedSite
	site.Launch, site.isContainer = findLaunch(root)
	hasVariables := len(site.Args) > 0 && len(site.listVariables()) > 0
	serves := slices.Contains(site.Args, "serve")
	name := site.findConfigName() // a wrapper is assumed to pass its flags on
	file := filepath.Join(root, name)
	switch {
	case strings.Contains(name, doctor.Unknown):
		site.Unreadable = cmp.Or(site.Unreadable, name)
		site.useFile(cmp.Or(findDefaultFile(root), strings.ReplaceAll(name, doctor.Unknown, "…")))
	case name == "" && serves:
		site.exists, site.isStarted = true, true
	case name == "" || site.awaitsConfig(root, name):
		site.exists = hasVariables
		site.useFile(findDefaultFile(root))
	default:
		site.isStarted = true
		site.useFile(file)
	}
	return site
}

// listNodeArgs returns the command line without a wrapper's own arguments, as in docker-init -- dragoman serve or
// taskset -c 0 dragoman serve.
func (site *installedSite) listNodeArgs() []string {
	args, serve := site.Args, slices.Index(site.Args, "serve")
	if serve <= 0 {
		return args
	}
	if i := slices.Index(args[:serve], "--"); i >= 0 {
		args, serve = args[i+1:], serve-i-1
	}
	if serve > 0 && filepath.Base(args[0]) != "dragoman" && filepath.Base(args[serve-1]) == "dragoman" {
		return args[serve:]
	}
	return args
}

// findConfigName returns the file that the node's command line or variables name, or "".
func (site *installedSite) findConfigName() string {
	name := site.Variables["DRAGOMAN_CONFIG"]
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVarP(&name, "config", "c", name, "")
	_ = flags.Parse(site.listNodeArgs()) // the node reports an invalid command line
	if name == "" {
		return ""
	}
	return site.resolve(name)
}

// awaitsConfig reports whether the unit is that of a package which was installed, but is not configured yet.
func (site *installedSite) awaitsConfig(root, name string) bool {
	isRunning := site.isContainer || !isMissing(filepath.Join(root, runtimeDir))
	return name == installedConfig && isMissing(filepath.Join(root, name)) && !isRunning && len(site.listVariables()) == 0
}

func (site *installedSite) useFile(file string) {
	if file == "" {
		return
	}
	site.exists, site.file = true, file
	_, site.unreadable = textfile.ReadBytes(file, config.MaxFile)
	if _, tooLarge := errors.AsType[*textfile.TooLargeError](site.unreadable); tooLarge {
		site.unreadable = nil // config.Load reports it
	}
}

// findDefaultFile returns the first of the usual configuration files that may exist, or "".
func findDefaultFile(root string) string {
	for _, name := range []string{installedConfig, imageConfig} {
		if file := filepath.Join(root, name); !isMissing(file) {
			return file
		}
	}
	return ""
}

// isMissing is false for a name in a directory that this user may not search.
func isMissing(name string) bool {
	_, err := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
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
func (site *installedSite) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(cmp.Or(site.Dir, "/"), path)
}

// explainUnreadable returns the error of a command that needs the site's configuration and cannot read it.
func (site *installedSite) explainUnreadable() error {
	advice := "restore or repair the file, or name another with --config or DRAGOMAN_CONFIG; if the service runs a container, name the file on this host"
	if errors.Is(site.unreadable, fs.ErrPermission) {
		advice = "run the command as root, or name another file with --config or DRAGOMAN_CONFIG"
	}
	return fmt.Errorf("cannot read the configuration of the installed node: %w\n%s", site.unreadable, advice)
}

// describe names the site's configuration in a message.
func (site *installedSite) describe() string {
	return cmp.Or(site.file, "the installed node's variables and flags")
}
